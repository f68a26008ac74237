#include "replica/repair/reused_numbers.h"

#include <cstddef>
#include <optional>

#include "crdt/check.h"
#include "crdt/hooks.h"

namespace dovetail::replica {
namespace {

// As much work as one operation may be.
constexpr size_t kBlanksMax = 1'000;

// A delta needs a leaf. As a last word does, a blank removes from a set of the
// client's what it never wrote there.
crdt::Delta BlankOf(const crdt::DotRun& events, const crdt::ObjectId& beside,
                    crdt::Dot reused) {
  return {events,
          {{{beside.bucket, beside.key, crdt::Type::kSet},
            crdt::Path().Element("reused number"),
            {},
            {reused}}}};
}

}  // namespace

absl::Status ReadStraddling(
    const PartitionLog& log, const crdt::EventSet& unfound,
    absl::FunctionRef<bool(const crdt::DotRun&, absl::string_view)> visit) {
  if (unfound.empty() || DOVETAIL_MUTANT("reuse: no delta is sent in part")) {
    return absl::OkStatus();
  }
  const crdt::EventSet inside = unfound.OfClients();
  crdt::EventSet before;
  inside.ForEachRun([&](const crdt::DotRun& run) {
    const auto logged = log.events().RunOf({run.actor, run.first});
    DOVETAIL_CHECK(logged.has_value());
    before.InsertRun({run.actor, logged->first, run.first - logged->first + 1});
    return true;
  });
  return log.Read(
      before, [&](const crdt::DotRun& events, absl::string_view delta) {
        return !inside.IntersectsRun(events) || visit(events, delta);
      });
}

std::vector<crdt::Delta> BlanksFor(const crdt::Delta& delta,
                                   const Coverage& applied) {
  const crdt::DotRun& events = delta.events;
  if (crdt::KindOf(events.actor) != crdt::ActorKind::kSession ||
      !applied.Intersects(events).value_or(false) ||
      DOVETAIL_MUTANT("reuse: the rest of a delta stays missing")) {
    return {};
  }
  crdt::EventSet lacking;
  lacking.InsertRun(events);
  lacking = applied.Missing(lacking);
  std::vector<crdt::Delta> blanks;
  lacking.ForEachRun([&](const crdt::DotRun& gap) {
    DOVETAIL_MARK("reuse: a blank for the rest of a delta");
    const crdt::Dot reused{
        gap.actor, gap.first > events.first ? gap.first - 1 : gap.last() + 1};
    blanks.push_back(BlankOf(gap, delta.leaves.front().object, reused));
    return blanks.size() < kBlanksMax;
  });
  return blanks;
}

}  // namespace dovetail::replica
