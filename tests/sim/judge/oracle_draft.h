// How the oracle's mutations make history (oracle_history.h).
#ifndef DOVETAIL_TESTS_SIM_JUDGE_ORACLE_DRAFT_H_
#define DOVETAIL_TESTS_SIM_JUDGE_ORACLE_DRAFT_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "tests/sim/judge/oracle.h"

namespace dovetail::oracle {

// What a batch does to one object: a part of its history in the making. What
// is new is named as it will be once the draft is added to the history.
class Draft {
 public:
  // `past` must outlive the draft and stay as it is until AddTo.
  Draft(const History& past, uint64_t actor, const Events& before)
      : past_(past), live_(past.LiveFor(before)) {
    part_.actor = actor;
  }

  // Runs one operation, which sees those before it; its events are `next` and
  // following of the batch, and `next` is moved behind them. Returns whether
  // it did anything.
  bool Run(const Mutation& mutation, const Sight* token, uint64_t& next);

  // Retires what is spent there of the entries of `actor`; whether there was
  // any.
  bool RetireSpent(const std::vector<Field>& fields, uint64_t actor);

  // Where the rest of a clear begins.
  const std::optional<std::string>& resume_after() const {
    return resume_after_;
  }
  bool refused() const { return refused_; }
  // Whether there is anything to tell others.
  bool HasEffect() const;
  // Moves it to the history it was made from, as the events from `first` on.
  void AddTo(History& history, uint64_t first) &&;

 private:
  bool RunOnElements(const Mutation& mutation, const Sight* token,
                     uint64_t& next);
  bool RunAddOrRemove(const Mutation& mutation, const Sight* token,
                      uint64_t& next);
  void RunWrite(const Mutation& mutation, const Sight* token, uint64_t& next);
  bool RunExpire(const Mutation& mutation, const Sight* token, uint64_t& next);
  void Count(const Mutation& mutation, uint64_t& next);
  bool RemoveBelow(const std::vector<Field>& fields, const Sight* token);
  bool ClearSet(const std::optional<std::string>& after);
  void AddAmount(size_t place, int64_t amount, uint64_t& next);
  void Write(Fact fact, uint64_t& next);
  std::vector<size_t> LiveAt(size_t place) const;
  // Takes away the facts seen at one place; whether there were any.
  bool TakeAway(size_t place, const Sight* token);
  // Whether a reader is shown anything of what the operation sees.
  bool IsThere(const Sight* token) const;
  void TakeAwayFact(size_t fact);
  void Tell(size_t entry, const Tally& tally);
  void Retire(size_t entry);

  size_t PlaceOf(const Place& place);
  const Place& place(size_t id) const;
  const Fact& fact(size_t id) const;
  const Entry& entry(size_t id) const;
  // Whether its writer goes on with that entry.
  bool Owns(size_t id) const {
    return entry(id).actor == part_.actor && id >= past_.OwnFrom(part_.actor);
  }

  const History& past_;
  Live live_;  // as the operations so far have left it
  Part part_;
  std::map<Place, size_t> new_places_;
  std::vector<const Place*> new_place_list_;
  std::vector<Fact> new_facts_;
  std::vector<Entry> new_entries_;
  std::optional<std::string> resume_after_;
  bool refused_ = false;
};

}  // namespace dovetail::oracle

#endif  // DOVETAIL_TESTS_SIM_JUDGE_ORACLE_DRAFT_H_
