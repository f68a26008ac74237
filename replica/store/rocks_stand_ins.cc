#include "replica/store/rocks_stand_ins.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "replica/store/rocks_compat.h"
#include "replica/store/rocks_errors.h"
#include "replica/store/rocks_manifest.h"
#include "replica/store/rocks_tables.h"
#include "rocksdb/options.h"
#include "rocksdb/sst_file_reader.h"

namespace dovetail::replica {
namespace {

using rocksdb::FileOptions;
using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;
using rocksdb::Slice;

constexpr char kBlockBytes = 8;
constexpr char kPropertiesAt = 16;
constexpr char kMetadataAt = 80;
constexpr char kIndexAt = 120;
constexpr absl::string_view kPropertiesName = "rocksdb.properties";
constexpr absl::string_view kIndexTypeName =
    "rocksdb.block.based.table.index.type";
constexpr size_t kTrailerBytes = 5;
// Behind all keys of ours, none of which begins with so many bytes of ones.
constexpr char kLastKeyBytes = 64;
// A key of the index ends in 56 bits for a sequence number and 8 for a type.
constexpr char kKeySuffix[] = {1, 0, 0, 0, 0, 0, 0, 0};
constexpr size_t kFooterHandlesBytes = 40;
constexpr char kMagic[] = "\xf7\xcf\xf4\x85\xb7\x41\xe2\x88";

struct Image {
  std::string blocks;
  std::string footer;
};

Image MakeImage() {
  // One restart, at 0, also in a block without entries. With none, a Get()
  // follows a pointer that was never set (Block::NewDataIterator and
  // DataBlockIter::SeekForGet of RocksDB 7.8).
  const std::string restarts = {0, 0, 0, 0, 1, 0, 0, 0};
  // One entry: whatever is looked for is in the block at 0.
  std::string index = {0, kLastKeyBytes + sizeof kKeySuffix, 2};
  index.append(kLastKeyBytes, '\xff');
  index.append(kKeySuffix, sizeof kKeySuffix);
  index += {0, kBlockBytes};
  index += restarts;
  // A compaction in RocksDB 9 dereferences the properties of every input
  // (CompactionJob::UpdateCompactionStats), and RocksDB 11 requires the index
  // type among them: 0 is binary search.
  std::string properties = {0, kIndexTypeName.size(), 4};
  absl::StrAppend(&properties, kIndexTypeName);
  properties.append(4, '\0');
  properties += restarts;
  std::string metadata = {0, kPropertiesName.size(), 2};
  absl::StrAppend(&metadata, kPropertiesName);
  metadata += {kPropertiesAt, static_cast<char>(properties.size())};
  metadata += restarts;
  Image image;
  image.blocks.assign(kIndexAt, '\0');
  image.blocks.replace(0, kBlockBytes, restarts);
  image.blocks.replace(kPropertiesAt, properties.size(), properties);
  image.blocks.replace(kMetadataAt, metadata.size(), metadata);
  image.blocks += index;
  image.blocks.append(kTrailerBytes, '\0');
  image.footer = {0, kMetadataAt, static_cast<char>(metadata.size()), kIndexAt,
                  static_cast<char>(index.size())};
  image.footer.resize(1 + kFooterHandlesBytes);
  image.footer += {2, 0, 0, 0};
  image.footer.append(kMagic, sizeof kMagic - 1);
  return image;
}

bool IsTable(absl::string_view path) { return absl::EndsWith(path, ".sst"); }

std::string NameOf(uint64_t table) {
  return absl::StrFormat("%06d.sst", table);
}

}  // namespace

class StandIns::File final : public rocksdb::FSRandomAccessFile {
 public:
  explicit File(std::shared_ptr<const Table> table)
      : table_(std::move(table)) {}

  IOStatus Read(uint64_t offset, size_t n, const IOOptions& /*options*/,
                Slice* result, char* scratch,
                IODebugContext* /*debug*/) const override {
    static const Image& image = *new Image(MakeImage());
    *result = Slice();
    if (offset < kPropertiesAt && !table_->empty) return table_->cause;
    const absl::string_view found =
        offset < image.blocks.size()
            ? absl::string_view(image.blocks).substr(offset, n)
            : absl::string_view(image.footer).substr(0, n);
    std::memcpy(scratch, found.data(), found.size());
    *result = Slice(scratch, found.size());
    return IOStatus::OK();
  }
  // Else RocksDB would read all of it at once, and the block with it.
  IOStatus Prefetch(uint64_t offset, size_t n, const IOOptions& /*options*/,
                    IODebugContext* /*debug*/) override {
    uint64_t unknown = 0;
    size_.compare_exchange_strong(unknown, offset + n);
    return IOStatus::OK();
  }
#if DOVETAIL_ROCKSDB_AT_LEAST(10, 5)
  // It must match the manifest. RocksDB asks right after it has prefetched the
  // tail, up to that size (BlockBasedTable::Open).
  IOStatus GetFileSize(uint64_t* size) override {
    *size = size_;
    return IOStatus::OK();
  }
#endif

