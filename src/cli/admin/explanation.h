// Compares the replicas' copies of an object, write by write.
#ifndef DOVETAIL_SRC_CLI_ADMIN_EXPLANATION_H_
#define DOVETAIL_SRC_CLI_ADMIN_EXPLANATION_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "src/client/types.h"

namespace dovetail::cli {

struct NamedCopy {
  std::string node;
  replica::ObjectCopy copy;
};

struct ExplainedWrite {
  crdt::Dot dot;
  std::string what;
  // "live", "hidden" by a concurrent write, or "superseded" by a later one. An
  // entry of a document is "orphaned" if what it is in is removed or missing.
  std::string fate;
  std::vector<std::string> held_by;
  std::vector<std::string> superseded_on;
  std::vector<std::string> missing_on;
};

// One value, element or field.
struct ExplainedLeaf {
  std::string path;
  std::vector<ExplainedWrite> writes;
  size_t concurrent = 0;  // writes that are not superseded
  std::string rule;       // that decides among them
  bool converged = true;
};

struct Explanation {
  std::vector<std::pair<std::string, std::string>> values;  // by node
  std::string merged;
  bool expired = false;
  bool converged = true;
  bool truncated = false;
  std::vector<ExplainedLeaf> leaves;
};

// The dots of all copies, to ask each replica which of them it has seen.
Token AllDots(const ObjectId& object, const std::vector<NamedCopy>& copies);

// Requires: the copies answer a request with AllDots(copies).
Explanation Explain(const ObjectId& object,
                    const std::vector<NamedCopy>& copies, uint64_t now_ms);

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_ADMIN_EXPLANATION_H_
