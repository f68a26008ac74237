// Reports of an edge as maps, which can gain fields without changing the ABI.
// docs/c.md lists the fields.
#ifndef DOVETAIL_SRC_C_EDGE_REPORTS_H_
#define DOVETAIL_SRC_C_EDGE_REPORTS_H_

#include <vector>

#include "src/edge/edge.h"

namespace dovetail::c_interface {

View ReportOf(const EdgeStatus& status);
View ReportOf(const std::vector<RefusedWrite>& writes);
View ReportOf(const std::vector<PendingWrite>& writes);
View ReportOf(const std::vector<LostEdit>& edits);
View ReportOf(const std::vector<IndexStatus>& indexes);

}  // namespace dovetail::c_interface

#endif  // DOVETAIL_SRC_C_EDGE_REPORTS_H_
