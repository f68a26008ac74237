// Where the entries of a document and of a change to it lie, and which rule of
// a schema applies there: rules 1 and 2 of schema_check.h.
#ifndef DOVETAIL_CRDT_JSON_SCHEMA_PLACES_H_
#define DOVETAIL_CRDT_JSON_SCHEMA_PLACES_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "crdt/delta.h"
#include "crdt/json/links.h"
#include "crdt/json/schema_check.h"

namespace dovetail::crdt {

// The entries of the change are numbered first, then those that are held. It
// borrows its arguments.
class SchemaPlaces {
 public:
  static constexpr uint32_t kNoParent = UINT32_MAX;
  struct Place {
    // Null if the change leaves the entry no parent.
    const SchemaRule* rule = nullptr;
    const SchemaRule::Member* member = nullptr;  // if its object names it
    uint32_t parent = kNoParent;                 // the first that remains
    uint16_t depth = 0;
    bool is_read_only = false;
    bool remains = false;  // after the change
    bool is_located = false;
  };

  SchemaPlaces(const JsonSchema& schema, const Leaf& held,
               const DeltaLeaf& change, CheckRemoved removed)
      : schema_(schema),
        held_(held),
        change_(change),
        removed_(removed),
        places_(change.store.size() + held.size()) {}

  std::optional<uint32_t> NumberOf(Dot dot);
  const JsonEntry& entry(uint32_t number) const { return JsonOf(At(number)); }

  // Also locates its ancestors. Errors: a SchemaViolation; those of `removed`.
  absl::Status Locate(uint32_t number) { return Locate(number, 0); }
  // Requires: it is located.
  const Place& place(uint32_t number) const { return places_[number]; }

  // Requires: it is located.
  template <class Visit>
  void ForEachRemainingParent(uint32_t number, Visit visit) {
    for (const Dot dot : entry(number).parents()) {
      const std::optional<uint32_t> parent = NumberOf(dot);
      if (parent && places_[*parent].remains) visit(*parent);
    }
  }

  // For errors; cost: O(entries). Requires: it has a rule.
  std::string PointerOf(uint32_t number) const;

 private:
  const Leaf::Entry& At(uint32_t number) const {
    const size_t added = change_.store.size();
    return number < added ? change_.store.entries()[number]
                          : held_.entries()[number - added];
  }
  absl::Status Locate(uint32_t number, uint32_t nesting);
  absl::Status PlaceUnder(uint32_t parent, const JsonEntry& child,
                          Place& place) const;
  bool HaveSamePath(uint32_t a, uint32_t b) const;

  const JsonSchema& schema_;
  const Leaf& held_;
  const DeltaLeaf& change_;
  const CheckRemoved removed_;
  PerEntry<Place> places_;
  // Neighbours mostly have the same parent.
  Dot sought_;
  std::optional<uint32_t> found_;
};

}  // namespace dovetail::crdt

#endif  // DOVETAIL_CRDT_JSON_SCHEMA_PLACES_H_
