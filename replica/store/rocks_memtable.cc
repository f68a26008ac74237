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

#include "absl/container/btree_set.h"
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

// The front of a key, filled up with zeros. Heads that differ are in the order
// of their keys. A key of the log fits whole.
using KeyHead = std::array<uint64_t, 3>;

KeyHead HeadOf(std::string_view internal_key) {
  KeyHead head = {};
  const size_t size = internal_key.size() - kTagBytes;
  if (size >= sizeof head) {
    std::memcpy(head.data(), internal_key.data(), sizeof head);  // no call
  } else {
    std::memcpy(head.data(), internal_key.data(), size);
  }
  return {__builtin_bswap64(head[0]), __builtin_bswap64(head[1]),
          __builtin_bswap64(head[2])};
}

struct TreeEntry {
  explicit TreeEntry(const char* its)
      : head(HeadOf(InternalKeyIn(its))), entry(its) {}
  std::string_view key() const { return InternalKeyIn(entry); }
  KeyHead head;
  const char* entry;
};

struct SoughtKey {
  explicit SoughtKey(const rocksdb::Slice& its)
      : bytes(its.data(), its.size()), head(HeadOf(bytes)) {}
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

// Nodes lie in the memtable's arena, so that RocksDB's limits count them.
class ArenaMemory final : public std::pmr::memory_resource {
 public:
  explicit ArenaMemory(MemTableRep& table) : table_(table) {}

 private:
  void* do_allocate(size_t bytes, size_t alignment) override {
    size_t room = bytes + alignment - 1;
    char* begin = nullptr;
    void* at = table_.Allocate(room, &begin);
    return std::align(alignment, bytes, at, room);
  }
  void do_deallocate(void* /*at*/, size_t /*bytes*/,
                     size_t /*alignment*/) override {}
  bool do_is_equal(const memory_resource& other) const noexcept override {
    return this == &other;
  }

  MemTableRep& table_;
};

struct LockedTree {
  using Entries = absl::btree_set<TreeEntry, TreeOrder,
                                  std::pmr::polymorphic_allocator<TreeEntry>>;
  explicit LockedTree(ArenaMemory& memory) : entries(&memory) {}

  // A line of the processor's cache is not shared with the next tree.
  alignas(64) mutable std::mutex mutex;
  Entries entries;  // it only grows
  Entries::const_iterator newest = entries.end();
  // So that a cursor passes an empty tree without its lock.
  std::atomic<bool> used = false;
};

// In the order of their keys.
struct LockedTrees : std::deque<LockedTree> {
  KeyFront key_front = KeyFront::kHash;
};

size_t TreeOf(const KeyHead& head, const LockedTrees& trees) {
  const size_t number = head[0] >> 48;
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
  explicit TreeCursor(const LockedTrees& trees, Reach reach = Reach::kAllTrees)
      : trees_(trees), reach_(reach) {}

  bool Valid() const override { return entry_ != nullptr; }
  const char* key() const override { return entry_; }
  void Next() override {
    MoveTo(tree_, [this](const Entries& it) { return std::next(Here(it)); });
  }
  void Prev() override {
    MoveBefore(tree_, [this](const Entries& it) { return Here(it); });
  }
  void Seek(const rocksdb::Slice& key, const char* /*entry*/) override {
    const SoughtKey sought(key);
    MoveTo(TreeOf(sought.head, trees_),
           [&](const Entries& it) { return it.lower_bound(sought); });
  }
  void SeekForPrev(const rocksdb::Slice& key, const char* /*entry*/) override {
    const SoughtKey sought(key);
    MoveBefore(TreeOf(sought.head, trees_),
               [&](const Entries& it) { return it.upper_bound(sought); });
  }
  void SeekToFirst() override {
    MoveTo(0, [](const Entries& it) { return it.begin(); });
  }
  void SeekToLast() override {
    MoveBefore(trees_.size() - 1, [](const Entries& it) { return it.end(); });
  }

 private:
  using Entries = LockedTree::Entries;
  using Place = Entries::const_iterator;
  using Find = absl::FunctionRef<Place(const Entries&)>;

  // An insertion voids all places. Entries stay where they are.
  Place Here(const Entries& entries) const {
    return entries.size() == size_ ? place_ : entries.find(TreeEntry(entry_));
  }
  // The first entry from that place of the tree `first` on.
  void MoveTo(size_t first, Find find) {
    const size_t end = reach_ == Reach::kOneTree ? first + 1 : trees_.size();
    for (tree_ = first; tree_ < end; ++tree_) {
      const auto& [mutex, entries, newest, used] = trees_[tree_];
      if (!used) continue;
      const std::lock_guard lock(mutex);
      const Place place = tree_ == first ? find(entries) : entries.begin();
      if (place != entries.end()) return StayAt(entries, place);
    }
    entry_ = nullptr;
  }
  void MoveBefore(size_t last, Find find) {
    for (tree_ = last + 1; tree_-- > 0;) {
      const auto& [mutex, entries, newest, used] = trees_[tree_];
      if (!used) continue;
      const std::lock_guard lock(mutex);
      const Place place = tree_ == last ? find(entries) : entries.end();
      if (place != entries.begin()) return StayAt(entries, std::prev(place));
    }
    entry_ = nullptr;
  }
  void StayAt(const Entries& entries, Place place) {
    place_ = place;
    size_ = entries.size();
    entry_ = place->entry;
    // Neighbours by key lie anywhere in the arena.
    if (++place != entries.end()) __builtin_prefetch(place->entry);
  }

  const LockedTrees& trees_;
  const Reach reach_;
  size_t tree_ = 0;
  Place place_;
  size_t size_ = 0;  // of that tree, when `place_` was found
  const char* entry_ = nullptr;
};

// RocksDB wants most cursors in an Arena, a class that it does not publish, and
// destroys them without freeing them. These free themselves: the first base is
// the last to be destroyed.
struct OwnMemory {
  ~OwnMemory() { ::operator delete(memory); }
  void* memory;
};
class SelfFreeingCursor final : private OwnMemory, public TreeCursor {
 public:
  static TreeCursor* Make(const LockedTrees& trees) {
    return new SelfFreeingCursor(trees);
  }

 private:
  explicit SelfFreeingCursor(const LockedTrees& trees)
      : OwnMemory{this}, TreeCursor(trees) {}
};

class TreeMemtable final : public MemTableRep {
 public:
  TreeMemtable(rocksdb::Allocator* allocator, size_t trees, KeyFront front)
      : MemTableRep(allocator), memory_(*this) {
    trees_.key_front = front;
    while (trees_.size() < trees) trees_.emplace_back(memory_);
  }

  void Insert(rocksdb::KeyHandle handle) override {
    const TreeEntry entry(static_cast<const char*>(handle));
    LockedTree& tree = trees_[TreeOf(entry.head, trees_)];
    const std::lock_guard lock(tree.mutex);
    // No two are equal: each has a sequence number. A log is written and
    // truncated in order, and then there is no search.
    tree.newest = tree.entries.insert(tree.newest, entry);
    tree.used.store(true, std::memory_order_release);
  }
  void InsertConcurrently(rocksdb::KeyHandle handle) override {
    Insert(handle);
  }
  bool Contains(const char* bytes) const override {
    const TreeEntry entry(bytes);
    const LockedTree& tree = trees_[TreeOf(entry.head, trees_)];
    const std::lock_guard lock(tree.mutex);
    return tree.entries.contains(entry);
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

  ArenaMemory memory_;
  LockedTrees trees_;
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
