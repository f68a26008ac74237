#include "net/rpc/edge_registry.h"

#include <algorithm>
#include <vector>

#include "absl/strings/match.h"

namespace dovetail::net {

void EdgeRegistry::OnContact(const std::string& name,
                             const std::string& address, uint64_t wall_ms,
                             absl::Span<const ClientResult> results) {
  constexpr size_t kRefusalBytesMax = 300;
  if (const auto known = by_name_.find(name); known != by_name_.end()) {
    by_silence_.splice(by_silence_.end(), by_silence_, known->second);
  } else {
    if (by_silence_.size() == kEdgesRememberedMax) {
      by_name_.erase(by_silence_.front().name);
      by_silence_.pop_front();
    }
    const auto added = by_silence_.emplace(by_silence_.end());
    added->name = name;
    by_name_.emplace(added->name, added);
  }
  EdgeContact& edge = by_silence_.back();
  edge.address = address;
  edge.last_contact_ms = wall_ms;
  for (const ClientResult& result : results) {
    if (!replica::IsRefusedWrite(result.status())) continue;
    ++edge.refusals;
    edge.last_refusal_ms = wall_ms;
    edge.last_refusal =
        std::string(result.status().message().substr(0, kRefusalBytesMax));
  }
}

EdgePage EdgeRegistry::List(absl::string_view filter) const {
  std::vector<std::reference_wrapper<const EdgeContact>> found;
  for (auto it = by_silence_.rbegin(); it != by_silence_.rend(); ++it) {
    if (absl::StrContains(it->name, filter)) found.emplace_back(*it);
  }
  const auto end =
      found.begin() + std::min<ptrdiff_t>(std::ssize(found), kEdgesPerPage);
  std::partial_sort(found.begin(), end, found.end(), IsListedBefore);
  return {{found.begin(), end}, end != found.end()};
}

}  // namespace dovetail::net
