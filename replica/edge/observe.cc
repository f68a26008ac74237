#include "replica/edge/observe.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/limits.h"
#include "crdt/types/counter.h"
#include "crdt/types/hll.h"
#include "crdt/wide_leaf.h"

namespace dovetail::replica {
namespace {

using crdt::ObservedLeaf;
using crdt::ObservedToken;
using crdt::Operation;
using crdt::Path;
using crdt::Verb;

// Of the paths in one part of a removal; the rest of a token is for dots.
constexpr size_t kPartPathBytesMax = crdt::kTokenBytesMax / 2;
// Of the entries of a wide leaf, beside its path and its base.
constexpr size_t kPartEntryBytesMax = crdt::kTokenBytesMax / 4 * 3;

bool RemovesAll(Verb verb) {
  return verb == Verb::kClear || verb == Verb::kReset ||
         verb == Verb::kRemoveField || verb == Verb::kDelete;
}

// The leaves that it changes, or the one place below which it removes all.
std::vector<Path> PlacesOf(const Operation& operation) {
  const Verb verb = operation.verb;
  if (verb == Verb::kExpireAt || verb == Verb::kPersist) {
    return {Path::OfExpiry()};
  }
  const Path place = Path::OfFields(operation.fields);
  if (verb == Verb::kRemoveField) return {place.ChildField(operation.child)};
  if (verb == Verb::kWrite && operation.object.type == crdt::Type::kString) {
    return {place, Path::OfExpiry()};
  }
  if (operation.object.type == crdt::Type::kHll && !RemovesAll(verb)) {
    const crdt::Sketch brought = crdt::SketchOf(operation);
    std::vector<Path> parts;
    for (size_t part = 0; part < crdt::kSketchParts; ++part) {
      if (brought.Has(part)) parts.push_back(crdt::PathOfPart(part));
    }
    return parts;
  }
  if (RemovesAll(verb) || !crdt::HasElements(operation.target_type())) {
    return {place};
  }
  std::vector<Path> elements;
  elements.reserve(operation.elements.size());
  for (const std::string& element : operation.elements) {
    elements.push_back(place.Element(element));
  }
  return elements;
}

// What the earlier operations of a batch have changed in one object.
struct Touched {
  std::set<Path> leaves;
  std::vector<Path> cleared;
  std::set<Path> replaced;  // what the rows have there is gone

