// How long a suspected member has to refute: long while one node accuses it,
// for that one may be at fault itself, and shorter with each other node whose
// own probes fail, too.
// Source: Dadgar, Phillips, Currey, "Lifeguard", arXiv:1707.00788,
// LHA-Suspicion.
#ifndef DOVETAIL_REPLICA_CLUSTER_SUSPICION_H_
#define DOVETAIL_REPLICA_CLUSTER_SUSPICION_H_

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "absl/time/time.h"
#include "crdt/check.h"
#include "replica/cluster/member.h"
#include "replica/ids.h"

namespace dovetail::replica {

struct SuspicionLaw {
  absl::Duration timeout_min;
  absl::Duration timeout_max;
  // Accusers beyond the first that bring it down to the least. 0: the least
  // from the start, for there is nobody to confirm.
  size_t confirmations = 0;
};

// max - (max - min) log(c + 1) / log(k + 1), in whole milliseconds, so that no
// last digit of a logarithm can make two builds differ.
inline absl::Duration SuspicionTimeout(const SuspicionLaw& law,
                                       size_t confirmed) {
  if (confirmed >= law.confirmations) return law.timeout_min;
  const double share = std::log(static_cast<double>(confirmed) + 1) /
                       std::log(static_cast<double>(law.confirmations) + 1);
  const absl::Duration timeout =
      law.timeout_max - share * (law.timeout_max - law.timeout_min);
  return std::max(absl::Floor(timeout, absl::Milliseconds(1)), law.timeout_min);
}

class Suspicion {
 public:
  // Requires: `accuser` is the first of them.
  Suspicion(const SuspicionLaw& law, NodeId accuser, absl::Duration now)
      : law_(law), started_(now), accusers_{accuser} {
    DOVETAIL_CHECK(law.confirmations < kAccusersMax);
  }

  // Whether that is news, and worth passing on: another accuser, and not yet
  // as many as make a difference.
  bool Confirm(NodeId accuser) {
    if (accusers_.size() > law_.confirmations) return false;
    const auto at =
        std::lower_bound(accusers_.begin(), accusers_.end(), accuser);
    if (at != accusers_.end() && *at == accuser) return false;
    accusers_.insert(at, accuser);
    return true;
  }

  // For time in which this node could not have heard a refutation.
  void Extend(absl::Duration by) {
    started_ += by;
    limit_ += by;
    if (answers_by_) *answers_by_ += by;
  }
  void EndBy(absl::Duration limit) { limit_ = std::min(limit_, limit); }

  absl::Duration deadline() const {
    return std::min(limit_,
                    started_ + SuspicionTimeout(law_, accusers_.size() - 1));
  }
  // Before that the suspected one is asked once more, and has `notice` to
  // answer: those who believe the accusation may talk to it too rarely.
  bool IsToBeAsked(absl::Duration now, absl::Duration notice) const {
    return !answers_by_ && next_deadline(notice) <= now;
  }
  void Ask(absl::Duration now, absl::Duration notice) {
    answers_by_ = now + notice;
  }
  bool was_asked() const { return answers_by_.has_value(); }
  bool IsOver(absl::Duration now) const {
    return answers_by_ && std::max(deadline(), *answers_by_) <= now;
  }
  // When one of these two changes.
  absl::Duration next_deadline(absl::Duration notice) const {
    return answers_by_ ? std::max(deadline(), *answers_by_)
                       : deadline() - notice;
  }
  // Sorted.
  const std::vector<NodeId>& accusers() const { return accusers_; }

 private:
  SuspicionLaw law_;
  absl::Duration started_;
  absl::Duration limit_ = absl::InfiniteDuration();
  std::optional<absl::Duration> answers_by_;
  std::vector<NodeId> accusers_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_CLUSTER_SUSPICION_H_
