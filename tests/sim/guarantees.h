// The promises that a run checks. Some faults void some promises, and the
// checker then skips its check. A campaign counts both, so that a check which
// is nearly always skipped does not pass for evidence.
#ifndef DOVETAIL_TESTS_SIM_GUARANTEES_H_
#define DOVETAIL_TESTS_SIM_GUARANTEES_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "absl/strings/string_view.h"

namespace dovetail::sim {

enum class Guarantee : uint8_t {
  kConvergence,
  kAcknowledgedWrites,
  kReads,
  kStrictReads,
  kDamagedReads,
  kCopyCounts,
  kEdgeCopies,
  kEdgeUploads,
  kOfflineWrites,
  kDocumentEdits,
  kSchemas,
  kQueries,
  kConditions,
  kRemovedMembers,
  kTtls,
  kRedisWrites,
  kRedisOrder,
  kRedisHistories,
  kPromises,
};

// Why a check does not apply. It is a literal, or empty if the check applies.
using Excuse = absl::string_view;

// Of one run: for each guarantee that came up, by its description, the excuses
// that were used. An empty one means that a check was made.
using Excuses = std::map<std::string, std::set<std::string>>;

class GuaranteeLog {
 public:
  // Records the decision, and returns whether the check must be made.
  bool Requires(Guarantee guarantee, Excuse excuse = {}) {
    decisions_.emplace(guarantee, excuse);
    return excuse.empty();
  }
  Excuses ToExcuses() const;

 private:
  std::set<std::pair<Guarantee, Excuse>> decisions_;
};

// Of a campaign.
class GuaranteeCounts {
 public:
  struct Seeds {
    uint64_t checked = 0;  // without any excuse
    uint64_t partly = 0;
    uint64_t excused = 0;  // without any check
    std::map<std::string, uint64_t> by_excuse;
  };

  // It starts with a row for each guarantee.
  GuaranteeCounts();

  void Add(const Excuses& run);
  const std::map<std::string, Seeds>& rows() const { return rows_; }
  std::string ToText() const;

 private:
  std::map<std::string, Seeds> rows_;
};

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_GUARANTEES_H_
