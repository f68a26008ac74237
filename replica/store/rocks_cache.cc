#include "replica/store/rocks_cache.h"

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <functional>

namespace dovetail::replica {
namespace {

class SplitCache final : public rocksdb::Cache {
 public:
  using Slice = rocksdb::Slice;
  using Cache::Insert;
  using Cache::Release;

  explicit SplitCache(size_t capacity)
      : capacity_(capacity),
        data_(rocksdb::NewLRUCache(capacity)),
        metadata_(rocksdb::NewLRUCache(capacity / 2)) {}

  const char* Name() const override { return "dovetail.SplitCache"; }

  rocksdb::Status Insert(const Slice& key, void* value, size_t charge,
                         DeleterFn deleter, Handle** handle,
                         Priority priority) override {
    if (priority != Priority::HIGH)
      return data_->Insert(key, value, charge, deleter, handle, priority);
    rocksdb::Status status =
        metadata_->Insert(key, value, charge, deleter, handle, priority);
    if (status.ok() && handle != nullptr) *handle = Tagged(*handle);
    if ((inserted_ += charge) > capacity_ / 64) ResizeData();
    return status;
  }
  Handle* Lookup(const Slice& key, rocksdb::Statistics* stats) override {
    Handle* const found = data_->Lookup(key, stats);
    return found != nullptr ? found : Tagged(metadata_->Lookup(key, stats));
  }
  Handle* Lookup(const Slice& key, const CacheItemHelper* /*helper*/,
                 const CreateCallback& /*create*/, Priority priority,
                 bool /*wait*/, rocksdb::Statistics* stats) override {
    if (priority != Priority::HIGH) return Lookup(key, stats);
    Handle* const found = metadata_->Lookup(key, stats);
    return found != nullptr ? Tagged(found) : data_->Lookup(key, stats);
  }

  bool Ref(Handle* it) override { return Of(it).Ref(Untagged(it)); }
  bool Release(Handle* it, bool erase) override {
    return Of(it).Release(Untagged(it), erase);
  }
  void* Value(Handle* it) override { return Of(it).Value(Untagged(it)); }
  size_t GetUsage(Handle* it) const override {
    return Of(it).GetUsage(Untagged(it));
  }
  size_t GetCharge(Handle* it) const override {
    return Of(it).GetCharge(Untagged(it));
  }
  DeleterFn GetDeleter(Handle* it) const override {
    return Of(it).GetDeleter(Untagged(it));
  }

  void Erase(const Slice& key) override {
    data_->Erase(key);
    metadata_->Erase(key);
  }
  void EraseUnRefEntries() override {
    data_->EraseUnRefEntries();
    metadata_->EraseUnRefEntries();
  }
  void ApplyToAllEntries(
      const std::function<void(const Slice&, void*, size_t, DeleterFn)>& visit,
      const ApplyToAllEntriesOptions& options) override {
    data_->ApplyToAllEntries(visit, options);
    metadata_->ApplyToAllEntries(visit, options);
  }
  void SetCapacity(size_t capacity) override {
    capacity_ = capacity;
    metadata_->SetCapacity(capacity / 2);
    ResizeData();
  }
  void SetStrictCapacityLimit(bool strict) override {
    data_->SetStrictCapacityLimit(strict);
    metadata_->SetStrictCapacityLimit(strict);
  }
  bool HasStrictCapacityLimit() const override {
    return data_->HasStrictCapacityLimit();
  }
  uint64_t NewId() override { return data_->NewId(); }
  size_t GetCapacity() const override { return capacity_; }
  size_t GetUsage() const override {
    return data_->GetUsage() + metadata_->GetUsage();
  }
  size_t GetPinnedUsage() const override {
    return data_->GetPinnedUsage() + metadata_->GetPinnedUsage();
  }

 private:
  // Handles are opaque and aligned, so an odd address marks one of `metadata_`.
  static_assert(sizeof(Handle) == 1);
  static bool IsTagged(Handle* it) {
    return reinterpret_cast<uintptr_t>(it) % 2 == 1;
  }
  static Handle* Tagged(Handle* it) { return it == nullptr ? it : it + 1; }
  static Handle* Untagged(Handle* it) { return IsTagged(it) ? it - 1 : it; }
  Cache& Of(Handle* it) const { return IsTagged(it) ? *metadata_ : *data_; }

  void ResizeData() {
    inserted_ = 0;
    const size_t capacity = capacity_;
    data_->SetCapacity(capacity -
                       std::min(capacity / 2, metadata_->GetUsage()));
  }

  std::atomic<size_t> capacity_;
  std::atomic<size_t> inserted_ = 0;  // into `metadata_`, since ResizeData
  const std::shared_ptr<Cache> data_;
  const std::shared_ptr<Cache> metadata_;
};

}  // namespace

std::shared_ptr<rocksdb::Cache> NewBlockCache(size_t capacity) {
  return std::make_shared<SplitCache>(capacity);
}

}  // namespace dovetail::replica
