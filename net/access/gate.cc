#include "net/access/gate.h"

#include <algorithm>
#include <variant>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "crdt/check.h"
#include "crdt/operation.h"
#include "crdt/text.h"
#include "net/access/admin_words.h"
#include "net/io/repeated_log.h"
#include "net/tls/session_owner.h"
#include "replica/dispatch.h"
#include "replica/hash.h"

namespace dovetail::net {
namespace {

using replica::Right;

// A follower learns which keys there are, and their values.
constexpr Right kRightsToFollow[] = {Right::kRead, Right::kList};

// Nodes join, and bring backups; admins do everything.
bool NeedsNoRules(const IdentityName* who) {
  return who == nullptr || who->role == Role::kNode ||
         who->role == Role::kAdmin;
}

}  // namespace

void HideKeys(const KeyFilter& may_read,
              std::vector<replica::TrafficRow>& rows) {
  for (replica::TrafficRow& row : rows) {
    if (!may_read(row.name, row.key)) row.key.clear();
  }
}

Gate::Gate(const IdentityName* who, std::shared_ptr<const Rulebook> rules,
           Log audit)
    : identity_(who == nullptr ? std::nullopt : std::optional(*who)),
      free_(NeedsNoRules(who)),
      who_(who == nullptr ? "a plaintext client" : ToString(*who)),
      author_(
          (who != nullptr && who->role == Role::kUser
               ? replica::UserAuthor
               : replica::CertificateAuthor)(replica::HashBytes(who_).high)),
      rules_(std::move(rules)),
      audit_(std::move(audit)) {}

Gate::Gate(User user, std::shared_ptr<const Rulebook> rules, Log audit)
    : Gate(&user.name, std::move(rules), std::move(audit)) {
  DOVETAIL_CHECK(user.name.role == Role::kUser);
  user_ = std::move(user);
}

absl::Status Gate::RenewLogin(User user) {
  if (user.name != identity_) {
    return absl::UnauthenticatedError(
        absl::StrCat("the token is for ", ToString(user.name),
                     ", but this connection belongs to ", who_));
  }
  user_ = std::move(user);
  version_ = 0;
  return absl::OkStatus();
}

absl::Status Gate::CheckLogin() {
  if (!user_) return absl::OkStatus();
  if (absl::Now() >= user_->expires)
    return absl::UnauthenticatedError("the token has expired");
  // Whoever has a leaked key chooses the expiry.
  if (user_->is_key_listed && !user_->is_key_listed())
    return absl::UnauthenticatedError(
        "the issuer has withdrawn the token's key");
  if (Rights().may_connect()) return absl::OkStatus();
  return absl::PermissionDeniedError(
      absl::StrCat(who_, " was denied by an admin"));
}

void Gate::OnSessionSecret(absl::string_view secret) {
  if (identity_) session_ = SessionOf(*identity_, secret);
}

const replica::RightsOf& Gate::Rights() {
  if (version_ != rules_->version) {
    rights_ = replica::RightsOf(rules_->rules, who_,
                                user_ ? user_->claims : replica::Claims());
    version_ = rules_->version;
  }
  return rights_;
}

absl::Status Gate::Refuse(absl::string_view what, absl::string_view remedy) {
  audit_(absl::StrCat(kRefusedLine, who_, " may not ", what));
  return absl::PermissionDeniedError(
      absl::StrCat(who_, " may not ", what, "; ", remedy));
}

// A rule for a whole bucket would give an end user the keys of all others.
std::string Gate::HowToGrant(absl::string_view rights,
                             absl::string_view bucket) const {
  if (user_) {
    return rights_.has_conditions()
               ? "no rule or membership of this user covers it (see `dovetail "
                 "rights --as`)"
               : "no rule for this user covers it (see `dovetail rights`)";
  }
  return absl::StrCat("an admin can allow it: dovetail grant ", who_, " ",
                      rights, " ", bucket);
}

void Gate::AddSets(Right right, absl::string_view bucket, absl::string_view key,
                   SetChoices& choices) {
  if (Rights().May(right, bucket, key)) return;
  SetChoice choice;
  for (std::string& set : Rights().SetsThatGive(right, bucket, key))
    choice.push_back({std::string(bucket), std::move(set)});
  if (!choice.empty()) choices.insert(std::move(choice));
}

SetChoices Gate::SetsFor(const ExecuteCall& call) {
  SetChoices choices;
  if (!HasConditions()) return choices;
  const auto add = [&](Right right, const crdt::ObjectId& object) {
    AddSets(right, object.bucket, object.key, choices);
  };
  for (const auto& operation : call.operations) {
    if (!operation.ok()) continue;
    if (const auto* read = std::get_if<replica::ReadRequest>(&*operation)) {
      add(Right::kRead, read->spec.object);
      continue;
    }
    const auto& write = std::get<replica::WriteRequest>(*operation);
    for (const crdt::Operation& one : write.operations) {
      add(RightNeededFor(write, one), one.object);
      add(Right::kRead, one.object);  // for MayRead
    }
    if (!write.offline) continue;
    for (const replica::Lifetime& one : write.offline->lifetimes) {
      for (const Right right : {Right::kWrite, Right::kDelete})
        add(right, write.operations[one.operation].object);
    }
  }
  return choices;
}

SetChoices Gate::SetsFor(const ListCall& call) {
  SetChoices choices;
  if (!HasConditions()) return choices;
  const replica::ListRequest& list = call.request;
  AddSets(Right::kList, list.bucket, list.prefix, choices);
  if (list.index) AddSets(Right::kRead, list.bucket, list.prefix, choices);
  return choices;
}

SetChoices Gate::SetsFor(const replica::Subscription& subscription) {
  SetChoices choices;
  if (!HasConditions()) return choices;
  for (const Right right : kRightsToFollow)
    AddSets(right, subscription.bucket, subscription.prefix, choices);
  return choices;
}

SetChoices Gate::GuardsOf(const replica::WriteRequest& write) {
  const auto decides_access = [&](const crdt::Operation& one) {
    const auto& [bucket, key, type] = one.object;
    return type == crdt::Type::kRemoveSet && !crdt::IsCondition(one.verb) &&
           !Rights().May(RightNeededFor(write, one), bucket, key) &&
           replica::IsNamedSet(rules_->rules, bucket, key);
  };
  SetChoices guards;
  if (!HasConditions() ||
      std::ranges::none_of(write.operations, decides_access))
    return guards;
  for (const crdt::Operation& one : write.operations)
    AddSets(RightNeededFor(write, one), one.object.bucket, one.object.key,
            guards);
  return guards;
}

SetChoices Gate::GuardsOf(const ExecuteCall& call) {
  SetChoices guards;
  if (!HasConditions()) return guards;
  for (const auto& operation : call.operations) {
    if (!operation.ok()) continue;
    if (const auto* write = std::get_if<replica::WriteRequest>(&*operation))
      guards.merge(GuardsOf(*write));
  }
  return guards;
}

Allowed<ExecuteCall> Gate::LookupOf(const std::vector<MemberSet>& sets) const {
  ExecuteCall call;
  call.options.read = replica::Level::Quorum();
  // A fallback node would call the set absent, and an edge would drop its data.
  call.options.quorums = replica::Quorums::kStrict;
  call.options.timeout = kLookupTimeout;
  for (const MemberSet& set : sets) {
    replica::ReadRequest read;
    read.spec.object = {set.bucket, set.key, crdt::Type::kRemoveSet};
    read.spec.element = user_.value().name.name;
    call.operations.emplace_back(std::move(read));
  }
  return Allowed(std::move(call));
}

absl::StatusOr<bool> Gate::May(Right right, absl::string_view bucket,
                               absl::string_view key,
                               const Memberships& known) {
  if (free_ || Rights().May(right, bucket, key)) return true;
  absl::StatusOr<bool> may = false;
  for (std::string& set : Rights().SetsThatGive(right, bucket, key)) {
    const auto found = known.find({std::string(bucket), std::move(set)});
    if (found == known.end()) {
      may = absl::UnavailableError(
          "the permissions have changed during the call; try again");
    } else if (!found->second.ok()) {
      may = found->second.status();
    } else if (*found->second) {
      return true;
    }
  }
  return may;
}

absl::Status Gate::Check(Right right, absl::string_view bucket,
                         absl::string_view key, const Memberships& known) {
  DOVETAIL_ASSIGN_OR_RETURN(const bool may, May(right, bucket, key, known));
  if (may) return absl::OkStatus();
  const std::string name =
      replica::RightsText(static_cast<replica::RightsMask>(right));
  if (right == Right::kInspect) {
    return Refuse("inspect node data and status", HowToGrant(name, "'*'"));
  }
  const std::string place = crdt::Word(bucket);
  return Refuse(
      absl::StrCat(right == Right::kBuckets ? "change settings" : name,
                   " here (bucket ", place, ")"),
      HowToGrant(name, place));
}

absl::Status Gate::Check(const ClientOperation& operation,
                         const Memberships& known) {
  if (const auto* read = std::get_if<replica::ReadRequest>(&operation)) {
    const crdt::ObjectId& object = read->spec.object;
    return Check(Right::kRead, object.bucket, object.key, known);
  }
  const auto& write = std::get<replica::WriteRequest>(operation);
  if (!free_ && write.id && write.id->first.actor != session_) {
    return Refuse("write in another client's exactly-once session",
                  "each client must use its own session");
  }
  for (const crdt::Operation& one : write.operations) {
    const Right right = RightNeededFor(write, one);
    DOVETAIL_RETURN_IF_ERROR(
        Check(right, one.object.bucket, one.object.key, known));
    // Its errors tell what the document has.
    if (one.verb == crdt::Verb::kPatch) {
      DOVETAIL_RETURN_IF_ERROR(
          Check(Right::kRead, one.object.bucket, one.object.key, known));
    }
  }
  return absl::OkStatus();
}

absl::Status Gate::LimitLifetimes(replica::WriteRequest& write,
                                  const Memberships& known) {
  if (!write.offline) return absl::OkStatus();
  for (replica::Lifetime& one : write.offline->lifetimes) {
    const crdt::ObjectId& object = write.operations[one.operation].object;
    DOVETAIL_ASSIGN_OR_RETURN(
        const bool may, May(Right::kDelete, object.bucket, object.key, known));
    if (!may) one.final_ms = one.after_ms;
  }
  return absl::OkStatus();
}

EdgeInfo Gate::VisiblePartOf(EdgeInfo info) {
  std::erase_if(info.default_ttls,
                [this](const auto& ttl) { return !MayUse(ttl.first); });
  std::erase_if(info.schemas,
                [this](const auto& schema) { return !MayUse(schema.bucket); });
  return info;
}

bool Gate::MayUse(const std::string& bucket) {
  return free_ || Rights().MayAnywhereIn(bucket);
}

bool Gate::MayList(const std::string& bucket) {
  return free_ || Rights().May(Right::kList, bucket, "");
}

absl::StatusOr<bool> Gate::MayRead(const replica::WriteRequest& write,
                                   const Memberships& known) {
  for (const crdt::Operation& one : write.operations) {
    DOVETAIL_ASSIGN_OR_RETURN(
        const bool may,
        May(Right::kRead, one.object.bucket, one.object.key, known));
    if (!may) return false;
  }
  return true;
}

absl::Status Gate::CheckAdmin(absl::string_view act) {
  if (!free_) return Refuse(act, "an admin identity is required");
  audit_(absl::StrCat(who_, ": ", act));
  return absl::OkStatus();
}

absl::Status Gate::Pass(size_t index, ExecuteCall& call,
                        const Memberships& known) {
  ClientOperation& operation = *call.operations[index];
  const absl::Status allowed = Check(operation, known);
  auto* const write = std::get_if<replica::WriteRequest>(&operation);
  if (write == nullptr) return allowed;
  write->author = author_;
  if (user_) write->subject = user_->name.name;
  for (const SetChoice& choice : GuardsOf(*write)) {
    replica::MemberGuard& guard = write->guards.emplace_back();
    for (const MemberSet& set : choice)
      guard.push_back({set.bucket, set.key, crdt::Type::kRemoveSet});
  }
  if (absl::IsPermissionDenied(allowed) && !write->guards.empty() &&
      write->id && write->id->first.actor == session_) {
    // It may repeat the write by which its author has left. A guard without
    // sets admits nobody, so the leaseholder only confirms what it has.
    write->guards = {replica::MemberGuard()};
  } else {
    DOVETAIL_RETURN_IF_ERROR(allowed);
  }
  DOVETAIL_RETURN_IF_ERROR(LimitLifetimes(*write, known));
  DOVETAIL_ASSIGN_OR_RETURN(const bool may_read, MayRead(*write, known));
  if (!may_read) call.blind.push_back(index);
  return absl::OkStatus();
}

Allowed<ExecuteCall> Gate::Pass(ExecuteCall call, const Memberships& known) {
  for (size_t i = 0; i < call.operations.size(); ++i) {
    if (!call.operations[i].ok()) continue;
    if (absl::Status passed = free_ ? absl::OkStatus() : Pass(i, call, known);
        !passed.ok()) {
      call.operations[i] = std::move(passed);
    } else {
      recorder_.OnOperation(who_, *call.operations[i]);
    }
  }
  return Allowed(std::move(call));
}

absl::StatusOr<Allowed<ListCall>> Gate::Pass(ListCall call,
                                             const Memberships& known) {
  const replica::ListRequest& list = call.request;
  if (list.index && list.index->progress && MayUse(list.bucket))
    return Allowed(std::move(call));
  DOVETAIL_RETURN_IF_ERROR(
      Check(Right::kList, list.bucket, list.prefix, known));
  // Its entries have values.
  if (list.index) {
    DOVETAIL_RETURN_IF_ERROR(
        Check(Right::kRead, list.bucket, list.prefix, known));
  }
  recorder_.OnListing(who_, list.bucket);
  return Allowed(std::move(call));
}

absl::StatusOr<Allowed<CommandCall>> Gate::Pass(CommandCall call,
                                                const crdt::CommandSet& set) {
  if (free_) return Allowed(std::move(call));
  for (const absl::string_view key : set.KeysOf(call.words)) {
    for (const Right right : {Right::kRead, Right::kWrite, Right::kDelete}) {
      if ((call.needs & static_cast<replica::RightsMask>(right)) == 0) continue;
      DOVETAIL_RETURN_IF_ERROR(Check(right, call.bucket, key));
    }
  }
  return Allowed(std::move(call));
}

absl::StatusOr<Allowed<ChannelCall>> Gate::Pass(ChannelCall call) {
  DOVETAIL_RETURN_IF_ERROR(Check(call.needs, kChannelBucket, call.channel));
  return Allowed(std::move(call));
}

absl::Status Gate::Check(const replica::Subscription& subscription,
                         const Memberships& known) {
  const auto& [bucket, prefix] = subscription;
  absl::Status unknown;
  for (const Right right : kRightsToFollow) {
    const absl::StatusOr<bool> may = May(right, bucket, prefix, known);
    unknown.Update(may.status());
    if (may.value_or(true)) continue;
    const std::string place = crdt::Word(bucket);
    return Refuse(absl::StrCat("subscribe to these keys (bucket ", place, ")"),
                  HowToGrant("read,list", place));
  }
  return unknown;
}

absl::StatusOr<Allowed<replica::FollowAsk>> Gate::Pass(
    replica::FollowAsk ask, const Memberships& known) {
  for (const replica::Subscription& subscription : ask.subscriptions)
    DOVETAIL_RETURN_IF_ERROR(Check(subscription, known));
  return Allowed(std::move(ask));
}

absl::Status Gate::Check(const replica::SchemaRequest& request) {
  const std::string& bucket = request.schema.bucket;
  if (request.change == replica::SchemaChange::kNone) {
    if (bucket.empty()) return Check(Right::kInspect, "*", "");
    return MayUse(bucket) ? absl::OkStatus()
                          : Check(Right::kBuckets, bucket, "");
  }
  DOVETAIL_RETURN_IF_ERROR(Check(Right::kBuckets, bucket, ""));
  const bool drops = request.change == replica::SchemaChange::kDrop;
  audit_(absl::StrCat(who_, drops ? ": drop" : ": set", " a schema of bucket ",
                      crdt::Word(bucket)));
  return absl::OkStatus();
}

absl::StatusOr<Allowed<BucketRequest>> Gate::Pass(BucketRequest request) {
  if (const auto* describe = std::get_if<DescribeBucket>(&request)) {
    if (!MayUse(describe->bucket)) {
      DOVETAIL_RETURN_IF_ERROR(Check(Right::kBuckets, describe->bucket, ""));
    }
  } else if (const auto* it = std::get_if<replica::IndexRequest>(&request)) {
    const bool changes = it->change != replica::IndexChange::kNone;
    if (changes || !MayUse(it->index.bucket))
      DOVETAIL_RETURN_IF_ERROR(Check(Right::kBuckets, it->index.bucket, ""));
    if (changes) {
      const bool drops = it->change == replica::IndexChange::kDrop;
      audit_(absl::StrCat(who_, drops ? ": drop " : ": create ",
                          ToString(it->index)));
    }
  } else if (const auto* one = std::get_if<replica::SchemaRequest>(&request)) {
    DOVETAIL_RETURN_IF_ERROR(Check(*one));
  } else if (std::holds_alternative<ListBuckets>(request)) {
    DOVETAIL_RETURN_IF_ERROR(Check(Right::kInspect, "*", ""));
  } else {
    const auto* const gone = std::get_if<DeleteBucket>(&request);
    const replica::BucketChange change =
        gone == nullptr
            ? std::get<replica::BucketChange>(request)
            : replica::BucketChange{
                  replica::BucketChange::Kind::kDelete, gone->bucket, {}};
    DOVETAIL_RETURN_IF_ERROR(Check(Right::kBuckets, change.bucket, ""));
    audit_(absl::StrCat(who_, ": ", InWords(change)));
  }
  return Allowed(std::move(request));
}

absl::StatusOr<Allowed<ClusterAdmin>> Gate::Pass(ClusterAdmin admin) {
  if (std::holds_alternative<ShowPlan>(admin)) {
    DOVETAIL_RETURN_IF_ERROR(Check(Right::kInspect, "*", ""));
  } else {
    DOVETAIL_RETURN_IF_ERROR(CheckAdmin(InWords(admin)));
  }
  return Allowed(std::move(admin));
}

absl::StatusOr<Allowed<RightsRequest>> Gate::Pass(RightsRequest request) {
  const auto* const change = std::get_if<replica::RightsChange>(&request);
  DOVETAIL_RETURN_IF_ERROR(
      CheckAdmin(change == nullptr ? "list permissions" : InWords(*change)));
  return Allowed(std::move(request));
}

absl::Status Gate::CheckBackup() {
  if (free_ || Rights().May(Right::kBackup, "*", "")) return absl::OkStatus();
  return Refuse("make backups", HowToGrant("backup", "'*'"));
}

absl::StatusOr<Allowed<MakeBackup>> Gate::Pass(MakeBackup backup) {
  DOVETAIL_RETURN_IF_ERROR(CheckBackup());
  audit_(absl::StrCat(who_, ": create backup ", Shown(backup.name)));
  return Allowed(std::move(backup));
}

absl::Status Gate::Check(const AskCopies& ask) {
  // An undelete must know whether the cluster has the events of its backup. It
  // names them itself, and gets only the state of each partition's copy.
  const bool asks_for_events = ask.events_from != AskCopies().events_from;
  if (!free_ && !user_ && !asks_for_events &&
      Rights().May(Right::kWrite, kUndeleteBucket, ""))
    return absl::OkStatus();
  return CheckBackup();
}

absl::Status Gate::Check(const NoteBulkChange& note) {
  if (user_) return CheckAdmin("report a bulk change");
  // So that nobody can put into the log what they could not have done.
  DOVETAIL_RETURN_IF_ERROR(Check(Right::kDelete, note.bucket, note.prefix));
  // This also stops a rollback that could delete an object but not write it.
  if (note.kind != NoteBulkChange::Kind::kClear)
    DOVETAIL_RETURN_IF_ERROR(Check(Right::kWrite, note.bucket, note.prefix));
  audit_(absl::StrCat(who_, ": ", InWords(note)));
  return absl::OkStatus();
}

absl::StatusOr<Allowed<MaintenanceRequest>> Gate::Pass(
    MaintenanceRequest request) {
  absl::Status allowed;
  const auto inspect = [&] { allowed = Check(Right::kInspect, "*", ""); };
  // One audit line for a backup or compaction is enough.
  replica::DispatchOn(
      request, [&](const AskBucketSizes&) { inspect(); },
      [&](const AskTraffic&) { inspect(); },
      [&](const ListHidden& list) {
        allowed = Check(Right::kList, list.bucket, list.prefix);
      },
      [&](const NoteBulkChange& note) { allowed = Check(note); },
      [&](const Compact& compact) {
        if (compact.start || !free_)
          allowed = CheckAdmin("compact the database");
      },
      [&](const TakeSnapshot&) {
        allowed = CheckBackup();
        if (allowed.ok()) audit_(absl::StrCat(who_, ": fetch a backup"));
      },
      [&](const AskCopies& ask) { allowed = Check(ask); },
      [&](const ReadSnapshot&) { allowed = CheckBackup(); },
      [&](const ReleaseSnapshot&) { allowed = CheckBackup(); },
      [&](const NoteBackup&) { allowed = CheckBackup(); });
  DOVETAIL_RETURN_IF_ERROR(allowed);
  return Allowed(std::move(request));
}

absl::StatusOr<Allowed<AskStatus>> Gate::Pass(AskStatus ask) {
  DOVETAIL_RETURN_IF_ERROR(Check(Right::kInspect, "*", ""));
  return Allowed(ask);
}

absl::StatusOr<Allowed<AskDigests>> Gate::Pass(AskDigests ask) {
  DOVETAIL_RETURN_IF_ERROR(Check(Right::kInspect, "*", ""));
  return Allowed(ask);
}

Allowed<AskCluster> Gate::Pass(AskCluster ask) {
  // A backup chooses its sources by the health of the members.
  ask.whole = free_ || Rights().May(Right::kInspect, "*", "") ||
              Rights().May(Right::kBackup, "*", "");
  return Allowed(ask);
}

absl::StatusOr<Allowed<AskInspect>> Gate::Pass(AskInspect ask) {
  const crdt::ObjectId& object = ask.token.object;
  DOVETAIL_RETURN_IF_ERROR(Check(Right::kInspect, "*", ""));
  DOVETAIL_RETURN_IF_ERROR(Check(Right::kRead, object.bucket, object.key));
  return Allowed(std::move(ask));
}

KeyFilter Gate::ReadableKeys() {
  return [free = free_, rights = Rights()](absl::string_view bucket,
                                           absl::string_view key) {
    return free || rights.May(Right::kRead, bucket, key);
  };
}

bool Gate::MayReadAll() { return free_ || Rights().May(Right::kRead, "*", ""); }

}  // namespace dovetail::net
