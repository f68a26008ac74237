#include "crdt/json/collect.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/hooks.h"
#include "crdt/json/codec.h"
#include "crdt/json/links.h"
#include "crdt/json/tree.h"
#include "crdt/limits.h"

namespace dovetail::crdt {
namespace {

struct DocumentSize {
  size_t entries = 0;
  size_t bytes = 0;

  bool Fits(DocumentSize most) const {
    return entries <= most.entries && bytes <= most.bytes;
  }
};
constexpr DocumentSize kDocumentSizeMax{kJsonEntriesMax, kJsonBytesMax};

DocumentSize SizeOf(const Leaf& leaf) {
  DocumentSize size{leaf.size(), 0};
  for (const Leaf::Entry& entry : leaf.entries()) {
    const JsonEntry& json = JsonOf(entry);
    size.bytes +=
        kJsonBytesPerEntry * std::max<size_t>(json.parents().size(), 1) +
        json.name().size() + json.value().size();
  }
  return size;
}

size_t EncodedBytes(const Leaf& leaf) {
  std::string bytes;
  Writer out(&bytes);
  AppendJsonEntries(out, leaf);
  return bytes.size();
}

void Omit(Leaf& leaf, const std::vector<Dot>& roots) {
  JsonArena arena(0);
  for (const Dot dot : roots) {
    const Timestamp stamp = std::get<JsonEntry>(*leaf.Find(dot)).stamp();
    leaf.Set(dot, arena.Make({JsonKind::kOmitted}, stamp));
  }
}

}  // namespace

absl::Status CollectGarbage(Leaf& leaf, KnowsDot knows) {
  if (MissingParents(leaf).empty() || DOVETAIL_MUTANT("json: garbage stays"))
    return absl::OkStatus();
  const Leaf::Entries& entries = leaf.entries();
  PerEntry<uint32_t> removed_parents(entries.size(), 0);
  PerEntry<uint32_t> garbage;
  const auto lose_parent = [&](uint32_t entry) {
    if (++removed_parents[entry] == JsonOf(entries[entry]).parents().size())
      garbage.push_back(entry);
  };
  Dot asked;
  absl::StatusOr<bool> known = false;
  const JsonLinks links(leaf, [&](uint32_t entry, Dot parent) {
    if (parent != asked && known.ok()) known = knows(asked = parent);
    DOVETAIL_MARK_IF("json: an entry waits for its parent",
                     !known.value_or(true));
    if (known.value_or(false) || DOVETAIL_MUTANT("json: orphans are dropped"))
      lose_parent(entry);
  });
  if (!known.ok() || garbage.empty()) return known.status();
  PerEntry<bool> dropped(entries.size(), false);
  while (!garbage.empty()) {
    const uint32_t entry = garbage.back();
    garbage.pop_back();
    dropped[entry] = true;
    links.ForEachChild(entry, lose_parent);
  }
  leaf.EraseMarked(dropped);
  return absl::OkStatus();
}

bool ReplacesAll(const DotRun& events, const DeltaLeaf& change,
                 const Leaf& held) {
  const Leaf::Entries& added = change.store.entries();
  if (!added.empty() && !(events.Contains(added.front().first) &&
                          events.Contains(added.back().first)))
    return false;
  Dot found;
  for (const Leaf::Entry& entry : held.entries()) {
    const absl::Span<const Dot> parents = JsonOf(entry).parents();
    if (events.Contains(entry.first) ||
        (parents.empty() &&
         !std::ranges::binary_search(change.superseded, entry.first)))
      return false;
    // An earlier entry is known to go. This also rules out forged cycles.
    for (const Dot parent : parents) {
      if (std::exchange(found, parent) != parent &&
          !(parent < entry.first && held.Contains(parent)))
        return false;
    }
  }
  return MissingParents(change.store).empty();
}

std::vector<Dot> DropUnreachable(Leaf& leaf) {
  const Leaf::Entries& entries = leaf.entries();
  const JsonLinks links(leaf);
  PerEntry<bool> unreachable(entries.size(), true);
  PerEntry<uint32_t> open;
  const auto reach = [&](uint32_t entry) {
    if (std::exchange(unreachable[entry], false)) open.push_back(entry);
  };
  for (uint32_t i = 0; i < entries.size(); ++i) {
    if (JsonOf(entries[i]).is_root()) reach(i);
  }
  while (!open.empty()) {
    const uint32_t entry = open.back();
    open.pop_back();
    links.ForEachChild(entry, reach);
  }
  std::vector<Dot> dots;
  for (uint32_t i = 0; i < entries.size(); ++i) {
    if (unreachable[i]) dots.push_back(entries[i].first);
  }
  if (!dots.empty()) leaf.EraseMarked(unreachable);
  return dots;
}

std::vector<Dot> OrphansOf(const Leaf& leaf) {
  if (MissingParents(leaf).empty()) return {};
  Leaf copy = leaf;
  return DropUnreachable(copy);
}

std::vector<Dot> MissingParents(const Leaf& leaf) {
  std::vector<Dot> missing;
  Dot last;  // neighbours mostly have the same parent
  for (const Leaf::Entry& entry : leaf.entries()) {
    for (const Dot parent : JsonOf(entry).parents()) {
      if (std::exchange(last, parent) != parent && !leaf.Contains(parent))
        missing.push_back(parent);
    }
  }
  std::ranges::sort(missing);
  missing.erase(std::unique(missing.begin(), missing.end()), missing.end());
  return missing;
}

absl::StatusOr<std::vector<Dot>> FindLostEntries(const Leaf& held,
                                                 const DeltaLeaf& change,
                                                 KnowsDot knows) {
  std::vector<Dot> removed;
  for (const Dot parent : MissingParents(change.store)) {
    if (held.Contains(parent)) continue;
    DOVETAIL_ASSIGN_OR_RETURN(const bool known, knows(parent));
    if (known) removed.push_back(parent);
  }
  const auto is_removed = [&removed](Dot parent) {
    return std::ranges::binary_search(removed, parent);
  };
  std::vector<Dot> lost;
  for (const Leaf::Entry& entry : change.store.entries()) {
    const JsonEntry& json = JsonOf(entry);
    if (!json.is_root() && std::ranges::all_of(json.parents(), is_removed))
      lost.push_back(entry.first);
  }
  return lost;
}

bool HasTargets(const Leaf& held, const DotRun& events,
                const DeltaLeaf& change) {
  const std::vector<Dot> orphans = OrphansOf(held);
  const auto is_there = [&](Dot parent) {
    return events.Contains(parent) ||
           (held.Contains(parent) &&
            !std::ranges::binary_search(orphans, parent));
  };
  return std::ranges::all_of(change.store.entries(), [&](const auto& entry) {
    return JsonOf(entry).is_root() ||
           std::ranges::any_of(JsonOf(entry).parents(), is_there);
  });
}

absl::Status LostEditError(const ObjectId& object, const Leaf& held) {
  return absl::FailedPreconditionError(
      absl::StrCat(ToString(object), ": ",
                   HasRoot(held) ? "the edited value was removed or replaced"
                                 : "the document was deleted",
                   " after it was read; nothing was written"));
}

std::vector<Dot> RootsOf(const Leaf& leaf) {
  std::vector<Dot> roots;
  for (const Leaf::Entry& entry : leaf.entries()) {
    if (JsonOf(entry).is_root()) roots.push_back(entry.first);
  }
  return roots;
}

bool HasRoot(const Leaf& leaf) {
  return std::ranges::any_of(leaf.entries(), [](const Leaf::Entry& entry) {
    return JsonOf(entry).is_root();
  });
}

Leaf LosingRoots(const Leaf& leaf) {
  JsonTree tree(leaf);
  Leaf losers;
  if (tree.root() == nullptr) return losers;
  for (const uint32_t loser : tree.root()->losers())
    losers.Set(tree.dot(loser), tree.entry(loser));
  return losers;
}

void OmitRoots(Leaf& leaf) { Omit(leaf, RootsOf(leaf)); }

bool HasOmittedRoot(const Leaf& leaf) {
  return std::ranges::any_of(leaf.entries(), [](const Leaf::Entry& entry) {
    return JsonOf(entry).kind() == JsonKind::kOmitted;
  });
}

Leaf FitDocument(const Leaf& leaf, size_t bytes_max) {
  if (EntriesBytesMax(leaf) <= bytes_max || EncodedBytes(leaf) <= bytes_max)
    return leaf;
  const Leaf losers = LosingRoots(leaf);
  Leaf fit = leaf;
  for (const Dot loser : losers.Dots()) fit.Erase(loser);
  DropUnreachable(fit);
  if (EncodedBytes(fit) > bytes_max) {
    Leaf roots;
    for (const Dot root : RootsOf(fit)) roots.Append(root, *fit.Find(root));
    OmitRoots(fit = std::move(roots));
  }
  for (const auto& [dot, payload] : losers.entries()) fit.Set(dot, payload);
  Omit(fit, losers.Dots());
  return fit;
}

absl::Status CheckDocumentSize(const ObjectId& object, const Leaf& leaf) {
  const DocumentSize size = SizeOf(leaf);
  if (size.Fits(kDocumentSizeMax)) return absl::OkStatus();
  return absl::ResourceExhaustedError(absl::StrCat(
      ToString(object), " would have ", size.entries, " entries of ",
      size.bytes, " bytes; the limits are ", kJsonEntriesMax,
      " (kJsonEntriesMax) and ", kJsonBytesMax,
      " (kJsonBytesMax). Split the document, or purge its conflicts"));
}

absl::Status CheckDocumentRoom(const Leaf& held, const DeltaLeaf& change) {
  const DocumentSize before = SizeOf(held);
  const DocumentSize added = SizeOf(change.store);
  if (DocumentSize{before.entries + added.entries, before.bytes + added.bytes}
          .Fits(kDocumentSizeMax))
    return absl::OkStatus();
  DOVETAIL_RETURN_IF_ERROR(CheckDocumentSize(change.object, change.store));
  const auto is_superseded = [&change](Dot dot) {
    return std::ranges::binary_search(change.superseded, dot);
  };
  Leaf after = held;
  const EventSet nothing;
  if (Join(after, nothing, change.store, DeltaLeafContext({}, change)) !=
      JoinResult::kOk)
    return absl::OkStatus();  // the real join decides about a reused dot
  DOVETAIL_RETURN_IF_ERROR(CollectGarbage(after, is_superseded));
  const bool is_rewritten = HasRoot(change.store) &&
                            MissingParents(change.store).empty() &&
                            RootsOf(after).size() <= 2;
  if (is_rewritten ||
      SizeOf(after).Fits({std::max(before.entries, kJsonEntriesMax),
                          std::max(before.bytes, kJsonBytesMax)}))
    return absl::OkStatus();
  return CheckDocumentSize(change.object, after);
}

}  // namespace dovetail::crdt
