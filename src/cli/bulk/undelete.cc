#include "src/cli/bulk/undelete.h"

#include <algorithm>
#include <optional>
#include <random>
#include <sstream>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "crdt/check.h"
#include "crdt/expiry.h"
#include "crdt/json/schema_check.h"
#include "crdt/session.h"
#include "crdt/text.h"
#include "net/io/steady_now.h"
#include "net/maintenance.h"
#include "net/tls/session_owner.h"
#include "replica/cluster/cluster_config.h"
#include "replica/hash.h"
#include "replica/query/cannot_read.h"
#include "replica/retry_after.h"
#include "replica/schema/schema_patterns.h"
#include "replica/store/keys.h"
#include "src/backup/manifest.h"
#include "src/cli/bulk/schema_scan.h"
#include "src/cli/bulk/undelete_record.h"
#include "src/cli/forms.h"
#include "src/cli/patiently.h"

namespace dovetail::cli {
namespace {

constexpr size_t kQueuedBytesMax = 2 << 20;
// A part that arrived after its object had expired would stay forever.
constexpr uint64_t kExpiryMarginMs = 5'000;
constexpr crdt::Timestamp kEarliestStamp{1, 0};
// For the writes in flight of a run that is still active.
constexpr absl::Duration kTakeoverPause = absl::Seconds(2);

ObjectId MarkerOf(const ObjectId& object) {
  return {net::kUndeleteBucket,
          backup::HexOf(replica::HashBytes(replica::IndexKey(object))),
          Type::kRegister};
}

replica::WriteRequest DeleteRequest(
    const ObjectId& object, std::optional<crdt::ObservedToken> observed = {}) {
  crdt::Operation removal;
  removal.object = object;
  removal.verb = crdt::Verb::kDelete;
  removal.observed = std::move(observed);
  return {{std::move(removal)}};
}

replica::WriteRequest MarkRequest(const ObjectId& marker, std::string value) {
  crdt::Operation write;
  write.object = marker;
  write.verb = crdt::Verb::kWrite;
  write.value = std::move(value);
  return {{std::move(write)}};
}

replica::ReadRequest FirstPageRequest(const ObjectId& object) {
  replica::ReadRequest read;
  read.spec.object = object;
  read.spec.want_token = true;
  return read;
}

absl::StatusOr<replica::WriteRequest> ParseExportedWrite(
    const std::string& line) {
  DOVETAIL_ASSIGN_OR_RETURN(Operation operation, ParseOperation(line));
  return std::get<replica::WriteRequest>(std::move(operation));
}

absl::StatusOr<crdt::SessionDelta> BuildDelta(
    const replica::WriteRequest& write, crdt::Dot first) {
  return crdt::BuildSessionDelta(
      write.operations, {first, kEarliestStamp},
      [](crdt::Timestamp) { return kEarliestStamp; });
}

// For the first write of an object, if it could do harm by arriving late: it
// would add to a counter again, or give a newer string the backup's TTL. In a
// map, the condition is on one field, so that writes to the others merge.
std::optional<crdt::Operation> AbsenceConditionFor(
    const replica::WriteRequest& write) {
  const crdt::Operation& last = write.operations.back();
  const Type type = last.object.type;
  if (type != Type::kCounter && type != Type::kMap &&
      !(type == Type::kString && crdt::SetsExpiry(last.verb)))
    return std::nullopt;
  crdt::Operation condition;
  condition.object = last.object;
  condition.fields = write.operations.front().fields;
  condition.verb = crdt::Verb::kRequireAbsent;
  return condition;
}

// The cluster may not have conditions yet, or the batch is too large for one.
bool MayWorkWithoutCondition(const absl::Status& error) {
  return absl::IsFailedPrecondition(error) || absl::IsInvalidArgument(error) ||
         replica::IsOverLimit(error);
}

}  // namespace

absl::Status Undeleter::Start(uint64_t backup_ms, const std::string& bucket,
                              bool writers_stopped,
                              std::function<absl::Status()> before_increments) {
  backup_ms_ = backup_ms;
  before_increments_ = std::move(before_increments);
  DOVETAIL_ASSIGN_OR_RETURN(const ClusterView view, client_.Cluster());
  DOVETAIL_ASSIGN_OR_RETURN(const auto config,
                            replica::DecodeClusterConfig(view.config));
  if (!config.ring) return absl::UnavailableError("the node has no ring");
  partitions_ = config.ring->ring().partitions;
  has_ids_ = !view.redis || !replica::IsRedisBucket(bucket);
  if (!has_ids_ && !writers_stopped)
    return absl::FailedPreconditionError(
        "in a Redis database, this could overwrite a key that a client writes "
        "at the same moment; stop the writers of these keys, and pass "
        "--writers-stopped");
  DOVETAIL_ASSIGN_OR_RETURN(const auto schemas, FetchSchemas(client_, bucket));
  schemas_ = replica::CompileSchemas(schemas, replica::CompileWithRe2);
  std::random_device random;
  while (secret_.size() < net::kSessionSecretBytes)
    secret_.push_back(static_cast<char>(random()));
  DOVETAIL_ASSIGN_OR_RETURN(own_, client_.ForOperationIds(secret_));

  std::optional<ObjectId> after;
  const auto list = [&] {
    return client_.List(net::kUndeleteBucket, "", after, 1000, call_);
  };
  for (bool more = true; more;) {
    DOVETAIL_ASSIGN_OR_RETURN(const Listing page, Patiently(list(), list));
    markers_.insert(page.objects.begin(), page.objects.end());
    more = page.more && !page.objects.empty();
    if (more) after = page.objects.back();
  }
  run_marker_ = {net::kUndeleteBucket, absl::StrCat("run:", bucket),
                 Type::kRegister};
  return BeginRun();
}

// The marker lists the sessions of all runs since the last one that finished.
absl::Status Undeleter::BeginRun() {
  sessions_ = {crdt::ActorBits(own_.session)};
  DOVETAIL_ASSIGN_OR_RETURN(const std::string last_run,
                            ReadMarker(run_marker_));
  if (!last_run.empty()) {
    progress_ << "the last undelete in this bucket did not finish, so this one "
                 "needs all replicas to be reachable"
              << std::endl;
    call_.read = Level::All();
    DOVETAIL_ASSIGN_OR_RETURN(const std::string text, ReadMarker(run_marker_));
    std::istringstream earlier(text);
    for (uint64_t session = 0; earlier >> session;) sessions_.insert(session);
  }
  DOVETAIL_RETURN_IF_ERROR(
      ExecuteAll({MarkRequest(run_marker_, absl::StrJoin(sessions_, " "))}));
  if (sessions_.size() > 1) absl::SleepFor(kTakeoverPause);
  return absl::OkStatus();
}

// Two runs would both add the value of a counter, so the earlier one stops.
absl::Status Undeleter::CheckIsLatestRun() {
  DOVETAIL_ASSIGN_OR_RETURN(const std::string text, ReadMarker(run_marker_));
  if (text == absl::StrJoin(sessions_, " ")) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "another undelete has started in this bucket; run this one again once it "
      "has finished");
}

