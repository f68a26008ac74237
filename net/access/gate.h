// What a client's call needs, and whether its identity has that: all calls pass
// here, between their bytes and the node.
//
// What is behind takes an Allowed<Request>, which only a Gate makes. So a call
// without a rule does not compile. Calls that nodes pass on to each other were
// judged where the client is.
#ifndef DOVETAIL_NET_ACCESS_GATE_H_
#define DOVETAIL_NET_ACCESS_GATE_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "crdt/command_set.h"
#include "crdt/dot.h"
#include "net/access/memberships.h"
#include "net/access/request_recorder.h"
#include "net/access/user.h"
#include "net/client_types.h"
#include "net/tls/identity.h"
#include "net/wire/client_codec.h"
#include "replica/access/rights.h"
#include "replica/protocol/follow_message.h"

namespace dovetail::net {

template <class Request>
class Allowed {
 public:
  const Request& operator*() const& { return request_; }
  Request&& operator*() && { return std::move(request_); }
  const Request* operator->() const { return &request_; }

 private:
  friend class Gate;
  explicit Allowed(Request request) : request_(std::move(request)) {}
  Request request_;
};

// Calls that say nothing but what they are.
struct AskStatus {};
struct AskDigests {};
struct AskCluster {
  bool whole = true;  // else what one has to know to find the nodes
};
struct AskInspect {
  crdt::ObservedToken token;
};
struct MakeBackup {
  std::string name;
};

// One command (crdt/command_set.h), and what it needs on each of its keys.
struct CommandCall {
  std::string bucket;
  crdt::Words words;
  replica::RightsMask needs = replica::kAllRights;
};

// A channel of Redis's pub/sub, or what all that match a pattern begin with.
// Rules name them as keys of this bucket.
inline constexpr char kChannelBucket[] = "redis:channels";
struct ChannelCall {
  std::string channel;
  replica::Right needs = replica::Right::kWrite;
};

// Of a bucket and a key.
using KeyFilter = std::function<bool(absl::string_view, absl::string_view)>;
// Empties the keys that fail it.
void HideKeys(const KeyFilter& may_read,
              std::vector<replica::TrafficRow>& rows);

// The rules as this node has them now. On the thread of the loop.
struct Rulebook {
  std::vector<replica::RightsRule> rules;
  uint64_t version = 1;  // raised when they change
};

// What the audit line of a refusal begins with.
inline constexpr char kRefusedLine[] = "refused: ";

// Of one connection.
class Gate {
 public:
  using Log = std::function<void(std::string line)>;

  // `who`: null for plain connections, which may do everything where they are
  // accepted at all. `audit` is told what was refused, and what admins do.
  Gate(const IdentityName* who, std::shared_ptr<const Rulebook> rules,
       Log audit);

  Gate(User user, std::shared_ptr<const Rulebook> rules, Log audit);

  void set_recorder(RequestRecorder recorder) {
    recorder_ = std::move(recorder);
  }
  // Once for each command of a client, however often it then passes.
  void Record(const Allowed<CommandCall>& call, const crdt::CommandSet& set) {
    recorder_.OnCommand(who_, call->bucket, call->words, call->needs, set);
  }

  // Takes the claims, expiry and key of a new token. Errors: Unauthenticated if
  // it is another user's.
  absl::Status RenewLogin(User user);
  // For an end user: Unauthenticated once the token has expired or its key is
  // withdrawn, and PermissionDenied while an admin denies the user. OK for
  // others.
  absl::Status CheckLogin();

  // The client has said the secret of its exactly-once session: only under that
  // one may it write, if any.
  void OnSessionSecret(absl::string_view secret);

  // The sets that decide a call, where no unconditional rule allows it.
  SetChoices SetsFor(const ExecuteCall& call);
  SetChoices SetsFor(const ListCall& call);
  SetChoices SetsFor(const replica::Subscription& subscription);
  // Those of them that admit its guarded writes, which change a set that a rule
  // names (replica/conditions/member_guard.h).
  SetChoices GuardsOf(const ExecuteCall& call);
  // Reads whether each of the sets contains this end user.
  Allowed<ExecuteCall> LookupOf(const std::vector<MemberSet>& sets) const;

