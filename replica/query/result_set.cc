#include "replica/query/result_set.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace dovetail::replica {
namespace {

size_t BytesOfMatch(const std::string& place, const FoundDocument& document) {
  constexpr size_t kOverheadBytes = 256;
  return kOverheadBytes + 2 * (place.size() + document.key.size()) +
         document.text.size();
}

}  // namespace

void ResultSet::Add(QueryMatch match) {
  Remove(match.document.key);
  if (bound_ && match.place >= *bound_) return;
  bytes_ += BytesOfMatch(match.place, match.document);
  places_[match.document.key] = match.place;
  by_place_.emplace(std::move(match.place), std::move(match.document));
  while (by_place_.size() > limit_ || bytes_ > kFoundBytesMax) {
    const auto& [place, last] = *by_place_.rbegin();
    Bound(place);
    Remove(std::string(last.key));
  }
}

void ResultSet::Remove(const std::string& key) {
  const auto place = places_.extract(key);
  if (!place) return;
  const auto match = by_place_.extract(place.mapped());
  bytes_ -= BytesOfMatch(match.key(), match.mapped());
}

void ResultSet::Bound(std::string place) {
  if (!bound_ || place < *bound_) bound_ = std::move(place);
}

bool ResultSet::IsFinalBefore(const std::string& frontier) const {
  return (bound_ && *bound_ <= frontier) ||
         (is_full() && by_place_.rbegin()->first < frontier);
}

}  // namespace dovetail::replica
