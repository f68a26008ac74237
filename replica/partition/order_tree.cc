#include "replica/partition/order_tree.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/codec.h"

namespace dovetail::replica {
namespace {

// A node of long keys is split early.
constexpr size_t kNodeKeyBytesMax = 4 << 10;
// A level more takes twice the insertions, so no tree has so many.
constexpr size_t kLevelsMax = 64;

absl::Status Unsound(absl::string_view why) {
  return absl::DataLossError(absl::StrCat("the order index ", why));
}

}  // namespace

absl::StatusOr<OrderTree::Way> OrderTree::Descend(
    absl::FunctionRef<void(Node&)> choose) {
  Way way;
  way.rows.reserve(kLevelsMax);  // they must not move
  for (Entry next{{}, root_.node, root_.size}; way.rows.size() < kLevelsMax;) {
    DOVETAIL_ASSIGN_OR_RETURN(way.rows.emplace_back(), nodes_.Get(next.child));
    crdt::Reader in(way.rows.back());
    in.ExpectVersion();
    Node& node = way.nodes.emplace_back();
    node.number = next.child;
    node.leaf = in.Byte() == 0;
    const size_t count = in.Count(1);
    node.entries.reserve(count + 1);
    uint64_t keys = 0;
    for (size_t i = 0; i < count; ++i) {
      Entry entry{in.Bytes(way.rows.back().size())};
      if (!node.leaf) entry = {entry.key, in.Varint(), in.Varint()};
      keys += node.entries.emplace_back(entry).keys;
    }
    if (!in.Finish().ok() || count == 0)
      return Unsound("has a missing or corrupt node");
    if (keys != next.keys) return Unsound("has inconsistent counts");
    choose(node);
    if (node.leaf) return way;
    next = node.entries[node.at];
  }
  return Unsound("exceeds the maximum depth");
}

absl::StatusOr<OrderTree::Way> OrderTree::WayTo(absl::string_view key) {
  return Descend([key](Node& node) {
    const auto first = node.entries.begin();
    const auto found = std::partition_point(
        first + (node.leaf ? 0 : 1), node.entries.end(), [&](const Entry& one) {
          return node.leaf ? one.key < key : one.key <= key;
        });
    node.at = static_cast<size_t>(found - first) - (node.leaf ? 0 : 1);
  });
}

void OrderTree::Write(const Node& node) {
  std::string row;
  if (!node.entries.empty()) {
    crdt::Writer out(&row);
    out.Byte(crdt::kCodecVersion);
    out.Byte(node.leaf ? 0 : 1);
    out.Varint(node.entries.size());
    for (const Entry& entry : node.entries) {
      out.Bytes(entry.key);
      if (node.leaf) continue;
      out.Varint(entry.child);
      out.Varint(entry.keys);
    }
  }
  nodes_.Put(node.number, std::move(row));
}

bool OrderTree::IsFull(const Node& node) const {
  size_t bytes = 0;
  for (const Entry& entry : node.entries) bytes += entry.key.size();
  return node.entries.size() > entries_max_ ||
         (bytes > kNodeKeyBytesMax && node.entries.size() >= 4);
}

OrderTree::Entry OrderTree::Split(Node& node) {
  const auto middle = node.entries.begin() + std::ssize(node.entries) / 2;
  const Node second{root_.next_node++, node.leaf, {middle, node.entries.end()}};
  node.entries.erase(middle, node.entries.end());
  Entry above{second.entries.front().key, second.number, 0};
  for (const Entry& entry : second.entries) above.keys += entry.keys;
  if (node.leaf) {  // as little of it as tells the two apart
    const absl::string_view last = node.entries.back().key;
    const auto differs = std::ranges::mismatch(above.key, last).in1;
    above.key = above.key.substr(
        0, static_cast<size_t>(differs - above.key.begin()) + 1);
  }
  Write(second);
  return above;
}

absl::Status OrderTree::Insert(absl::string_view key) {
  if (root_.node == 0) {
    root_.node = root_.next_node++;
    root_.size = 1;
    Write({root_.node, true, {{key}}});
    return absl::OkStatus();
  }
  DOVETAIL_ASSIGN_OR_RETURN(Way way, WayTo(key));
  const Node& leaf = way.nodes.back();
  if (leaf.at < leaf.entries.size() && leaf.entries[leaf.at].key == key) {
    return Unsound("already contains the key being inserted");
  }
  ++root_.size;
  std::optional<Entry> rises = Entry{key};
  for (auto node = way.nodes.rbegin(); node != way.nodes.rend(); ++node) {
    auto place = node->entries.begin() + static_cast<ptrdiff_t>(node->at);
    if (!node->leaf) {
      place->keys = place->keys + 1 - (rises ? rises->keys : 0);
      ++place;
    }
    if (rises) node->entries.insert(place, *rises);
    rises = rises && IsFull(*node) ? std::optional(Split(*node)) : std::nullopt;
    Write(*node);
  }
  if (rises) {
    const Entry first{{}, root_.node, root_.size - rises->keys};
    root_.node = root_.next_node++;
    Write({root_.node, false, {first, *rises}});
  }
  return absl::OkStatus();
}

absl::Status OrderTree::Erase(absl::string_view key) {
  if (root_.node == 0) return Unsound("is missing");
  DOVETAIL_ASSIGN_OR_RETURN(Way way, WayTo(key));
  const Node& leaf = way.nodes.back();
  if (leaf.at == leaf.entries.size() || leaf.entries[leaf.at].key != key) {
    return Unsound("is missing a key");
  }
  for (Node& node : way.nodes) {
    const auto place = node.entries.begin() + static_cast<ptrdiff_t>(node.at);
    if (--place->keys == 0) node.entries.erase(place);
    if (node.number == root_.node && !node.leaf && node.entries.size() == 1) {
      root_.node = node.entries.front().child;
      node.entries.clear();
    }
    Write(node);
  }
  if (--root_.size == 0) root_.node = 0;
  return absl::OkStatus();
}

absl::Status OrderTree::Replace(const std::optional<std::string>& old_key,
                                const std::optional<std::string>& new_key) {
  if (old_key == new_key) return absl::OkStatus();
  if (old_key) DOVETAIL_RETURN_IF_ERROR(Erase(*old_key));
  return new_key ? Insert(*new_key) : absl::OkStatus();
}

absl::StatusOr<uint64_t> OrderTree::RankOf(absl::string_view key) {
  if (root_.node == 0) return 0;
  DOVETAIL_ASSIGN_OR_RETURN(const Way way, WayTo(key));
  uint64_t rank = 0;
  for (const Node& node : way.nodes) {
    for (size_t i = 0; i < node.at; ++i) rank += node.entries[i].keys;
  }
  return rank;
}

// Down from the root for each leaf. Below rank 0 it wraps, and so ends.
absl::Status OrderTree::Walk(uint64_t rank, bool down,
                             absl::FunctionRef<bool(absl::string_view)> visit) {
  while (rank < root_.size) {
    uint64_t before = rank;
    DOVETAIL_ASSIGN_OR_RETURN(const Way way, Descend([&before](Node& node) {
                                while (node.at + 1 < node.entries.size() &&
                                       before >= node.entries[node.at].keys) {
                                  before -= node.entries[node.at++].keys;
                                }
                              }));
    const Node& leaf = way.nodes.back();
    for (size_t i = leaf.at; i < leaf.entries.size(); down ? --i : ++i) {
      if (!visit(leaf.entries[i].key)) return absl::OkStatus();
      down ? --rank : ++rank;
    }
  }
  return absl::OkStatus();
}

}  // namespace dovetail::replica
