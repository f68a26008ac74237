#include "net/io/name_lookup.h"

#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <boost/asio/execution_context.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <cerrno>
#include <cstring>
#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "net/io/blocking_call.h"

namespace dovetail::net {
namespace {

namespace asio = boost::asio;

using Done = std::function<void(const absl::StatusOr<Addresses>&)>;

asio::ip::address AddressOf(const sockaddr* from) {
  if (from->sa_family == AF_INET6) {
    sockaddr_in6 v6{};
    std::memcpy(&v6, from, sizeof(v6));
    asio::ip::address_v6::bytes_type bytes;
    std::memcpy(bytes.data(), &v6.sin6_addr, bytes.size());
    return asio::ip::address_v6(bytes, v6.sin6_scope_id);
  }
  sockaddr_in v4{};
  std::memcpy(&v4, from, sizeof(v4));
  return asio::ip::address_v4(ntohl(v4.sin_addr.s_addr));
}

// Blocks.
absl::StatusOr<Addresses> Resolve(const std::string& host) {
  addrinfo hints{};
  hints.ai_family = AF_UNSPEC;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const int error = ::getaddrinfo(host.c_str(), nullptr, &hints, &found);
  if (error != 0) {
    return absl::UnavailableError(error == EAI_SYSTEM ? std::strerror(errno)
                                                      : ::gai_strerror(error));
  }
  Addresses addresses;
  for (const addrinfo* it = found; it != nullptr; it = it->ai_next) {
    if (it->ai_family == AF_INET || it->ai_family == AF_INET6) {
      addresses.push_back(AddressOf(it->ai_addr));
    }
  }
  ::freeaddrinfo(found);
  if (addresses.empty())
    return absl::UnavailableError("host name resolved to no addresses");
  return addresses;
}

// The lookups of one loop; lives and dies with its io_context, as Asio's own
// services do.
class Lookups final : public asio::execution_context::service {
 public:
  static inline asio::execution_context::id id;

  explicit Lookups(asio::execution_context& context)
      : asio::execution_context::service(context) {}

  void Start(EventLoop& loop, const std::string& host, Done done) {
    const auto it = waiting_.find(host);
    if (it != waiting_.end()) return it->second.push_back(std::move(done));
    if (waiting_.size() >= kLookupsMax) {
      const absl::Status refused = absl::ResourceExhaustedError(absl::StrCat(
          waiting_.size(),
          " DNS lookups are already in progress, which is the limit"));
      asio::post(loop.context(),
                 [done = std::move(done), refused] { done(refused); });
      return;
    }
    waiting_[host].push_back(std::move(done));
    CallBlocking(
        loop, [host] { return Resolve(host); },
        std::bind_front(&Lookups::End, this, host));
  }

 private:
  void End(const std::string& host, const absl::StatusOr<Addresses>& found) {
    // They may ask again.
    const auto over = waiting_.extract(host);
    for (const Done& done : over.mapped()) done(found);
  }

  void shutdown() override { waiting_.clear(); }

  std::map<std::string, std::vector<Done>> waiting_;  // by name
};

}  // namespace

void LookUp(EventLoop& loop, const std::string& host, Done done) {
  asio::use_service<Lookups>(loop.context()).Start(loop, host, std::move(done));
}

}  // namespace dovetail::net
