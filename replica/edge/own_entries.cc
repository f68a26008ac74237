#include "replica/edge/own_entries.h"

#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/codec.h"
#include "crdt/hooks.h"
#include "replica/store/keys.h"

namespace dovetail::replica {
namespace {

// The context of a device that makes a delta: nothing else in it is news.
struct AllBut {
  crdt::DotRun events;
  bool Contains(crdt::Dot dot) const { return !events.Contains(dot); }
};

std::string OwnEntryKey(const crdt::ObjectId& object, const crdt::Path& path) {
  return absl::StrCat("ec", IndexKey(object), path.bytes());
}

}  // namespace

absl::Status JoinOwn(const crdt::DotRun& events, const crdt::DeltaLeaf& leaf,
                     crdt::Leaf& held) {
  if (crdt::Join(held, AllBut{events}, leaf.store,
                 crdt::DeltaLeafContext(events, leaf)) ==
      crdt::JoinResult::kOk) {
    return absl::OkStatus();
  }
  return absl::DataLossError(
      absl::StrCat(crdt::ToString(leaf.object), ": a dot was reused"));
}

void ForgetOwnEntry(const crdt::ObjectId& object, const crdt::Path& path,
                    RowStore& rows) {
  if (!crdt::HasTallies(crdt::LeafTypeOf(object.type, path.bytes()))) {
    return;
  }
  rows.DeleteOther(Family::kMeta, OwnEntryKey(object, path));
}

absl::StatusOr<crdt::Leaf> OwnEntries::Get(const std::string& key) {
  if (const auto it = read_.find(key); it != read_.end()) return it->second;
  DOVETAIL_ASSIGN_OR_RETURN(const std::optional<std::string> bytes,
                            storage_.Get(Family::kMeta, key));
  crdt::Leaf own;
  if (bytes) {
    crdt::Reader in(*bytes);
    in.ExpectVersion();
    own = crdt::ReadLeaf(in, crdt::Type::kCounter);
    if (!in.Finish().ok() || own.size() != 1) {
      return absl::DataLossError(
          "this edge's stored contribution to a counter is corrupt");
    }
    // A copy of this disk may be extending the entry of an earlier start.
    if (own.entries().front().first.actor != actor_) own = crdt::Leaf();
  }
  return read_[key] = std::move(own);
}

absl::Status OwnEntries::Carry(crdt::Operation& addition,
                               crdt::StateView& rows) {
  const crdt::Path path = crdt::Path::OfFields(addition.fields);
  DOVETAIL_ASSIGN_OR_RETURN(crdt::Leaf own,
                            Get(OwnEntryKey(addition.object, path)));
  if (DOVETAIL_MUTANT("edge: an entry is extended from the mirror")) {
    DOVETAIL_ASSIGN_OR_RETURN(own, rows.Get(addition.object, path));
  }
  if (own.empty()) return absl::OkStatus();
  addition.observed = {addition.object, path, {}};
  addition.observed->Observe(path, crdt::Type::kCounter, own);
  return absl::OkStatus();
}

absl::Status OwnEntries::Note(const crdt::DotRun& events,
                              const crdt::DeltaLeaf& counter, RowStore& rows) {
  std::string key = OwnEntryKey(counter.object, counter.path);
  DOVETAIL_ASSIGN_OR_RETURN(crdt::Leaf own, Get(key));
  DOVETAIL_RETURN_IF_ERROR(JoinOwn(events, counter, own));
  for (const auto& [dot, payload] : counter.store.entries()) {
    if (std::holds_alternative<crdt::Text>(payload)) own.Erase(dot);
  }
  if (own.empty()) {
    rows.DeleteOther(Family::kMeta, std::move(key));
    return absl::OkStatus();
  }
  const auto& [dot, tally] = own.entries().back();
  std::string bytes;
  crdt::Writer out(&bytes);
  out.Byte(crdt::kCodecVersion);
  crdt::AppendLeaf(out, crdt::Type::kCounter, crdt::Leaf(dot, tally));
  rows.PutOther(Family::kMeta, std::move(key), std::move(bytes));
  return absl::OkStatus();
}

}  // namespace dovetail::replica
