// Tells a file from its copies.
#ifndef DOVETAIL_SRC_SERVER_DATA_FILE_IDENTITY_H_
#define DOVETAIL_SRC_SERVER_DATA_FILE_IDENTITY_H_

#include <string>

#include "absl/status/statusor.h"

namespace dovetail::server {

// Its inode and birth time, as a line of text that is stored and compared. A
// snapshot of the whole device keeps both. Errors: those of files.h.
absl::StatusOr<std::string> IdentityOfFile(const std::string& path);

}  // namespace dovetail::server

#endif  // DOVETAIL_SRC_SERVER_DATA_FILE_IDENTITY_H_
