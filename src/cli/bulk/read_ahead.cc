#include "src/cli/bulk/read_ahead.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "crdt/check.h"
#include "crdt/limits.h"
#include "replica/retry_after.h"
#include "src/cli/patiently.h"

namespace dovetail::cli {
namespace {

// Enough for calls to many nodes to be full.
constexpr size_t kReadsMax = 256;
constexpr size_t kBytesAhead = 32 << 20;
constexpr uint32_t kListedAtOnce = 1000;
// Elements or fields of an object that are read before its turn comes.
constexpr uint64_t kFirstPage = 500;

}  // namespace

replica::ReadRequest FirstRead(const ObjectId& id) {
  replica::ReadRequest request;
  request.spec.object = id;
  request.spec.want_token = id.type == Type::kJson;  // for its atomic values
  if (crdt::HasElements(id.type) || crdt::HasFields(id.type)) {
    request.spec.limit = kFirstPage;
  }
  return request;
}

Result ReadPatiently(Caller& caller, const replica::ReadRequest& request,
                     const CallOptions& call) {
  const auto ask = [&] { return caller.Run(request, call); };
  return Patiently(ask(), ask);
}

absl::StatusOr<std::optional<ReadAhead::Object>> ReadAhead::Next() {
  while (reads_.size() < ReadsMax() && (more_ || !listed_.empty())) {
    if (listed_.empty()) {
      DOVETAIL_RETURN_IF_ERROR(ListOn());
    } else {
      Submit(std::move(listed_.front()));
      listed_.pop_front();
    }
  }
  if (reads_.empty()) return std::nullopt;
  Pending next = std::move(reads_.front());
  reads_.pop_front();
  Result answer = Patiently(next.answer.get(), [&] {
    return caller_.Run(FirstRead(next.id), options_.call);
  });
  return Object{std::move(next.id), std::move(answer)};
}

void ReadAhead::NoteBytes(size_t bytes) {
  bytes_expected_ = std::max(std::min(bytes, crdt::kReplyBytesMax),
                             bytes_expected_ - bytes_expected_ / 16);
}

size_t ReadAhead::ReadsMax() const {
  return std::clamp(kBytesAhead / std::max<size_t>(bytes_expected_, 1),
                    size_t{1}, kReadsMax);
}

absl::Status ReadAhead::ListOn() {
  const auto list = [&] {
    return caller_.List(options_.bucket, options_.prefix, after_, kListedAtOnce,
                        options_.call);
  };
  absl::StatusOr<Listing> page = list();
  // Whoever waits for the first one wants to know at once why there is none.
  if (after_.has_value() || replica::RetryAfterOf(page.status()))
    page = Patiently(std::move(page), list);
  if (!page.ok()) return page.status();
  more_ = page->more;
  if (page->objects.empty()) {
    if (!more_) return absl::OkStatus();
    return absl::UnavailableError(
        "cannot continue listing: received an empty page that indicates more "
        "results");
  }
  after_ = page->objects.back();
  for (ObjectId& object : page->objects) {
    if (options_.type.value_or(object.type) != object.type) continue;
    listed_.push_back(std::move(object));
  }
  return absl::OkStatus();
}

void ReadAhead::Submit(ObjectId id) {
  std::promise<Result> promise;
  std::future<Result> answer = promise.get_future();
  caller_.Submit(FirstRead(id), options_.call,
                 [promise = std::move(promise)](Result result) mutable {
                   promise.set_value(std::move(result));
                 });
  reads_.push_back({std::move(id), std::move(answer)});
}

}  // namespace dovetail::cli
