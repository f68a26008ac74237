// What the commands that change a whole bucket or prefix have in common.
#ifndef DOVETAIL_SRC_CLI_BULK_BULK_CHANGE_H_
#define DOVETAIL_SRC_CLI_BULK_BULK_CHANGE_H_

#include <cstdint>
#include <istream>
#include <ostream>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "net/maintenance.h"
#include "src/client/client.h"

namespace dovetail::cli {

// Has the user type the bucket's name. Errors: FailedPrecondition.
absl::Status Confirm(const std::string& bucket, std::istream& in,
                     std::ostream& prompt);

// Tells the audit log of the client's node that `change` begins. Errors:
// PermissionDenied without `delete`; those of the call.
absl::Status TellAuditLog(Client& client, const net::NoteBulkChange& change);
// The same for the end, where a failure is only worth a note.
void AuditEnd(Client& client, net::NoteBulkChange change, uint64_t objects,
              std::ostream& notes);

// With retries, and with more time for large objects.
absl::Status DeleteAll(Client& client, const std::vector<ObjectId>& objects,
                       const CallOptions& call);

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_BULK_BULK_CHANGE_H_
