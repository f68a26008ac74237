// What clients did to one object with a TTL, and what docs/semantics.md
// promises them about its values. It knows only requests and replies, and uses
// no code of the product.
#ifndef DOVETAIL_TESTS_SIM_WORKLOADS_TTL_HISTORY_H_
#define DOVETAIL_TESTS_SIM_WORKLOADS_TTL_HISTORY_H_

#include <cstdint>
#include <deque>
#include <limits>
#include <optional>
#include <string>

namespace dovetail::sim {

// All times are milliseconds since 1970.
inline constexpr int64_t kNoEnd = std::numeric_limits<int64_t>::max() / 2;

// One request: it adds a value, changes the expiry time, or both.
struct TtlRequest {
  std::optional<int> value = {};
  std::optional<int64_t> expires = {};  // kNoEnd: persist
  // The bucket's default TTL, if this request may have started it.
  std::optional<int64_t> default_ttl = {};
  // As an overwrite of a string, it removes only the times that it observes.
  bool clears_ttl = false;
  bool restarts_default = false;  // likewise, and the default takes their place
  bool offline = false;
  bool strict = false;

  int64_t began = 0;
  // It has observed nothing that began later. An edge writes at once.
  int64_t ended = kNoEnd;
  // The least that its coordinator's clock can have shown.
  int64_t earliest_clock = 0;
  // When it was acknowledged by anybody, by a majority, and by all owners.
  int64_t acknowledged = kNoEnd;
  int64_t at_majority = kNoEnd;
  int64_t at_all = kNoEnd;
  bool refused = false;       // certainly without effect
  bool changed_time = false;  // so says its reply
};

class TtlHistory {
 public:
  struct Setup {
    int64_t skew = 0;  // no clock is further ahead
    // False before the upgrade, when only extensions are promised to be safe.
    // Strict majorities of different rings overlap.
    bool majorities_meet = true;
    // No fault: each request reaches all replicas within this time.
    std::optional<int64_t> replicated_within = {};
    // Otherwise a value can overtake the default that was set for it, and a
    // replica then holds it without a TTL.
    bool links_keep_order = false;
    // From then on a new cluster takes requests, and gets the backups later.
    int64_t replaced_at = kNoEnd;
  };

  TtlRequest& Add(const TtlRequest& request) {
    return requests_.emplace_back(request);
  }
  const std::deque<TtlRequest>& requests() const { return requests_; }

  // Whether a majority read from `began` to `ended` may lack the value.
  bool MayBeGone(const TtlRequest& write, int64_t began, int64_t ended,
                 const Setup& setup) const;
  // Whether it must, if no clock shows less than `clock`.
  bool MustBeGone(const TtlRequest& write, int64_t began, int64_t clock,
                  const Setup& setup) const;

  std::string ToString(int64_t epoch) const;

 private:
  bool WasStoredWithoutTtl(const TtlRequest& write) const;
  // Whether a majority had extended or persisted the object after `setter` and
  // before both `passes` and the read, and that still holds.
  bool WasExtended(const TtlRequest& setter, int64_t passes, int64_t read,
                   const Setup& setup) const;
  // Whether the bucket's default has passed, and certainly applies: the
  // requests since it was last started came one after the other, and set no
  // time.
  bool HasDefaultPassed(int64_t clock, const Setup& setup) const;
  // Whether `other` is one of the exceptions that bring expired values back.
  static bool MayRevive(const TtlRequest& other, const TtlRequest& setter,
                        int64_t passes, const Setup& setup);

  std::deque<TtlRequest> requests_;
};

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_WORKLOADS_TTL_HISTORY_H_
