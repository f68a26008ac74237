// How a restore compares TTLs with a cluster that refuses its reads.
#include "src/backup/restore_ttls.h"

#include <doctest/doctest.h>

#include <cstddef>
#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "replica/retry_after.h"
#include "replica/store/keys.h"
#include "replica/store/rocks_storage.h"
#include "src/backup/backup.h"
#include "tests/client/scratch_folder.h"
#include "tests/client/shell.h"

namespace dovetail::backup {
namespace {

// It has only what the comparison reads: the set's entry in the expiry index.
Source BackupWithTtlOf(const std::string& key, const std::string& folder) {
  const auto storage = replica::RocksStorage::Open(absl::StrCat(folder, "/db"),
                                                   replica::RocksOptions());
  REQUIRE(storage.ok());
  replica::WriteBatch batch;
  batch.Put(replica::Family::kMeta,
            replica::ExpiryKey(replica::PartitionId{0}, 1,
                               {"b", key, crdt::Type::kSet}),
            "");
  REQUIRE((*storage)->Commit(batch, replica::CommitMode::kSynced).ok());
  const Source source = {absl::StrCat(folder, "/backup"), {"c", "n", 1, 1}, {}};
  REQUIRE(Create(**storage, source.directory, source.origin).ok());
  return source;
}

TEST_CASE("PersistNewerObjects: overload does not change what is persisted" *
          doctest::test_suite("full")) {
  ClientOptions options;
  options.overload_retries = 0;  // or the client would hide the refusals
  for (const std::string key : {"newer", "absent"}) {
    const ScratchFolder folder;
    const Source source = BackupWithTtlOf(key, folder.path());
    for (const size_t refusals : {0u, 3u}) {
      CAPTURE(key);
      CAPTURE(refusals);
      cli::Shell cluster;
      cluster.Out("set add b newer x");
      cluster.node.Refuse(refusals, replica::WithRetryAfter(
                                        absl::ResourceExhaustedError("busy"),
                                        absl::Milliseconds(1)));
      std::string log;
      const absl::Status status = PersistNewerObjects(
          {source},
          [&] { return Client::Connect({cluster.node.address()}, options); },
          [&](absl::string_view line) { absl::StrAppend(&log, line); });
      CHECK_MESSAGE(status.ok(), status.ToString());
      CHECK(absl::StrContains(log, "do not get their TTL") == (key == "newer"));
    }
  }
}

}  // namespace
}  // namespace dovetail::backup
