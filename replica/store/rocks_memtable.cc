// What RocksDB expects beyond its header is from db/memtable.cc of 7.8.3.
#include "replica/store/rocks_memtable.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <deque>
#include <iterator>
#include <memory_resource>
#include <mutex>
#include <new>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/container/btree_set.h"
#include "absl/container/inlined_vector.h"
#include "absl/functional/function_ref.h"

namespace dovetail::replica {
namespace {

using rocksdb::MemTableRep;

// entry        = length:varint32, internal key, value
// internal key = key, tag:64le     the tag has the sequence number on top
constexpr size_t kTagBytes = 8;
static_assert(std::endian::native == std::endian::little);

std::string_view InternalKeyIn(const char* entry) {
  size_t size = 0;
  for (int shift = 0;; shift += 7) {
    const auto byte = static_cast<uint8_t>(*entry++);
    size |= size_t{byte & 0x7Fu} << shift;
    if (byte < 0x80) return {entry, size};
  }
}

uint64_t TakeTag(std::string_view& internal_key) {
  internal_key.remove_suffix(kTagBytes);
  uint64_t tag = 0;
  std::memcpy(&tag, internal_key.data() + internal_key.size(), kTagBytes);
  return tag;
}

std::string_view WithoutTag(std::string_view internal_key) {
  return internal_key.substr(0, internal_key.size() - kTagBytes);
}

// The rows of a large object all begin alike. So a head says where a key parts
// from the *base* of its tree, and to which side, and has the next 22 bytes,
// filled up with zeros. Heads that differ are in the order of their keys,
// whatever the base is. A key of the log fits whole.
using KeyHead = std::array<uint64_t, 3>;
constexpr size_t kBaseBytesMax = 0x7FFF;

KeyHead HeadOf(std::string_view internal_key, std::string_view base) {
  std::string_view key = WithoutTag(internal_key);
  const auto [in_key, in_base] = std::ranges::mismatch(key, base);
  const bool before =
      in_base != base.end() &&
      (in_key == key.end() ||
       static_cast<uint8_t>(*in_key) < static_cast<uint8_t>(*in_base));
  const auto shared = static_cast<uint64_t>(in_key - key.begin());
  key.remove_prefix(shared);
  KeyHead next = {};
  if (key.size() >= sizeof next) {
    std::memcpy(next.data(), key.data(), sizeof next);  // no call
  } else {
    std::memcpy(next.data(), key.data(), key.size());
  }
  for (uint64_t& word : next) word = std::byteswap(word);
  return {(before ? shared : ~shared) << 48 | next[0] >> 16,
          next[0] << 48 | next[1] >> 16, next[1] << 48 | next[2] >> 16};
}

struct TreeEntry {
  TreeEntry(const char* its, std::string_view base)
      : head(HeadOf(InternalKeyIn(its), base)), entry(its) {}
  std::string_view key() const { return InternalKeyIn(entry); }
  mutable KeyHead head;  // another base changes no order
  const char* entry;
};

struct SoughtKey {
  SoughtKey(std::string_view its, std::string_view base)
      : bytes(its), head(HeadOf(its, base)) {}
  std::string_view key() const { return bytes; }
  std::string_view bytes;
  KeyHead head;
};

// By key, and the newest version of a key first.
struct TreeOrder {
  using is_transparent = void;
  using absl_btree_prefer_linear_node_search = std::true_type;
  template <class A, class B>
  bool operator()(const A& a, const B& b) const {
    if (a.head[0] != b.head[0]) return a.head[0] < b.head[0];
    if (a.head[1] != b.head[1]) return a.head[1] < b.head[1];
    if (a.head[2] != b.head[2]) return a.head[2] < b.head[2];
    return IsBefore(a.key(), b.key());
  }
  static bool IsBefore(std::string_view a, std::string_view b) {
    const bool newer = TakeTag(a) > TakeTag(b);
    const int order = a.compare(b);
    return order == 0 ? newer : order < 0;
  }
};

// Nodes lie in the memtable's arena, so that RocksDB's limits count them. Only
// a writer may take from that: RocksDB notes the size of a full memtable before
// it calls MarkReadOnly, and aborts if it has grown since
// (db/memtable_list.cc). So writers lay in a stock for whoever sorts.
class NodeStock final : public std::pmr::memory_resource {
 public:
  explicit NodeStock(MemTableRep& table) : table_(table) {}