absl::StatusOr<std::string> Undeleter::ReadMarker(const ObjectId& marker) {
  const Result read = Execute({FirstPageRequest(marker)}).front();
  DOVETAIL_RETURN_IF_ERROR(read.status());
  return absl::StrJoin(std::get<replica::ReadReply>(*read).result.view.values,
                       "");
}

absl::Status Undeleter::Add(const ObjectId& object, const std::string& line) {
  const bool is_first = object != object_;
  if (is_first) {
    DOVETAIL_RETURN_IF_ERROR(EndObject());
    DOVETAIL_RETURN_IF_ERROR(BeginObject(object, line));
  } else if (!skips_ && large_ == nullptr) {
    DOVETAIL_RETURN_IF_ERROR(BeginLargeObject());
  }
  if (!is_first && !skips_) DOVETAIL_RETURN_IF_ERROR(SkipIfGone());
  if (log_.IsDue())
    progress_ << restored_ << " objects restored, " << present_ << " present"
              << std::endl;
  if (skips_) return absl::OkStatus();
  absl::StatusOr<Write> parsed = ParseExportedWrite(line);
  if (const absl::Status fits = CheckWritable(object, parsed); !fits.ok()) {
    skips_ = true;
    Skip(object, fits);
    return absl::OkStatus();
  }
  DOVETAIL_ASSIGN_OR_RETURN(Write write, std::move(parsed));
  // Each line repeats the expiry time, which these writes would not replace.
  if (!is_first && write.operations.back().verb == crdt::Verb::kExpireAt)
    write.operations.pop_back();
  if (large_ != nullptr) return WritePart(std::move(write));
  queued_.push_back(std::move(write));
  queued_bytes_ += line.size();
  return absl::OkStatus();
}

