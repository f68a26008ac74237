// `dovetail backup create --to`: copies snapshots over the client port into a
// repository.
#ifndef DOVETAIL_SRC_CLI_ADMIN_BACKUP_FETCH_H_
#define DOVETAIL_SRC_CLI_ADMIN_BACKUP_FETCH_H_

#include <cstdint>
#include <string>

#include "src/cli/commands.h"

namespace dovetail::cli {

struct FetchOptions {
  std::string name;
  std::string repository;
  uint32_t mb_per_second = 100;  // 0: no limit
};

Exit RunBackupFetch(Client& client, const FetchOptions& options,
                    const Output& output);

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_ADMIN_BACKUP_FETCH_H_