  // Enough for nodes that are half full. Requires: RocksDB is inserting.
  void ProvideFor(size_t entries) {
    while (blocks_.size() * kBlockBytes < 2 * entries * sizeof(TreeEntry)) {
      char* begin = nullptr;
      blocks_.push_back(table_.Allocate(kBlockBytes, &begin));
    }
  }

 private:
  static constexpr size_t kBlockBytes = 1024;

  void* do_allocate(size_t bytes, size_t alignment) override {
    while (std::align(alignment, bytes, next_, left_) == nullptr) {
      // Rare: one entry has split nodes on many levels.
      if (blocks_.empty()) return heap_.allocate(bytes, alignment);
      next_ = blocks_.back();
      left_ = kBlockBytes;
      blocks_.pop_back();
    }
    left_ -= bytes;
    return std::exchange(next_, static_cast<char*>(next_) + bytes);
  }
  void do_deallocate(void* /*at*/, size_t /*bytes*/,
                     size_t /*alignment*/) override {}
  bool do_is_equal(const memory_resource& other) const noexcept override {
    return this == &other;
  }

  std::vector<void*> blocks_;  // that are not begun
  void* next_ = nullptr;
  size_t left_ = 0;
  MemTableRep& table_;
  std::pmr::monotonic_buffer_resource heap_;
};

// A line of the processor's cache is not shared with the next tree.
class alignas(64) LockedTree {
 public:
  using Entries = absl::btree_set<TreeEntry, TreeOrder,
                                  std::pmr::polymorphic_allocator<TreeEntry>>;
  struct Reading {
    std::unique_lock<std::mutex> lock;
    const Entries& entries;
    std::string_view base;
  };

  explicit LockedTree(MemTableRep& table) : stock_(table), entries_(&stock_) {}

  void Add(const char* entry) {
    const std::lock_guard lock(mutex_);
    arrived_.push_back(entry);
    stock_.ProvideFor(arrived_.size());
    if (arrived_.size() == kArrivedMax) SortIn();
    if (!used_) used_ = true;
  }
  Reading Read() {
    std::unique_lock lock(mutex_);
    if (!arrived_.empty()) SortIn();
    return {std::move(lock), entries_, base_};
  }
  // So that a cursor passes an empty tree without its lock.
  bool used() const { return used_; }

 private:
  // These bound the work that is done at once, under the lock.
  static constexpr size_t kArrivedMax = 256;
  static constexpr size_t kNewBaseEntriesMax = 16'384;

  // No two are equal: each has a sequence number.
  void SortIn() {
    for (const char* entry : arrived_) __builtin_prefetch(entry);
    absl::InlinedVector<TreeEntry, kArrivedMax> sorted;
    for (const char* entry : arrived_) sorted.emplace_back(entry, base_);
    arrived_.clear();
    std::sort(sorted.begin(), sorted.end(), TreeOrder());
    auto last = entries_.end();
    for (const TreeEntry& it : sorted) last = entries_.insert(last, it);
    if (entries_.size() >= new_base_at_ && new_base_at_ <= kNewBaseEntriesMax) {
      ChooseBase();
      new_base_at_ *= 8;
    }
  }
  // If most keys begin alike, the one in the middle is among them.
  void ChooseBase() {
    const auto middle = std::next(entries_.begin(), std::ssize(entries_) / 2);
    if (middle->head != std::next(middle, kArrivedMax / 4)->head) return;
    base_ = WithoutTag(middle->key()).substr(0, kBaseBytesMax);
    for (const TreeEntry& it : entries_) it.head = HeadOf(it.key(), base_);
  }

