#include "replica/query/live_result.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/expiry.h"

namespace dovetail::replica {

absl::Status LiveResult::Reset(const QueryRun& run) {
  DOVETAIL_ASSIGN_OR_RETURN(const FoundDocuments found, run.Result());
  matches_ = run.matches();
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
  match ? matches_.Add(*std::move(match)) : matches_.Remove(key);
  if (matches_.is_bounded() && matches_.by_place().size() < before)
    shrunk_ = true;
  if (matches_.is_full()) shrunk_ = false;
  return absl::OkStatus();
}

absl::StatusOr<FoundDocuments> LiveResult::Current(Held held) const {
  FoundDocuments found = DocumentsOf(matches_, held);
  if (!matches_.is_bounded()) return found;
  if (matcher_.query().limit == 0) {
    return absl::ResourceExhaustedError(
        absl::StrCat("the result of the live query exceeds ", kFoundBytesMax,
                     " bytes (kFoundBytesMax); give it a limit"));
  }
  found.cursor = matcher_.CursorAt(matches_.by_place().rbegin()->first);
  return found;
}

std::vector<std::string> LiveResult::ExpiredKeys(uint64_t now_ms) const {
  std::vector<std::string> keys;
  for (const auto& [place, document] : matches_.by_place()) {
    if (crdt::HasExpired(document.expires_ms, now_ms))
      keys.push_back(document.key);
  }
  return keys;
}

uint64_t LiveResult::NextExpiryMs() const {
  uint64_t next = UINT64_MAX;
  for (const auto& [place, document] : matches_.by_place()) {
    if (document.expires_ms != 0) next = std::min(next, document.expires_ms);
  }
  return next;
}

}  // namespace dovetail::replica
