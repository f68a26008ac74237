// Runs the reads and writes of a Channel, TLS included, on an I/O thread.
//
// It is called on the thread of its loop, and handlers run and are destroyed
// only there. Buffers are not copied: as with Asio, a handler keeps its buffer
// alive, and the buffer is left alone until the handler runs.
#ifndef DOVETAIL_NET_IO_OFFLOADED_CHANNEL_H_
#define DOVETAIL_NET_IO_OFFLOADED_CHANNEL_H_

#include <boost/asio/buffer.hpp>
#include <cstddef>
#include <functional>
#include <memory>
#include <vector>

#include "net/io/event_loop.h"
#include "net/tls/tls_stream.h"

namespace dovetail::net {

class Channel;

class OffloadedChannel : public std::enable_shared_from_this<OffloadedChannel> {
 public:
  using Done = TlsStream::Done;
  // Gets the size of a successful read on the I/O thread, before its handler
  // runs.
  using Decode = std::function<void(size_t)>;

  OffloadedChannel(EventLoop& loop, boost::asio::io_context& io,
                   Channel channel);
  ~OffloadedChannel();
  // Moves the socket. Earlier operations wait for this. Requires: the channel
  // has no pending operation, and none of its code is on the stack.
  void Start();

  void ReadSome(boost::asio::mutable_buffer into, Done done, Decode decode);
  void Write(boost::asio::const_buffer from, Done done);
  void EndWriting();
  void Close();

 private:
  class Completion;
  void Run(std::function<void()> operation);

  EventLoop& loop_;
  boost::asio::io_context& io_;
  const std::unique_ptr<Channel> channel_;  // the I/O thread's, once started
  std::vector<std::function<void()>> early_;
  bool started_ = false;
  bool closed_ = false;
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_IO_OFFLOADED_CHANNEL_H_
