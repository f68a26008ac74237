#include "net/io/local_accounts.h"

#include <grp.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/tcp.h>
#include <pwd.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"

namespace dovetail::net {
namespace {

using TcpEndpoint = boost::asio::ip::tcp::endpoint;

// For the entries of a user and of a group with thousands of members.
constexpr size_t kAccountEntryBytes = 256 << 10;

// A dual-stack listener shows IPv4 addresses in their IPv6 form.
TcpEndpoint WithoutMapping(const TcpEndpoint& it) {
  namespace ip = boost::asio::ip;
  if (!it.address().is_v6() || !it.address().to_v6().is_v4_mapped()) return it;
  return {ip::make_address_v4(ip::v4_mapped, it.address().to_v6()), it.port()};
}

void CopyAddress(const TcpEndpoint& from, void* to) {
  if (from.address().is_v4()) {
    std::memcpy(to, from.address().to_v4().to_bytes().data(), sizeof(in_addr));
  } else {
    std::memcpy(to, from.address().to_v6().to_bytes().data(), sizeof(in6_addr));
  }
}

// Of the socket at `client` that is connected to `server`; see sock_diag(7).
absl::StatusOr<uid_t> OwnerOfSocket(const TcpEndpoint& client,
                                    const TcpEndpoint& server) {
  struct {
    nlmsghdr header;
    inet_diag_req_v2 body;
  } request{};
  request.header.nlmsg_len = sizeof request;
  request.header.nlmsg_type = SOCK_DIAG_BY_FAMILY;
  request.header.nlmsg_flags = NLM_F_REQUEST;
  request.body.sdiag_family = client.address().is_v4() ? AF_INET : AF_INET6;
  request.body.sdiag_protocol = IPPROTO_TCP;
  inet_diag_sockid& id = request.body.id;
  id.idiag_sport = htons(client.port());
  id.idiag_dport = htons(server.port());
  CopyAddress(client, id.idiag_src);
  CopyAddress(server, id.idiag_dst);
  std::ranges::fill(id.idiag_cookie, INET_DIAG_NOCOOKIE);
  const int kernel =
      ::socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
  if (kernel < 0)
    return absl::ErrnoToStatus(errno, "cannot ask who has connected");
  const absl::Cleanup close = [kernel] { ::close(kernel); };
  struct {
    nlmsghdr header;
    inet_diag_msg body;
  } reply{};
  if (::send(kernel, &request, sizeof request, 0) < 0 ||
      ::recv(kernel, &reply, sizeof reply, MSG_DONTWAIT) < 0)
    return absl::ErrnoToStatus(errno, "cannot ask who has connected");
  // A socket that its process has closed has no inode, and is shown as root's.
  if (reply.header.nlmsg_type != SOCK_DIAG_BY_FAMILY ||
      reply.body.idiag_inode == 0 || reply.body.idiag_state == TCP_LISTEN)
    return absl::UnavailableError("cannot tell which account has connected");
  return reply.body.idiag_uid;
}

absl::StatusOr<gid_t> IdOfGroup(const std::string& name) {
  std::vector<char> buffer(kAccountEntryBytes);
  group entry{};
  group* found = nullptr;
  if (::getgrnam_r(name.c_str(), &entry, buffer.data(), buffer.size(),
                   &found) != 0 ||
      found == nullptr)
    return absl::InvalidArgumentError(
        absl::StrCat("local_group: there is no group ", name));
  return entry.gr_gid;
}

// As the system's database says now, so that nobody has to log in again.
absl::Status CheckMember(uid_t user, const std::string& group) {
  DOVETAIL_ASSIGN_OR_RETURN(const gid_t wanted, IdOfGroup(group));
  std::vector<char> buffer(kAccountEntryBytes);
  passwd entry{};
  passwd* found = nullptr;
  ::getpwuid_r(user, &entry, buffer.data(), buffer.size(), &found);
  if (found != nullptr) {
    std::vector<gid_t> groups(1);
    int count = 1;
    while (::getgrouplist(entry.pw_name, entry.pw_gid, groups.data(), &count) <
           0)
      groups.resize(static_cast<size_t>(count));
    if (std::ranges::contains(groups, wanted)) return absl::OkStatus();
  }
  const std::string name = found ? entry.pw_name : absl::StrCat(user);
  return absl::PermissionDeniedError(absl::StrCat(
      "the account ", name, " is not in the local_group; to admit it: adduser ",
      name, " ", group));
}

}  // namespace

absl::Status CheckLocalAccount(const Socket& accepted,
                               const std::string& group) {
  boost::system::error_code gone;
  const TcpEndpoint server = WithoutMapping(accepted.local_endpoint(gone));
  const TcpEndpoint client =
      gone ? server : WithoutMapping(accepted.remote_endpoint(gone));
  if (gone) return absl::UnavailableError("the client has left");
  // A local program can choose any address of the machine for its own end.
  if (!client.address().is_loopback() && !server.address().is_loopback())
    return absl::OkStatus();
  DOVETAIL_ASSIGN_OR_RETURN(const uid_t user, OwnerOfSocket(client, server));
  return user == 0 || user == ::geteuid() ? absl::OkStatus()
                                          : CheckMember(user, group);
}

absl::Status CheckLocalGroup(const std::string& group) {
  return IdOfGroup(group).status();
}

}  // namespace dovetail::net