  // Errors of all: PermissionDenied, which says how to allow it, and nothing
  // about what there is. Where a set decides that is not `known`, the error of
  // its lookup, or Unavailable.

  // Operations that are not allowed become errors; the others go on, and
  // writes get their author.
  Allowed<ExecuteCall> Pass(ExecuteCall call, const Memberships& known = {});
  absl::StatusOr<Allowed<ListCall>> Pass(ListCall call,
                                         const Memberships& known = {});
  // `set` says which of its words are keys.
  absl::StatusOr<Allowed<CommandCall>> Pass(CommandCall call,
                                            const crdt::CommandSet& set);
  absl::StatusOr<Allowed<ChannelCall>> Pass(ChannelCall call);
  absl::StatusOr<Allowed<replica::FollowAsk>> Pass(
      replica::FollowAsk ask, const Memberships& known = {});
  absl::Status Check(const replica::Subscription& subscription,
                     const Memberships& known);
  absl::StatusOr<Allowed<BucketRequest>> Pass(BucketRequest request);
  absl::StatusOr<Allowed<ClusterAdmin>> Pass(ClusterAdmin admin);
  absl::StatusOr<Allowed<RightsRequest>> Pass(RightsRequest request);
  absl::StatusOr<Allowed<MakeBackup>> Pass(MakeBackup backup);
  absl::StatusOr<Allowed<MaintenanceRequest>> Pass(MaintenanceRequest request);
  absl::StatusOr<Allowed<AskStatus>> Pass(AskStatus ask);
  absl::StatusOr<Allowed<AskDigests>> Pass(AskDigests ask);
  Allowed<AskCluster> Pass(AskCluster ask);
  absl::StatusOr<Allowed<AskInspect>> Pass(AskInspect ask);

  // For what is left out of an answer rather than refused; nothing is audited.
  EdgeInfo VisiblePartOf(EdgeInfo info);
  bool MayUse(const std::string& bucket);
  bool MayList(const std::string& bucket);
  bool MayReadAll();
  // It keeps today's rules, and may be used on any thread.
  KeyFilter ReadableKeys();

  const std::optional<IdentityName>& identity() const { return identity_; }

 private:
  const replica::RightsOf& Rights();
  bool HasConditions() { return user_ && Rights().has_conditions(); }
  void AddSets(replica::Right right, absl::string_view bucket,
               absl::string_view key, SetChoices& choices);
  SetChoices GuardsOf(const replica::WriteRequest& write);
  absl::StatusOr<bool> May(replica::Right right, absl::string_view bucket,
                           absl::string_view key, const Memberships& known);
  absl::Status Check(replica::Right right, absl::string_view bucket,
                     absl::string_view key, const Memberships& known = {});
  absl::Status Check(const ClientOperation& operation,
                     const Memberships& known);
  // Passes operation `index` of the call.
  absl::Status Pass(size_t index, ExecuteCall& call, const Memberships& known);
  // All that it changes.
  absl::StatusOr<bool> MayRead(const replica::WriteRequest& write,
                               const Memberships& known);
  // Keeping an object alive needs the same permission as setting its expiry.
  absl::Status LimitLifetimes(replica::WriteRequest& write,
                              const Memberships& known);
  absl::Status Check(const replica::SchemaRequest& request);
  absl::Status Check(const NoteBulkChange& note);
  absl::Status Check(const AskCopies& ask);
  absl::Status CheckBackup();
  // For what rules cannot give.
  absl::Status CheckAdmin(absl::string_view act);
  absl::Status Refuse(absl::string_view what, absl::string_view remedy);
  std::string HowToGrant(absl::string_view rights,
                         absl::string_view bucket) const;

  const std::optional<IdentityName> identity_;
  const bool free_;                 // of rules
  const std::string who_;           // "client/web"
  const replica::AuthorId author_;  // of its writes, unless it is free
  const std::shared_ptr<const Rulebook> rules_;
  const Log audit_;
  RequestRecorder recorder_;
  std::optional<User> user_;
  replica::RightsOf rights_;
  uint64_t version_ = 0;     // of the rules that `rights_` was made of
  crdt::ActorId session_{};  // its own
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_ACCESS_GATE_H_
