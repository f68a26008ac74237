// The clients of one identity that are blocked at this node, in a line for each
// key.
//
// For each line one question is at the key's home, however long the line is,
// and comes back when there are members (commands/watch_commands.h). It takes
// nothing. Then it is the turn of who has waited longest, who pops as any
// client does; and of the next, until one finds nothing. So nothing is popped
// for a client that has gone, and a push wakes one client and not all.
#ifndef DOVETAIL_SRC_REDIS_STATE_WAITERS_H_
#define DOVETAIL_SRC_REDIS_STATE_WAITERS_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "net/access/command_port.h"

namespace dovetail::redis {

// Different ones. Each costs its home a question a second.
inline constexpr size_t kAwaitedKeysMax = 10'000;

class Waiters : public std::enable_shared_from_this<Waiters> {
 public:
  // As in Backend, but for no connection.
  struct Ways {
    std::function<void(net::CommandPort::Run)> submit;
    std::function<void(absl::Duration, std::function<void()>)> after;
    std::function<absl::Duration()> now;
  };
  // Requires: it is owned by a shared_ptr.
  explicit Waiters(Ways ways) : ways_(std::move(ways)) {}

  struct Question {
    replica::PartitionId partition{};
    net::Allowed<net::CommandCall> call;
  };
  // They must not call back.
  struct Calls {
    // It may try the key of that question. Then it leaves, or says Missed.
    std::function<void(size_t)> on_turn;
    // Its time is over, and it gets no more turns. Never during one.
    std::function<void()> on_timeout;
  };

  // Keeps back the answer to a push, for as long as a copy of it exists.
  using Hold = std::shared_ptr<void>;
  bool IsAwaited(const std::string& bucket, absl::string_view key) const {
    return !LinesOf(bucket, key).empty();
  }
  // After a push: serves who waits for that key, and keeps `hold` meanwhile.
  void Serve(const std::string& bucket, absl::string_view key,
             const Hold& hold);

  // One client's place in its lines, which it leaves when this goes.
  class Place {
   public:
    Place(std::shared_ptr<Waiters> waiters, uint64_t id)
        : waiters_(std::move(waiters)), id_(id) {}
    ~Place() { waiters_->Leave(id_); }
    Place(const Place&) = delete;
    Place& operator=(const Place&) = delete;

    void Missed() { waiters_->Missed(id_); }
    // In its turn it has pushed to `key`, so the holds wait for that line too.
    void Pushed(absl::string_view key) { waiters_->PassHolds(id_, key); }
    bool has_turn() const { return waiters_->waiters_.at(id_).has_turn; }

   private:
    const std::shared_ptr<Waiters> waiters_;
    const uint64_t id_;
  };
  // Errors: a Refusal over the limit.
  absl::StatusOr<std::unique_ptr<Place>> Join(std::vector<Question> questions,
                                              absl::Duration timeout,
                                              Calls calls);

  size_t size() const { return waiters_.size(); }

 private:
  using Name = std::pair<std::string, crdt::Words>;  // bucket and question
  struct Line {
    Question question;
    std::set<uint64_t> waiters = {};
    bool asks = false;  // or pauses before it does
    uint64_t turn = 0;  // whose it is; 0: nobody's
    std::vector<Hold> probing =
        {};  // until it is known whether there are members
    std::vector<Hold> serving = {};  // until it is nobody's turn
  };
  struct Waiter {
    std::vector<Name> lines;
    absl::Duration deadline;
    Calls calls;
    bool has_turn = false;
    bool is_over = false;
  };

  // Sees to it that it asks if anybody in it can have a turn, or goes if it is
  // empty.
  void Keep(const Name& name);
  void OnAnswers(const Name& name, const replica::CommandAnswers& answers);
  std::vector<Name> LinesOf(const std::string& bucket,
                            absl::string_view key) const;
  void OnProbed(const Name& name, const Hold& hold, bool has_members);
  void PassHolds(uint64_t id, absl::string_view key);
  void GiveTurn(const Name& name);
  // 0 if there is none, or the first has its turn in another line.
  uint64_t NextIn(const Line& line) const;
  void Missed(uint64_t id);
  void Leave(uint64_t id);
  void SetTimer();
  void EndOverdue();
  void After(absl::Duration pause, std::function<void(Waiters&)> task);

  const Ways ways_;
  std::map<Name, Line> lines_;
  std::map<uint64_t, Waiter> waiters_;
  uint64_t next_id_ = 1;
  std::set<std::pair<absl::Duration, uint64_t>> deadlines_;
  absl::Duration timer_at_ = absl::InfiniteDuration();
};

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_STATE_WAITERS_H_
