#include "src/server/system/notify.h"

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <cstring>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "src/server/system/process.h"

namespace dovetail::server {
namespace {

std::string Message(ServiceState state, absl::string_view status) {
  const std::string line = absl::StrCat("STATUS=", OneLine(status));
  switch (state) {
    case ServiceState::kStarting:
      return line;
    case ServiceState::kReady:
      return absl::StrCat("READY=1\n", line);
    case ServiceState::kStopping:
      return absl::StrCat("STOPPING=1\n", line);
  }
  return line;
}

struct Address {
  sockaddr_un name{};
  socklen_t size = 0;
};

absl::StatusOr<Address> AddressOf(const std::string& socket) {
  Address address;
  // A path ends with a zero byte, an abstract name begins with one.
  if ((socket[0] != '/' && socket[0] != '@') || socket.size() < 2 ||
      socket.size() >= sizeof(address.name.sun_path)) {
    return absl::InvalidArgumentError(absl::StrCat(
        "NOTIFY_SOCKET: \"", socket,
        "\" must be an absolute path or '@' followed by a name, of at most ",
        sizeof(address.name.sun_path) - 1, " bytes"));
  }
  address.name.sun_family = AF_UNIX;
  std::memcpy(address.name.sun_path, socket.data(), socket.size());
  if (socket[0] == '@') address.name.sun_path[0] = '\0';
  address.size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) +
                                        socket.size() + (socket[0] == '/'));
  return address;
}

}  // namespace

absl::Status ServiceManager::Tell(ServiceState state,
                                  absl::string_view status) const {
  if (socket_.empty()) return absl::OkStatus();
  DOVETAIL_ASSIGN_OR_RETURN(const Address address, AddressOf(socket_));
  const int file = ::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  const std::string message = Message(state, status);
  const bool sent =
      file >= 0 &&
      ::sendto(file, message.data(), message.size(), MSG_NOSIGNAL,
               reinterpret_cast<const sockaddr*>(&address.name),
               address.size) == static_cast<ssize_t>(message.size());
  const int error = errno;
  if (file >= 0) ::close(file);
  if (sent) return absl::OkStatus();
  return absl::UnavailableError(
      absl::StrCat("cannot notify the service manager at ", socket_,
                   " (NOTIFY_SOCKET) of \"", OneLine(message),
                   "\": ", std::strerror(error)));
}

}  // namespace dovetail::server