absl::Status Undeleter::CheckWritable(
    const ObjectId& object, const absl::StatusOr<Write>& write) const {
  const crdt::JsonSchema* const schema = replica::SchemaOf(schemas_, object);
  if (replaced_ != nullptr && write.ok())
    DOVETAIL_RETURN_IF_ERROR(replaced_->CheckFits(*write));
  if (object.type != Type::kJson)
    return schema == nullptr ? absl::OkStatus()
                             : replica::NoDocumentError(object);
  DOVETAIL_RETURN_IF_ERROR(write.status());
  // Merges can take a document beyond what one write may hold.
  DOVETAIL_ASSIGN_OR_RETURN(crdt::SessionDelta built,
                            BuildDelta(*write, {own_.session, 1}));
  if (schema == nullptr || !built.delta) return absl::OkStatus();
  for (crdt::DeltaLeaf& leaf : built.delta->leaves) {
    if (crdt::IsDocument(leaf))
      return crdt::CheckStored(*schema, object, std::move(leaf.store));
  }
  return absl::OkStatus();
}

absl::Status Undeleter::Finish() {
  DOVETAIL_RETURN_IF_ERROR(EndObject());
  DOVETAIL_RETURN_IF_ERROR(Flush());
  std::vector<Operation> ends;
  for (const auto& [partition, sequence] : sequences_) {
    if (sequence.end.IsDue())
      ends.emplace_back(Write{{sequence.end.operation()},
                              crdt::OperationId{sequence.end.id(), {}}});
  }
  ends.emplace_back(DeleteRequest(run_marker_));
  return ExecuteAll(ends);
}

absl::Status Undeleter::BeginObject(const ObjectId& object,
                                    const std::string& line) {
  object_ = object;
  first_line_hash_ = replica::HashBytes(line).low;
  skips_ = false;
  if (replaced_ != nullptr) return absl::OkStatus();
  DOVETAIL_ASSIGN_OR_RETURN(skips_, cluster_.IsPresent(object));
  if (markers_.empty() || !markers_.contains(MarkerOf(object))) {
    if (skips_) ++present_;
    if (skips_ && has_ids_ && sessions_.size() > 1 &&
        object.type == Type::kString)
      string_reads_.emplace_back(FirstPageRequest(object));
    return absl::OkStatus();
  }
  skips_ = false;
  DOVETAIL_ASSIGN_OR_RETURN(const crdt::ReadResult live, ReadObject());
  return live.view.present ? ResumeLargeObject()
                           : ExecuteAll({DeleteRequest(MarkerOf(object))});
}

absl::StatusOr<crdt::ReadResult> Undeleter::ReadObject() {
  replica::ReadRequest read;
  read.spec.object = object_;
  read.spec.limit = 1;
  Result found = std::move(Execute({read}).front());
  DOVETAIL_RETURN_IF_ERROR(found.status());
  return std::get<replica::ReadReply>(*std::move(found)).result;
}

// The remaining parts alone would be an incomplete object that never expires.
// The marker stays.
absl::Status Undeleter::SkipIfGone() {
  DOVETAIL_ASSIGN_OR_RETURN(const crdt::ReadResult live, ReadObject());
  skips_ = !live.view.present ||
           crdt::HasExpired(live.expires_ms, net::WallMs() + kExpiryMarginMs);
  if (!skips_) return absl::OkStatus();
  large_ = nullptr;
  --restored_;
  Skip(object_,
       absl::AbortedError("it was deleted again, or is about to expire"));
  return absl::OkStatus();
}

void Undeleter::Skip(const ObjectId& object, const absl::Status& why) {
  ++skipped_;
  if (on_skip_) on_skip_(object);
  progress_ << "dovetail: warning: " << crdt::ToString(object)
            << " is not restored: " << why.message() << std::endl;
}

