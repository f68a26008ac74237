// dovetail-edge-table NEW_DIRECTORY OBJECTS: what an edge costs beside plain
// RocksDB, for new registers of 100 bytes. The writes stay pending in
// NEW_DIRECTORY/edge.
#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <fstream>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "crdt/check.h"
#include "net/io/steady_now.h"
#include "replica/store/keys.h"
#include "replica/store/rocks_compat.h"
#include "replica/store/rocks_errors.h"
#include "replica/store/rocks_settings.h"
#include "rocksdb/cache.h"
#include "rocksdb/db.h"
#include "rocksdb/memtablerep.h"
#include "src/bench/histogram.h"
#include "src/edge/directory.h"
#include "src/edge/edge.h"

namespace dovetail {
namespace {

// They take turns, since the speed of a machine changes within a second.
constexpr uint64_t kKeysPerTurn = 1000;
constexpr size_t kValueBytes = 100;

std::string KeyOf(uint64_t number) {
  return absl::StrCat("k", number * 0x9E3779B97F4A7C15u);
}

struct Contender {
  const char* name;
  std::function<absl::Status(const std::string& key)> call;
  bench::Histogram times = {};
};

// The edge comes first.
absl::Status Compare(uint64_t objects, std::vector<Contender> all) {
  for (uint64_t first = 0; first < objects; first += kKeysPerTurn) {
    for (Contender& one : all) {
      for (uint64_t i = first; i < std::min(objects, first + kKeysPerTurn);
           ++i) {
        const std::string key = KeyOf(i);
        const absl::Duration began = net::SteadyNow();
        DOVETAIL_RETURN_IF_ERROR(one.call(key));
        one.times.Record(net::SteadyNow() - began);
      }
    }
  }
  for (const auto& [name, call, times] : all) {
    absl::PrintF("| %s | %.1f | %.1f | %.0f | %.2f |\n", name,
                 absl::ToDoubleMicroseconds(times.Percentile(50)),
                 absl::ToDoubleMicroseconds(times.Percentile(99)),
                 1 / absl::ToDoubleSeconds(times.mean()),
                 absl::FDivDuration(all[0].times.mean(), times.mean()));
  }
  return absl::OkStatus();
}

// With the sizes, filters and compression of an edge, and no code of ours.
class PlainRocks {
 public:
  absl::Status Open(const std::string& directory) {
    const replica::RocksOptions sizes = internal::EdgeStorageOptions();
    const auto cache = rocksdb::NewLRUCache(sizes.block_cache_bytes);
    const auto of = [&](replica::Family family) {
      auto options = replica::FamilyOptions(family, sizes, cache);
      options.memtable_factory = std::make_shared<rocksdb::SkipListFactory>();
      return options;
    };
    rocksdb::DBOptions options;
    options.create_if_missing = options.create_missing_column_families = true;
    std::vector<rocksdb::ColumnFamilyHandle*> families;
    const rocksdb::Status opened = rocksdb::DB::Open(
        options, directory,
        {{rocksdb::kDefaultColumnFamilyName, of(replica::Family::kRows)},
         {"index", of(replica::Family::kIndex)},
         {"log", of(replica::Family::kLog)}},
        &families, replica::OutDb(db_).get());
    for (auto* const family : families) families_.emplace_back(family);
    return replica::ToStatus(opened, "open plain RocksDB");
  }
  absl::Status Put(const std::string& key, const std::string& value) {
    return replica::ToStatus(db_->Put({}, key, value), "put");
  }
  absl::Status Get(const std::string& key) {
    std::string value;
    return replica::ToStatus(db_->Get({}, key, &value), "get");
  }
  // What an edge has to ask of it: the old value, then row, index and log.
  absl::Status WriteAsEdge(const std::string& key, const std::string& value) {
    std::string old;
    rocksdb::Status status = db_->Get({}, key, &old);
    if (!status.IsNotFound())
      DOVETAIL_RETURN_IF_ERROR(replica::ToStatus(status, "get"));
    std::string place;
    replica::AppendBigEndian(place, ++logged_, sizeof logged_);
    rocksdb::WriteBatch batch(4 * kValueBytes);
    status = batch.Put(key, value);
    if (status.ok()) status = batch.Put(families_[1].get(), key, "");
    if (status.ok()) status = batch.Put(families_[2].get(), place, key + value);
    if (status.ok()) status = db_->Write({}, &batch);
    return replica::ToStatus(status, "write");
  }

 private:
  std::unique_ptr<rocksdb::DB> db_;
  std::vector<std::unique_ptr<rocksdb::ColumnFamilyHandle>> families_;
  uint64_t logged_ = 0;
};

uint64_t StatusKib(const std::string& field) {
  std::ifstream status("/proc/self/status");
  for (std::string word; status >> word && word != field;) {
  }
  uint64_t kib = 0;
  DOVETAIL_CHECK(!(status >> kib).fail());
  return kib;
}

// Before anything else has taken memory.
absl::Status PrintMemory(const std::string& directory, uint64_t objects) {
  DOVETAIL_ASSIGN_OR_RETURN(const auto edge, Edge::Open(directory + "/edge"));
  const Bucket bucket = edge->bucket("b");
  const std::string value(kValueBytes, 'v');
  for (uint64_t i = 0; i < objects; ++i) {
    DOVETAIL_RETURN_IF_ERROR(bucket.reg(KeyOf(i)).Write(value).status());
  }
  for (uint64_t i = 0; i < objects; ++i) {
    DOVETAIL_RETURN_IF_ERROR(bucket.reg(KeyOf(i)).Read().status());
  }
  // Not ru_maxrss, which includes the peak of the parent before the exec.
  const uint64_t peak_kib = StatusKib("VmHWM:");
  absl::PrintF(
      "peak memory of a process with an edge: %d MiB; without mapped files: "
      "%d MiB\n\n",
      peak_kib >> 10, (peak_kib - StatusKib("RssFile:")) >> 10);
  return absl::OkStatus();
}

absl::Status Table(const std::string& directory, uint64_t objects) {
  DOVETAIL_RETURN_IF_ERROR(PrintMemory(directory, objects));
  DOVETAIL_ASSIGN_OR_RETURN(const auto edge, Edge::Open(directory + "/timed"));
  PlainRocks plain;
  PlainRocks alike;
  DOVETAIL_RETURN_IF_ERROR(plain.Open(directory + "/plain"));
  DOVETAIL_RETURN_IF_ERROR(alike.Open(directory + "/alike"));
  const Bucket bucket = edge->bucket("b");
  const std::string value(kValueBytes, 'v');
  absl::PrintF(
      "| | p50 µs | p99 µs | a second | times the edge's rate "
      "|\n|---|---|---|---|---|\n");
  DOVETAIL_RETURN_IF_ERROR(Compare(
      objects,
      {{"edge, write",
        [&](const auto& key) { return bucket.reg(key).Write(value).status(); }},
       {"RocksDB, put", [&](const auto& key) { return plain.Put(key, value); }},
       {"RocksDB, get and three puts",
        [&](const auto& key) { return alike.WriteAsEdge(key, value); }}}));
  return Compare(
      objects,
      {{"edge, read",
        [&](const auto& key) { return bucket.reg(key).Read().status(); }},
       {"RocksDB, get", [&](const auto& key) { return plain.Get(key); }}});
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
