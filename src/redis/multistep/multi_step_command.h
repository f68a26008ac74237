// Redis commands that the Redis port runs in several steps, each of them other
// commands or a listing, or that wait for all earlier replies: SCAN, SINTER,
// BLPOP, SUBSCRIBE and the like.
//
// Invariant: a connection runs nothing else until its multi-step command ends,
// so its replies stay in order. Other clients do run between the steps, so the
// command is not atomic. docs/redis.md says what each one guarantees.
#ifndef DOVETAIL_SRC_REDIS_MULTISTEP_MULTI_STEP_COMMAND_H_
#define DOVETAIL_SRC_REDIS_MULTISTEP_MULTI_STEP_COMMAND_H_

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "src/redis/backend.h"
#include "src/redis/own_commands.h"
#include "src/redis/pipeline.h"

namespace dovetail::redis {

// One such command while it runs. It outlives the callbacks of its steps.
class MultiStepCommand {
 public:
  // The references must outlive it.
  MultiStepCommand(Words words, const Choices& choices, Watched& watched,
                   Subscriber& subscriber, Pipeline& pipeline,
                   Backend& backend);

  const Words& words() const { return words_; }
  Protocol protocol() const { return protocol_; }
  Backend& backend() { return backend_; }
  Watched& watched() { return watched_; }
  Subscriber& subscriber() { return subscriber_; }
  // Null unless it is blocked.
  std::unique_ptr<Waiters::Place>& place() { return place_; }
  Pipeline& pipeline() { return pipeline_; }
  ConnectionWrites& writes() { return pipeline_.writes(); }
  const std::string& bucket() const { return bucket_; }
  // Of what follows.
  void Select(int database);

  // Runs them side by side. Their answers are in RESP2. The first that is an
  // error ends the multi-step command.
  void Ask(std::vector<Words> commands,
           std::function<void(std::vector<std::string>&)> done);

  // The same, but errors are among the answers.
  void TryAll(std::vector<Words> commands,
              std::function<void(std::vector<std::string>&)> done);

  // The answer is in the client's protocol, and may be an error.
  void AskAsClient(Words command, std::function<void(std::string)> done);
  // The same in RESP2, and `done` is also told if it is not allowed.
  void Try(Words command, const std::function<void(std::string)>& done);
  // Errors: of Split.
  absl::StatusOr<Pieces> Prepare(Words command,
                                 Protocol protocol = Protocol::kResp2);

  struct Keys {
    std::vector<std::string> keys;    // each once
    std::optional<std::string> last;  // if there is more: to go on after
  };
  // About `count`, of the types of Redis, or of the one called `type`. A client
  // of Redis Cluster asks every node, so each shows it those of its own slots.
  void List(const std::string& prefix, const std::optional<std::string>& after,
            size_t count, const std::string& type,
            std::function<void(Keys)> done);

  // Runs `task` after a while. Should the client go before, or the node stop,
  // it ends with `answer`.
  void Pause(absl::Duration pause, std::string answer,
             std::function<void()> task);
  // Whether it pauses or is blocked, with nothing under way; and ends it so.
  bool is_idle() const;
  void Interrupt();
  void NoteClientLeaves() { client_leaves_ = true; }
  bool client_leaves() const { return client_leaves_; }
  bool waits() const { return place_ != nullptr || interrupted_ != nullptr; }

  // It keeps these until its end.
  void Hold(const std::vector<std::string>& keys) {
    bytes_ += replica::BytesOf(keys);
  }
  void End(std::string answer) { answer_ = std::move(answer); }
  void Fail(const absl::Status& why) {
    backend_.WarnOf(why);
    End(AnswerOf(why));
  }
  // Once it has ended.
  std::optional<std::string>& answer() { return answer_; }
  size_t bytes() const { return bytes_; }

 private:
  const Words words_;
  const Protocol protocol_;
  std::string bucket_;
  Watched& watched_;
  Subscriber& subscriber_;
  std::unique_ptr<Waiters::Place> place_;
  Pipeline& pipeline_;
  Backend& backend_;
  bool client_leaves_ = false;
  std::optional<std::string> answer_;
  std::shared_ptr<std::string> interrupted_;  // its answer, during a pause
  size_t bytes_ = 0;                          // of answers that it holds
};

struct MultiStepRow {
  absl::string_view name;
  int arity = 0;  // as in CommandRow
  // Errors: those that it has for the client at once.
  absl::Status (*start)(MultiStepCommand&) = nullptr;
  // A command of the same name does it in a transaction; with this, also if its
  // keys are in one partition.
  bool only_apart = false;
  KeyPlaces keys = {0, 0, 0};  // for COMMAND, if there is no such command
};
// Null if there is none.
const MultiStepRow* FindMultiStepRow(absl::string_view name);
std::vector<const MultiStepRow*> AllMultiStepRows();
// Those of each family.
absl::Span<const MultiStepRow> ScanMultiStepRows();
absl::Span<const MultiStepRow> SetMultiStepRows();
absl::Span<const MultiStepRow> BlockingMultiStepRows();
absl::Span<const MultiStepRow> ChannelMultiStepRows();
absl::Span<const MultiStepRow> SortedSetMultiStepRows();
absl::Span<const MultiStepRow> SortedSetScanMultiStepRows();
absl::Span<const MultiStepRow> HllMultiStepRows();
absl::Span<const MultiStepRow> MoveMultiStepRows();
absl::Span<const MultiStepRow> WaitMultiStepRows();

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_MULTISTEP_MULTI_STEP_COMMAND_H_
