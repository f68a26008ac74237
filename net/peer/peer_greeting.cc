#include "net/peer/peer_greeting.h"

#include "absl/strings/str_cat.h"
#include "net/io/repeated_log.h"
#include "replica/hash.h"

namespace dovetail::net {

absl::Status CheckGreeting(const PeerHello& hello, const PeerHello& self,
                           replica::FeatureSet required) {
  const auto differs = [](absl::string_view what, const auto& theirs,
                          const auto& ours) {
    return absl::FailedPreconditionError(
        absl::StrCat(what, " ", theirs, " there, ", ours, " here"));
  };
  if (hello.protocol != self.protocol) {
    return differs("the protocol is", hello.protocol, self.protocol);
  }
  if (hello.cluster != self.cluster) {
    return differs("the cluster is", Shown(hello.cluster), self.cluster);
  }
  if (hello.partitions != self.partitions) {
    return differs("the number of partitions is", hello.partitions,
                   self.partitions);
  }
  if (hello.is_too_old) {
    return absl::FailedPreconditionError(absl::StrCat(
        "node ", Shown(hello.name),
        " runs a release before 0.4.0, which cannot run beside this one; stop "
        "all nodes, then upgrade them"));
  }
  if (const auto missing = required.Without(hello.features); !missing.empty()) {
    return absl::FailedPreconditionError(
        replica::UnsupportedBy(Shown(hello.name), missing));
  }
  if (hello.node != replica::NodeIdOf(hello.cluster, hello.name)) {
    return absl::FailedPreconditionError(
        absl::StrCat("the node's id ", replica::Index(hello.node),
                     " does not match its name ", Shown(hello.name)));
  }
  if (hello.node == self.node) {
    return absl::FailedPreconditionError(
        hello.incarnation == self.incarnation
            ? "this is the address of the node itself"
            : absl::StrCat("two nodes have the name ", self.name, ", at ",
                           self.peer_address, " and at ",
                           Shown(hello.peer_address),
                           "; names must be unique in a cluster"));
  }
  return absl::OkStatus();
}

absl::Status CheckIdentity(const PeerHello& hello, const IdentityName* proved) {
  if (proved == nullptr || proved->name == hello.name) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("it calls itself ", Shown(hello.name),
                   ", but its certificate is that of ", ToString(*proved)));
}

}  // namespace dovetail::net
