#include "tests/sim/workloads/commands.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "crdt/text.h"
#include "tests/sim/workloads/redis_judge.h"

namespace dovetail::sim {
namespace {

constexpr const char* kCounters[] = {"n1", "n2"};

class CommandWorkload final : public Workload {
 public:
  explicit CommandWorkload(Driver& world) : world_(world) {}
  void SendOne(size_t node) override;
  void Finish() override;

 private:
  size_t Below(size_t n) { return world_.random().Below(n); }
  std::vector<crdt::Words> DrawCommands();
  void Send(size_t node, replica::CommandBatch batch);
  bool AwaitAnswers() {
    return world_.RunUntil([this] { return open_ == 0; }, absl::Seconds(30));
  }

  Driver& world_;
  Judge judge_{world_};
  size_t open_ = 0;
  uint64_t next_name_ = 1;
  absl::Status failure_;
};

std::vector<crdt::Words> CommandWorkload::DrawCommands() {
  const std::string counter = kCounters[Below(2)];
  const int64_t round = world_.now() / absl::Milliseconds(300);
  const std::string lock = absl::StrCat(
      "lock", round - static_cast<int64_t>(Below(2) == 0 ? 0 : Below(8)));
  const std::string name = absl::StrCat("v", next_name_++);
  switch (Below(12)) {
    case 0:
      return {{"set", lock, name, "nx"}};
    case 1:
      return {{"get", lock}};
    case 2:
      return {{"sadd", "jobs", name}};
    case 3:
      return {{"spop", "jobs"}};
    case 7:
    case 8:
    case 9:
      return {{"sadd", "all", name}, {"scard", "all"}};
    case 4:
    case 5:
      return {{"get", counter}};
    case 6:
      return {{"incr", counter}, {"get", counter}, {"incr", counter}};
    default:
      return {{"incr", counter}};
  }
}

void CommandWorkload::Send(size_t node, replica::CommandBatch batch) {
  std::vector<std::function<void(const Judge::Heard&)>> hearers;
  hearers.reserve(batch.commands.size());
  for (const crdt::Words& words : batch.commands) {
    hearers.push_back(judge_.Begin(words));
  }
  const std::string asked = absl::StrCat(
      "at ", node, ", sent at ", absl::ToDoubleSeconds(world_.now()), ": ",
      absl::StrJoin(batch.commands.front(), " "));
  ++open_;
  world_.Send(
      node, std::move(batch),
      [this, hearers,
       asked](const std::optional<replica::CommandAnswers>& answers) {
        --open_;
        for (size_t i = 0; i < hearers.size(); ++i) {
          if (!answers) hearers[i](std::nullopt);
          if (!answers || i >= answers->size()) continue;
          const absl::StatusOr<std::string>& answer = (*answers)[i];
          world_.Trace(absl::StrCat(asked, " -> ",
                                    answer.ok() ? absl::CEscape(*answer)
                                                : answer.status().ToString()));
          failure_.Update(answer.status());
          hearers[i](answer);
        }
      });
}

void CommandWorkload::SendOne(size_t node) {
  replica::CommandBatch batch;
  batch.commands = DrawCommands();
  batch.transaction = Below(4) == 0 || batch.commands.back()[0] == "scard";
  Send(node, std::move(batch));
}

void CommandWorkload::Finish() {
  if (!AwaitAnswers()) return world_.Violate("a command is never answered");
  failure_ = absl::OkStatus();
  for (size_t node = 0; node < world_.size(); ++node) {
    for (const char* counter : kCounters)
      Send(node, {.bucket = "", .commands = {{"incr", counter}}});
    if (!AwaitAnswers() || !failure_.ok())
      return world_.Violate("commands fail after the last fault: " +
                            failure_.ToString());
  }
  for (const char* counter : kCounters) {
    ++open_;
    world_.Send(
        0, {.bucket = "", .commands = {{"get", counter}}},
        [this, counter](const std::optional<replica::CommandAnswers>& answers) {
          --open_;
          judge_.LookAtCounter(counter, answers->front().value());
        });
  }
  if (!AwaitAnswers()) world_.Violate("a command is never answered");
}

}  // namespace

std::unique_ptr<Workload> NewCommandWorkload(Driver& world) {
  return std::make_unique<CommandWorkload>(world);
}

}  // namespace dovetail::sim
