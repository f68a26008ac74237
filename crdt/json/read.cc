#include "crdt/json/read.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/json/value.h"
#include "crdt/limits.h"
#include "crdt/text.h"

namespace dovetail::crdt {
namespace {

using Node = JsonTree::Node;

absl::Status TooLargeToRead() {
  return absl::ResourceExhaustedError(absl::StrCat(
      "concurrent edits have made the document larger than ", kReplyBytesMax,
      " bytes (kReplyBytesMax) or deeper than ", kJsonDepthMax,
      " levels; remove members, or write or delete it"));
}

// Runs `visit` with the pointer extended to the child at `index`.
template <class Visit>
absl::Status AtChild(JsonTree& tree, Node& node, size_t index,
                     std::string& pointer, Visit visit) {
  Node& child = *node.children[index];
  const size_t size = pointer.size();
  AppendToPointer(pointer, tree.KindOf(node) == JsonKind::kArray
                               ? absl::StrCat(index)
                               : std::string(child.name));
  absl::Status status = visit(child);
  pointer.resize(size);
  return status;
}

// Visits `node` and all below it in document order.
absl::Status WalkNodes(
    JsonTree& tree, Node& node, std::string& pointer, size_t depth,
    absl::FunctionRef<absl::Status(Node&, const std::string&)> visit) {
  if (depth > kJsonDepthMax) return TooLargeToRead();
  DOVETAIL_RETURN_IF_ERROR(visit(node, pointer));
  for (size_t i = 0; i < tree.Children(node).size(); ++i) {
    DOVETAIL_RETURN_IF_ERROR(AtChild(tree, node, i, pointer, [&](Node& child) {
      return WalkNodes(tree, child, pointer, depth + 1, visit);
    }));
  }
  return absl::OkStatus();
}

// Many values below a long name would otherwise take gigabytes.
absl::Status CountPointer(const std::string& pointer, size_t& bytes) {
  if ((bytes += pointer.size()) <= kLeafBytesMax) return absl::OkStatus();
  return absl::ResourceExhaustedError(
      absl::StrCat("the pointers into the document take more than ",
                   kLeafBytesMax, " bytes (kLeafBytesMax)"));
}

absl::Status AppendNode(JsonTree& tree, Node& node, size_t depth,
                        std::string& out) {
  const JsonKind kind = tree.KindOf(node);
  if (kind == JsonKind::kOmitted) return OmittedError();
  if (depth > kJsonDepthMax) return TooLargeToRead();
  if (kind != JsonKind::kObject && kind != JsonKind::kArray) {
    out += tree.TextOf(node);
  } else {
    const bool is_object = kind == JsonKind::kObject;
    out += is_object ? '{' : '[';
    for (bool first = true; Node* const child : tree.Children(node)) {
      if (!std::exchange(first, false)) out += ',';
      if (is_object) out.append(QuoteJson(child->name)).push_back(':');
      DOVETAIL_RETURN_IF_ERROR(AppendNode(tree, *child, depth + 1, out));
    }
    out += is_object ? '}' : ']';
  }
  return out.size() > kReplyBytesMax ? TooLargeToRead() : absl::OkStatus();
}

absl::StatusOr<std::vector<std::string>> ReadLosers(JsonTree& tree,
                                                    Node& winner) {
  DOVETAIL_ASSIGN_OR_RETURN(JsonText won, ReadNode(tree, winner));
  std::set<std::string> seen = {std::move(won.text)};
  std::vector<std::string> losers;
  for (absl::Span<const uint32_t> rest = winner.losers(); !rest.empty();) {
    // Only mergeable siblings need each other.
    const bool alone = tree.entry(rest[0]).merging() == Merging::kReplaces;
    Node& loser =
        *tree.NewNode({rest.begin(), alone ? rest.begin() + 1 : rest.end()});
    rest = alone ? rest.subspan(1) : loser.losers();
    if (tree.KindOf(loser) == JsonKind::kOmitted) {
      return absl::ResourceExhaustedError(
          "the losing versions of the document are too large to read");
    }
    DOVETAIL_ASSIGN_OR_RETURN(JsonText lost, ReadNode(tree, loser));
    if (seen.insert(lost.text).second) losers.push_back(std::move(lost.text));
  }
  return losers;
}

std::string Shortened(std::string text) {
  constexpr size_t kShownBytesMax = 200;
  if (text.size() <= kShownBytesMax) return text;
  size_t end = kShownBytesMax;
  while (end > 0 && (text[end] & 0xc0) == 0x80) --end;
  return text.substr(0, end) + "...";
}

std::string DescribeValue(const JsonEntry& entry) {
  switch (entry.kind()) {
    case JsonKind::kObject:
      return "= {}";
    case JsonKind::kArray:
      return "= []";
    case JsonKind::kScalar:
    case JsonKind::kAtomic:
      return "= " + Shortened(std::string(entry.value()));
    case JsonKind::kElement:
      return "inserted";
    case JsonKind::kPosition:
      return "moved";
    case JsonKind::kIncrement:
      return "+= " + Shortened(std::string(entry.value()));
    case JsonKind::kOmitted:
      break;
  }
  return "omitted";
}

}  // namespace

absl::Status OmittedError() {
  return absl::UnavailableError(
      "this copy of the document is incomplete. If one of its edits was "
      "discarded, sync; the edge must subscribe to it. If concurrent edits "
      "have made it "
      "too large to download, shrink it from a client, or replace it");
}

bool IsOmittedError(const absl::Status& status) {
  return absl::IsUnavailable(status) &&
         absl::EndsWith(status.message(), OmittedError().message());
}

absl::StatusOr<JsonText> ReadNode(JsonTree& tree, Node& node,
                                  AtomicPointers atomic) {
  JsonText read;
  DOVETAIL_RETURN_IF_ERROR(AppendNode(tree, node, 0, read.text));
  if (atomic == AtomicPointers::kSkip) return read;
  std::string pointer;
  size_t bytes = 0;
  DOVETAIL_RETURN_IF_ERROR(
      WalkNodes(tree, node, pointer, 0, [&](Node& it, const std::string& at) {
        if (tree.KindOf(it) != JsonKind::kAtomic) return absl::OkStatus();
        return CountPointer(read.atomic.emplace_back(at), bytes);
      }));
  return read;
}

absl::StatusOr<std::optional<JsonText>> ReadDocument(const Leaf& leaf,
                                                     AtomicPointers atomic) {
  JsonTree tree(leaf);
  if (tree.root() == nullptr) return std::nullopt;
  return ReadNode(tree, *tree.root(), atomic);
}

absl::StatusOr<std::vector<JsonConflict>> ReadConflicts(const Leaf& leaf) {
  JsonTree tree(leaf);
  std::vector<JsonConflict> conflicts;
  if (tree.root() == nullptr) return conflicts;
  if (tree.KindOf(*tree.root()) == JsonKind::kOmitted) return OmittedError();
  std::vector<std::pair<std::string, Node*>> contested;
  std::string pointer;
  size_t bytes = 0;
  DOVETAIL_RETURN_IF_ERROR(WalkNodes(
      tree, *tree.root(), pointer, 0, [&](Node& node, const std::string& at) {
        if (node.losers().empty()) return absl::OkStatus();
        return CountPointer(contested.emplace_back(at, &node).first, bytes);
      }));
  tree.AllowReuse();  // an entry can be in the winner and in a loser
  for (auto& [at, node] : contested) {
    DOVETAIL_ASSIGN_OR_RETURN(auto losers, ReadLosers(tree, *node));
    if (!losers.empty())
      conflicts.push_back({std::move(at), std::move(losers)});
  }
  return conflicts;
}

std::vector<std::string> DescribeEntries(const Leaf& leaf) {
  JsonTree tree(leaf);
  std::vector<std::string> places(leaf.size());
  const auto name = [&](Node& node, const std::string& at) {
    const std::string place = at.empty() ? "the root" : Word(Shortened(at));
    const std::vector<uint32_t> increments = tree.IncrementsOf(node);
    using Numbers = absl::Span<const uint32_t>;
    for (const Numbers some : {node.merged(), Numbers(node.elements),
                               Numbers(node.moves), Numbers(increments)}) {
      for (const uint32_t number : some) places[number] = place;
    }
    for (const uint32_t loser : node.losers())
      places[loser] = "conflict: " + place;
    return absl::OkStatus();
  };
  std::string pointer;
  // What lies too deep is described like the other entries that no reader sees.
  if (tree.root() != nullptr)
    WalkNodes(tree, *tree.root(), pointer, 0, name).IgnoreError();
  for (uint32_t i = 0; i < places.size(); ++i) {
    const JsonEntry& entry = tree.entry(i);
    if (places[i].empty()) {
      places[i] = "hidden:";
      if (entry.kind() <= JsonKind::kAtomic && !entry.name().empty())
        places[i] += " " + Word(Shortened(std::string(entry.name())));
    }
    absl::StrAppend(&places[i], " ", DescribeValue(entry));
  }
  return places;
}

}  // namespace dovetail::crdt
