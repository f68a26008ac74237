#include "net/io/io_threads.h"

#include <pthread.h>

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <thread>

namespace dovetail::net {

// Derived for access to shutdown().
class IoThreads::Thread final : public boost::asio::io_context {
 public:
  Thread()
      : io_context(1), thread_([this] {
#ifdef __linux__  // only for profilers, and other systems differ
          ::pthread_setname_np(::pthread_self(), "io");
#endif
          const auto guard = boost::asio::make_work_guard(get_executor());
          run();
        }) {
  }

  void Join() {
    if (!thread_.joinable()) return;
    boost::asio::post(get_executor(), [this] { stop(); });
    thread_.join();
    shutdown();
  }

 private:
  std::thread thread_;
};

IoThreads::IoThreads(size_t count) {
  while (threads_.size() < count)
    threads_.push_back(std::make_unique<Thread>());
}

IoThreads::~IoThreads() { Stop(); }

boost::asio::io_context* IoThreads::Next() {
  return threads_.empty() ? nullptr : threads_[next_++ % threads_.size()].get();
}

void IoThreads::Stop() {
  for (const auto& thread : threads_) thread->Join();
}

}  // namespace dovetail::net
