#include "replica/edge/resend.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>

#include "crdt/check.h"
#include "crdt/delta.h"
#include "crdt/hooks.h"
#include "replica/edge/observe.h"
#include "replica/edge/overlay.h"

namespace dovetail::replica {
namespace {

// Whether the write still fits into a call with the most expiring values.
bool HasRoomForExpiring(const PendingWrite& write) {
  return BytesInCall(write, write.Encode().size()) +
             2 * ExpiringValues::kBytesMax <=
         kPendingWriteBytesMax;
}

void AddObserved(const crdt::ObservedLeaf& later, crdt::ObservedLeaf& into) {
  for (size_t i = 0; i < later.dots.size(); ++i) {
    const auto dot = std::ranges::lower_bound(into.dots, later.dots[i]);
    const auto index = dot - into.dots.begin();
    const bool is_new = dot == into.dots.end() || *dot != later.dots[i];
    if (is_new) into.dots.insert(dot, later.dots[i]);
    if (later.tallies.empty()) continue;
    if (is_new) into.tallies.emplace(into.tallies.begin() + index);
    into.tallies[index] = later.tallies[i];
  }
}

void AddWritten(const crdt::Delta& delta, crdt::ObservedToken& token) {
  auto next = std::ranges::lower_bound(delta.leaves, token.object, {},
                                       &crdt::DeltaLeaf::object);
  while (next != delta.leaves.end() && next->object == token.object) {
    const crdt::DeltaLeaf& leaf = *next++;
    const crdt::Type type =
        crdt::LeafTypeOf(leaf.object.type, leaf.path.bytes());
    // A token has no leaf without dots. An edit of a document adds no root.
    const crdt::ObservedLeaf written = crdt::ObserveLeaf(type, leaf.store);
    if (!written.dots.empty() ||
        (!leaf.store.empty() &&
         DOVETAIL_MUTANT("edge: a resent edit observes an empty leaf")))
      AddObserved(written, token.leaves[leaf.path]);
  }
}

}  // namespace

absl::Status RecordExpiringValues(crdt::StateView& state, PendingWrite& write) {
  ExpiringValues values;
  size_t bytes = 0;
  for (const Lifetime& one : write.lifetimes) {
    if (one.after_ms >= one.before_ms) continue;
    crdt::Operation removal;
    removal.object = write.operations[one.operation].object;
    removal.verb = crdt::Verb::kDelete;
    DOVETAIL_ASSIGN_OR_RETURN(Observed observed,
                              Observe(state, {&removal, 1}, {}));
    std::optional<crdt::ObservedToken>& token =
        observed.operations.front().observed;
    if (!token) continue;
    bytes += token->Encode().size();
    // The rest is for MarkResent().
    if (bytes > ExpiringValues::kBytesMax / 2) break;
    values.tokens.emplace(removal.object, *std::move(token));
  }
  if (!values.tokens.empty() && HasRoomForExpiring(write))
    write.expiring = std::move(values);
  return absl::OkStatus();
}

absl::Status MarkResent(std::vector<LoggedWrite>& writes) {
  // The write that gave that object that expiry time.
  std::map<std::pair<crdt::ObjectId, uint64_t>, PendingWrite*> setters;
  for (LoggedWrite& logged : writes) {
    PendingWrite& write = logged.write;
    if (write.lifetimes.empty()) continue;
    write.is_resent = true;
    const bool has_room = HasRoomForExpiring(write);
    DOVETAIL_ASSIGN_OR_RETURN(const crdt::Delta delta, DeltaOf(write));
    for (const Lifetime& one : write.lifetimes) {
      const crdt::ObjectId& object = write.operations[one.operation].object;
      PendingWrite*& setter = setters[{object, one.after_ms}];
      if (one.before_ms != one.after_ms) {
        setter = has_room ? &write : nullptr;
      } else if (setter != nullptr) {
        crdt::ObservedToken& token = setter->expiring.tokens[object];
        token.object = object;
        AddWritten(delta, token);
      }
    }
  }
  return absl::OkStatus();
}

}  // namespace dovetail::replica
