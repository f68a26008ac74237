// A dovetail_db that is a client or one of its sessions.
#ifndef DOVETAIL_SRC_C_CLIENT_DATABASE_H_
#define DOVETAIL_SRC_C_CLIENT_DATABASE_H_

#include <string>
#include <vector>

#include "src/c/call.h"
#include "src/client/client.h"

namespace dovetail::c_interface {

// Blocks.
Outcome ConnectClient(const std::vector<std::string>& nodes,
                      const ClientOptions& options);

}  // namespace dovetail::c_interface

#endif  // DOVETAIL_SRC_C_CLIENT_DATABASE_H_
