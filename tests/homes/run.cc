#include "tests/homes/run.h"

#include <functional>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "tests/homes/devices.h"
#include "tests/homes/faults.h"
#include "tests/homes/judge.h"
#include "tests/homes/queues.h"
#include "tests/homes/world.h"
#include "tests/sim/hooks.h"

namespace dovetail::homes {
namespace {

constexpr size_t kClients = 5;
constexpr const char* kCounters[] = {"n1", "n2"};
// For a node that runs: the timeout, and the way back of each hop.
constexpr absl::Duration kAnswerWithin = absl::Seconds(30);

World::Setup SetupOf(uint64_t seed, Kind kind, const Choices& choices) {
  World::Setup setup = DrawSetup(seed, kind);
  setup.trace = choices.trace;
  setup.small_trees = choices.queues;
  setup.folds = choices.devices;
  return setup;
}

class Run {
 public:
  Run(uint64_t seed, const Choices& choices)
      : kind_(KindOf(seed)),
        hooks_(seed, /*buggify=*/kind_ != Kind::kSloppy && seed % 4 == 0,
               choices.mutant),
        world_(SetupOf(seed, kind_, choices)),
        judge_(kind_ != Kind::kCut),
        faults_(world_, kind_, [this] { SendOne(); }) {
    if (choices.queues) queues_.emplace(world_, judge_, kind_ != Kind::kCut);
    if (choices.devices) devices_.emplace(world_, judge_);
  }

  Verdict Play();

 private:
  size_t Below(size_t n) { return world_.random().Below(n); }
  std::vector<crdt::Words> DrawCommands();
  void SendNext();
  void SendOne();
  void Send(size_t node, replica::CommandBatch batch,
            std::function<void()> done);
  void LookAtEnd();

  const Kind kind_;
  hooks::Run hooks_;
  World world_;
  Judge judge_;
  std::optional<Queues> queues_;
  std::optional<Devices> devices_;
  Faults faults_;
  bool sends_ = true;
  size_t open_ = 0;
  uint64_t next_name_ = 1;
  Verdict verdict_;
};

std::vector<crdt::Words> Run::DrawCommands() {
  const std::string counter = kCounters[Below(2)];
  const int64_t round = world_.now() / absl::Milliseconds(300);
  const std::string lock =
      absl::StrCat("lock", round - static_cast<int64_t>(Below(2) * Below(8)));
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

void Run::Send(size_t node, replica::CommandBatch batch,
               std::function<void()> done) {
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
      [this, hearers, asked, done = std::move(done)](
          const std::optional<replica::CommandAnswers>& answers) {
        --open_;
        for (size_t i = 0; i < hearers.size(); ++i) {
          if (!answers) hearers[i](std::nullopt);
          if (!answers || i >= answers->size()) continue;
          const absl::StatusOr<std::string>& answer = (*answers)[i];
          world_.Trace(absl::StrCat(asked, " -> ",
                                    answer.ok() ? absl::CEscape(*answer)
                                                : answer.status().ToString()));
          ++(answer.ok() ? verdict_.answered : verdict_.failed);
          hearers[i](answer);
        }
        done();
      });
}

// Clients do not wait for answers: some would else all wait for one node.
void Run::SendNext() {
  if (!sends_) return;
  world_.After(world_.Between(0, Below(30) == 0 ? 900 : 120),
               [this] { SendNext(); });
  SendOne();
}

void Run::SendOne() {
  const size_t node = Below(world_.size());
  if (!world_.runs(node)) return;
  if (devices_ && Below(6) == 0) return devices_->SendOne(node);
  if (queues_) return queues_->SendOne(node);
  replica::CommandBatch batch;
  batch.commands = DrawCommands();
  batch.transaction = Below(4) == 0 || batch.commands.back()[0] == "scard";
  Send(node, std::move(batch), [] {});
}

void Run::LookAtEnd() {
  world_.RunFor(kAnswerWithin);
  if (open_ > 0) return judge_.Fail("a command is never answered");
  const uint64_t failed = verdict_.failed;
  for (size_t node = 0; node < world_.size(); ++node) {
    for (const char* counter : kCounters) {
      Send(node, {.bucket = "", .commands = {{"incr", counter}}}, [] {});
      world_.RunFor(absl::Milliseconds(700));
    }
  }
  world_.RunFor(kRecovery);
  if (open_ > 0 || verdict_.failed > failed) {
    return judge_.Fail("commands fail long after the last fault");
  }
  for (const char* counter : kCounters) {
    world_.Send(
        0, {.bucket = "", .commands = {{"get", counter}}},
        [this, counter](const std::optional<replica::CommandAnswers>& answers) {
          judge_.LookAtCounter(counter, answers->front().value());
        });
  }
  world_.RunFor(kRecovery);
  std::string differences = world_.Differences();
  for (int i = 0; i < 10 && !differences.empty(); ++i) {
    world_.RunFor(kAnswerWithin);
    differences = world_.Differences();
  }
  if (!differences.empty()) return judge_.Fail(differences);
  if (devices_) devices_->CheckTotals();
  if (!queues_) return;
  queues_->LookAtEnd();
  verdict_.answered += queues_->answered();
  verdict_.failed += queues_->sent() - queues_->answered();
}

Verdict Run::Play() {
  for (size_t i = 0; i < kClients; ++i) SendNext();
  world_.RunFor(kind_ == Kind::kSloppy ? kRecovery : absl::Seconds(2));
  faults_.Play();
  if (!faults_.finding().empty()) judge_.Fail(faults_.finding());
  sends_ = false;
  hooks_.SetBuggify(false);
  if (judge_.finding().empty()) LookAtEnd();
  verdict_.kind = kKindNames[static_cast<size_t>(kind_)];
  verdict_.finding = judge_.finding();
  return verdict_;
}

}  // namespace

Verdict RunSeed(uint64_t seed, const Choices& choices) {
  return Run(seed, choices).Play();
}

}  // namespace dovetail::homes
