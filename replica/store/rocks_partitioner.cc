#include "replica/store/rocks_partitioner.h"

#include "absl/strings/string_view.h"
#include "replica/store/keys.h"

namespace dovetail::replica {
namespace {

absl::string_view RunOf(const rocksdb::Slice& key) {
  return RecoverablePrefixOf({key.data(), key.size()});
}

// For one compaction.
class MetaPartitioner final : public rocksdb::SstPartitioner {
 public:
  explicit MetaPartitioner(uint64_t shared_bytes_max)
      : shared_bytes_max_(shared_bytes_max) {}

  const char* Name() const override { return "dovetail.MetaPartitioner"; }
  bool CanDoTrivialMove(const rocksdb::Slice& first,
                        const rocksdb::Slice& last) override {
    return !RunOf(first).empty() && RunOf(first) == RunOf(last);
  }
  rocksdb::PartitionerResult ShouldPartition(
      const rocksdb::PartitionerRequest& request) override {
    const absl::string_view run = RunOf(*request.prev_user_key);
    const bool ends = run != RunOf(*request.current_user_key);
    const uint64_t size = request.current_output_file_size;
    if (size < run_start_) run_start_ = 0;  // RocksDB has begun another file
    const bool large = !run.empty() && size - run_start_ >= shared_bytes_max_;
    const bool cut =
        ends ? large || separated_ : large && run_start_shared_ && !separated_;
    if (ends) run_start_shared_ = !cut;
    if (cut) separated_ = !ends;
    if (cut || ends) run_start_ = cut ? 0 : size;
    return cut ? rocksdb::kRequired : rocksdb::kNotRequired;
  }

 private:
  const uint64_t shared_bytes_max_;
  uint64_t run_start_ = 0;  // in the current file
  bool run_start_shared_ =
      false;                // other keys precede the run in its first file
  bool separated_ = false;  // the run has been cut from those
};

class MetaPartitioners final : public rocksdb::SstPartitionerFactory {
 public:
  explicit MetaPartitioners(uint64_t shared_bytes_max)
      : shared_bytes_max_(shared_bytes_max) {}

  const char* Name() const override { return "dovetail.MetaPartitioners"; }
  std::unique_ptr<rocksdb::SstPartitioner> CreatePartitioner(
      const rocksdb::SstPartitioner::Context& /*context*/) const override {
    return std::make_unique<MetaPartitioner>(shared_bytes_max_);
  }

 private:
  const uint64_t shared_bytes_max_;
};

}  // namespace

std::shared_ptr<rocksdb::SstPartitionerFactory> NewMetaPartitioner(
    uint64_t shared_bytes_max) {
  return std::make_shared<MetaPartitioners>(shared_bytes_max);
}

}  // namespace dovetail::replica
