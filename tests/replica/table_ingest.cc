#include "tests/replica/table_ingest.h"

#include <rocksdb/db.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/sst_file_writer.h>
#include <rocksdb/table.h>

#include <algorithm>
#include <limits>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "crdt/check.h"
#include "replica/store/rocks_compat.h"

namespace dovetail::replica {
namespace {

// As the family of rows has it (rocks_storage.cc).
rocksdb::Options TableOptions() {
  rocksdb::Options options;
  options.create_if_missing = true;
  options.compression = rocksdb::kLZ4Compression;
  rocksdb::BlockBasedTableOptions table;
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  return options;
}

}  // namespace

TableSink::TableSink(const std::string& directory, size_t table_bytes)
    : directory_(directory), table_bytes_(table_bytes) {
  DOVETAIL_CHECK(
      rocksdb::DB::Open(TableOptions(), directory, replica::OutDb(db_).get())
          .ok());
}

TableSink::~TableSink() = default;

void TableSink::Put(std::string key, std::string value) {
  waiting_bytes_ += key.size() + value.size();
  rows_.emplace_back(std::move(key), std::move(value));
  if (waiting_bytes_ >= table_bytes_) Flush();
}

void TableSink::Flush() {
  if (rows_.empty()) return;
  std::sort(rows_.begin(), rows_.end());
  const std::string file = absl::StrCat(directory_, "/next.sst");
  rocksdb::SstFileWriter writer(rocksdb::EnvOptions(), TableOptions());
  DOVETAIL_CHECK(writer.Open(file).ok());
  for (const auto& [key, value] : rows_) {
    DOVETAIL_CHECK(writer.Put(key, value).ok());
  }
  DOVETAIL_CHECK(writer.Finish().ok());
  bytes_ += writer.FileSize();
  rocksdb::IngestExternalFileOptions options;
  options.move_files = true;
  DOVETAIL_CHECK(db_->IngestExternalFile({file}, options).ok());
  rows_.clear();
  waiting_bytes_ = 0;
}

uint64_t IngestAsTable(Storage& storage, const std::string& directory) {
  TableSink sink(directory + "/taken", std::numeric_limits<size_t>::max());
  const absl::Status read =
      storage.Scan(Family::kRows, "", "",
                   [&](absl::string_view key, absl::string_view value) {
                     sink.Put(std::string(key), std::string(value));
                     return true;
                   });
  DOVETAIL_CHECK(read.ok());
  sink.Flush();
  return sink.bytes();
}

}  // namespace dovetail::replica
