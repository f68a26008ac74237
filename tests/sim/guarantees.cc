#include "tests/sim/guarantees.h"

#include "absl/strings/str_format.h"

namespace dovetail::sim {
namespace {

const char* DescriptionOf(Guarantee guarantee) {
  switch (guarantee) {
    case Guarantee::kConvergence:
      return "replicas converge";
    case Guarantee::kAcknowledgedWrites:
      return "acknowledged writes are kept";
    case Guarantee::kReads:
      return "reads match the oracle";
    case Guarantee::kStrictReads:
      return "strict reads see quorum writes";
    case Guarantee::kDamagedReads:
      return "quorum reads survive a damaged row";
    case Guarantee::kCopyCounts:
      return "copies are counted correctly";
    case Guarantee::kEdgeCopies:
      return "edges match the owners";
    case Guarantee::kEdgeUploads:
      return "edges upload all their writes";
    case Guarantee::kOfflineWrites:
      return "offline writes act as if online";
    case Guarantee::kDocumentEdits:
      return "no document edit is lost";
    case Guarantee::kSchemas:
      return "settled documents are valid";
    case Guarantee::kQueries:
      return "queries find all matches";
    case Guarantee::kConditions:
      return "conditional batches are linearizable";
    case Guarantee::kRemovedMembers:
      return "removed members stay out";
    case Guarantee::kTtls:
      return "TTLs delete only what has expired";
    case Guarantee::kRedisWrites:
      return "Redis writes are kept";
    case Guarantee::kRedisOrder:
      return "Redis commands act as on one server";
    case Guarantee::kRedisHistories:
      return "Redis commands are linearizable";
    case Guarantee::kPromises:
      return "default settings act as one store";
  }
  return nullptr;
}

}  // namespace

Excuses GuaranteeLog::ToExcuses() const {
  Excuses excuses;
  for (const auto& [guarantee, excuse] : decisions_)
    excuses[DescriptionOf(guarantee)].emplace(excuse);
  return excuses;
}

GuaranteeCounts::GuaranteeCounts() {
  for (uint8_t i = 0; DescriptionOf(Guarantee{i}) != nullptr; ++i)
    rows_.try_emplace(DescriptionOf(Guarantee{i}));
}

void GuaranteeCounts::Add(const Excuses& run) {
  for (const auto& [guarantee, excuses] : run) {
    Seeds& seeds = rows_.at(guarantee);
    if (!excuses.contains("")) {
      ++seeds.excused;
    } else {
      ++(excuses.size() == 1 ? seeds.checked : seeds.partly);
    }
    for (const std::string& excuse : excuses) {
      if (!excuse.empty()) ++seeds.by_excuse[excuse];
    }
  }
}

std::string GuaranteeCounts::ToText() const {
  std::string text = absl::StrFormat("  %-40s%9s%9s%9s\n", "guarantee",
                                     "checked", "partly", "excused");
  for (const auto& [guarantee, seeds] : rows_) {
    absl::StrAppendFormat(&text, "  %-40s%9u%9u%9u\n", guarantee, seeds.checked,
                          seeds.partly, seeds.excused);
    for (const auto& [excuse, count] : seeds.by_excuse)
      absl::StrAppendFormat(&text, "    %6u: %s\n", count, excuse);
  }
  return text;
}

}  // namespace dovetail::sim
