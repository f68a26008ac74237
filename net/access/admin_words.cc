#include "net/access/admin_words.h"

#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "crdt/text.h"
#include "net/io/repeated_log.h"

namespace dovetail::net {
namespace {

using replica::ChangeKind;

struct Words {
  std::string operator()(const StageJoins& joins) const {
    if (joins.names.empty()) return "stage a join of all eligible nodes";
    std::vector<std::string> names;
    for (const std::string& name : joins.names) names.push_back(Shown(name));
    return absl::StrCat("stage a join of ", absl::StrJoin(names, ", "));
  }
  std::string operator()(const replica::NamedChange& change) const {
    const std::string member = absl::StrCat("stage node ", Shown(change.name));
    switch (change.kind) {
      case ChangeKind::kLeave:
        return absl::StrCat(member, " to leave");
      case ChangeKind::kReplace:
        return absl::StrCat(member, " for replacement by ", Shown(change.by));
      case ChangeKind::kWeight:
        return absl::StrCat(member, " for a weight change to ", change.weight);
      case ChangeKind::kRemove:
        return absl::StrCat(member, " for removal");
      case ChangeKind::kReplicas:
        return absl::StrCat("stage a replication factor of ", change.weight);
      case ChangeKind::kJoin:
        break;
    }
    return absl::StrCat(member, " for a change");
  }
  std::string operator()(AbortStaged) const { return "discard staged changes"; }
  std::string operator()(FinishUpgrade) const { return "finish the upgrade"; }
  std::string operator()(EnableRedis) const { return "enable Redis"; }
  std::string operator()(const RestoreSettings&) const {
    return "restore the settings of a backup";
  }
  std::string operator()(const MarkRestore& mark) const {
    return absl::StrCat(mark.unfinished ? "begin" : "end",
                        " the restore of cluster ", Shown(mark.cluster));
  }
  std::string operator()(EnableVotes) const { return "enable votes"; }
  std::string operator()(const replica::SetAutopilot& change) const {
    if (change.hold) return "hold the autopilot";
    return change.on ? "turn the autopilot on" : "turn the autopilot off";
  }
  std::string operator()(const DrainNode& drain) const {
    return absl::StrCat("drain node ", Shown(drain.name));
  }
  std::string operator()(ShowPlan) const { return "view the plan"; }
  std::string operator()(const CommitPlan& commit) const {
    if (commit.without_vote) return "commit staged changes without a vote";
    return commit.force ? "force-commit staged changes"
                        : "commit staged changes";
  }
  std::string operator()(PauseTransfers transfers) const {
    return transfers.paused ? "pause transfers" : "resume transfers";
  }
};

}  // namespace

std::string InWords(const ClusterAdmin& admin) {
  return std::visit(Words(), admin);
}

std::string InWords(const replica::RightsChange& change) {
  const std::string who = Shown(change.place.who);
  if (change.place.bucket.empty()) {
    return absl::StrCat(
        change.give ? "admit " : "deny ", who,
        change.lasts_ms == 0
            ? ""
            : absl::StrCat(" for ", change.lasts_ms / 1000, " s"));
  }
  return absl::StrCat(change.give ? "grant " : "revoke ", who, " ",
                      replica::RightsText(change.rights), " in bucket ",
                      crdt::Word(change.place.bucket),
                      change.place.prefix.empty() ? "" : ", for a key prefix");
}

std::string InWords(const replica::BucketChange& change) {
  const bool gone = change.kind == replica::BucketChange::Kind::kDelete;
  // Otherwise a gap in a bucket's lines could not be told from a quiet time.
  const auto audit = change.settings.find(replica::BucketProperty::kAudit);
  return absl::StrCat(
      gone ? "delete" : "change", " the properties of bucket ",
      crdt::Word(change.bucket),
      audit == change.settings.end() ? ""
      : audit->second == 0           ? ", and stop auditing it"
      : audit->second == static_cast<uint64_t>(replica::Audit::kWrites)
          ? ", and audit its writes"
          : ", and audit only its deletes");
}

std::string InWords(const NoteBulkChange& note) {
  using Kind = NoteBulkChange::Kind;
  return absl::StrCat(
      note.kind == Kind::kClear      ? "clear "
      : note.kind == Kind::kUndelete ? "undelete "
                                     : "roll back ",
      note.prefix.empty() ? "" : "a prefix of ", "bucket ", Shown(note.bucket),
      note.objects
          ? absl::StrCat(": finished, ", *note.objects, " objects changed")
          : ": begun");
}

}  // namespace dovetail::net
