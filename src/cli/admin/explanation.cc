#include "src/cli/admin/explanation.h"

#include <algorithm>
#include <map>
#include <tuple>
#include <variant>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "crdt/json/collect.h"
#include "crdt/json/patch.h"
#include "crdt/json/read.h"
#include "crdt/text.h"

namespace dovetail::cli {
namespace {

constexpr size_t kExplainedBytesMax = 160;

std::string Abbreviated(std::string text) {
  if (text.size() <= kExplainedBytesMax) return text;
  text.resize(kExplainedBytesMax);
  while (!crdt::IsUtf8(text)) text.pop_back();
  return text + "...";
}

std::string UtcText(uint64_t unix_ms) {
  return absl::FormatTime("%Y-%m-%d %H:%M:%E3S UTC",
                          absl::UnixEpoch() + absl::Milliseconds(unix_ms),
                          absl::UTCTimeZone());
}

std::string DescribeWrite(Type type, const crdt::Payload& payload) {
  if (const crdt::Stamped* const stamped = crdt::StampedIn(payload))
    return absl::StrCat("write ", Abbreviated(crdt::QuoteJson(stamped->bytes)),
                        " at ", UtcText(stamped->stamp.wall_ms));
  if (const auto* const value = std::get_if<crdt::Value>(&payload))
    return type == Type::kHll
               ? "add to the sketch"
               : "write " + Abbreviated(crdt::QuoteJson(value->bytes));
  if (const auto* const expiry = std::get_if<crdt::Expiry>(&payload))
    return "expire at " + UtcText(expiry->at_ms);
  if (const auto* const tally = std::get_if<crdt::Tally>(&payload)) {
    std::string text =
        absl::StrCat("add +", tally->added, " -", tally->subtracted,
                     type == Type::kScore ? " millionths" : "");
    if (tally->reset_added > 0 || tally->reset_subtracted > 0)
      absl::StrAppend(&text, ", of which +", tally->reset_added, " -",
                      tally->reset_subtracted, " were reset");
    return text;
  }
  if (type == Type::kEnableFlag) return "enable";
  if (type == Type::kDisableFlag) return "disable";
  return payload == crdt::Payload(crdt::Polarity::kRemoved) ? "remove" : "add";
}

const char* MergeRule(Type type) {
  switch (type) {
    case Type::kRegister:
      return "the latest timestamp wins";
    case Type::kMultiValue:
      return "all are kept until a write has observed them";
    case Type::kRemoveSet:
      return "a remove wins over the adds";
    case Type::kCounter:
      return "the totals of all writers are summed";
    case Type::kString:
    case Type::kScore:
      return "the latest write wins, plus the increments that it had not seen";
    case Type::kHll:
      return "the sketches are merged";
    case Type::kJson:
      return "at each path the latest value wins, and the others are conflicts";
    case Type::kExpiry:
      return "the latest expiry time wins";
    case Type::kSet:
    case Type::kGrowSet:
    case Type::kEnableFlag:
    case Type::kDisableFlag:
    case Type::kMap:
    case Type::kSortedSet:
    case Type::kList:
      break;
  }
  return "each counts until a removal has observed it";
}

bool Hides(const crdt::Leaf::Entry& winner, const crdt::Leaf::Entry& loser) {
  const crdt::Stamped* const first = crdt::StampedIn(winner.second);
  const crdt::Stamped* const second = crdt::StampedIn(loser.second);
  if (first != nullptr && second != nullptr)
    return std::tie(first->stamp, winner.first) >
           std::tie(second->stamp, loser.first);
  if (std::holds_alternative<crdt::Expiry>(winner.second))
    return winner.second > loser.second;
  return winner.second == crdt::Payload(crdt::Polarity::kRemoved) &&
         winner.second != loser.second;
}

// Every write that any replica holds, as far as all pages reach.
std::map<crdt::Path, crdt::Leaf> AllWrites(
    const std::vector<NamedCopy>& copies) {
  std::map<crdt::Path, crdt::Leaf> all;
  for (const NamedCopy& one : copies) {
    for (const auto& [path, leaf] : one.copy.page.leaves.children()) {
      for (auto [dot, payload] : leaf.entries()) {
        const crdt::Payload* const other = all[path].Find(dot);
        if (other == nullptr || crdt::JoinPayload(payload, *other))
          all[path].Set(dot, std::move(payload));
      }
    }
  }
  for (const NamedCopy& one : copies)
    std::erase_if(
        all, [&](const auto& it) { return !one.copy.page.Covers(it.first); });
  return all;
}

// Names the entries of a document, and puts those that need explaining first.
void ExplainEntries(const crdt::Leaf& all, const crdt::Leaf& joined,
                    size_t copies, ExplainedLeaf& leaf) {
  const std::vector<std::string> texts = crdt::DescribeEntries(all);
  crdt::Leaf reachable = joined;
  crdt::DropUnreachable(reachable);
  const std::vector<crdt::Dot> hidden =
      crdt::ResolvePatch(joined, R"([{"op":"purge"}])", {},
                         [](crdt::Dot) { return false; })
          .value_or(crdt::JsonEdit())
          .superseded;
  for (size_t i = 0; i < texts.size(); ++i) {
    ExplainedWrite& write = leaf.writes[i];
    write.what =
        absl::StrCat(Abbreviated(texts[i]), " at ",
                     UtcText(crdt::JsonOf(all.entries()[i]).stamp().wall_ms));
    if (std::ranges::binary_search(hidden, write.dot))
      write.fate = reachable.Contains(write.dot) ? "hidden" : "orphaned";
  }
  leaf.concurrent = 1;
  for (const crdt::JsonConflict& conflict :
       crdt::ReadConflicts(joined).value_or(std::vector<crdt::JsonConflict>()))
    leaf.concurrent += conflict.losers.size();
  std::ranges::stable_sort(leaf.writes, {}, [copies](const ExplainedWrite& it) {
    return std::pair(it.held_by.size() == copies, it.fate == "live");
  });
}

// Removes the superseded writes from `writes`, which leaves the join.
ExplainedLeaf ExplainLeaf(Type root, const crdt::Path& path,
                          const std::vector<NamedCopy>& copies,
                          crdt::Leaf& writes) {
  const Type type = crdt::LeafTypeOf(root, path.bytes());
  ExplainedLeaf leaf;
  leaf.path = Abbreviated(crdt::DebugString(root, path));
  crdt::Leaf joined;
  for (const auto& [dot, payload] : writes.entries()) {
    ExplainedWrite write{
        dot, DescribeWrite(type, payload), "superseded", {}, {}, {}};
    for (const auto& [node, copy] : copies) {
      const crdt::Leaf* const held = copy.page.leaves.Find(path);
      const auto seen = copy.seen.leaves.find(path);
      if (held != nullptr && held->Contains(dot)) {
        // A counter's entry keeps its dot as it grows.
        (*held->Find(dot) == payload ? write.held_by : write.missing_on)
            .push_back(node);
      } else if (seen != copy.seen.leaves.end() &&
                 std::ranges::binary_search(seen->second.dots, dot)) {
        write.superseded_on.push_back(node);
      } else {
        write.missing_on.push_back(node);
      }
    }
    if (write.superseded_on.empty()) joined.Append(dot, payload);
    leaf.converged &= write.held_by.size() == copies.size();
    leaf.writes.push_back(std::move(write));
  }
  for (size_t i = 0; i < leaf.writes.size(); ++i) {
    if (!leaf.writes[i].superseded_on.empty()) continue;
    leaf.writes[i].fate = "live";
    if (type == Type::kCounter || type == Type::kJson) continue;
    const auto hides = [&](const auto& it) {
      return Hides(it, writes.entries()[i]);
    };
    if (std::ranges::any_of(joined.entries(), hides))
      leaf.writes[i].fate = "hidden";
  }
  leaf.concurrent = joined.size();
  if (type == Type::kJson) ExplainEntries(writes, joined, copies.size(), leaf);
  leaf.rule = MergeRule(type);
  writes = std::move(joined);
  return leaf;
}

absl::StatusOr<crdt::ReadResult> ReadStore(const ObjectId& object,
                                           const crdt::LeafPage& page,
                                           uint64_t now_ms) {
  crdt::StoreView view(page.leaves, page.written);
  crdt::ReadSpec spec;
  spec.object = object;
  return crdt::Query(view, spec, now_ms);
}

std::string ReadText(const absl::StatusOr<crdt::ReadResult>& read) {
  return read.ok() ? Abbreviated(crdt::ToString(read->view))
                   : read.status().ToString();
}

}  // namespace

Token AllDots(const ObjectId& object, const std::vector<NamedCopy>& copies) {
  Token token{object, {}, {}};
  for (const auto& [path, leaf] : AllWrites(copies)) {
    token.Observe(path, crdt::LeafTypeOf(object.type, path.bytes()), leaf);
    if (crdt::IsDocument(object, path)) token.leaves[path].dots = leaf.Dots();
  }
  return token;
}

Explanation Explain(const ObjectId& object,
                    const std::vector<NamedCopy>& copies, uint64_t now_ms) {
  Explanation explanation;
  crdt::LeafPage joined;
  for (const auto& [node, copy] : copies) {
    joined.written.Merge(copy.page.written);
    explanation.values.emplace_back(
        node, ReadText(ReadStore(object, copy.page, now_ms)));
    explanation.truncated |= copy.page.truncated;
  }
  for (auto& [path, writes] : AllWrites(copies)) {
    explanation.leaves.push_back(
        ExplainLeaf(object.type, path, copies, writes));
    explanation.converged &= explanation.leaves.back().converged;
    joined.leaves.Set(path, std::move(writes));
  }
  const auto merged = ReadStore(object, joined, now_ms);
  explanation.merged = ReadText(merged);
  explanation.expired = merged.ok() && merged->expired;
  return explanation;
}

}  // namespace dovetail::cli
