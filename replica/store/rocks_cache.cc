#include "replica/store/rocks_cache.h"

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <functional>

#include "replica/store/rocks_compat.h"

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

#if ROCKSDB_MAJOR >= 8
  using ItemKind = const CacheItemHelper*;
  rocksdb::Status Insert(const Slice& key, void* value, ItemKind kind,
                         size_t charge, Handle** handle, Priority priority
#if DOVETAIL_ROCKSDB_AT_LEAST(8, 7)
                         ,
                         const Slice& /*compressed*/,
                         rocksdb::CompressionType /*type*/
#endif
                         ) override {
    return InsertWith(priority, charge, handle, [&](Cache& cache) {
      return cache.Insert(key, value, kind, charge, handle, priority);
    });
  }
  Handle* CreateStandalone(const Slice& key, void* value, ItemKind kind,
                           size_t charge, bool allow_uncharged) override {
    return data_->CreateStandalone(key, value, kind, charge, allow_uncharged);
  }
  Handle* Lookup(const Slice& key, ItemKind /*kind*/, CreateContext* /*create*/,
                 Priority priority, rocksdb::Statistics* /*stats*/) override {
    return Find(key, priority);
  }
  ItemKind GetCacheItemHelper(Handle* it) const override {
    return Of(it).GetCacheItemHelper(Untagged(it));
  }
#else
  using ItemKind = DeleterFn;
  rocksdb::Status Insert(const Slice& key, void* value, size_t charge,
                         ItemKind kind, Handle** handle,
                         Priority priority) override {
    return InsertWith(priority, charge, handle, [&](Cache& cache) {
      return cache.Insert(key, value, charge, kind, handle, priority);
    });
  }
  Handle* Lookup(const Slice& key, rocksdb::Statistics* /*stats*/) override {
    return Find(key, Priority::LOW);
  }
  Handle* Lookup(const Slice& key, const CacheItemHelper* /*helper*/,
                 const CreateCallback& /*create*/, Priority priority,
                 bool /*wait*/, rocksdb::Statistics* /*stats*/) override {
    return Find(key, priority);
  }
  ItemKind GetDeleter(Handle* it) const override {
    return Of(it).GetDeleter(Untagged(it));
  }
#endif
  using Visit = std::function<void(const Slice&, void*, size_t, ItemKind)>;
#if DOVETAIL_ROCKSDB_AT_LEAST(9, 7)
  void ApplyToHandle(Cache* /*self*/, Handle* it, const Visit& visit) override {
    Of(it).ApplyToHandle(&Of(it), Untagged(it), visit);
  }
#endif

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

  void Erase(const Slice& key) override {
    data_->Erase(key);
    metadata_->Erase(key);
  }
  void EraseUnRefEntries() override {
    data_->EraseUnRefEntries();
    metadata_->EraseUnRefEntries();
  }
  void ApplyToAllEntries(const Visit& visit,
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

  template <class InsertInto>
  rocksdb::Status InsertWith(Priority priority, size_t charge, Handle** handle,
                             InsertInto insert) {
    if (priority != Priority::HIGH) return insert(*data_);
    rocksdb::Status status = insert(*metadata_);
    if (status.ok() && handle != nullptr) *handle = Tagged(*handle);
    if ((inserted_ += charge) > capacity_ / 64) ResizeData();
    return status;
  }

  Handle* Find(const Slice& key, Priority priority) {
    if (priority == Priority::HIGH) {
      Handle* const found = metadata_->Lookup(key);
      return found != nullptr ? Tagged(found) : data_->Lookup(key);
    }
    Handle* const found = data_->Lookup(key);
    return found != nullptr ? found : Tagged(metadata_->Lookup(key));
  }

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
