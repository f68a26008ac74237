#include "replica/query/live_result.h"

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/expiry.h"

namespace dovetail::replica {

absl::Status LiveResult::Reset(const QueryRun& run) {
  DOVETAIL_ASSIGN_OR_RETURN(const FoundDocuments found, run.Summary());
  const ResultSet old = std::exchange(matches_, run.matches());
  for (const auto& [place, document] : old.by_place()) {
    if (!matches_.by_place().contains(place)) changed_.insert(place);
  }
  for (const auto& [place, document] : matches_.by_place()) {
    const auto same = old.by_place().find(place);
    if (same == old.by_place().end() || same->second != document)
      changed_.insert(place);
  }
  if (!found.cursor.empty())
    matches_.Bound(matches_.by_place().rbegin()->first + '\0');
  shrunk_ = false;
  return absl::OkStatus();
}

absl::Status LiveResult::Update(const std::string& key,
                                crdt::ReadResult document) {
  DOVETAIL_ASSIGN_OR_RETURN(std::optional<QueryMatch> match,
                            matcher_.Match(key, std::move(document)));
  const size_t before = matches_.by_place().size();
  match ? matches_.Add(*std::move(match), &changed_)
        : matches_.Remove(key, &changed_);
  NoteSize(before);
  return absl::OkStatus();
}

absl::Status LiveResult::OnUnreadable(const crdt::ObjectId& document,
                                      const absl::Status& why) {
  const size_t before = matches_.by_place().size();
  if (IsErrorOfObject(why)) matches_.Remove(document.key, &changed_);
  NoteSize(before);
  return matches_.NoteUnreadable(document, why);
}

void LiveResult::NoteSize(size_t before) {
  if (matches_.is_bounded() && matches_.by_place().size() < before)
    shrunk_ = true;
  if (matches_.is_full()) shrunk_ = false;
}

absl::StatusOr<FoundDocuments> LiveResult::Summary(Held held) const {
  DOVETAIL_ASSIGN_OR_RETURN(FoundDocuments found, matches_.Summary(held));
  if (!matches_.is_bounded()) return found;
  if (query().limit == 0) {
    return absl::ResourceExhaustedError(
        absl::StrCat("the result of the live query exceeds ", kFoundBytesMax,
                     " bytes (kFoundBytesMax); give it a limit"));
  }
  found.cursor = matcher_.CursorAt(matches_.by_place().rbegin()->first);
  return found;
}

absl::StatusOr<FoundDocuments> LiveResult::Current(Held held) const {
  DOVETAIL_ASSIGN_OR_RETURN(FoundDocuments found, Summary(held));
  matches_.CopyDocuments(found);
  return found;
}

std::vector<std::string> LiveResult::ExpiredKeys(uint64_t now_ms) const {
  std::vector<std::string> keys;
  for (const auto& [expires_ms, key] : matches_.expiries()) {
    if (!crdt::HasExpired(expires_ms, now_ms)) break;
    keys.push_back(key);
  }
  return keys;
}

uint64_t LiveResult::NextExpiryMs() const {
  return matches_.expiries().empty() ? UINT64_MAX
                                     : matches_.expiries().begin()->first;
}

}  // namespace dovetail::replica
