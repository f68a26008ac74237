// Threads that wait for the disk in place of the shards. They start with the
// first job, so a node whose data is cached has none. Thread-safe.
#ifndef DOVETAIL_NET_HOST_READER_POOL_H_
#define DOVETAIL_NET_HOST_READER_POOL_H_

#include <cstddef>
#include <functional>
#include <memory>
#include <mutex>

namespace dovetail::net {

class ReaderPool {
 public:
  explicit ReaderPool(size_t threads);
  // Waits for running jobs, and drops the others.
  ~ReaderPool();

  void Run(std::function<void()> job);

 private:
  struct Threads;
  const size_t size_;
  std::once_flag started_;
  std::unique_ptr<Threads> threads_;
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_HOST_READER_POOL_H_
