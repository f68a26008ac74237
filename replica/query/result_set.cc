#include "replica/query/result_set.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/json/read.h"
#include "replica/retry_after.h"

namespace dovetail::replica {
namespace {

size_t BytesOfMatch(const std::string& place, const FoundDocument& document) {
  constexpr size_t kOverheadBytes = 256;
  return kOverheadBytes + 2 * (place.size() + document.key.size()) +
         document.text.size();
}

size_t BytesOfDraft(const FoundDocument& document) {
  size_t bytes = document.draft.size();
  for (const std::string& pointer : document.atomic)
    bytes += sizeof pointer + pointer.size();
  return bytes;
}

}  // namespace

ResultSet::ResultSet(const DocumentQuery& query, size_t bytes_max)
    : is_totals_(query.totals),
      limit_(query.totals       ? kTotalledMax
             : query.limit == 0 ? SIZE_MAX
                                : query.limit),
      bytes_max_(bytes_max) {}

void ResultSet::Add(QueryMatch match, Places* changed) {
  FoundDocument& document = match.document;
  unreadable_.erase(document.key);
  const auto old = by_place_.find(match.place);
  if (old != by_place_.end() && old->second == document) return;
  Remove(document.key, changed);
  if (bound_ && match.place >= *bound_) return;
  bytes_ += BytesOfMatch(match.place, document);
  draft_bytes_ += BytesOfDraft(document);
  if (is_totals_) sum_.Add(document.text);
  if (document.expires_ms != 0)
    expiries_.emplace(document.expires_ms, document.key);
  if (changed != nullptr) changed->insert(match.place);
  places_[document.key] = match.place;
  by_place_.emplace(std::move(match.place), std::move(document));
  while (IsOverLimit()) {
    const auto& [place, last] = *by_place_.rbegin();
    Bound(place);
    Remove(std::string(last.key), changed);
  }
}

bool ResultSet::IsOverLimit() const {
  return by_place_.size() > limit_ || draft_bytes_ > kDraftBytesMax ||
         (bytes_ > bytes_max_ && !is_totals_);
}

void ResultSet::Remove(const std::string& key, Places* changed) {
  unreadable_.erase(key);
  const auto place = places_.extract(key);
  if (!place) return;
  const auto match = by_place_.extract(place.mapped());
  const FoundDocument& document = match.mapped();
  bytes_ -= BytesOfMatch(match.key(), document);
  draft_bytes_ -= BytesOfDraft(document);
  if (is_totals_) sum_.Add(document.text, -1);
  expiries_.erase({document.expires_ms, key});
  if (changed != nullptr) changed->insert(match.key());
}

absl::Status ResultSet::NoteUnreadable(const crdt::ObjectId& object,
                                       const absl::Status& why) {
  if (unreadable_.size() == kUnreadableMax && !unreadable_.contains(object.key))
    return why;
  unreadable_[object.key] = {object, std::string(why.message())};
  return absl::OkStatus();
}

void ResultSet::Bound(std::string place) {
  if (!bound_ || place < *bound_) bound_ = std::move(place);
}

bool ResultSet::Admits(const std::string& place) const {
  return (!bound_ || place < *bound_) &&
         (!is_full() || place <= by_place_.rbegin()->first);
}

bool ResultSet::IsFinalBefore(const std::string& frontier) const {
  if (is_totals_) return is_bounded();  // it fails anyway
  return (bound_ && *bound_ <= frontier) ||
         (is_full() && by_place_.rbegin()->first < frontier);
}

absl::StatusOr<FoundDocuments> ResultSet::Summary(Held held) const {
  if (is_totals_ && is_bounded()) {
    return absl::ResourceExhaustedError(absl::StrCat(
        "more than ", kTotalledMax,
        " documents match (kTotalledMax); add up the totals of several "
        "prefixes or ranges, or keep a counter"));
  }
  FoundDocuments found{{}, "", held};
  for (const auto& [key, object] : unreadable_)
    found.unreadable.push_back(object);
  found.count = by_place_.size();
  if (is_totals_) found.sum = sum_.ToText();
  return found;
}

void ResultSet::CopyDocuments(FoundDocuments& found) const {
  if (is_totals_) return;
  found.documents.reserve(by_place_.size());
  for (const auto& [place, document] : by_place_)
    found.documents.push_back(document);
}

bool IsErrorOfObject(const absl::Status& error) {
  return crdt::IsOmittedError(error) || IsOverLimit(error);
}

bool IsLeftOutOfPartialResult(const absl::Status& error) {
  return IsErrorOfObject(error) || absl::IsUnavailable(error) ||
         absl::IsDeadlineExceeded(error) || absl::IsDataLoss(error);
}

}  // namespace dovetail::replica
