#include "replica/store/rocks_log.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <filesystem>
#include <utility>

#include "replica/store/data_directory.h"

namespace dovetail::replica {
namespace {

using rocksdb::IOStatus;

constexpr size_t kRecordLengthAt = 4;
constexpr size_t kRecordTypeAt = 6;
// Of a whole record, and of the last part of one that is in several.
constexpr uint8_t kWholeRecord = 1;
constexpr uint8_t kLastFragment = 4;
// RocksDB defines no such type. The checksum covers the type, so it fails.
constexpr char kUndefinedRecord = 127;

struct RecordHeader {
  size_t record_bytes;  // with the header
  uint8_t type;
};

RecordHeader ReadRecordHeader(const char* record) {
  const auto byte = [record](size_t at) {
    return static_cast<uint8_t>(record[at]);
  };
  return {kLogHeaderBytes + byte(kRecordLengthAt) +
              (size_t{byte(kRecordLengthAt + 1)} << 8),
          byte(kRecordTypeAt)};
}

// The kRecyclable... types. Other unknown types pass: a later RocksDB may write
// them into logs that are intact.
bool IsOfRecycledLog(uint8_t type) {
  return (type >= 5 && type <= 8) || type == 11 || type == 131;
}

void FilterBlock(char* block, size_t size) {
  for (size_t at = 0; at + kLogHeaderBytes <= size;) {
    const RecordHeader header = ReadRecordHeader(block + at);
    if (IsOfRecycledLog(header.type)) {
      block[at + kRecordTypeAt] = kUndefinedRecord;
    }
    at += header.record_bytes;
  }
}

class FilteredLog final : public rocksdb::FSSequentialFileOwnerWrapper {
 public:
  using FSSequentialFileOwnerWrapper::FSSequentialFileOwnerWrapper;

  IOStatus Read(size_t n, const rocksdb::IOOptions& options,
                rocksdb::Slice* result, char* scratch,
                rocksdb::IODebugContext* debug) override {
    IOStatus status = target()->Read(n, options, result, scratch, debug);
    if (!status.ok() || result->empty()) return status;
    const size_t size = result->size();
    // Recovery reads whole blocks. What copies the file needs no filter.
    if (offset_ % kLogBlockBytes == 0) {
      std::memmove(scratch, result->data(), size);
      *result = rocksdb::Slice(scratch, size);
      for (size_t at = 0; at < size; at += kLogBlockBytes) {
        FilterBlock(scratch + at, std::min(kLogBlockBytes, size - at));
      }
    }
    offset_ += size;
    return status;
  }

  IOStatus Skip(uint64_t n) override {
    offset_ += n;
    return target()->Skip(n);
  }

 private:
  uint64_t offset_ = 0;
};

bool HasLogFormat(const std::filesystem::path& path) {
  return path.extension() == ".log" ||
         ManifestNumber(path.filename().native()) != 0;
}

}  // namespace

bool HasWholeRecords(absl::string_view bytes) {
  size_t at = 0;
  while (at < bytes.size()) {
    const size_t left = kLogBlockBytes - at % kLogBlockBytes;
    if (left < kLogHeaderBytes) {
      at += left;
      continue;
    }
    if (bytes.size() - at < kLogHeaderBytes) return false;
    const RecordHeader header = ReadRecordHeader(bytes.data() + at);
    if (header.record_bytes > std::min(left, bytes.size() - at) ||
        header.type < kWholeRecord || header.type > kLastFragment) {
      return false;
    }
    at += header.record_bytes;
  }
  return true;
}

IOStatus RecordTypeFilter::NewSequentialFile(
    const std::string& path, const rocksdb::FileOptions& options,
    std::unique_ptr<rocksdb::FSSequentialFile>* file,
    rocksdb::IODebugContext* debug) {
  IOStatus status = target()->NewSequentialFile(path, options, file, debug);
  if (status.ok() && HasLogFormat(path)) {
    *file = std::make_unique<FilteredLog>(std::move(*file));
  }
  return status;
}

}  // namespace dovetail::replica