void Undeleter::SkipWrittenMeanwhile(const ObjectId& object) {
  Skip(object,
       absl::AbortedError(
           "another client has written to it meanwhile, and it may have only "
           "that write; stop the writers, and run the command again"));
}

absl::Status Undeleter::BeginLargeObject() {
  Write first = std::move(queued_.back());
  queued_.pop_back();
  DOVETAIL_RETURN_IF_ERROR(Flush());
  DOVETAIL_ASSIGN_OR_RETURN(auto absent, KeepAbsent({std::move(first)}));
  skips_ = absent.empty();
  if (skips_) return absl::OkStatus();
  large_ = &SequenceOf(object_);
  marker_head_ = absl::StrCat(
      backup_ms_, " ", first_line_hash_, " ", absl::BytesToHexString(secret_),
      " ", crdt::ActorBits(own_.session), " ", large_->next.counter);
  adds_from_ = uncleaned_.contains(object_) ? large_->next.counter : 0;
  DOVETAIL_RETURN_IF_ERROR(WriteMarker());
  DOVETAIL_ASSIGN_OR_RETURN(const size_t created,
                            CreateObjects(std::move(absent)));
  skips_ = created == 0;
  if (skips_) return EndObject();  // or a later run would resume it
  if (adds_from_ == 0) return absl::OkStatus();
  adds_from_ = large_->next.counter;
  return WriteMarker();
}

absl::Status Undeleter::ResumeLargeObject() {
  const ObjectId marker = MarkerOf(object_);
  DOVETAIL_ASSIGN_OR_RETURN(const std::string text, ReadMarker(marker));
  std::istringstream fields(text);
  uint64_t backup_ms = 0, line_hash = 0, session = 0, counter = 0;
  std::string secret;
  if (fields >> backup_ms >> line_hash >> secret >> session >> counter >>
      adds_from_) {
    DOVETAIL_ASSIGN_OR_RETURN(
        interrupted_,
        client_.ForOperationIds(crdt::FromHex(secret).value_or("")));
  }
  if (!fields || interrupted_.session != crdt::ActorId{session} ||
      backup_ms != backup_ms_ || line_hash != first_line_hash_) {
    return absl::FailedPreconditionError(absl::StrCat(
        crdt::ToString(object_),
        " may be incomplete, because an undelete from another backup, or by "
        "another identity, was interrupted. Finish that one, or delete the "
        "object. To keep it as it is, run `dovetail delete ",
        net::kUndeleteBucket, " ", marker.key, " register`"));
  }
  resumed_ = {{crdt::ActorId{session}, counter}};
  marker_head_ = fields.str().substr(0, fields.str().rfind(' '));
  large_ = &resumed_;
  ++restored_;
  return absl::OkStatus();
}

absl::Status Undeleter::WritePart(Write write) {
  // Repeated adds would undo the removes since the interruption.
  const bool adds = adds_from_ > 0 && large_->next.counter >= adds_from_;
  std::vector<Operation> writes;
  DOVETAIL_RETURN_IF_ERROR(Prepare(std::move(write), adds, *large_, writes));
  DOVETAIL_RETURN_IF_ERROR(ExecuteAll(writes));
  if (!adds) return absl::OkStatus();
  adds_from_ = large_->next.counter;
  return WriteMarker();
}

absl::Status Undeleter::WriteMarker() {
  return ExecuteAll({MarkRequest(MarkerOf(object_),
                                 absl::StrCat(marker_head_, " ", adds_from_))});
}

absl::Status Undeleter::EndObject() {
  if (std::exchange(large_, nullptr) != nullptr)
    return ExecuteAll({DeleteRequest(MarkerOf(object_))});
  return queued_.size() + string_reads_.size() >= kQueuedWritesMax ||
                 queued_bytes_ >= kQueuedBytesMax
             ? Flush()
             : absl::OkStatus();
}

absl::Status Undeleter::Flush() {
  queued_bytes_ = 0;
  DOVETAIL_ASSIGN_OR_RETURN(auto absent,
                            KeepAbsent(std::exchange(queued_, {})));
  DOVETAIL_RETURN_IF_ERROR(CreateObjects(std::move(absent)).status());
  return WithdrawExpiries(std::exchange(string_reads_, {}));
}

