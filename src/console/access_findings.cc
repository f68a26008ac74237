#include "src/console/access_findings.h"

#include <string>

#include "absl/strings/str_cat.h"
#include "crdt/text.h"

namespace dovetail::console {

std::vector<Finding> AssessAccess(const Survey& cluster) {
  std::vector<Finding> findings;
  for (const std::string& fault : cluster.view.rule_faults) {
    findings.push_back(
        {Severity::kDegraded, "unsafe_rule", "Unsafe permission: " + fault,
         "Grant a prefix that excludes the set, or one that ends "
         "with its name. Then revoke this rule with --exact.",
         "dovetail rights"});
  }
  for (const net::ClusterMember& member : cluster.view.members) {
    if (!member.health || member.health->schema_fault.empty()) continue;
    findings.push_back(
        {Severity::kCritical,
         "unenforced_schema",
         absl::StrCat("Writes under a schema are rejected by ",
                      crdt::Word(member.name), ": ",
                      member.health->schema_fault),
         "Upgrade that node, or correct the schema and set it again.",
         "dovetail schema show",
         {member.name}});
  }
  return findings;
}

}  // namespace dovetail::console