  std::mutex mutex_;
  std::vector<const char*> arrived_;
  std::atomic<bool> used_ = false;
  NodeStock stock_;
  Entries entries_;  // it only grows
  std::string_view base_;
  size_t new_base_at_ = kArrivedMax;
};

// In the order of their keys.
struct LockedTrees : std::deque<LockedTree> {
  KeyFront key_front = KeyFront::kHash;
};

size_t TreeOf(std::string_view internal_key, const LockedTrees& trees) {
  const auto byte = [key = WithoutTag(internal_key)](size_t at) -> size_t {
    return at < key.size() ? static_cast<uint8_t>(key[at]) : 0;
  };
  const size_t number = byte(0) << 8 | byte(1);
  // A tree for each of the first 128 partitions, and for 32 of the others.
  const size_t tree =
      trees.key_front == KeyFront::kHash
          ? number >> 8
          : std::min({number, 124 + number / 32, kMemtableTreesMax - 1});
  return tree * trees.size() / kMemtableTreesMax;
}

class TreeCursor : public MemTableRep::Iterator {
 public:
  // For a get, no key in another tree is of interest.
  enum class Reach { kAllTrees, kOneTree };
  explicit TreeCursor(LockedTrees& trees, Reach reach = Reach::kAllTrees)
      : trees_(trees), reach_(reach) {}

  bool Valid() const override { return entry_ != nullptr; }
  const char* key() const override { return entry_; }
  void Next() override {
    MoveTo(tree_, [this](const Tree& it) { return std::next(Here(it)); });
  }
  void Prev() override {
    MoveBefore(tree_, [this](const Tree& it) { return Here(it); });
  }
  void Seek(const rocksdb::Slice& key, const char* /*entry*/) override {
    MoveTo(TreeOf(key.ToStringView(), trees_), [&](const Tree& it) {
      return it.entries.lower_bound(SoughtKey(key.ToStringView(), it.base));
    });
  }
  void SeekForPrev(const rocksdb::Slice& key, const char* /*entry*/) override {
    MoveBefore(TreeOf(key.ToStringView(), trees_), [&](const Tree& it) {
      return it.entries.upper_bound(SoughtKey(key.ToStringView(), it.base));
    });
  }
  void SeekToFirst() override {
    MoveTo(0, [](const Tree& it) { return it.entries.begin(); });
  }
  void SeekToLast() override {
    MoveBefore(trees_.size() - 1,
               [](const Tree& it) { return it.entries.end(); });
  }

 private:
  using Tree = LockedTree::Reading;
  using Entries = LockedTree::Entries;
  using Place = Entries::const_iterator;
  using Find = absl::FunctionRef<Place(const Tree&)>;

  // An insertion voids all places. Entries stay where they are.
  Place Here(const Tree& tree) const {
    return tree.entries.size() == size_
               ? place_
               : tree.entries.find(TreeEntry(entry_, tree.base));
  }
  // The first entry from that place of the tree `first` on.
  void MoveTo(size_t first, Find find) {
    const size_t end = reach_ == Reach::kOneTree ? first + 1 : trees_.size();
    for (tree_ = first; tree_ < end; ++tree_) {
      if (!trees_[tree_].used()) continue;
      const Tree tree = trees_[tree_].Read();
      const Entries& entries = tree.entries;
      const Place place = tree_ == first ? find(tree) : entries.begin();
      if (place != entries.end()) return StayAt(entries, place);
    }
    entry_ = nullptr;
  }
  void MoveBefore(size_t last, Find find) {
    for (tree_ = last + 1; tree_-- > 0;) {
      if (!trees_[tree_].used()) continue;
      const Tree tree = trees_[tree_].Read();
      const Entries& entries = tree.entries;
      const Place place = tree_ == last ? find(tree) : entries.end();
      if (place != entries.begin()) return StayAt(entries, std::prev(place));
    }
    entry_ = nullptr;
  }
  void StayAt(const Entries& entries, Place place) {
    place_ = place;
    size_ = entries.size();
    entry_ = place->entry;
    // Neighbours by key lie anywhere in the arena.
    for (int ahead = 0; ahead < 4 && ++place != entries.end(); ++ahead) {
      __builtin_prefetch(place->entry);
    }
  }