  bool HasLeafOf(Verb verb, const std::vector<Path>& places) const {
    return std::any_of(places.begin(), places.end(), [&](const Path& place) {
      const auto next = leaves.lower_bound(place);
      return next != leaves.end() &&
             (RemovesAll(verb) ? next->HasPrefix(place) : *next == place);
    });
  }
  bool Covers(const Path& leaf) const {
    return leaves.contains(leaf) ||
           std::any_of(cleared.begin(), cleared.end(),
                       [&](const Path& at) { return leaf.HasPrefix(at); });
  }
  bool CoversAll(const ObservedToken& token) const {
    return std::all_of(token.leaves.begin(), token.leaves.end(),
                       [this](const auto& leaf) { return Covers(leaf.first); });
  }
};

crdt::Type TypeAt(const ObservedToken& token, const Path& path) {
  return crdt::LeafTypeOf(token.object.type, path.bytes());
}

absl::Status ObserveAt(crdt::StateView& state, const Path& path,
                       ObservedToken& token) {
  DOVETAIL_ASSIGN_OR_RETURN(crdt::Leaf leaf, state.Get(token.object, path));
  DOVETAIL_RETURN_IF_ERROR(crdt::Expand(state, token.object, path,
                                        crdt::Entries::kLive,
                                        crdt::kEntriesPerResetMax, leaf));
  token.Observe(path, TypeAt(token, path), leaf);
  return absl::OkStatus();
}

// A time is set only for what is there: so the token has to show a leaf, and
// one that the batch has not removed.
absl::Status ObserveWitness(crdt::StateView& state, const Touched& touched,
                            ObservedToken& token) {
  absl::Status status;
  const auto observe = [&](const Path& path, const crdt::Leaf& leaf) {
    const crdt::Type type = TypeAt(token, path);
    if (!crdt::IsVisible(type, leaf)) return true;
    // Of the entries of clients, one will do.
    crdt::Leaf witness = crdt::Inside({true, {}}, leaf);
    if (!crdt::IsVisible(type, witness)) {
      status = crdt::ForEachClientEntry(
          state, token.object, path, leaf, crdt::kClientDots,
          [&witness](crdt::Dot dot, const crdt::Tally& tally) {
            if (!tally.fully_reset()) witness.Set(dot, tally);
            return tally.fully_reset();
          });
    }
    token.Observe(path, type, witness);
    return status.ok() && touched.Covers(path);
  };
  DOVETAIL_RETURN_IF_ERROR(state.Scan(token.object, Path(), Path(), observe));
  return status;
}

// As much below `place` as one delta removes: of the caller's token if there is
// one, else of `state`. Returns where the next part begins, if there is one.
absl::StatusOr<std::optional<Path>> ObservePart(
    crdt::StateView& state, const std::optional<ObservedToken>& given,
    const Path& place, const Path& after, ObservedToken& token) {
  size_t dots = 0;
  size_t bytes = 0;
  bool more = false;
  std::optional<Path> inside;  // of a wide leaf
  const auto take = [&](const Path& path, ObservedLeaf leaf) {
    const size_t here = crdt::DotsToRemove(TypeAt(token, path), leaf);
    if (path.IsExpiry() || here == 0) return true;
    dots += leaf.dots.size();
    bytes += path.bytes().size();
    more = !token.leaves.empty() &&
           (dots > crdt::kDotsPerClearDelta || bytes > kPartPathBytesMax);
    if (!more) token.leaves.emplace(path, std::move(leaf));
    return !more;
  };
  if (given) {
    auto it = after == Path() ? given->leaves.lower_bound(place)
                              : given->leaves.upper_bound(after);
    while (it != given->leaves.end() && it->first.HasPrefix(place) &&
           take(it->first, it->second)) {
      ++it;
    }
  } else {
    DOVETAIL_RETURN_IF_ERROR(crdt::ScanResetParts(
        state, token.object, after, kPartEntryBytesMax,
        [&](const Path& from, crdt::LeafVisitor visit) {
          return state.Scan(token.object, place, from, visit);
        },
        [&](const Path& path, const crdt::Leaf& leaf,
            const std::optional<Path>& more_after) {
          if (take(path, crdt::ObserveLeaf(TypeAt(token, path), leaf)))
            inside = more_after;
          return !more;
        }));
  }
  if (inside) return inside;
  if (more) return token.leaves.rbegin()->first;
  // The time goes last, so that what is left of an object still expires.
  if (place != Path()) return std::nullopt;
  const Path time = Path::OfExpiry();
  if (!given) {
    DOVETAIL_RETURN_IF_ERROR(ObserveAt(state, time, token));
  } else if (given->leaves.contains(time)) {
    token.leaves.emplace(time, given->leaves.at(time));
  }
  return std::nullopt;
}

// What the batch has deleted is not carried, or it would be back.
absl::Status CarryParts(crdt::StateView& state, const std::vector<Path>& parts,
                        const Touched& touched, Operation& operation) {
  crdt::Sketch seen;
  ObservedToken token{operation.object, Path(), {}};
  for (const Path& path : parts) {
    if (touched.Covers(path)) continue;
    DOVETAIL_ASSIGN_OR_RETURN(const crdt::Leaf leaf,
                              state.Get(operation.object, path));
    crdt::UniteLeaf(seen, leaf);
    token.Observe(path, crdt::Type::kHll, leaf);
  }
  crdt::CarrySketch(seen, token, operation);
  return absl::OkStatus();
}

// Gives `operation` its token. Returns where a removal goes on, if it does.
absl::StatusOr<std::optional<Path>> SetToken(crdt::StateView& state,
                                             const std::vector<Path>& places,
                                             Touched& touched,
                                             const Path& after,
                                             Operation& operation) {
  if (crdt::AddsToHll(operation)) {
    DOVETAIL_RETURN_IF_ERROR(CarryParts(state, places, touched, operation));
    return std::nullopt;
  }
  if (crdt::IsPatchOrEdit(operation.verb)) return std::nullopt;
  if (AddsToCounter(operation) || operation.verb == Verb::kWriteBlind) {
    operation.observed.reset();
    return std::nullopt;
  }
  ObservedToken token{operation.object, Path::OfFields(operation.fields), {}};
  std::optional<Path> more;
  if (RemovesAll(operation.verb)) {
    DOVETAIL_ASSIGN_OR_RETURN(
        more, ObservePart(state, operation.observed, places[0], after, token));
  } else if (operation.observed) {
    return std::nullopt;
  } else {
    for (const Path& path : places) {
      DOVETAIL_RETURN_IF_ERROR(ObserveAt(state, path, token));
    }
    if (operation.verb == Verb::kExpireAt) {
      DOVETAIL_RETURN_IF_ERROR(ObserveWitness(state, touched, token));
    }
  }
  if (!operation.observed && operation.verb != Verb::kExpireAt && !more) {
    std::erase_if(token.leaves, [&](const auto& leaf) {
      return !touched.replaced.insert(leaf.first).second;
    });
  }
  if (operation.observed || !token.leaves.empty()) {
    operation.observed = std::move(token);
  }
  return more;
}

}  // namespace

bool AddsToCounter(const Operation& operation) {
  return operation.verb == Verb::kAdd &&
         crdt::HasTallies(operation.target_type());
}

absl::StatusOr<Observed> Observe(crdt::StateView& state,
                                 absl::Span<const Operation> operations,
                                 const Path& after) {
  Observed out;
  Touched in_first;  // mostly there is no other object
  std::map<crdt::ObjectId, Touched> in_others;
  for (size_t i = 0; i < operations.size(); ++i) {
    const Operation& given = operations[i];
    Touched& touched = given.object == operations[0].object
                           ? in_first
                           : in_others[given.object];
    if (given.object.type == crdt::Type::kHll) {
      DOVETAIL_RETURN_IF_ERROR(crdt::Validate(given));  // its sketch is read
    }
    const std::vector<Path> places = PlacesOf(given);
    Operation& made = out.operations.emplace_back(given);
    DOVETAIL_ASSIGN_OR_RETURN(const std::optional<Path> more,
                              SetToken(state, places, touched, after, made));
    if (more && operations.size() > 1) {
      return absl::ResourceExhaustedError(absl::StrCat(
          "the collection is too large to clear in an atomic batch; the limit "
          "is ",
          crdt::kDotsPerClearDelta, " observed dots (kDotsPerClearDelta)"));
    }
    out.more_after = more;
    // With a token it sees the rows alone, without one the batch alone. Where
    // it has to see both, it is there twice. A json write always sees both.
    if (made.observed && !given.observed &&
        !(given.object.type == crdt::Type::kJson &&
          given.verb == Verb::kWrite) &&
        touched.HasLeafOf(given.verb, places)) {
      // A time without a token would lack its witness.
      if (given.verb == Verb::kExpireAt && !touched.CoversAll(*made.observed)) {
        out.operations.insert(out.operations.end() - 1, given)->verb =
            Verb::kPersist;
      } else {
        out.operations.push_back(given);
      }
    }
    out.origins.resize(out.operations.size(), i);
    if (i + 1 == operations.size()) break;
    if (RemovesAll(given.verb)) {
      touched.cleared.push_back(places[0]);
    } else {
      touched.leaves.insert(places.begin(), places.end());
    }
  }
  return out;
}

}  // namespace dovetail::replica
