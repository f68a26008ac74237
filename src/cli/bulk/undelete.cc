#include "src/cli/bulk/undelete.h"

#include <optional>
#include <utility>

#include "crdt/check.h"
#include "net/io/steady_now.h"
#include "replica/store/keys.h"
#include "src/backup/manifest.h"
#include "src/cli/format/json.h"
#include "src/cli/patiently.h"

namespace dovetail::cli {
namespace {

constexpr char kMarkerBucket[] = "dovetail:undelete";
constexpr size_t kQueuedWritesMax = 128;
constexpr size_t kQueuedBytesMax = 2 << 20;

std::string MarkerKey(const ObjectId& object) {
  return backup::HexOf(replica::HashBytes(replica::IndexKey(object)));
}

}  // namespace

absl::Status Undeleter::Start() {
  std::optional<ObjectId> after;
  for (bool more = true; more;) {
    DOVETAIL_ASSIGN_OR_RETURN(
        const Listing page,
        client_.List(kMarkerBucket, "", after, 1000, WithStrictQuorum(call_)));
    for (const ObjectId& marker : page.objects)
      interrupted_.insert((after = marker)->key);
    more = page.more && !page.objects.empty();
  }
  return absl::OkStatus();
}

absl::Status Undeleter::Add(const ObjectId& object, const std::string& line) {
  if (object != object_) {
    DOVETAIL_RETURN_IF_ERROR(EndObject());
    DOVETAIL_RETURN_IF_ERROR(BeginObject(object));
  } else if (!skips_ && !std::exchange(marked_, true)) {
    DOVETAIL_RETURN_IF_ERROR(ChangeMarker(crdt::Verb::kWrite));
  }
  // Only here, so that an object's first line is never sent before its marker.
  if (queued_.size() >= kQueuedWritesMax || queued_bytes_ >= kQueuedBytesMax ||
      net::SteadyNow() >= flush_by_)
    DOVETAIL_RETURN_IF_ERROR(Flush());
  if (log_.IsDue())
    progress_ << restored_ << " objects restored, " << present_ << " present"
              << std::endl;
  if (skips_) return absl::OkStatus();
  DOVETAIL_ASSIGN_OR_RETURN(queued_.emplace_back(), ParseOperation(line));
  queued_bytes_ += line.size();
  return absl::OkStatus();
}

absl::Status Undeleter::Finish() {
  DOVETAIL_RETURN_IF_ERROR(EndObject());
  return Flush();
}

absl::Status Undeleter::BeginObject(const ObjectId& object) {
  object_ = object;
  marked_ = !interrupted_.empty() && interrupted_.contains(MarkerKey(object));
  DOVETAIL_ASSIGN_OR_RETURN(const bool exists, cluster_.IsPresent(object));
  skips_ = exists && !marked_;
  ++(skips_ ? present_ : restored_);
  return absl::OkStatus();
}

absl::Status Undeleter::EndObject() {
  if (!std::exchange(marked_, false)) return absl::OkStatus();
  DOVETAIL_RETURN_IF_ERROR(Flush());
  return ChangeMarker(crdt::Verb::kDelete);
}

absl::Status Undeleter::ChangeMarker(crdt::Verb verb) {
  crdt::Operation change;
  change.object = {kMarkerBucket, MarkerKey(object_), Type::kRegister};
  change.verb = verb;
  if (verb == crdt::Verb::kWrite) change.value = crdt::ToString(object_);
  const auto write = [&] {
    return client_
        .Execute({replica::WriteRequest{{change}}}, WithStrictQuorum(call_))
        .front();
  };
  return Patiently(write(), write).status();
}

// A failed write is not retried: at another coordinator, a counter could be
// added twice.
absl::Status Undeleter::Flush() {
  queued_bytes_ = 0;
  for (const Result& result :
       client_.Execute(std::exchange(queued_, {}), WithStrictQuorum(call_)))
    DOVETAIL_RETURN_IF_ERROR(result.status());
  flush_by_ = net::SteadyNow() + absl::Seconds(1);
  return absl::OkStatus();
}

}  // namespace dovetail::cli
