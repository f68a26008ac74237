// dovetail-edge-table NEW_DIRECTORY OBJECTS: what an edge costs beside its
// RocksDB alone, with the same settings, for registers of 100 bytes. The writes
// stay pending in NEW_DIRECTORY/edge.
#include <sys/resource.h>

#include <cstdint>
#include <cstdlib>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "crdt/check.h"
#include "net/steady_now.h"
#include "src/bench/histogram.h"
#include "src/edge/directory.h"
#include "src/edge/edge.h"

namespace dovetail {
namespace {

absl::Status Row(const char* what, uint64_t objects,
                 absl::FunctionRef<absl::Status(const std::string&)> run) {
  bench::Histogram times;
  for (uint64_t i = 0; i < objects; ++i) {
    const std::string key = absl::StrCat("k", i * 0x9E3779B97F4A7C15u);
    const absl::Duration began = net::SteadyNow();
    DOVETAIL_RETURN_IF_ERROR(run(key));
    times.Record(net::SteadyNow() - began);
  }
  absl::PrintF("| %s | %.1f | %.1f | %.0f |\n", what,
               absl::ToDoubleMicroseconds(times.Percentile(50)),
               absl::ToDoubleMicroseconds(times.Percentile(99)),
               1 / absl::ToDoubleSeconds(times.mean()));
  return absl::OkStatus();
}

absl::Status Table(const std::string& directory, uint64_t objects) {
  const std::string value(100, 'v');
  absl::PrintF("| | p50 µs | p99 µs | a second |\n|---|---|---|---|\n");
  DOVETAIL_ASSIGN_OR_RETURN(auto edge, Edge::Open(directory + "/edge"));
  const Bucket bucket = edge->bucket("b");
  DOVETAIL_RETURN_IF_ERROR(Row("edge, write", objects, [&](const auto& key) {
    return bucket.reg(key).Write(value).status();
  }));
  DOVETAIL_RETURN_IF_ERROR(Row("edge, read", objects, [&](const auto& key) {
    return bucket.reg(key).Read().status();
  }));
  rusage used{};
  getrusage(RUSAGE_SELF, &used);
  edge.reset();

  DOVETAIL_ASSIGN_OR_RETURN(
      const auto plain,
      replica::RocksStorage::Open(directory + "/plain",
                                  internal::EdgeStorageOptions()));
  DOVETAIL_RETURN_IF_ERROR(Row("RocksDB, put", objects, [&](const auto& key) {
    replica::WriteBatch batch;
    batch.Put(replica::Family::kRows, key, value);
    return plain->Commit(batch, replica::CommitMode::kWritten);
  }));
  DOVETAIL_RETURN_IF_ERROR(Row("RocksDB, get", objects, [&](const auto& key) {
    return plain->Get(replica::Family::kRows, key).status();
  }));
  absl::PrintF("\npeak memory of the process with the edge: %d MiB\n",
               used.ru_maxrss >> 10);
  return absl::OkStatus();
}

}  // namespace
}  // namespace dovetail

int main(int argc, char** argv) {
  uint64_t objects = 0;
  if (argc != 3 || !absl::SimpleAtoi(argv[2], &objects) || objects == 0) {
    absl::FPrintF(stderr, "usage: dovetail-edge-table NEW_DIRECTORY OBJECTS\n");
    return 2;
  }
  const absl::Status made = dovetail::Table(argv[1], objects);
  if (!made.ok()) absl::FPrintF(stderr, "%s\n", made.ToString());
  return made.ok() ? 0 : 1;
}
