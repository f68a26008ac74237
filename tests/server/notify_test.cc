#include "src/server/system/notify.h"

#include <doctest/doctest.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cstddef>
#include <cstring>
#include <string>

namespace dovetail::server {
namespace {

// In the place of the service manager: an abstract name that is free.
class Listener {
 public:
  Listener() : file_(::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0)) {
    sockaddr_un name{};
    name.sun_family = AF_UNIX;
    // Bound to nothing but the family, a socket gets a name of its own.
    REQUIRE(::bind(file_, reinterpret_cast<sockaddr*>(&name),
                   sizeof(name.sun_family)) == 0);
    socklen_t size = sizeof(name);
    REQUIRE(::getsockname(file_, reinterpret_cast<sockaddr*>(&name), &size) ==
            0);
    name_ = "@" + std::string(name.sun_path + 1,
                              size - offsetof(sockaddr_un, sun_path) - 1);
  }
  ~Listener() { ::close(file_); }
  Listener(const Listener&) = delete;
  Listener& operator=(const Listener&) = delete;

  const std::string& name() const { return name_; }
  std::string Heard() const {
    char text[512];
    const ssize_t size = ::recv(file_, text, sizeof(text), MSG_DONTWAIT);
    return size < 0 ? "nothing" : std::string(text, static_cast<size_t>(size));
  }

 private:
  int file_;
  std::string name_;
};

TEST_CASE("Notify: the service manager hears what the process is doing") {
  const Listener listener;
  const ServiceManager manager(listener.name());
  CHECK(manager.Tell(ServiceState::kStarting, "waiting\nfor a").ok());
  CHECK(listener.Heard() == "STATUS=waiting\\nfor a");
  CHECK(manager.Tell(ServiceState::kReady, "ready").ok());
  CHECK(listener.Heard() == "READY=1\nSTATUS=ready");
  CHECK(manager.Tell(ServiceState::kStopping, "stopping").ok());
  CHECK(listener.Heard() == "STOPPING=1\nSTATUS=stopping");
}

TEST_CASE("Notify: without a service manager there is nobody to tell") {
  CHECK(ServiceManager("").Tell(ServiceState::kReady, "ready").ok());
}

TEST_CASE("Notify: a socket that cannot be told is named") {
  for (const std::string& wrong :
       {std::string("relative"), std::string("/"), std::string(200, '/')}) {
    const absl::Status told =
        ServiceManager(wrong).Tell(ServiceState::kReady, "ready");
    CHECK(absl::IsInvalidArgument(told));
    CHECK(told.message().find("NOTIFY_SOCKET") != absl::string_view::npos);
  }
  const absl::Status told =
      ServiceManager("/nonexistent/x").Tell(ServiceState::kReady, "ready");
  CHECK(absl::IsUnavailable(told));
  CHECK(told.message().find("No such file") != absl::string_view::npos);
}

}  // namespace
}  // namespace dovetail::server
