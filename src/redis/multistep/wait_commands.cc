// WAIT: the homes of all partitions that the connection has written to are
// asked how many other owners have these writes, again and again until it is
// enough.
#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "crdt/check.h"
#include "crdt/types/string_value.h"
#include "src/redis/commands/call.h"
#include "src/redis/commands/tag_beside.h"
#include "src/redis/commands/watch_commands.h"
#include "src/redis/multistep/multi_step_command.h"

namespace dovetail::redis {
namespace {

constexpr absl::Duration kAskAgainMin = absl::Microseconds(500);
constexpr absl::Duration kAskAgainMax = absl::Milliseconds(250);

struct Wait {
  int64_t wanted = 0;
  absl::Duration deadline;
  absl::Duration pause = kAskAgainMin;
  size_t unanswered = 0;
};

uint32_t FewestCopies(MultiStepCommand& multi) {
  uint32_t fewest = multi.backend().facts().replicas - 1;
  for (const ConnectionWrites::Entry& entry : multi.writes().entries()) {
    fewest = std::min<uint32_t>(fewest, entry.copies);
  }
  return fewest;
}

void AskHomes(MultiStepCommand& multi, const std::shared_ptr<Wait>& wait);

void EndRound(MultiStepCommand& multi, const std::shared_ptr<Wait>& wait) {
  if (--wait->unanswered > 0) return;
  // No more can be said of writes that a home has lacked.
  if (multi.writes().TakeGivenUp()) return multi.End(Count(0));
  const uint32_t copies = FewestCopies(multi);
  const absl::Duration left = wait->deadline - multi.backend().facts().uptime;
  if (copies >= wait->wanted || left <= absl::ZeroDuration()) {
    return multi.End(Count(copies));
  }
  multi.Pause(std::min(left, wait->pause), Count(copies),
              [&multi, wait] { AskHomes(multi, wait); });
  wait->pause = std::min(2 * wait->pause, kAskAgainMax);
}

// It is about the connection's own writes, and so needs no right.
Pieces QuestionTo(replica::PartitionId partition, uint32_t partitions,
                  MultiStepCommand& multi) {
  Pieces question{FindCommand(kCountCopies), Protocol::kResp2, {}};
  const Words words = {std::string(kCountCopies), TagIn(partition, partitions)};
  question.each.push_back(
      {partition, multi.backend()
                      .gate()
                      .Pass({multi.bucket(), words, 0}, Commands())
                      .value()});
  return question;
}

// A home that does not answer has counted no more than before.
void AskHomes(MultiStepCommand& multi, const std::shared_ptr<Wait>& wait) {
  const Facts facts = multi.backend().facts();
  const int64_t enough = std::min<int64_t>(wait->wanted, facts.replicas - 1);
  std::optional<replica::PartitionId> asked;
  wait->unanswered = 1;
  for (const ConnectionWrites::Entry& entry : multi.writes().entries()) {
    if (entry.copies >= enough || entry.partition == asked) continue;
    asked = entry.partition;
    ++wait->unanswered;
    multi.pipeline().Ask(
        QuestionTo(entry.partition, facts.partitions, multi),
        [&multi, wait, partition = entry.partition](const std::string& answer) {
          if (!IsError(answer)) {
            multi.writes().SetCopies(partition,
                                     static_cast<uint16_t>(NumberIn(answer)));
          }
          EndRound(multi, wait);
        });
  }
  EndRound(multi, wait);
}

absl::Status BeginWait(MultiStepCommand& multi) {
  const Words& words = multi.words();
  DOVETAIL_ASSIGN_OR_RETURN(const int64_t wanted, ParseInteger(words[1]));
  const std::optional<int64_t> ms = crdt::IntegerOf(words[2]);
  if (!ms) return Refusal("ERR timeout is not an integer or out of range");
  if (*ms < 0) return Refusal("ERR timeout is negative");
  const absl::Duration deadline =
      *ms == 0 ? absl::InfiniteDuration()
               : multi.backend().facts().uptime + absl::Milliseconds(*ms);
  AskHomes(multi, std::make_shared<Wait>(Wait{wanted, deadline}));
  return absl::OkStatus();
}

constexpr MultiStepRow kWaitRows[] = {{"wait", 3, BeginWait}};

}  // namespace

absl::Span<const MultiStepRow> WaitMultiStepRows() { return kWaitRows; }

}  // namespace dovetail::redis
