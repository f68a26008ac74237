#include "src/cli/bulk/undelete_record.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "crdt/check.h"
#include "crdt/types/string_value.h"
#include "net/maintenance.h"
#include "net/view_config.h"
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

// What the members have said about the events of a backup.
struct MissingEvents {
  bool any = true;  // that none of those who answered has
  std::vector<std::string> down = {};
  // Of the first member that is up but did not answer: it runs an earlier
  // release, or its address does not work from here.
  std::optional<std::string> no_answer = std::nullopt;
};

absl::StatusOr<MissingEvents> FindMissingEvents(
    const ClusterView& view, const std::vector<backup::Source>& sources,
    const backup::Coverage& coverage) {
  DOVETAIL_ASSIGN_OR_RETURN(const replica::ClusterConfig config,
                            net::ConfigIn(view));
  if (!config.ring) return absl::UnavailableError("the node has no ring");
  const uint32_t partitions = sources.front().origin.partitions;
  MissingEvents missing;
  if (config.ring->ring().partitions != partitions) return missing;
  DOVETAIL_ASSIGN_OR_RETURN(net::EventsByPartition events,
                            EventsOfBackup(sources, coverage));
  ClientOptions connection;
  connection.name = "dovetail backup";
  for (const auto& node : console::ConnectToAll(view, connection)) {
    if (!node.member.reachable) {
      missing.down.push_back(node.member.name);
      continue;
    }
    const absl::Status asked = DropEventsAppliedAt(node, partitions, events);
    if (!asked.ok() && !missing.no_answer)
      missing.no_answer = absl::StrCat(node.member.name, ": ", asked.message());
  }
  // The view omits a dead node that the autopilot has taken out of the ring,
  // although it rejoins with its data when it returns.
  if (const auto& voted = config.ring->voted()) {
    for (const replica::RingMember& out : voted->out) {
      if (std::ranges::count(missing.down, out.name) == 0)
        missing.down.push_back(out.name);
    }
  }
  missing.any = !events.empty();
  return missing;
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
  DOVETAIL_ASSIGN_OR_RETURN(const MissingEvents missing,
                            FindMissingEvents(view, sources, coverage));
  if (!missing.any) return absl::OkStatus();
  const backup::Source& source = sources.front();
  const auto& origin = source.settings.config.origin;
  const bool has_origins = origin.has_value() && view.origin.has_value();
  const bool is_own_history =
      has_origins ? replica::Overlap(origin->ids, view.origin->History())
                  : source.origin.cluster == view.cluster;
  const replica::OriginIds marks =
      has_origins
          ? replica::UndeleteMarks(*origin, source.origin.time_ms, *view.origin)
          : replica::OriginIds();
  if (has_origins && std::ranges::includes(view.origin->restored, marks))
    return absl::OkStatus();
  if (is_own_history && missing.no_answer) {
    return absl::UnavailableError(absl::StrCat(
        "cannot check whether the cluster has lost writes of ", source.label,
        ", which would let undeleted increments count twice: ",
        *missing.no_answer,
        ". Run the command where all members can be reached at their "
        "advertised addresses"));
  }
  // No mark would keep that member from bringing the original increments back.
  if (is_own_history && !missing.down.empty()) {
    return absl::UnavailableError(absl::StrCat(
        "no member that is up has all writes of ", source.label,
        ". If one that is down (", absl::StrJoin(missing.down, ", "),
        ") has them, undeleted increments would count twice when it returns. "
        "Start it and let it rejoin, or remove it with `dovetail cluster "
        "remove`, and run the "
        "command again"));
  }
  if (!has_origins) {
    return absl::FailedPreconditionError(absl::StrCat(
        "the cluster has not seen all writes of ", source.label,
        ", and one of the two has no origin, so nothing would keep undeleted "
        "increments from counting twice later. Run `dovetail backup restore` "
        "first"));
  }
  DOVETAIL_RETURN_IF_ERROR(StoreUndeleteMarks(client, marks));
  notes << "dovetail: note: this cluster has not seen all writes of "
        << source.label
        << ", so it will refuse to restore that backup, which would count "
           "increments twice; undelete the other buckets instead"
        << std::endl;
  return absl::OkStatus();
}

}  // namespace dovetail::cli