  LockedTrees& trees_;
  const Reach reach_;
  size_t tree_ = 0;
  Place place_;
  size_t size_ = 0;  // of that tree, when `place_` was found
  const char* entry_ = nullptr;
};

// At this thread's next call, or at its end.
void FreeLater(void* memory) {
  // No unique_ptr: that would be gone when destructors of static objects read.
  thread_local void* last = nullptr;
  thread_local bool is_first = true;
  if (std::exchange(is_first, false)) {
    thread_local const absl::Cleanup at_end = [] { FreeLater(nullptr); };
  }
  ::operator delete(std::exchange(last, memory));
}

// RocksDB wants most cursors in an Arena, a class that it does not publish, and
// destroys them without freeing them. These free themselves, but not at once:
// the compiler may write to an object until its destructor returns.
class SelfFreeingCursor final : public TreeCursor {
 public:
  static TreeCursor* Make(LockedTrees& trees) {
    return new SelfFreeingCursor(trees);
  }
  ~SelfFreeingCursor() override { FreeLater(this); }

 private:
  explicit SelfFreeingCursor(LockedTrees& trees) : TreeCursor(trees) {}
};

class TreeMemtable final : public MemTableRep {
 public:
  TreeMemtable(rocksdb::Allocator* allocator, size_t trees, KeyFront front)
      : MemTableRep(allocator) {
    trees_.key_front = front;
    while (trees_.size() < trees) trees_.emplace_back(*this);
  }

  void Insert(rocksdb::KeyHandle handle) override {
    const auto* const entry = static_cast<const char*>(handle);
    trees_[TreeOf(InternalKeyIn(entry), trees_)].Add(entry);
  }
  void InsertConcurrently(rocksdb::KeyHandle handle) override {
    Insert(handle);
  }
  bool Contains(const char* entry) const override {
    const auto tree = trees_[TreeOf(InternalKeyIn(entry), trees_)].Read();
    return tree.entries.contains(TreeEntry(entry, tree.base));
  }
  size_t ApproximateMemoryUsage() override { return 0; }  // beside the arena

  // Only the base class can read a LookupKey. It asks for a cursor and never
  // destroys that, so it is lent one.
  void Get(const rocksdb::LookupKey& key, void* argument,
           bool (*visit)(void*, const char*)) override {
    TreeCursor cursor(trees_, TreeCursor::Reach::kOneTree);
    lent_ = &cursor;
    MemTableRep::Get(key, argument, visit);
    lent_ = nullptr;
  }
  Iterator* GetDynamicPrefixIterator(rocksdb::Arena* arena) override {
    return lent_ != nullptr ? std::exchange(lent_, nullptr)
                            : GetIterator(arena);
  }
  Iterator* GetIterator(rocksdb::Arena* arena) override {
    return arena == nullptr ? new TreeCursor(trees_)
                            : SelfFreeingCursor::Make(trees_);
  }

 private:
  static inline thread_local TreeCursor* lent_ = nullptr;

  mutable LockedTrees trees_;
};

class TreeMemtables final : public rocksdb::MemTableRepFactory {
 public:
  TreeMemtables(size_t trees, KeyFront front) : trees_(trees), front_(front) {}

  using MemTableRepFactory::CreateMemTableRep;
  const char* Name() const override { return "DovetailTree"; }
  bool IsInsertConcurrentlySupported() const override { return true; }
  MemTableRep* CreateMemTableRep(const MemTableRep::KeyComparator& /*order*/,
                                 rocksdb::Allocator* allocator,
                                 const rocksdb::SliceTransform* /*prefix*/,
                                 rocksdb::Logger* /*logger*/) override {
    return new TreeMemtable(allocator, trees_, front_);
  }

 private:
  const size_t trees_;
  const KeyFront front_;
};

}  // namespace

std::shared_ptr<rocksdb::MemTableRepFactory> NewTreeMemtables(size_t trees,
                                                              KeyFront front) {
  return std::make_shared<TreeMemtables>(trees, front);
}

}  // namespace dovetail::replica
