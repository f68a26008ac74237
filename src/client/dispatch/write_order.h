// Keeps one client's writes to a key in the order of their submission.
//
// A node keeps the order only within a call. Separate calls can go to different
// nodes, and one can be refused and retried. So at most one call with writes to
// a key is unanswered, including its retries. Later writes are held here, and
// leave together in the next call. Increments and adds commute, so they do not
// wait for each other. Conditional batches take another path through the nodes,
// so they share no call with a key's other writes.
//
// A read waits until the earlier writes to its key have been sent, but not for
// their retries. Writes with an id act only on what they carry, and never wait.
// A write whose outcome is unknown releases its key: order holds among
// successes.
//
// On the thread of the event loop.
#ifndef DOVETAIL_SRC_CLIENT_DISPATCH_WRITE_ORDER_H_
#define DOVETAIL_SRC_CLIENT_DISPATCH_WRITE_ORDER_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <unordered_map>
#include <utility>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "crdt/type.h"

namespace dovetail::internal {

class Platform;
struct Pending;

// Of the bucket and the key; the type does not count.
size_t HashOfKey(const crdt::ObjectId& object);

class WriteOrder {
  struct Key {
    std::set<uint64_t> unsent;  // ticket numbers
    uint32_t tickets = 0;
    uint32_t refused = 0;          // of `unsent`
    uint32_t sent = 0;             // unanswered writes
    uint32_t exclusive = 0;        // those of them that do not commute
    uint64_t call = 0;             // that has them all; 0 if several do
    bool are_conditional = false;  // those of `call`
    // The latest tickets whose writes may have taken effect.
    uint64_t last_effect = 0;
    uint64_t last_exclusive_effect = 0;
  };
  // By HashOfKey. A collision only adds a wait.
  using Keys = std::unordered_map<size_t, Key>;

 public:
  // An operation's place in the order of its keys, until it is destroyed. An
  // empty one imposes nothing.
  class Ticket {
   public:
    Ticket() = default;
    Ticket(Ticket&& other) noexcept { *this = std::move(other); }
    Ticket& operator=(Ticket&& other) noexcept;
    ~Ticket() { Return(); }

    // `orders_writes`: the node keeps the order within a call.
    bool MayJoin(uint64_t call, bool orders_writes) const;
    void OnSent(uint64_t call);
    // Tell all tickets of a call before asking any whether it may be retried.
    void OnAnswered(bool may_have_taken_effect);
    // False if that could undo a later write.
    bool MayRetry() const;

   private:
    friend class WriteOrder;
    enum class Kind : uint8_t { kRead, kCommuting, kExclusive };
    enum class State : uint8_t { kUnsent, kRefused, kSent, kAnswered };

    void Enter(State state);
    void Return();

    WriteOrder* order_ = nullptr;
    absl::InlinedVector<Keys::value_type*, 1> keys_;
    uint64_t number_ = 0;
    Kind kind_ = Kind::kRead;
    bool is_conditional_ = false;
    State state_ = State::kAnswered;
  };

  // Takes held operations back, in order of submission, to be sent.
  using Resume = std::function<void(std::vector<Pending>)>;

  // `platform` must outlive it, and it must outlive its tickets.
  WriteOrder(Platform& platform, size_t operations_per_call, Resume resume);
  WriteOrder(const WriteOrder&) = delete;
  WriteOrder& operator=(const WriteOrder&) = delete;
  ~WriteOrder();

  // Gives a new operation its ticket.
  void Add(Pending& pending);
  // A number that no other call of this client has.
  uint64_t NewCall() { return ++calls_; }
  // Keeps an operation that may not join a call yet. At its deadline it fails
  // as Unavailable, without effect.
  void Hold(Pending pending);
  // Passes an answered read to `resume`, to be sent again.
  void Repeat(Pending pending);
  // Whether a write to that bucket and key is unanswered.
  bool IsWriting(const crdt::ObjectId& object) const {
    return !keys_.empty() && keys_.contains(HashOfKey(object));
  }
  // Fails the operations that it holds.
  void Shutdown();

 private:
  void ScheduleRelease(size_t key);
  void Release();
  void ArmTimer();
  void FailExpired();

  Platform& platform_;
  const size_t operations_per_call_;
  const Resume resume_;
  Keys keys_;
  uint64_t tickets_ = 0;
  uint64_t calls_ = 0;
  std::set<size_t> released_;  // keys whose held operations may be free to go
  bool is_timer_armed_ = false;
  // By ticket number. The limits of in_flight.h bound their total size.
  std::map<uint64_t, std::unique_ptr<Pending>> held_;
  std::shared_ptr<char> alive_ = std::make_shared<char>();
};

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_CLIENT_DISPATCH_WRITE_ORDER_H_
