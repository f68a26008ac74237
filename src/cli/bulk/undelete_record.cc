#include "src/cli/bulk/undelete_record.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/types/string_value.h"
#include "net/maintenance.h"
#include "replica/cluster/cluster_config.h"
#include "replica/origin/undelete_marks.h"
#include "replica/ownership/copies.h"
#include "src/console/members.h"

namespace dovetail::cli {
namespace {

absl::StatusOr<net::EventsByPartition> EventsOfBackup(
    const std::vector<backup::Source>& sources,
    const backup::Coverage& coverage) {
  net::EventsByPartition events;
  for (size_t i = 0; i < sources.size(); ++i) {
    DOVETAIL_ASSIGN_OR_RETURN(const backup::Copies copies,
                              backup::ReadCopies(sources[i].directory));
    for (size_t p = 0; p < coverage.best.size(); ++p) {
      if (coverage.best[p] == i && !copies.events[p].empty())
        events[static_cast<replica::PartitionId>(p)] =
            copies.events[p].Encode();
    }
  }
  return events;
}

// Removes the partitions in which `node` has applied all the events.
absl::Status DropEventsAppliedAt(const console::MemberClient& node,
                                 uint32_t partitions,
                                 net::EventsByPartition& events) {
  for (auto next = events.begin(); next != events.end();) {
    net::AskCopies ask;
    for (size_t bytes = 0;
         next != events.end() && bytes <= net::kEventsPageBytes; ++next) {
      bytes += next->second.size();
      ask.wanted.insert(*next);
    }
    DOVETAIL_ASSIGN_OR_RETURN(const auto reply, node.Maintain(ask));
    const replica::CopyStates states =
        replica::DecodeCopyStates(reply.copies.states, partitions);
    for (const auto& wanted : ask.wanted) {
      const replica::CopyState state = states[replica::Index(wanted.first)];
      if (state == replica::CopyState::kComplete ||
          state == replica::CopyState::kUnconfirmed)
        events.erase(wanted.first);
    }
  }
  return absl::OkStatus();
}

// Nullopt if that depends on a member that cannot be asked: it is down or runs
// an earlier release, or the client is no admin.
absl::StatusOr<std::optional<bool>> HasEventsOfBackup(
    const ClusterView& view, const std::vector<backup::Source>& sources,
    const backup::Coverage& coverage) {
  DOVETAIL_ASSIGN_OR_RETURN(const replica::ClusterConfig config,
                            replica::DecodeClusterConfig(view.config));
  const uint32_t partitions = sources.front().origin.partitions;
  // A client that is shown no features is no admin, and asking would only fill
  // the audit log with denials.
  const bool may_ask = !view.features.empty();
  if (!config.ring || !may_ask) return std::optional<bool>();
  if (config.ring->ring().partitions != partitions)
    return std::optional<bool>(false);
  DOVETAIL_ASSIGN_OR_RETURN(net::EventsByPartition missing,
                            EventsOfBackup(sources, coverage));
  ClientOptions connection;
  connection.name = "dovetail backup";
  bool all_answered = true;
  for (const auto& node : console::ConnectToAll(view, connection)) {
    if (!DropEventsAppliedAt(node, partitions, missing).ok())
      all_answered = false;
  }
  if (!missing.empty() && !all_answered) return std::optional<bool>();
  return std::optional<bool>(missing.empty());
}

absl::Status StoreUndeleteMarks(Client& client,
                                const replica::OriginIds& marks) {
  // A node adds the IDs of a foreign origin to `restored`.
  replica::ClusterConfig settings;
  settings.origin = replica::ClusterOrigin{marks};
  const absl::Status stored = client
                                  .Administer(net::RestoreSettings{
                                      replica::EncodeClusterConfig(settings)})
                                  .status();
  if (stored.ok()) return stored;
  return absl::Status(
      stored.code(),
      absl::StrCat("cannot record that this cluster gets increments that it "
                   "has never seen, so a later restore would count them "
                   "twice: ",
                   stored.message()));
}

}  // namespace

bool MayWriteIncrements(const crdt::Operation& exported) {
  if (!crdt::HasTallies(exported.target_type())) return false;
  if (exported.verb != crdt::Verb::kWrite)
    return exported.verb == crdt::Verb::kAdd;
  return exported.target_type() == Type::kScore ||
         crdt::IntegerOf(exported.value).has_value();
}

absl::Status RecordUndelete(Client& client,
                            const std::vector<backup::Source>& sources,
                            const backup::Coverage& coverage,
                            std::ostream& notes) {
  DOVETAIL_ASSIGN_OR_RETURN(const ClusterView view, client.Cluster());
  if (view.provisional)
    return absl::UnavailableError(
        "the cluster's initial members have not all met yet");
  DOVETAIL_ASSIGN_OR_RETURN(const std::optional<bool> has_events,
                            HasEventsOfBackup(view, sources, coverage));
  const backup::Source& source = sources.front();
  const auto& origin = source.settings.config.origin;
  const bool has_origins = origin.has_value() && view.origin.has_value();
  const bool is_own_history =
      has_origins ? replica::Overlap(origin->ids, view.origin->History())
                  : source.origin.cluster == view.cluster;
  if (!has_events.has_value() && is_own_history) {
    notes << "dovetail: warning: cannot check whether the cluster has lost "
             "writes of this backup, which needs an admin identity and all "
             "members; if it has, do not restore the backup later, or the "
             "undeleted increments will count twice"
          << std::endl;
    return absl::OkStatus();
  }
  if (has_events.value_or(false)) return absl::OkStatus();
  if (!has_origins) {
    notes << "dovetail: warning: the backup or the cluster has no origin, so "
             "nothing will stop a later restore of this backup, or one of its "
             "edges, from counting the undeleted increments twice"
          << std::endl;
    return absl::OkStatus();
  }
  const replica::OriginIds marks =
      replica::UndeleteMarks(*origin, source.origin.time_ms, *view.origin);
  if (std::ranges::includes(view.origin->restored, marks))
    return absl::OkStatus();
  DOVETAIL_RETURN_IF_ERROR(StoreUndeleteMarks(client, marks));
  notes << "dovetail: note: this cluster has not seen all writes of "
        << source.label
        << ", so it will refuse to restore that backup, which would count "
           "increments twice; undelete the other buckets instead"
        << std::endl;
  return absl::OkStatus();
}

}  // namespace dovetail::cli
