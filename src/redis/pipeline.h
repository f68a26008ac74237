// The commands of one connection on their way, and their answers in order.
//
// Commands on one partition run in order, and those that wait for it go as one
// batch; partitions work side by side. What announces something, as SADD does,
// waits for the earlier writes to other partitions: who finds the member
// finds what it names. The parts of a transaction that announce go last, and
// one by one.
//
// Nobody knows how long an answer will be. So each batch but that of the oldest
// command may answer only a little; a command that needs more is not run, and
// is sent again when it is the oldest.
//
// With receipts a batch is one command or transaction, so that one that is sent
// again is still in order.
#ifndef DOVETAIL_SRC_REDIS_PIPELINE_H_
#define DOVETAIL_SRC_REDIS_PIPELINE_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/inlined_vector.h"
#include "src/redis/backend.h"
#include "src/redis/commands/collection.h"
#include "src/redis/connection_writes.h"
#include "src/redis/open_numbers.h"
#include "src/redis/split.h"

namespace dovetail::redis {

// Of one answer that is put together from pages.
inline constexpr size_t kAnswerBytesMax = 128 << 20;

// What the node does by itself, once all before it is answered, and in a
// transaction all of that. It returns its answer.
struct Deed {
  size_t bytes = 0;
  std::function<std::string()> run;
};

// An answer that is known, or a command.
using Step = std::variant<std::string, Pieces, Deed>;

class Pipeline {
 public:
  // `backend` must outlive it.
  explicit Pipeline(Backend& backend) : backend_(backend) {}

  void Add(Step step);
  // Those of one partition are run and written as one, and all are answered in
  // one array. `guards` ask whether a watched key is unchanged: unless all say
  // so, nothing is run and the answer is nil. They run as one with the
  // commands of their partition, and first. If that is impossible, a
  // transaction that writes is refused, and otherwise they are asked just
  // before.
  void AddTransaction(std::vector<Step> steps, std::vector<Pieces> guards,
                      Protocol protocol);
  // Its answer goes to `done`, and not to the client. Requires: not
  // Across::kEach.
  void Ask(Pieces pieces, std::function<void(std::string)> done);

  // Holds back the answer that was added last, until the clients that are
  // blocked on the keys of that command have been served.
  void ServeBlockedFirst(const std::string& bucket, const Words& command);
  // From now on nothing calls the backend.
  void Close() { alive_.reset(); }

  // Sends what may go. `unsent`: bytes of answers that the client has not
  // taken.
  void Send(size_t unsent);
  // Appends the answers whose turn it is.
  void TakeAnswers(std::string& out);

  // No command is without its answer.
  bool idle() const { return open_.empty(); }
  bool has_writes() const {
    return !awaited_.empty() || guarded_ || deeds_ > 0;
  }
  // No command is open, and all answers are taken.
  bool empty() const { return idle() && order_.empty(); }
  // What was taken of the answers ends with a whole one.
  bool is_between_answers() const {
    return order_.empty() || !order_.front()->within;
  }
  // No more is to be added for now.
  bool IsFull(size_t unsent) const;
  size_t bytes() const {
    return command_bytes_ + answer_bytes_ + writes_.bytes();
  }
  ConnectionWrites& writes() { return writes_; }

 private:
  // The place of one answer.
  struct Slot {
    std::string text;
    size_t missing = 0;  // pieces
    Across across = Across::kRefused;
    bool within = false;       // an array that an earlier slot has begun
    bool mute = false;         // of a transaction that was not run
    bool held = false;         // while blocked clients are served
    bool part_failed = false;  // in the head of a transaction
    int64_t sum = 0;           // or the items of its pages
    std::function<void(std::string)> done;
    std::unique_ptr<Deed> deed;
    uint64_t deed_after = 0;     // all units below this number
    std::shared_ptr<Slot> head;  // of its transaction
  };
  struct Command {
    net::Allowed<net::CommandCall> call;
    std::shared_ptr<Slot> slot;
    std::shared_ptr<const net::Allowed<net::CommandCall>> with_receipt =
        nullptr;
  };
  // What is run together or not at all.
  struct Unit {
    uint64_t number = 0;  // in the order in which they were added
    replica::PartitionId partition{};
    Protocol protocol = Protocol::kResp2;
    absl::InlinedVector<Command, 1> commands;
    size_t bytes = 0;
    bool transaction = false;
    bool announces = false;
    bool is_awaited = false;  // by what announces
    uint64_t follows = 0;     // the last earlier write to another partition
    bool needs_room = false;
    int refusals = 0;
    bool goes_on = false;  // it asks for a further page
    // With receipts, or if it goes on: until when it is sent again.
    std::optional<absl::Duration> repeated_until;
    bool in_doubt = false;
    absl::Duration queued;
  };
  // Of one partition. The first `sent` are in flight.
  struct Line {
    std::list<Unit> units;  // mostly one, for which a deque is dear
    size_t sent = 0;
  };

