#include "src/redis/state/waiters.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "src/redis/commands/call.h"
#include "src/redis/commands/watch_commands.h"

namespace dovetail::redis {
namespace {

// After a question that has failed. Who waits is not told: it waits on.
constexpr absl::Duration kAskAgainAfter = absl::Milliseconds(250);
// Timers cannot be taken back, so none is set for longer.
constexpr absl::Duration kTimerMax = absl::Seconds(1);

}  // namespace

void Waiters::After(absl::Duration pause, std::function<void(Waiters&)> task) {
  ways_.after(pause, [weak = weak_from_this(), task = std::move(task)] {
    if (const auto self = weak.lock()) task(*self);
  });
}

absl::StatusOr<std::unique_ptr<Waiters::Place>> Waiters::Join(
    std::vector<Question> questions, absl::Duration timeout, Calls calls) {
  Waiter waiter{{}, ways_.now() + timeout, std::move(calls)};
  size_t lines = lines_.size();
  for (const Question& question : questions) {
    waiter.lines.emplace_back(question.call->bucket, question.call->words);
    lines += lines_.contains(waiter.lines.back()) ? 0 : 1;
  }
  if (lines > kAwaitedKeysMax) {
    return Refusal(absl::StrCat(
        "ERR clients are blocked on too many keys on this node; the limit is ",
        kAwaitedKeysMax, " (kAwaitedKeysMax)"));
  }
  const uint64_t id = next_id_++;
  deadlines_.emplace(waiter.deadline, id);
  const std::vector<Name>& names =
      waiters_.emplace(id, std::move(waiter)).first->second.lines;
  for (size_t i = 0; i < names.size(); ++i) {
    lines_.try_emplace(names[i], Line{std::move(questions[i])})
        .first->second.waiters.insert(id);
    Keep(names[i]);
  }
  SetTimer();
  return std::make_unique<Place>(shared_from_this(), id);
}

uint64_t Waiters::NextIn(const Line& line) const {
  for (const uint64_t id : line.waiters) {
    const Waiter& waiter = waiters_.at(id);
    if (waiter.has_turn) return 0;
    if (!waiter.is_over) return id;
  }
  return 0;
}

void Waiters::Keep(const Name& name) {
  const auto found = lines_.find(name);
  if (found == lines_.end()) return;
  Line& line = found->second;
  if (line.turn == 0) line.serving.clear();
  if (line.asks || line.turn != 0) return;
  if (line.waiters.empty()) return void(lines_.erase(found));
  if (NextIn(line) == 0) return;
  line.asks = true;
  net::CommandPort::Run run;
  run.partition = line.question.partition;
  run.commands.push_back(line.question.call);
  run.waits = true;
  run.done = [weak = weak_from_this(),
              name](const replica::CommandReply& reply) {
    if (const auto self = weak.lock()) self->OnAnswers(name, reply.answers);
  };
  ways_.submit(std::move(run));
}

void Waiters::OnAnswers(const Name& name,
                        const replica::CommandAnswers& answers) {
  if (answers.empty() || !answers.front().ok() || IsError(*answers.front())) {
    return After(kAskAgainAfter, [name](Waiters& self) {
      self.lines_.at(name).asks = false;
      self.Keep(name);
    });
  }
  lines_.at(name).asks = false;
  if (lines_.at(name).turn != 0) return;
  NumberIn(*answers.front()) > 0 ? GiveTurn(name) : Keep(name);
}

std::vector<Waiters::Name> Waiters::LinesOf(const std::string& bucket,
                                            absl::string_view key) const {
  std::vector<Name> names;
  for (auto it = lines_.lower_bound(
           {bucket, {std::string(kAwaitMembers), std::string(key)}});
       it != lines_.end() && it->first.first == bucket &&
       it->first.second[1] == key;
       ++it) {
    if (!it->second.waiters.empty()) names.push_back(it->first);
  }
  return names;
}

void Waiters::Serve(const std::string& bucket, absl::string_view key,
                    const Hold& hold) {
  for (const Name& name : LinesOf(bucket, key)) {
    Line& line = lines_.at(name);
    if (std::ranges::count(line.probing, hold) > 0) continue;
    line.probing.push_back(hold);
    net::CommandPort::Run run;
    run.partition = line.question.partition;
    // The question waits for members only if it is alone in its batch.
    run.commands = {line.question.call, line.question.call};
    run.done = [weak = weak_from_this(), name, held = std::weak_ptr(hold)](
                   const replica::CommandReply& reply) {
      const auto self = weak.lock();
      if (self == nullptr) return;
      self->OnProbed(name, held.lock(),
                     !reply.answers.empty() &&
                         reply.answers.front().value_or("") == Count(1));
    };
    ways_.submit(std::move(run));
  }
}

void Waiters::OnProbed(const Name& name, const Hold& hold, bool has_members) {
  const auto found = lines_.find(name);
  if (found == lines_.end()) return;
  Line& line = found->second;
  if (std::erase(line.probing, hold) > 0) line.serving.push_back(hold);
  has_members&& line.turn == 0 ? GiveTurn(name) : Keep(name);
}

void Waiters::PassHolds(uint64_t id, absl::string_view key) {
  for (const Name& name : waiters_.at(id).lines) {
    const Line& line = lines_.at(name);
    if (line.turn != id) continue;
    std::vector<Hold> holds = line.probing;
    holds.insert(holds.end(), line.serving.begin(), line.serving.end());
    for (const Hold& hold : holds) Serve(name.first, key, hold);
  }
}

void Waiters::GiveTurn(const Name& name) {
  Line& line = lines_.at(name);
  line.turn = NextIn(line);
  if (line.turn == 0) return Keep(name);
  Waiter& waiter = waiters_.at(line.turn);
  waiter.has_turn = true;
  const auto place = std::ranges::find(waiter.lines, name);
  waiter.calls.on_turn(static_cast<size_t>(place - waiter.lines.begin()));
}

void Waiters::Missed(uint64_t id) {
  Waiter& waiter = waiters_.at(id);
  waiter.has_turn = false;
  for (const Name& name : waiter.lines) {
    if (Line& line = lines_.at(name); line.turn == id) line.turn = 0;
    Keep(name);
  }
  if (waiter.is_over) waiter.calls.on_timeout();
}

void Waiters::Leave(uint64_t id) {
  const Waiter waiter = std::move(waiters_.extract(id).mapped());
  deadlines_.erase({waiter.deadline, id});
  for (const Name& name : waiter.lines) lines_.at(name).waiters.erase(id);
  for (const Name& name : waiter.lines) {
    const auto line = lines_.find(name);  // it may have named a key twice
    line != lines_.end() && line->second.turn == id ? GiveTurn(name)
                                                    : Keep(name);
  }
}

void Waiters::SetTimer() {
  if (deadlines_.empty()) return;
  const absl::Duration now = ways_.now();
  const absl::Duration at =
      std::min(deadlines_.begin()->first, now + kTimerMax);
  if (at >= timer_at_) return;
  timer_at_ = at;
  After(at - now, [at](Waiters& self) {
    if (self.timer_at_ == at) self.EndOverdue();
  });
}

void Waiters::EndOverdue() {
  timer_at_ = absl::InfiniteDuration();
  while (!deadlines_.empty() && deadlines_.begin()->first <= ways_.now()) {
    Waiter& waiter =
        waiters_.at(deadlines_.extract(deadlines_.begin()).value().second);
    waiter.is_over = true;
    if (!waiter.has_turn) waiter.calls.on_timeout();
  }
  SetTimer();
}

}  // namespace dovetail::redis
