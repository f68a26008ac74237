#include "crdt/json/entry.h"

#include <algorithm>
#include <tuple>

namespace dovetail::crdt {

bool operator==(const JsonEntry& a, const JsonEntry& b) {
  return a.stamp() == b.stamp() && a.kind_ == b.kind_ &&
         a.merging_ == b.merging_ && a.name_size_ == b.name_size_ &&
         a.value_size_ == b.value_size_ && a.parents() == b.parents() &&
         (a.name_ == b.name_ ||
          (a.name() == b.name() && a.value() == b.value()));
}

std::strong_ordering operator<=>(const JsonEntry& a, const JsonEntry& b) {
  const auto head = [](const JsonEntry& it) {
    return std::tuple(it.stamp(), it.kind_, it.merging_);
  };
  if (head(a) != head(b)) return head(a) <=> head(b);
  if (a.name() != b.name()) return a.name().compare(b.name()) <=> 0;
  if (a.value() != b.value()) return a.value().compare(b.value()) <=> 0;
  return std::lexicographical_compare_three_way(
      a.parents().begin(), a.parents().end(), b.parents().begin(),
      b.parents().end());
}

JsonEntry JsonArena::Make(const JsonContent& content, Timestamp stamp) {
  const size_t count = content.parents.size();
  const size_t parent_bytes = count > 1 ? count * sizeof(Dot) : 0;
  const size_t bytes =
      parent_bytes + content.name.size() + content.value.size();
  if (count > 1) used_ += -used_ % alignof(Dot);
  if (used_ + bytes > size_ || chunk_ == nullptr) {
    size_ = std::max(chunk_bytes_, bytes);
    chunk_.reset(new char[size_]);
    used_ = 0;
  }
  char* const start = chunk_.get() + used_;
  used_ += bytes;
  JsonEntry entry;
  if (count == 1) entry.parent_ = content.parents.front();
  if (count > 1) {
    std::uninitialized_copy(content.parents.begin(), content.parents.end(),
                            reinterpret_cast<Dot*>(start));
  }
  char* const name = start + parent_bytes;
  content.name.copy(name, content.name.size());
  content.value.copy(name + content.name.size(), content.value.size());
  entry.name_ = {chunk_, name};
  entry.wall_ms_ = stamp.wall_ms;
  entry.value_size_ = static_cast<uint32_t>(content.value.size());
  entry.name_size_ = static_cast<uint32_t>(content.name.size());
  entry.parent_count_ = static_cast<uint32_t>(count);
  entry.logical_ = stamp.logical;
  entry.kind_ = content.kind;
  entry.merging_ = content.merging;
  return entry;
}

}  // namespace dovetail::crdt
