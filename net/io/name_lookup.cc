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
#include <memory>
#include <mutex>
#include <system_error>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"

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

  void Start(asio::io_context& context, const std::string& host, Done done) {
    const auto it = waiting_.find(host);
    if (it != waiting_.end()) return it->second.push_back(std::move(done));
    absl::Status refused;
    if (waiting_.size() >= kLookupsMax) {
      refused = absl::ResourceExhaustedError(absl::StrCat(
          waiting_.size(),
          " DNS lookups are already in progress, which is the limit"));
    } else {
      refused = StartThread(context, host);
    }
    if (refused.ok()) {
      waiting_[host].push_back(std::move(done));
      return;
    }
    asio::post(context, [done = std::move(done), refused] { done(refused); });
  }

 private:
  // What a thread holds on to. No context: nobody is there any more.
  struct Link {
    std::mutex mutex;
    asio::io_context* context = nullptr;
  };

  absl::Status StartThread(asio::io_context& context, const std::string& host) {
    {
      const std::lock_guard lock(link_->mutex);
      link_->context = &context;
    }
    try {
      std::thread([this, host, link = link_] {
        auto found = std::make_shared<absl::StatusOr<Addresses>>(Resolve(host));
        // While it is held the context is there, and so is `this` when the
        // handler runs.
        const std::lock_guard lock(link->mutex);
        if (link->context == nullptr) return;
        asio::post(*link->context, [this, host, found] { End(host, *found); });
      }).detach();
    } catch (const std::system_error& error) {
      return absl::ResourceExhaustedError(
          absl::StrCat("cannot start a DNS lookup thread: ", error.what()));
    }
    return absl::OkStatus();
  }

  void End(const std::string& host, const absl::StatusOr<Addresses>& found) {
    // They may ask again.
    const auto over = waiting_.extract(host);
    for (const Done& done : over.mapped()) done(found);
  }

  void shutdown() override {
    {
      const std::lock_guard lock(link_->mutex);
      link_->context = nullptr;
    }
    waiting_.clear();
  }

  const std::shared_ptr<Link> link_ = std::make_shared<Link>();
  std::map<std::string, std::vector<Done>> waiting_;  // by name
};

}  // namespace

void LookUp(EventLoop& loop, const std::string& host, Done done) {
  asio::use_service<Lookups>(loop.context())
      .Start(loop.context(), host, std::move(done));
}

}  // namespace dovetail::net