absl::StatusOr<size_t> Undeleter::CreateObjects(std::vector<Write> writes) {
  // A call holds only one of the two kinds, so mixing them would be slow.
  std::vector<Operation> plain, conditional;
  for (Write& write : writes) {
    const crdt::Operation& last = write.operations.back();
    if (has_ids_ && last.object.type == Type::kString &&
        crdt::SetsExpiry(last.verb))
      string_reads_.emplace_back(FirstPageRequest(last.object));
    Sequence& sequence = SequenceOf(last.object);
    const bool adds = uncleaned_.contains(last.object);
    std::optional<crdt::Operation> condition = AbsenceConditionFor(write);
    DOVETAIL_RETURN_IF_ERROR(Prepare(std::move(write), adds, sequence, plain));
    if (!has_ids_ || !condition) continue;
    // It takes no event, so a resumed run can repeat the write without it.
    std::get<Write>(plain.back()).operations.push_back(*std::move(condition));
    conditional.push_back(std::move(plain.back()));
    plain.pop_back();
  }
  // First, because KeepAbsent's ordinary adds would make a map exist.
  DOVETAIL_ASSIGN_OR_RETURN(const size_t existing,
                            ExecuteConditional(std::move(conditional)));
  DOVETAIL_RETURN_IF_ERROR(ExecuteAll(plain));
  restored_ -= existing;
  present_ += existing;
  return writes.size() - existing;
}

// Writing a string replaces its expiry time. So where a concurrent value has
// won, the restored time must not apply.
absl::Status Undeleter::WithdrawExpiries(const std::vector<Operation>& reads) {
  const auto is_foreign = [this](crdt::Dot dot) {
    return !sessions_.contains(crdt::ActorBits(dot.actor));
  };
  std::vector<Operation> deletes;
  for (const Result& found : Execute(reads)) {
    DOVETAIL_RETURN_IF_ERROR(found.status());
    const auto& token = std::get<replica::ReadReply>(*found).result.token;
    if (!token) continue;
    crdt::ObservedToken own{token->object, {}, {}};
    bool overwritten = false;
    for (auto [path, leaf] : token->leaves) {
      if (path.IsExpiry()) {
        std::erase_if(leaf.dots, is_foreign);
        if (!leaf.dots.empty()) own.leaves[path] = leaf;
      }
      for (size_t i = 0; i < leaf.tallies.size(); ++i)
        overwritten |= is_foreign(leaf.dots[i]) &&
                       crdt::StandsForText(Type::kString, leaf.tallies[i]);
    }
    if (overwritten && !own.leaves.empty())
      deletes.emplace_back(DeleteRequest(token->object, std::move(own)));
  }
  return ExecuteAll(deletes);
}

absl::Status Undeleter::DeleteExisting(const std::vector<Write>& writes) {
  std::vector<ObjectId> objects;
  for (const Write& write : writes) {
    // If that fails, the object is still there.
    DOVETAIL_RETURN_IF_ERROR(BeforeIncrements(write));
    objects.push_back(write.operations.front().object);
  }
  DOVETAIL_RETURN_IF_ERROR(CheckIsLatestRun());
  return replaced_->Delete(std::move(objects));
}

absl::Status Undeleter::BeforeIncrements(const Write& write) {
  if (!before_increments_ ||
      std::ranges::none_of(write.operations, MayWriteIncrements))
    return absl::OkStatus();
  return std::exchange(before_increments_, nullptr)();
}

