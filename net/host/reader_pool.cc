#include "net/host/reader_pool.h"

#include <boost/asio/post.hpp>
#include <boost/asio/thread_pool.hpp>
#include <utility>

namespace dovetail::net {

struct ReaderPool::Threads {
  explicit Threads(size_t size) : pool(size) {}
  boost::asio::thread_pool pool;
};

ReaderPool::ReaderPool(size_t threads) : size_(threads) {}
ReaderPool::~ReaderPool() = default;

void ReaderPool::Run(std::function<void()> job) {
  std::call_once(started_,
                 [this] { threads_ = std::make_unique<Threads>(size_); });
  boost::asio::post(threads_->pool, std::move(job));
}

}  // namespace dovetail::net
