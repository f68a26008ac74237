// Writes exported objects that the cluster lacks, and leaves the others alone.
//
// The writes belong to an exactly-once session, observe nothing and have the
// earliest timestamp. So they never replace what another client writes between
// the check and the write, and they can be retried.
//
// A large object takes several writes, and after an interruption it would look
// present. So it has a marker in the bucket `dovetail:undelete` with its first
// operation ID. The next run repeats the writes under the same IDs, and only
// the missing ones take effect.
//
// An interrupted run can also leave a write on a single owner. A second marker
// makes the next run read from all owners, so that it does not add a counter
// twice. A write can even arrive after the next run has finished. So one that
// would then do harm requires that the object is still absent.
#ifndef DOVETAIL_SRC_CLI_BULK_UNDELETE_H_
#define DOVETAIL_SRC_CLI_BULK_UNDELETE_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <ostream>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "crdt/last_word.h"
#include "replica/schema/schemas.h"
#include "src/cli/bulk/replaced_objects.h"
#include "src/cli/presence.h"
#include "src/cli/progress.h"

namespace dovetail::cli {

class Undeleter {
 public:
  static constexpr size_t kQueuedWritesMax = 128;

  // The references must outlive it.
  Undeleter(Client& client, const CallOptions& call, const std::string& prefix,
            std::ostream& progress)
      : client_(client),
        call_(WithStrictQuorum(call)),
        cluster_(client, call, prefix),
        progress_(progress) {}

  // `backup_ms`: when the backup was taken, which identifies it.
  // `before_increments` runs once, before the first write that may hold any.
  absl::Status Start(uint64_t backup_ms, const std::string& bucket,
                     bool writers_stopped,
                     std::function<absl::Status()> before_increments);
  // From now on, an object that exists is deleted just before it is written.
  // `replaced` must outlive it.
  // `on_skip` hears of each object that is not restored. That is one of the
  // last kQueuedWritesMax that were added, or was passed to Skip().
  void ReplaceExisting(ReplacedObjects& replaced,
                       std::function<void(const ObjectId&)> on_skip) {
    replaced_ = &replaced;
    on_skip_ = std::move(on_skip);
  }
  // Takes the lines of an export, in its order.
  absl::Status Add(const ObjectId& object, const std::string& line);
  // After the last line of an object. The next Add() or Finish() implies it.
  absl::Status EndObject();
  // Reports an object that cannot be restored.
  void Skip(const ObjectId& object, const absl::Status& why);
  absl::Status Finish();

  uint64_t restored() const { return restored_; }
  uint64_t present() const { return present_; }
  uint64_t skipped() const { return skipped_; }

 private:
  // Whether the cluster can take the first write of an object. A refusal there
  // would leave a gap in the session's numbers.
  absl::Status CheckWritable(
      const ObjectId& object,
      const absl::StatusOr<replica::WriteRequest>& write) const;
  using Write = replica::WriteRequest;
  // A session's operation IDs in one partition.
  struct Sequence {
    crdt::Dot next;
    crdt::LastWord end = {};
  };

  absl::Status BeginRun();
  absl::Status CheckIsLatestRun();
  absl::Status BeginObject(const ObjectId& object, const std::string& line);
  absl::Status BeginLargeObject();
  absl::Status ResumeLargeObject();
  absl::Status SkipIfGone();
  void SkipWrittenMeanwhile(const ObjectId& object);
  absl::Status WritePart(Write write);
  // Writes the first part of each object, and returns how many were absent.
  absl::StatusOr<size_t> CreateObjects(std::vector<Write> writes);
  absl::Status WriteMarker();
  absl::Status Flush();
  absl::Status WithdrawExpiries(const std::vector<Operation>& reads);

  absl::StatusOr<crdt::ReadResult> ReadObject();
  absl::StatusOr<std::string> ReadMarker(const ObjectId& marker);
  absl::Status BeforeIncrements(const Write& write);
  absl::Status DeleteExisting(const std::vector<Write>& writes);
  // Drops the writes to objects that exist by now.
  absl::StatusOr<std::vector<Write>> KeepAbsent(std::vector<Write> writes);
  // Appends `write` to `out`, with its ID. `with_adds`: see KeepAbsent.
  absl::Status Prepare(Write write, bool with_adds, Sequence& sequence,
                       std::vector<Operation>& out);
  Sequence& SequenceOf(const ObjectId& object);
  // Sends each write with its condition, and returns how many failed it.
  absl::StatusOr<size_t> ExecuteConditional(std::vector<Operation> writes);
  // Both retry. In a Redis database, whose writes have no IDs, they repeat only
  // those that had no effect.
  std::vector<Result> Execute(const std::vector<Operation>& operations);
  absl::Status ExecuteAll(const std::vector<Operation>& operations);

  Client& client_;
  CallOptions call_;
  PresenceCheck cluster_;
  std::ostream& progress_;
  ProgressLog log_;
  uint64_t backup_ms_ = 0;
  std::function<absl::Status()> before_increments_;  // empty once it has run
  std::set<ObjectId> markers_;                       // of interrupted runs
  ObjectId run_marker_;
  std::set<uint64_t> sessions_;  // of this run and of interrupted ones

  std::string secret_;
  Client::Numbered own_;
  Client::Numbered interrupted_;  // the session of resumed_
  uint32_t partitions_ = 0;
  replica::SchemasByBucket schemas_;
  bool has_ids_ = true;  // a Redis database has no sessions
  std::map<replica::PartitionId, Sequence> sequences_;
  Sequence resumed_;

  ObjectId object_;
  uint64_t first_line_hash_ = 0;
  ReplacedObjects* replaced_ = nullptr;
  std::function<void(const ObjectId&)> on_skip_;
  bool skips_ = false;
  Sequence* large_ = nullptr;  // set while object_ has a marker
  std::string marker_head_;    // the fields that do not change
  // The first operation ID that still needs KeepAbsent's ordinary adds; 0: none
  // does.
  uint64_t adds_from_ = 0;

  std::set<ObjectId> uncleaned_;         // see KeepAbsent
  std::vector<Write> queued_;            // one for each object
  std::vector<Operation> string_reads_;  // for WithdrawExpiries
  size_t queued_bytes_ = 0;
  uint64_t restored_ = 0;
  uint64_t present_ = 0;
  uint64_t skipped_ = 0;
};

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_BULK_UNDELETE_H_
