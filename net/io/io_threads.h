// Threads that read, write and encrypt for the connections of an EventLoop
// (offloaded_channel.h). Used on the loop's thread.
#ifndef DOVETAIL_NET_IO_IO_THREADS_H_
#define DOVETAIL_NET_IO_IO_THREADS_H_

#include <cstddef>
#include <memory>
#include <vector>

namespace boost::asio {
class io_context;
}

namespace dovetail::net {

class IoThreads {
 public:
  explicit IoThreads(size_t count);
  ~IoThreads();

  // The context for a new connection, round robin; null if there are no
  // threads.
  boost::asio::io_context* Next();
  // Joins the threads and destroys their pending handlers. Their sockets may be
  // destroyed later, but before this object.
  void Stop();

 private:
  class Thread;
  std::vector<std::unique_ptr<Thread>> threads_;
  size_t next_ = 0;
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_IO_IO_THREADS_H_
