// Reads a node's identity again on SIGHUP, and when its file changes.
#ifndef DOVETAIL_SRC_SERVER_SYSTEM_IDENTITY_RELOADER_H_
#define DOVETAIL_SRC_SERVER_SYSTEM_IDENTITY_RELOADER_H_

#include <spdlog/spdlog.h>

#include <boost/asio/signal_set.hpp>
#include <csignal>
#include <memory>
#include <string>

#include "net/io/event_loop.h"
#include "src/server/system/identity_watch.h"

namespace dovetail::server {

class IdentityReloader {
 public:
  IdentityReloader(net::EventLoop& loop,
                   const std::shared_ptr<net::Trust>& trust,
                   const IdentityWatch::ReadPlain& read_plain)
      : watch_(loop, trust, read_plain,
               [](absl::string_view text) {
                 spdlog::warn("{}", std::string(text));
               }),
        hangups_(loop.context(), SIGHUP) {
    Wait();
  }

 private:
  void Wait() {
    hangups_.async_wait([this](const boost::system::error_code& error, int) {
      if (error) return;
      watch_.Reload();
      Wait();
    });
  }

  IdentityWatch watch_;
  boost::asio::signal_set hangups_;
};

}  // namespace dovetail::server

#endif  // DOVETAIL_SRC_SERVER_SYSTEM_IDENTITY_RELOADER_H_