 private:
  const std::shared_ptr<const Table> table_;
  std::atomic<uint64_t> size_ = 0;
};

StandIns::StandIns(const std::shared_ptr<rocksdb::Env>& env,
                   std::string directory)
    : FileSystemWrapper(env->GetFileSystem()),
      env_(env),
      directory_(std::move(directory)) {}

bool StandIns::StandInFor(rocksdb::Status& opened) {
  if (!IsDamage(opened)) return false;
  const size_t before = Causes().size();
  const uint64_t table = TableNumberIn(opened.ToString());
  if (table != 0) Add(table, opened);
  if (before == 0 || table == 0) {
    const rocksdb::Status looked = AddUnnamed();
    if (!looked.ok()) {
      if (IsPassing(looked)) opened = looked;
      return false;
    }
  }
  return Causes().size() > before;
}

rocksdb::Status StandIns::AddUnnamed() {
  std::vector<std::string> names;
  ManifestIds manifest;
  rocksdb::Status status = env_->GetChildren(directory_, &names);
  if (status.ok()) status = manifest.Read(*env_, directory_);
  if (!status.ok()) return status;
  rocksdb::Options options;
  options.env = env_.get();
  for (const std::string& name : names) {
    const uint64_t table = TableNumberIn(name);
    if (!IsTable(name) || Has(table)) continue;
    rocksdb::SstFileReader reader(options);
    rocksdb::Status read = reader.Open(absl::StrCat(directory_, "/", name));
    if (read.ok() && reader.GetTableProperties() == nullptr) {
      read = rocksdb::Status::Corruption("its properties cannot be read");
    } else if (read.ok() &&
               !manifest.Has(table, *reader.GetTableProperties())) {
      read = rocksdb::Status::Corruption(
          "it is not the SST file that this node wrote under that name");
    }
    if (IsDamage(read)) {
      Add(table, read);
    } else if (!read.ok()) {
      return read;
    }
  }
  return status;
}

void StandIns::Add(uint64_t table, const rocksdb::Status& cause) {
  const absl::MutexLock lock(&mutex_);
  const auto [entry, added] = tables_.try_emplace(table);
  if (!added) return;
  entry->second = std::make_shared<Table>();
  entry->second->cause =
      IOStatus::Corruption(absl::StrCat(directory_, "/", NameOf(table),
                                        " could not be opened at startup"),
                           cause.ToString());
}

std::vector<rocksdb::Status> StandIns::Causes() const {
  const absl::MutexLock lock(&mutex_);
  std::vector<rocksdb::Status> causes;
  for (const auto& [number, table] : tables_) causes.push_back(table->cause);
  return causes;
}

bool StandIns::Empty(uint64_t table) {
  const absl::MutexLock lock(&mutex_);
  const auto found = tables_.find(table);
  if (found == tables_.end()) return false;
  found->second->empty = true;
  return true;
}

bool StandIns::Has(uint64_t table) const {
  const absl::MutexLock lock(&mutex_);
  return tables_.contains(table);
}

std::shared_ptr<StandIns::Table> StandIns::Find(absl::string_view path) const {
  if (!IsTable(path)) return nullptr;
  const absl::MutexLock lock(&mutex_);
  const auto found = tables_.find(TableNumberIn(path));
  return found == tables_.end() ? nullptr : found->second;
}

IOStatus StandIns::NewRandomAccessFile(
    const std::string& path, const FileOptions& options,
    std::unique_ptr<rocksdb::FSRandomAccessFile>* file, IODebugContext* debug) {
  std::shared_ptr<Table> table = Find(path);
  if (table == nullptr) {
    return target()->NewRandomAccessFile(path, options, file, debug);
  }
  *file = std::make_unique<File>(std::move(table));
  return IOStatus::OK();
}

IOStatus StandIns::NewWritableFile(
    const std::string& path, const FileOptions& options,
    std::unique_ptr<rocksdb::FSWritableFile>* file, IODebugContext* debug) {
  if (IsTable(path)) {
    const absl::MutexLock lock(&mutex_);
    tables_.erase(TableNumberIn(path));
  }
  return target()->NewWritableFile(path, options, file, debug);
}

IOStatus StandIns::GetChildren(const std::string& path,
                               const IOOptions& options,
                               std::vector<std::string>* names,
                               IODebugContext* debug) {
  IOStatus status = target()->GetChildren(path, options, names, debug);
  if (!status.ok() || path != directory_) return status;
  const absl::MutexLock lock(&mutex_);
  for (const auto& [number, table] : tables_) {
    std::string name = NameOf(number);
    if (std::find(names->begin(), names->end(), name) == names->end()) {
      names->push_back(std::move(name));
    }
  }
  return status;
}

IOStatus StandIns::DeleteFile(const std::string& path, const IOOptions& options,
                              IODebugContext* debug) {
  IOStatus status = target()->DeleteFile(path, options, debug);
  const bool is_gone = status.IsNotFound() || status.IsPathNotFound();
  return is_gone && Find(path) != nullptr ? IOStatus::OK() : status;
}

}  // namespace dovetail::replica
