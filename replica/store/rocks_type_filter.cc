#include "replica/store/rocks_type_filter.h"

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"

namespace dovetail::replica {
namespace {

constexpr char kTypesProperty[] = "dovetail.types";

// The key of a header ends with its type and a zero (keys.h). 0 for other keys.
uint64_t TypeBitOfKey(absl::string_view key) {
  if (key.size() < 2 || key.back() != 0) return 0;
  return uint64_t{1} << (static_cast<uint8_t>(key[key.size() - 2]) % 64);
}

class TypeCollector final : public rocksdb::TablePropertiesCollector {
 public:
  rocksdb::Status AddUserKey(const rocksdb::Slice& key,
                             const rocksdb::Slice& /*value*/,
                             rocksdb::EntryType /*type*/,
                             rocksdb::SequenceNumber /*sequence*/,
                             uint64_t /*file_size*/) override {
    types_ |= TypeBitOfKey({key.data(), key.size()});
    return rocksdb::Status::OK();
  }
  rocksdb::Status Finish(
      rocksdb::UserCollectedProperties* properties) override {
    properties->merge(GetReadableProperties());
    return rocksdb::Status::OK();
  }
  rocksdb::UserCollectedProperties GetReadableProperties() const override {
    return {{kTypesProperty, absl::StrCat(types_)}};
  }
  const char* Name() const override { return kTypesProperty; }

 private:
  uint64_t types_ = 0;
};

class TypeCollectors final : public rocksdb::TablePropertiesCollectorFactory {
 public:
  rocksdb::TablePropertiesCollector* CreateTablePropertiesCollector(
      Context /*context*/) override {
    return new TypeCollector;
  }
  const char* Name() const override { return kTypesProperty; }
};

}  // namespace

std::shared_ptr<rocksdb::TablePropertiesCollectorFactory> NewTypeCollectors() {
  return std::make_shared<TypeCollectors>();
}

void TypeFilter::Load() {
  if (load_started_ || committed_ == 0 || load_started_.exchange(true)) return;
  task_.TryStart([this] {
    rocksdb::TablePropertiesCollection tables;
    // A damaged table is reported by the reads that need it.
    if (!database_.db
             .GetPropertiesOfAllTables(database_.handle(Family::kRows), &tables)
             .ok())
      return;
    uint64_t all = 0;
    for (const auto& [file, table] : tables) {
      const auto& properties = table->user_collected_properties;
      const auto found = properties.find(kTypesProperty);
      uint64_t types = 0;
      if (found == properties.end() || !absl::SimpleAtoi(found->second, &types))
        return;
      all |= types;
    }
    in_tables_ = all;
  });
}

void TypeFilter::BeforeCommit(const WriteBatch& batch) {
  uint64_t types = 0;
  for (const WriteBatch::Entry& entry : batch.entries()) {
    if (entry.family == Family::kRows) types |= TypeBitOfKey(entry.key);
  }
  if ((types & ~committed_) != 0) committed_ |= types;
}

bool TypeFilter::MayContain(Family family, absl::string_view key) const {
  return family != Family::kRows ||
         (TypeBitOfKey(key) & ~(in_tables_ | committed_)) == 0;
}

}  // namespace dovetail::replica
