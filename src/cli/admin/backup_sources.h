// Finds nodes whose snapshots together hold every write that a majority has
// acknowledged.
//
// It collects the applied events of enough owners to meet every majority, and
// waits until anti-entropy has brought all of them to a complete copy of each
// partition.
#ifndef DOVETAIL_SRC_CLI_ADMIN_BACKUP_SOURCES_H_
#define DOVETAIL_SRC_CLI_ADMIN_BACKUP_SOURCES_H_

#include <map>
#include <mutex>
#include <optional>
#include <ostream>
#include <set>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "crdt/event_set.h"
#include "src/backup/source_choice.h"
#include "src/console/members.h"

namespace dovetail::cli {

class BackupSources {
 public:
  // The references must outlive it.
  BackupSources(const console::Survey& cluster,
                const std::vector<console::MemberClient>& nodes,
                std::ostream& progress)
      : cluster_(cluster),
        nodes_(nodes),
        progress_(progress),
        failures_(nodes.size()) {}

  // For each partition, a node that has caught up. Errors: Unavailable, which
  // names the partitions; Aborted if the ring is changing.
  absl::StatusOr<std::vector<replica::NodeId>> Choose(
      const std::set<replica::NodeId>& preferred);
  // After its snapshot: whether it is the process that had caught up, and so
  // has lost nothing since.
  absl::Status CheckSameProcess(const console::MemberClient& node) const;

 private:
  absl::Status CollectEvents();
  absl::StatusOr<net::NodeCopies> CollectEventsOf(
      const console::MemberClient& node);
  // Its complete copies that have all of events_.
  absl::StatusOr<replica::CopyStates> AskCaughtUp(
      const console::MemberClient& node) const;
  absl::Status Refuse(absl::string_view why) const;

  const console::Survey& cluster_;
  const std::vector<console::MemberClient>& nodes_;
  std::ostream& progress_;
  std::vector<absl::Status> failures_;  // as nodes_
  std::optional<replica::Placement> placement_;

  std::mutex mutex_;
  std::vector<crdt::EventSet> events_;  // by partition
  std::map<replica::NodeId, crdt::ActorId> processes_;
  backup::CopiesByNode copies_;
};

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_ADMIN_BACKUP_SOURCES_H_
