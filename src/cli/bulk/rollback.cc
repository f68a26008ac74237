#include "src/cli/bulk/rollback.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "crdt/check.h"
#include "replica/measure/request_stats.h"
#include "replica/retry_after.h"
#include "src/cli/bulk/bulk_change.h"
#include "src/cli/bulk/export_lines.h"
#include "src/cli/bulk/read_ahead.h"
#include "src/cli/forms.h"
#include "src/cli/patiently.h"

namespace dovetail::cli {
namespace {

constexpr size_t kChangesAtOnce = 128;
constexpr size_t kOverwriteBytesMax = 2 << 20;

bool IsOverwritten(const ObjectId& object, Difference difference) {
  return difference == Difference::kChanged &&
         (object.type == Type::kRegister || object.type == Type::kJson);
}

}  // namespace

Rollback::Rollback(Client& client, const OpenedBackup& backup,
                   ExportOptions range, std::ostream& notes)
    : client_(client),
      backup_(backup),
      range_(std::move(range)),
      notes_(notes),
      undeleter_(client, range_.call, range_.prefix, notes) {}

absl::Status Rollback::Compare(RollbackCounts& counts, const Step& step) {
  DOVETAIL_ASSIGN_OR_RETURN(const auto reader, backup_.NewReader());
  Caller cluster(client_);
  Caller backup(*reader);
  ProgressLog log;
  return backup_.Explain(CompareRange(
      cluster, backup, range_,
      [&](const ObjectId& object, Difference difference) {
        if (log.IsDue())
          notes_ << "compared " << counts.unchanged + counts.changes()
                 << " objects, of which " << counts.changes() << " differ"
                 << std::endl;
        switch (difference) {
          case Difference::kNone:
            ++counts.unchanged;
            return absl::OkStatus();
          case Difference::kChanged:
            ++counts.replaced;
            break;
          case Difference::kMissing:
            ++counts.restored;
            break;
          case Difference::kNew:
            ++counts.deleted;
            break;
        }
        return step(backup, object, difference);
      }));
}

absl::StatusOr<RollbackCounts> Rollback::Preview(
    const std::function<void(const ObjectId&, Difference)>& show) {
  RollbackCounts counts;
  DOVETAIL_RETURN_IF_ERROR(Compare(
      counts, [&show](Caller&, const ObjectId& object, Difference difference) {
        show(object, difference);
        return absl::OkStatus();
      }));
  return counts;
}

absl::Status Rollback::Apply(bool writers_stopped, RollbackCounts& counts) {
  DOVETAIL_ASSIGN_OR_RETURN(has_default_ttl_,
                            HasDefaultTtl(client_, range_.bucket));
  has_default_ttl_ |= backup_.HasDefaultTtl(range_.bucket);
  const net::NoteBulkChange change{net::NoteBulkChange::Kind::kRollBack,
                                   range_.bucket, range_.prefix};
  // First, because it checks the permissions.
  DOVETAIL_RETURN_IF_ERROR(TellAuditLog(client_, change));
  DOVETAIL_RETURN_IF_ERROR(undeleter_.Start(
      backup_.first().origin.time_ms, range_.bucket, writers_stopped,
      [this] { return backup_.RecordUndelete(client_, notes_); }));
  DOVETAIL_RETURN_IF_ERROR(replaced_.LoadProperties(range_.bucket));
  undeleter_.ReplaceExisting(replaced_, [this](const ObjectId& object) {
    ++(std::ranges::count(last_missing_, object) > 0 ? not_restored_
                                                     : not_replaced_);
  });
  DOVETAIL_RETURN_IF_ERROR(
      Compare(counts, std::bind_front(&Rollback::Change, this)));
  DOVETAIL_RETURN_IF_ERROR(Flush());
  DOVETAIL_RETURN_IF_ERROR(undeleter_.Finish());
  counts.restored -= not_restored_;
  counts.replaced -= not_replaced_;
  counts.skipped = undeleter_.skipped();
  AuditEnd(client_, change, counts.changes(), notes_);
  return absl::OkStatus();
}

absl::Status Rollback::Change(Caller& backup, const ObjectId& object,
                              Difference difference) {
  if (deletes_.size() + overwrites_.size() >= kChangesAtOnce ||
      overwrite_bytes_ >= kOverwriteBytesMax)
    DOVETAIL_RETURN_IF_ERROR(Flush());
  if (difference == Difference::kNew) {
    deletes_.push_back(object);
    return absl::OkStatus();
  }
  if (difference == Difference::kMissing) {
    last_missing_.push_back(object);
    if (last_missing_.size() > Undeleter::kQueuedWritesMax + 1)
      last_missing_.pop_front();
  }
  Result first = ReadPatiently(backup, FirstRead(object), range_.call);
  if (object.type == Type::kJson && replica::IsOverLimit(first.status())) {
    undeleter_.Skip(object, first.status());
    return absl::OkStatus();
  }
  const bool overwrites = IsOverwritten(object, difference);
  absl::Status written;
  // An overwrite would keep a TTL that was set since the backup.
  ObjectLines lines(object,
                    overwrites || has_default_ttl_
                        ? ObjectLines::WithoutExpiry::kPersist
                        : ObjectLines::WithoutExpiry::kNothing,
                    [&](const std::string& line) {
                      if (written.ok())
                        written = overwrites ? Overwrite(object, line)
                                             : undeleter_.Add(object, line);
                    });
  DOVETAIL_RETURN_IF_ERROR(ReadPages(
      backup, range_.call, object, std::move(first),
      [&](const std::vector<Field>& place, const crdt::ReadResult& page) {
        lines.Add(place, page);
        return written.ok();
      }));
  lines.Finish();
  DOVETAIL_RETURN_IF_ERROR(written);
  return undeleter_.EndObject();
}

absl::Status Rollback::Overwrite(const ObjectId& object,
                                 const std::string& line) {
  absl::StatusOr<Operation> write = ParseOperation(line);
  if (!write.ok()) {
    undeleter_.Skip(object, write.status());
    return absl::OkStatus();
  }
  // It makes the coordinator catch up first, and removes concurrent values too.
  crdt::Operation removal;
  removal.object = object;
  removal.verb = crdt::Verb::kDelete;
  auto& operations = std::get<replica::WriteRequest>(*write).operations;
  operations.insert(operations.begin(), std::move(removal));
  overwrites_.push_back(*std::move(write));
  overwrite_bytes_ += line.size();
  return absl::OkStatus();
}

absl::Status Rollback::Flush() {
  DOVETAIL_RETURN_IF_ERROR(
      DeleteAll(client_, std::exchange(deletes_, {}), range_.call));
  overwrite_bytes_ = 0;
  const std::vector<Operation> writes = std::exchange(overwrites_, {});
  std::vector<Result> results = client_.Execute(writes, range_.call);
  for (size_t i = 0; i < writes.size(); ++i) {
    const absl::Status done =
        Patiently(std::move(results[i]), [&] {
          return client_.Execute({writes[i]}, range_.call).front();
        }).status();
    // For example, today's schema refuses the old document, or it is too large.
    if (absl::IsInvalidArgument(done) ||
        replica::OutcomeOf(done) == absl::StatusCode::kOutOfRange) {
      undeleter_.Skip(
          std::get<replica::WriteRequest>(writes[i]).operations.front().object,
          done);
    } else {
      DOVETAIL_RETURN_IF_ERROR(done);
    }
  }
  return absl::OkStatus();
}

}  // namespace dovetail::cli
