#include "src/client/changes/change_reader.h"

#include <algorithm>
#include <utility>

#include "replica/hash.h"
#include "src/client/operations/whole_read.h"
#include "src/client/sessions/saved_session.h"

namespace dovetail::internal {
namespace {

// Each read may return 2 MiB.
constexpr size_t kValuesPerPage = 8;

}  // namespace

bool IsUnreadableForGood(const absl::Status& why) {
  return absl::IsDataLoss(why) || absl::IsFailedPrecondition(why) ||
         replica::IsOverLimit(why);
}

ChangeReader::ChangeReader(std::unique_ptr<Caller> caller, WatchRunner::Ask ask,
                           const replica::Subscription& keys,
                           uint32_t partitions, Values values, OnPage on_page)
    : values_(values),
      on_page_(std::move(on_page)),
      runner_(std::move(caller), std::move(ask), keys, partitions,
              std::bind_front(&ChangeReader::OnChanges, this),
              replica::NameWatch::Existing::kNamed) {}

// Stopping the caller fails the reads in flight.
ChangeReader::~ChangeReader() {
  has_ended_ = true;
  runner_.caller().Stop();
}

absl::Status ChangeReader::Begin(absl::string_view cursor) {
  return runner_.Begin(cursor);
}

void ChangeReader::OnChanges(const Changes& changes) {
  runner_.Pause();
  if (!changes.status.ok()) return Deliver(changes.status);
  if (values_ == Values::kNone) return Deliver(Page{changes});
  auto session = ReadSavedSession(changes.session);
  if (!session.ok()) return Deliver(session.status());
  session_ = *std::move(session);
  changes_ = changes;
  next_ = 0;
  Next();
}

void ChangeReader::Next() {
  if (has_ended_) return;
  if (!changes_) return runner_.Resume();
  const std::vector<ObjectId> objects = [this] {
    const auto some =
        absl::MakeSpan(changes_->objects).subspan(next_, kValuesPerPage);
    return std::vector(some.begin(), some.end());
  }();
  const bool missed = changes_->missed && next_ == 0;
  next_ += objects.size();
  page_ = {};
  if (next_ == changes_->objects.size())
    page_.changes = *std::exchange(changes_, std::nullopt);
  page_.changes.objects = objects;
  page_.changes.missed = missed;
  page_.values.resize(missing_ = objects.size());
  if (objects.empty()) return Deliver(std::move(page_));
  for (size_t i = 0; i < objects.size(); ++i) {
    replica::ReadRequest read;
    read.spec.object = objects[i];
    const auto done = std::bind_front(&ChangeReader::OnValue, this, i);
    values_ == Values::kWhole ? ReadWhole(*this, std::move(read.spec), {}, done)
                              : Submit(std::move(read), {}, done);
  }
}

void ChangeReader::Submit(Operation read, const CallOptions& options,
                          absl::AnyInvocable<void(Result)> done) {
  auto& request = std::get<replica::ReadRequest>(read);
  const ObjectId& object = request.spec.object;
  for (const replica::SessionToken& token : session_) {
    if (token.partition ==
        replica::PartitionOf(object.bucket, object.key, token.partitions))
      request.session = token;
  }
  runner_.caller().Submit(std::move(read), options, std::move(done));
}

void ChangeReader::OnValue(size_t index, Result value) {
  if (has_ended_) return;
  if (!value.ok() && !IsUnreadableForGood(value.status()))
    return Deliver(value.status());
  page_.values[index] = std::move(value);
  if (--missing_ == 0) Deliver(std::move(page_));
}

void ChangeReader::Deliver(absl::StatusOr<Page> page) {
  has_ended_ = !page.ok();
  on_page_(std::move(page));
}

}  // namespace dovetail::internal