// An absent object can still have an expiry time, or the removals of an rwset.
// Those would hide the restored value, so they are deleted, exactly as they
// were read. A token may not hold them all, so the elements are also added by
// ordinary writes, which supersede the rest.
absl::StatusOr<std::vector<Undeleter::Write>> Undeleter::KeepAbsent(
    std::vector<Write> writes) {
  if (replaced_ != nullptr) DOVETAIL_RETURN_IF_ERROR(DeleteExisting(writes));
  std::vector<Operation> reads, deletes;
  reads.reserve(writes.size());
  for (const Write& write : writes)
    reads.emplace_back(FirstPageRequest(write.operations.front().object));
  uncleaned_.clear();
  const std::vector<Result> found = Execute(reads);
  std::vector<Write> absent;
  for (size_t i = 0; i < writes.size(); ++i) {
    const ObjectId& object = writes[i].operations.front().object;
    if (!found[i].ok())
      return absl::Status(
          found[i].status().code(),
          replica::CannotRead(object, found[i].status().message()));
    const crdt::ReadResult& page =
        std::get<replica::ReadReply>(*found[i]).result;
    ++(page.view.present ? present_ : restored_);
    if (page.view.present && replaced_ != nullptr) SkipWrittenMeanwhile(object);
    if (page.view.present) continue;
    if (page.token && !page.token->leaves.empty()) {
      deletes.emplace_back(DeleteRequest(object, page.token));
      uncleaned_.insert(object);
    }
    absent.push_back(std::move(writes[i]));
  }
  DOVETAIL_RETURN_IF_ERROR(ExecuteAll(deletes));
  DOVETAIL_RETURN_IF_ERROR(CheckIsLatestRun());
  return absent;
}

absl::Status Undeleter::Prepare(Write write, bool with_adds, Sequence& sequence,
                                std::vector<Operation>& out) {
  DOVETAIL_RETURN_IF_ERROR(BeforeIncrements(write));
  if (!has_ids_) {
    out.emplace_back(std::move(write));
    return absl::OkStatus();
  }
  if (with_adds) {
    Write adds = write;
    std::erase_if(adds.operations, [](const crdt::Operation& it) {
      return it.target_type() != Type::kRemoveSet;
    });
    if (!adds.operations.empty()) out.emplace_back(std::move(adds));
  }
  write.id = {sequence.next, kEarliestStamp};
  DOVETAIL_ASSIGN_OR_RETURN(const crdt::SessionDelta built,
                            BuildDelta(write, sequence.next));
  if (built.delta) {
    sequence.next.counter += built.delta->events.count;
    sequence.end.Note(*built.delta);
  }
  out.emplace_back(std::move(write));
  return absl::OkStatus();
}

Undeleter::Sequence& Undeleter::SequenceOf(const ObjectId& object) {
  const auto partition =
      replica::PartitionOf(object.bucket, object.key, partitions_);
  return sequences_.try_emplace(partition, Sequence{{own_.session, 1}})
      .first->second;
}

absl::StatusOr<size_t> Undeleter::ExecuteConditional(
    std::vector<Operation> writes) {
  const std::vector<Result> results = Execute(writes);
  std::vector<Operation> unconditional;
  size_t failed = 0;
  for (size_t i = 0; i < results.size(); ++i) {
    const absl::Status& status = results[i].status();
    if (IsConditionFailed(status)) {
      ++failed;
      if (replaced_ != nullptr)
        SkipWrittenMeanwhile(
            std::get<Write>(writes[i]).operations.front().object);
    } else if (MayWorkWithoutCondition(status)) {
      std::get<Write>(writes[i]).operations.pop_back();
      unconditional.push_back(std::move(writes[i]));
    } else {
      DOVETAIL_RETURN_IF_ERROR(status);
    }
  }
  DOVETAIL_RETURN_IF_ERROR(ExecuteAll(unconditional));
  return failed;
}

std::vector<Result> Undeleter::Execute(
    const std::vector<Operation>& operations) {
  Client& client = *(large_ == &resumed_ ? interrupted_ : own_).client;
  std::vector<Result> results = client.Execute(operations, call_);
  for (size_t i = 0; i < results.size(); ++i) {
    const bool is_idempotent =
        has_ids_ || !std::holds_alternative<Write>(operations[i]);
    results[i] = Patiently(
        std::move(results[i]),
        [&] { return client.Execute({operations[i]}, call_).front(); },
        is_idempotent ? internal::IsTransient : IsRefusedForNow);
    if (!results[i].ok() && !IsConditionFailed(results[i].status())) break;
  }
  return results;
}

absl::Status Undeleter::ExecuteAll(const std::vector<Operation>& operations) {
  for (const Result& result : Execute(operations))
    DOVETAIL_RETURN_IF_ERROR(result.status());
  return absl::OkStatus();
}

}  // namespace dovetail::cli
