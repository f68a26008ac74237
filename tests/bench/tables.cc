// Rewrites the rows of a stopped node into SST files of a given size, so that
// disk.py gets the file count of a terabyte from 200 MB. The rows must fit one
// level.
#include <iostream>
#include <string>

#include "absl/strings/numbers.h"
#include "absl/time/clock.h"
#include "crdt/check.h"
#include "replica/store/rocks_storage.h"

namespace dovetail::replica {
namespace {

absl::Status RewriteTables(const std::string& directory, RocksOptions options) {
  // Each start flushes a file that spans all rows; four trigger a compaction.
  WriteBatch span;
  span.Delete(Family::kRows, "");
  span.Delete(Family::kRows, std::string(16, '\xff'));
  options.automatic_compactions = false;
  for (int i = 0; i < 4; ++i) {
    DOVETAIL_ASSIGN_OR_RETURN(const auto storage,
                              RocksStorage::Open(directory, options));
    DOVETAIL_RETURN_IF_ERROR(storage->Commit(span, CommitMode::kSynced));
  }
  options.automatic_compactions = true;
  DOVETAIL_ASSIGN_OR_RETURN(const auto storage,
                            RocksStorage::Open(directory, options));
  while (storage->stats().pending_compaction_bytes > 0) {
    if (storage->stats().background_errors > 0)
      return absl::InternalError("the compaction failed");
    absl::SleepFor(absl::Milliseconds(100));
  }
  return storage->Sync();
}

}  // namespace
}  // namespace dovetail::replica

int main(int argc, char** argv) {
  dovetail::replica::RocksOptions options;
  if (argc != 3 || !absl::SimpleAtoi(argv[2], &options.table_bytes_max)) {
    std::cerr << "usage: dovetail-tables DATABASE TABLE_BYTES\n";
    return 2;
  }
  const absl::Status status =
      dovetail::replica::RewriteTables(argv[1], options);
  if (!status.ok()) std::cerr << status.message() << "\n";
  return status.ok() ? 0 : 1;
}
