#include "tests/homes/run.h"

#include <algorithm>
#include <functional>
#include <numeric>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "tests/homes/judge.h"
#include "tests/homes/queues.h"
#include "tests/homes/world.h"
#include "tests/sim/hooks.h"

namespace dovetail::homes {
namespace {

enum class Kind : uint8_t { kSloppy, kStrict, kCut };
constexpr const char* kKindNames[] = {"sloppy", "strict", "cut"};

constexpr size_t kClients = 5;
constexpr size_t kFaults = 6;
constexpr const char* kCounters[] = {"n1", "n2"};
// After a fault, until the cluster can take the next as the only one: summaries
// have gone round, and logs are synced.
constexpr absl::Duration kRecovery = absl::Seconds(4);
// For a node that runs: the timeout, and the way back of each hop.
constexpr absl::Duration kAnswerWithin = absl::Seconds(30);

Owners DrawOwners(replica::SplitMix& random, size_t nodes) {
  Owners owners(2, std::vector<size_t>(nodes));
  for (std::vector<size_t>& row : owners) {
    std::iota(row.begin(), row.end(), 0);
    random.DrawToFront(row, nodes);
    row.resize(3);
  }
  return owners;
}

World::Setup DrawSetup(uint64_t seed, Kind kind, const Choices& choices) {
  replica::SplitMix random(~seed);
  World::Setup setup;
  setup.seed = seed;
  setup.nodes = 3 + random.Below(4);
  setup.owners = DrawOwners(random, setup.nodes);
  setup.strict = kind == Kind::kStrict;
  setup.mishaps = random.Below(3) == 0 ? 0 : random.Below(60);
  setup.trace = choices.trace;
  setup.small_trees = choices.queues;
  return setup;
}

class Run {
 public:
  Run(uint64_t seed, const Choices& choices)
      : kind_(static_cast<Kind>(seed % 3)),
        hooks_(seed, /*buggify=*/kind_ != Kind::kSloppy && seed % 4 == 0,
               choices.mutant),
        world_(DrawSetup(seed, kind_, choices)),
        judge_(kind_ != Kind::kCut),
        frail_(Below(world_.size())) {
    if (choices.queues) queues_.emplace(world_, judge_, kind_ != Kind::kCut);
  }

  Verdict Play();

 private:
  using Undo = std::function<void()>;

  size_t Below(size_t n) { return world_.random().Below(n); }
  std::vector<crdt::Words> DrawCommands();
  void SendNext();
  void SendOne();
  void Send(size_t node, replica::CommandBatch batch,
            std::function<void()> done);
  size_t DrawVictim();
  Undo Die(size_t node);
  Undo Cut(size_t node, size_t peers, bool both_ways);
  Undo BeginFault();
  void PlayFaults();
  void LookAtEnd();

  const Kind kind_;
  hooks::Run hooks_;
  World world_;
  Judge judge_;
  std::optional<Queues> queues_;
  // The one machine that loses power where faults come at once: what two owners
  // lose together is not promised.
  const size_t frail_;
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
  if (queues_) return queues_->SendOne(node);
  replica::CommandBatch batch;
  batch.commands = DrawCommands();
  batch.transaction = Below(4) == 0 || batch.commands.back()[0] == "scard";
  Send(node, std::move(batch), [] {});
}

// Mostly one that is a home, or soon will be.
size_t Run::DrawVictim() {
  return world_.owners()[Below(2)][Below(2) * Below(3)];
}

Run::Undo Run::Die(size_t node) {
  if (!world_.runs(node)) return [] {};
  if (Below(2) == 0) {  // in the middle of much that only some have heard
    world_.Fade(node);
    for (size_t i = 0; i < 30; ++i) {
      SendOne();
      world_.RunFor(world_.Between(0, 2));
    }
  }
  world_.Kill(node, (kind_ == Kind::kSloppy || node == frail_) && Below(3) > 0);
  return [this, node] { world_.Start(node); };
}

// From so many of the others.
Run::Undo Run::Cut(size_t node, size_t peers, bool both_ways) {
  std::vector<std::pair<size_t, size_t>> links;
  const size_t first = Below(world_.size() - 1);
  const bool outwards = Below(2) == 0;
  for (size_t i = 0; i < peers; ++i) {
    const size_t peer =
        (node + 1 + (first + i) % (world_.size() - 1)) % world_.size();
    if (outwards || both_ways) links.emplace_back(node, peer);
    if (!outwards || both_ways) links.emplace_back(peer, node);
  }
  for (const auto& [from, to] : links) world_.Break(from, to);
  return [this, links] {
    for (const auto& [from, to] : links) world_.Mend(from, to);
  };
}

Run::Undo Run::BeginFault() {
  const size_t node = DrawVictim();
  switch (Below(kind_ == Kind::kSloppy ? 6 : 9)) {
    case 0:
    case 1:
      return Die(node);
    case 2:
      world_.Pause(node);
      return [this, node] { world_.Resume(node); };
    case 3:
      return Cut(node, 1, Below(2) == 0);
    case 4:
      world_.disk(node).FailCommit(
          1 + Below(5), absl::ResourceExhaustedError("the disk is full"));
      return [] {};
    case 5:
      if (world_.moves()) return [] {};
      world_.ChangeRing(DrawOwners(world_.random(), world_.size()));
      for (size_t i = 0; i < 100; ++i) {
        world_.After(world_.Between(0, 1'500), [this] { SendOne(); });
      }
      return [] {};
    case 6:
      return Die(frail_);
    default:
      return Cut(node, world_.size() - 1, Below(2) == 0);
  }
}

void Run::PlayFaults() {
  const bool alone = kind_ == Kind::kSloppy;
  for (size_t i = 0; i < (alone ? kFaults / 2 : kFaults * 2); ++i) {
    const absl::Duration lasts = world_.Between(0, Below(3) == 0 ? 300 : 3'500);
    world_.After(lasts, BeginFault());
    world_.RunFor(alone ? lasts + kRecovery : world_.Between(0, 2'500));
  }
  world_.RunFor(absl::Seconds(4));
  sends_ = false;
  hooks_.SetBuggify(false);
  world_.EndMishaps();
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
  if (!queues_) return;
  queues_->LookAtEnd();
  verdict_.answered += queues_->answered();
  verdict_.failed += queues_->sent() - queues_->answered();
}

Verdict Run::Play() {
  for (size_t i = 0; i < kClients; ++i) SendNext();
  world_.RunFor(kind_ == Kind::kSloppy ? kRecovery : absl::Seconds(2));
  PlayFaults();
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
