#include "replica/requests/index_pager.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/expiry.h"
#include "crdt/hooks.h"
#include "crdt/limits.h"
#include "replica/store/read_ahead.h"

namespace dovetail::replica {
namespace {

// What an object takes in a page beside its key, on any wire.
constexpr size_t kListedOverhead = 48;

constexpr size_t kWaitingCursorsMax = 1024;

std::string WhyTimedOut(bool has_index) {
  if (has_index) {
    return "the query timed out while skipping the index entries of other "
           "prefixes; use an index per tag, or raise the timeout";
  }
  return "the listing timed out while skipping expired keys that await "
         "removal; raise the timeout or try again later";
}

}  // namespace

void IndexPager::Read(const ListRequest& request, Deadline deadline,
                      Done done) {
  if (request.limit == 0) {
    return done(absl::InvalidArgumentError(
        "the limit of a listing must be at least 1"));
  }
  Cursor cursor{ListScan(request), std::nullopt, request.limit,
                std::move(deadline), std::move(done)};
  if (request.index) cursor.index = request.index->IndexIn(request.bucket).id();
  if (core_.placement.ListsCompleteness()) {
    if (auto complete = core_.unlisted->CompleteIn(core_.placement.ring())) {
      cursor.page.ring = core_.quorum.AnswerStamp();
      cursor.page.complete = *std::move(complete);
    }
  }
  if (Advance(cursor)) return;
  if (waiting_.size() < kWaitingCursorsMax)
    return waiting_.push_back(std::move(cursor));
  cursor.done(absl::ResourceExhaustedError(
      "too many listings are skipping expired keys; try again later"));
}

absl::Status IndexPager::Scan(Cursor& cursor) {
  Page& page = cursor.page;
  const std::vector<PartitionId> earlier = std::exchange(page.unlisted, {});
  // Before the index is read.
  std::ranges::set_union(earlier, core_.unlisted->All(),
                         std::back_inserter(page.unlisted));
  page.more = false;
  absl::Status damage;
  size_t bytes = 0;
  size_t skips = DOVETAIL_BUGGIFY("list: one expired entry a turn")
                     ? 1
                     : core_.options.list_skips_per_turn;
  const uint64_t now_ms = core_.peers.clocks().Time(core_.time);
  const auto skip = [&] {
    page.more = skips-- == 0;
    return !page.more;
  };
  const auto collect = [&](absl::string_view key, absl::string_view value) {
    if (crdt::HasExpired(ExpiresOfIndexValue(value), now_ms)) return skip();
    absl::StatusOr<std::optional<Listed>> object = cursor.scan.Parse(key);
    damage = object.status();
    if (!object.ok()) return false;
    if (!*object) return skip();
    if (page.objects.size() >= cursor.limit || bytes >= crdt::kReplyBytesMax ||
        (!page.objects.empty() && DOVETAIL_BUGGIFY("list: a short page"))) {
      DOVETAIL_MARK("list: more than one page");
      page.more = true;
      return false;
    }
    bytes += key.size() + kListedOverhead;
    page.objects.push_back(**std::move(object));
    return true;
  };
  if (!IsBuilt(cursor)) return absl::OkStatus();
  DOVETAIL_RETURN_IF_ERROR(cursor.scan.Scan(core_.storage, collect));
  IsBuilt(cursor);  // another shard may have dropped it meanwhile
  return damage;
}

bool IndexPager::IsBuilt(Cursor& cursor) const {
  if (!cursor.index || DOVETAIL_MUTANT("index: an unfinished one answers"))
    return true;
  Page& page = cursor.page;
  page.built_percent = core_.unlisted->indexes().PercentOf(*cursor.index);
  if (page.built_percent == IndexBoard::kBuilt) return true;
  page.objects.clear();
  page.more = false;
  return false;
}

bool IndexPager::Advance(Cursor& cursor) {
  if (const absl::Status scanned = Scan(cursor); !scanned.ok()) {
    cursor.done(scanned);
  } else if (!cursor.page.more || !cursor.page.objects.empty()) {
    cursor.done(std::move(cursor.page));
  } else if (core_.steady >= cursor.deadline()) {
    cursor.done(
        absl::DeadlineExceededError(WhyTimedOut(cursor.index.has_value())));
  } else {
    return false;
  }
  return true;
}

void IndexPager::OnTimers(Now now) {
  if (now.steady < next_deadline()) return;
  const auto step = [this](bool, Now then) {
    Cursor cursor = std::move(waiting_.front());
    waiting_.pop_front();
    if (!Advance(cursor)) waiting_.push_back(std::move(cursor));
    next_step_ = then.steady + absl::Milliseconds(1);
  };
  if (!core_.background_reads) return step(true, now);
  next_step_ = absl::InfiniteDuration();
  core_.ReadInBackground(
      ReadAhead{Family::kIndex, waiting_.front().scan.ranges(),
                core_.options.list_skips_per_turn},
      step);
}

absl::Duration IndexPager::next_deadline() const {
  return waiting_.empty() ? absl::InfiniteDuration() : next_step_;
}

}  // namespace dovetail::replica