  // A transaction that waits for its guards. Nothing is added meanwhile.
  struct Guarded {
    std::shared_ptr<Slot> head;  // of its answer
    Protocol protocol = Protocol::kResp2;
    std::vector<Unit> parts;
  };

  // Transactions.
  std::vector<Unit> PartsOf(std::vector<Step> steps);
  void QueueParts(std::vector<Unit> parts, const std::shared_ptr<Slot>& head);
  // Units for them, which share a slot. The remaining parts run if all say
  // "unchanged".
  std::vector<Unit> UnitsOfGuards(std::vector<Pieces> guards);
  void RunFirstPart(std::vector<Pieces> guards);
  void RunOtherParts();
  void GiveUpGuarded(std::string answer);

  // Whether it was done.
  bool TryDeed(Slot& slot);
  std::shared_ptr<Slot> NewSlot(const Pieces& pieces);
  // A unit for each piece.
  absl::InlinedVector<Unit, 1> UnitsOf(Step&& step);
  static Unit UnitOf(const Pieces& pieces, Piece piece,
                     std::shared_ptr<Slot> slot);
  void Queue(Unit&& unit);
  bool MayGo(const Unit& unit) const;
  // nullopt: its first unit has to wait.
  std::optional<net::CommandPort::Run> BatchOf(Line& line);
  // Before it is first sent.
  void AddReceipts(Unit& unit);
  void OnAnswers(replica::PartitionId partition, replica::CommandReply reply);
  // Whether `answers` stand, or the first unit is to be sent again.
  bool AreFinal(Unit& first, const replica::CommandAnswers& answers);
  // Whether the unit is to be sent again after a pause.
  bool TriesAgain(Unit& unit, const absl::Status& refusal);
  bool OutlastsFailure(Unit& unit, const replica::CommandAnswers& answers);
  void Pause(absl::Duration pause);
  // If not, it pauses.
  bool Admits(net::Usage usage);
  // The whole answer, or nullopt: `unit` now asks for the next page.
  std::optional<std::string> Gather(Unit& unit, Page page);
  void Fill(Slot& slot, std::string answer);
  // Acts on the final answer to `command`, and returns it in RESP.
  std::string Conclude(const Command& command,
                       absl::StatusOr<std::string> answer, Waiters::Hold& hold);
  // Creates `hold` on `slot` if it is null and needed.
  void ServeBlocked(const std::string& bucket, const Words& command,
                    const std::shared_ptr<Slot>& slot, Waiters::Hold& hold);

  Backend& backend_;
  ConnectionWrites writes_;
  std::deque<std::shared_ptr<Slot>> order_;
  absl::flat_hash_map<replica::PartitionId, Line> lines_;
  std::vector<replica::PartitionId> ready_;  // with units, and none in flight
  uint64_t next_number_ = 1;
  uint64_t next_receipt_ = 1;
  uint64_t sender_ = 0;  // of receipts; drawn with the first
  OpenNumbers open_;
  OpenNumbers awaited_;
  // The last write, and the last one before it to another partition.
  struct {
    replica::PartitionId partition{};
    uint64_t number = 0;
    uint64_t follows = 0;
  } last_write_;
  size_t deeds_ = 0;
  std::shared_ptr<char> alive_ = std::make_shared<char>();
  std::optional<Guarded> guarded_;
  size_t batches_ = 0;  // in flight
  bool paused_ = false;
  size_t command_bytes_ = 0;
  size_t answer_bytes_ = 0;
};

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_PIPELINE_H_
