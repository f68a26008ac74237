#include "src/redis/pipeline.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "replica/maybe.h"
#include "replica/retry_after.h"
#include "src/redis/commands/receipts.h"

namespace dovetail::redis {
namespace {

// Beyond one of them the connection is not read from. Clients write a pipeline
// to its end before they read, so much may stay unread.
constexpr size_t kOpenUnitsMax = 1'024;
constexpr size_t kOpenBytesMax = 16 << 20;
constexpr size_t kUnreadBytesMax = 64 << 20;

constexpr size_t kBatchesMax = 256;
constexpr size_t kBatchCommandsMax = 256;
constexpr size_t kBatchBytesMax = 1 << 20;
// Of the answers to a batch that is not the oldest.
constexpr size_t kLittleBytes = 64 << 10;
// What an answer takes beside its text while it waits for its turn.
constexpr size_t kSlotBytes = 128;
constexpr int kRefusalsMax = 2;
// For what may be sent again. Others give up a node that hangs after some
// seconds.
constexpr absl::Duration kFailureLastsMax =
    absl::Seconds(15);  // well within kReceiptLives
constexpr absl::Duration kAfterFailure = absl::Milliseconds(50);
// A blocked client that is throttled, or does not read, delays a push so long.
constexpr absl::Duration kHeldMax = absl::Milliseconds(250);

using replica::RequestKind;

// Errors that Redis would give too, such as WRONGTYPE, are the client's.
absl::StatusCode OutcomeOf(const absl::StatusOr<std::string>& answer) {
  return (answer.ok() ? IsError(*answer) : IsRefusal(answer.status()))
             ? absl::StatusCode::kInvalidArgument
             : replica::OutcomeOf(answer.status());
}

bool Announces(Effect effect) {
  return effect == Effect::kAnnounces || effect == Effect::kMoves ||
         effect == Effect::kAnything;
}

}  // namespace

std::shared_ptr<Pipeline::Slot> Pipeline::NewSlot(const Pieces& pieces) {
  auto slot = std::make_shared<Slot>();
  slot->across = pieces.row->across;
  slot->missing = slot->across == Across::kEach ? 1 : pieces.each.size();
  answer_bytes_ += kSlotBytes;
  return slot;
}

Pipeline::Unit Pipeline::UnitOf(const Pieces& pieces, Piece piece,
                                std::shared_ptr<Slot> slot) {
  Unit unit;
  unit.partition = piece.partition;
  unit.protocol = pieces.protocol;
  unit.bytes = replica::BytesOf(piece.call->words);
  const Effect effect = pieces.row->effect;
  unit.announces = Announces(effect);
  unit.is_awaited = effect != Effect::kReads;
  unit.commands.push_back({std::move(piece.call), std::move(slot)});
  return unit;
}

absl::InlinedVector<Pipeline::Unit, 1> Pipeline::UnitsOf(Step&& step) {
  absl::InlinedVector<Unit, 1> units;
  auto* const pieces = std::get_if<Pieces>(&step);
  if (pieces == nullptr) {
    Slot& slot = *order_.emplace_back(std::make_shared<Slot>());
    if (auto* const deed = std::get_if<Deed>(&step)) {
      ++deeds_;
      command_bytes_ += deed->bytes;
      slot.deed = std::make_unique<Deed>(std::move(*deed));
    } else {
      slot.text = std::get<std::string>(std::move(step));
    }
    answer_bytes_ += kSlotBytes + slot.text.size();
    return units;
  }
  const bool each = pieces->row->across == Across::kEach;
  if (each) Add(ArrayHeader(pieces->each.size()));
  for (Piece& piece : pieces->each) {
    if (each || units.empty()) order_.push_back(NewSlot(*pieces));
    order_.back()->within = each;
    units.push_back(UnitOf(*pieces, std::move(piece), order_.back()));
  }
  return units;
}

void Pipeline::Add(Step step) {
  for (Unit& unit : UnitsOf(std::move(step))) Queue(std::move(unit));
}

void Pipeline::Ask(Pieces pieces, std::function<void(std::string)> done) {
  const std::shared_ptr<Slot> slot = NewSlot(pieces);
  slot->done = std::move(done);
  for (Piece& piece : pieces.each)
    Queue(UnitOf(pieces, std::move(piece), slot));
}

void Pipeline::Queue(Unit&& unit) {
  unit.number = next_number_++;
  unit.queued = backend_.Now();
  open_.Add(unit.number);
  if (unit.is_awaited) {
    awaited_.Add(unit.number);
    unit.follows = unit.partition == last_write_.partition ? last_write_.follows
                                                           : last_write_.number;
    last_write_ = {unit.partition, unit.number, unit.follows};
  }
  command_bytes_ += unit.bytes;
  Line& line = lines_[unit.partition];
  if (line.units.empty()) ready_.push_back(unit.partition);
  line.units.push_back(std::move(unit));
}

bool Pipeline::IsFull(size_t unsent) const {
  return guarded_ || open_.size() >= kOpenUnitsMax ||
         command_bytes_ >= kOpenBytesMax ||
         unsent + answer_bytes_ >= kUnreadBytesMax;
}

bool Pipeline::MayGo(const Unit& unit) const {
  if (unit.number == open_.least()) return true;
  return !unit.needs_room && answer_bytes_ < kUnreadBytesMax &&
         (!unit.announces || awaited_.least() > unit.follows);
}

std::optional<net::CommandPort::Run> Pipeline::BatchOf(Line& line) {
  const Unit& first = line.units.front();
  const auto kind = [](const Unit& unit) {
    return std::tie(unit.commands.front().call->bucket, unit.protocol);
  };
  size_t count = 0;
  size_t bytes = 0;
  for (const Unit& unit : line.units) {
    const bool joins = !backend_.KeepsReceipts() && !first.goes_on &&
                       !first.transaction && !unit.transaction &&
                       kind(unit) == kind(first) && count < kBatchCommandsMax &&
                       bytes + unit.bytes <= kBatchBytesMax;
    if ((count > 0 && !joins) || !MayGo(unit)) break;
    ++count;
    bytes += unit.bytes;
  }
  if (count == 0) return std::nullopt;
  if (!Admits({first.transaction ? std::ssize(first.commands)
                                 : static_cast<int64_t>(count),
               static_cast<int64_t>(bytes)})) {
    return std::nullopt;
  }
  net::CommandPort::Run run;
  run.partition = first.partition;
  run.batch.dialect = static_cast<uint8_t>(first.protocol);
  run.batch.chance = backend_.Draw();
  run.batch.transaction = first.transaction;
  run.batch.first_whole = first.number == open_.least();
  if (!run.batch.first_whole) run.batch.answer_bytes_max = kLittleBytes;
  run.batch.own_writes = writes_.In(first.partition);
  run.commands.reserve(count);
  auto next = line.units.begin();
  for (line.sent = 0; line.sent < count; ++line.sent) {
    Unit& unit = *next++;
    if (backend_.KeepsReceipts() && !unit.repeated_until) AddReceipts(unit);
    for (const Command& command : unit.commands) {
      run.commands.push_back(command.with_receipt ? *command.with_receipt
                                                  : command.call);
    }
  }
  run.done = [this, partition = run.partition](replica::CommandReply reply) {
    OnAnswers(partition, std::move(reply));
  };
  return run;
}

void Pipeline::AddReceipts(Unit& unit) {
  const absl::Duration now = backend_.facts().uptime;
  unit.repeated_until = now + kFailureLastsMax;
  if (!unit.is_awaited) return;  // it only reads
  if (next_receipt_ == 1) sender_ = backend_.Draw();
  const uint64_t number = next_receipt_++;
  for (size_t i = 0; i < unit.commands.size(); ++i) {
    // It changes with the time, so that no receipt is written over just when it
    // expires.
    const std::string sender =
        absl::StrCat(absl::Hex(sender_), ".", now / kFailureLastsMax, ".", i);
    const net::CommandCall& call = *unit.commands[i].call;
    auto allowed = backend_.gate().Pass(
        {call.bucket, WithReceipt(call.words, sender, number), call.needs},
        Commands());
    // If it has lost its right just now it goes as it was allowed, and once.
    if (!allowed.ok()) unit.repeated_until = -absl::InfiniteDuration();
    unit.commands[i].with_receipt =
        std::make_shared<net::Allowed<net::CommandCall>>(
            allowed.ok() ? *std::move(allowed) : unit.commands[i].call);
  }
}

void Pipeline::Send(size_t unsent) {
  if (unsent >= kUnreadBytesMax) return;
  std::vector<net::CommandPort::Run> runs;
  std::erase_if(ready_, [&](replica::PartitionId partition) {
    if (paused_) return false;
    Line& line = lines_.at(partition);
    const bool oldest = line.units.front().number == open_.least();
    std::optional<net::CommandPort::Run> run =
        batches_ < kBatchesMax || oldest ? BatchOf(line) : std::nullopt;
    if (!run) return false;
    ++batches_;
    runs.reserve(std::min(ready_.size(), kBatchesMax));
    runs.push_back(*std::move(run));
    return true;
  });
  if (!runs.empty()) backend_.Submit(std::move(runs));
}

void Pipeline::Pause(absl::Duration pause) {
  if (std::exchange(paused_, true)) return;
  backend_.After(pause, [this] { paused_ = false; });
}

bool Pipeline::Admits(net::Usage usage) {
  const absl::Status admitted = backend_.Admit(usage);
  if (!admitted.ok())
    Pause(replica::RetryAfterOf(admitted).value_or(absl::Seconds(1)));
  return admitted.ok();
}

bool Pipeline::TriesAgain(Unit& unit, const absl::Status& refusal) {
  const std::optional<absl::Duration> pause = replica::RetryAfterOf(refusal);
  if (!pause || replica::MayHaveTakenEffect(refusal) ||
      unit.refusals++ == kRefusalsMax) {
    return false;
  }
  Pause(*pause);
  return true;
}

bool Pipeline::OutlastsFailure(Unit& unit,
                               const replica::CommandAnswers& answers) {
  if (!unit.repeated_until) return false;
  const absl::Status& status = answers.front().status();
  unit.in_doubt = unit.in_doubt || replica::MayHaveTakenEffect(status);
  const bool may_pass =
      absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status);
  if (!may_pass || backend_.facts().uptime > *unit.repeated_until) return false;
  Pause(kAfterFailure);
  return true;
}

bool Pipeline::AreFinal(Unit& first, const replica::CommandAnswers& answers) {
  const absl::Status& status = answers.front().status();
  const auto fails_alike = [&](const auto& one) {
    return one.status() == status;
  };
  return status.ok() || !(OutlastsFailure(first, answers) ||
                          (std::ranges::all_of(answers, fails_alike) &&
                           TriesAgain(first, status)));
}

void Pipeline::OnAnswers(replica::PartitionId partition,
                         replica::CommandReply reply) {
  --batches_;
  Line& line = lines_.at(partition);
  replica::CommandAnswers& answers = reply.answers;
  if (reply.own_writes.made.count > 0) {
    writes_.Add(partition, reply.own_writes.made);
  }
  if (answers.empty()) {
    line.units.front().needs_room = true;
  } else if (!AreFinal(line.units.front(), answers)) {
    answers.clear();
  } else if (reply.own_writes.lacking) {
    writes_.GiveUp(partition);
  }
  const absl::Duration now = backend_.Now();
  // Slots are filled last: that may add to the lines.
  absl::InlinedVector<std::pair<std::shared_ptr<Slot>, std::string>, 4> filled;
  Waiters::Hold hold;
  for (auto next = answers.begin(); next != answers.end();) {
    Unit& unit = line.units.front();
    const Words& asked = unit.commands.front().call->words;
    std::optional<Page> page =
        next->ok() && !unit.transaction ? PageIn(**next, asked) : std::nullopt;
    if (!next->ok() && unit.goes_on && Commands().Writes(asked)) {
      *next = Error(
          absl::StrCat("ERR maybe: only some were removed before this error: ",
                       next->status().message()));
    }
    if (page) {
      std::optional<std::string> whole = Gather(unit, *std::move(page));
      if (!whole) break;
      *next = *std::move(whole);
    }
    for (Command& command : unit.commands) {
      if (unit.in_doubt && !next->ok())
        *next = replica::MarkMaybe(next->status());
      backend_.CountOutcome(
          unit.is_awaited ? RequestKind::kWrite : RequestKind::kRead,
          OutcomeOf(*next), now - unit.queued);
      std::string answer = Conclude(command, std::move(*next), hold);
      filled.emplace_back(std::move(command.slot), std::move(answer));
      ++next;
    }
    open_.Erase(unit.number);
    if (unit.is_awaited) awaited_.Erase(unit.number);
    command_bytes_ -= unit.bytes;
    line.units.pop_front();
  }
  line.sent = 0;
  if (line.units.empty()) {
    lines_.erase(partition);
    if (lines_.empty()) lines_.clear();  // which frees a large table
  } else {
    ready_.push_back(partition);
  }
  for (auto& [slot, answer] : filled) Fill(*slot, std::move(answer));
}

std::string Pipeline::Conclude(const Command& command,
                               absl::StatusOr<std::string> answer,
                               Waiters::Hold& hold) {
  const Slot& slot = *command.slot;
  const bool for_client = !slot.done;
  if (!answer.ok()) {
    if (slot.head != nullptr) slot.head->part_failed = true;
    if (for_client) backend_.WarnOf(answer.status());
    return AnswerOf(answer.status());
  }
  if (for_client)
    ServeBlocked(command.call->bucket, command.call->words, command.slot, hold);
  return *std::move(answer);
}

void Pipeline::ServeBlockedFirst(const std::string& bucket,
                                 const Words& command) {
  Waiters::Hold hold;
  ServeBlocked(bucket, command, order_.back(), hold);
}

void Pipeline::ServeBlocked(const std::string& bucket, const Words& command,
                            const std::shared_ptr<Slot>& slot,
                            Waiters::Hold& hold) {
  Waiters& waiters = *backend_.commons().waiters;
  if (waiters.size() == 0) return;
  const CommandRow* const row = FindCommand(command.front());
  if (row == nullptr || !Announces(row->effect)) return;
  for (const absl::string_view key : Commands().KeysOf(command)) {
    if (!waiters.IsAwaited(bucket, key)) continue;
    if (hold == nullptr) {
      const auto release = [this, alive = std::weak_ptr(alive_),
                            weak = std::weak_ptr(slot)] {
        const std::shared_ptr<Slot> held = weak.lock();
        if (alive.expired() || held == nullptr) return;
        held->held = false;
        backend_.Wake();
      };
      slot->held = true;
      hold = Waiters::Hold(slot.get(), [release](void*) { release(); });
      backend_.After(kHeldMax, release);
    }
    waiters.Serve(bucket, key, hold);
  }
}

std::optional<std::string> Pipeline::Gather(Unit& unit, Page page) {
  Command& command = unit.commands.front();
  Slot& slot = *command.slot;
  slot.text.append(page.items.data(), page.items.size());
  slot.sum += static_cast<int64_t>(page.count);
  answer_bytes_ += page.items.size();
  if (page.next.empty()) {
    const auto count = static_cast<size_t>(slot.sum);
    return (page.shape ? Header(*page.shape, count, unit.protocol) : "") +
           slot.text;
  }
  if (slot.text.size() > kAnswerBytesMax) {
    return Error(absl::StrCat("ERR the reply is too large; the limit is ",
                              kAnswerBytesMax,
                              " bytes (kAnswerBytesMax): read it in parts"));
  }
  absl::StatusOr<net::Allowed<net::CommandCall>> next = backend_.gate().Pass(
      {command.call->bucket, std::move(page.next), command.call->needs},
      Commands());
  if (!next.ok()) return AnswerOf(next.status());
  command.call = *std::move(next);
  unit.needs_room = unit.goes_on = true;
  // A further page names keys and no ranks, so to run it twice does no harm.
  unit.repeated_until.reset();
  if (!backend_.KeepsReceipts()) {
    unit.repeated_until = backend_.facts().uptime + kFailureLastsMax;
  }
  return std::nullopt;
}

void Pipeline::Fill(Slot& slot, std::string answer) {
  answer_bytes_ -= slot.text.size();
  const bool combines =
      slot.across == Across::kSum || slot.across == Across::kAllOk;
  // Of several pieces the first error stays.
  if (!combines || slot.text.empty() || !IsError(slot.text)) {
    const bool adds = slot.across == Across::kSum && !IsError(answer);
    slot.text =
        adds ? Integer(slot.sum += NumberIn(answer)) : std::move(answer);
  }
  if (--slot.missing > 0 || !slot.done) {
    answer_bytes_ += slot.text.size();
    return;
  }
  answer_bytes_ -= kSlotBytes;
  slot.done(std::move(slot.text));
}

bool Pipeline::TryDeed(Slot& slot) {
  if (!slot.mute) {
    if (paused_ || (!open_.empty() && open_.least() < slot.deed_after))
      return false;
    if (backend_.IsSpent()) {
      backend_.Wake();
      return false;
    }
    if (!Admits({1, static_cast<int64_t>(slot.deed->bytes)})) return false;
    slot.text =
        slot.head != nullptr && slot.head->part_failed
            ? Error("ERR not run, because a part of the transaction failed")
            : slot.deed->run();
    answer_bytes_ += slot.text.size();
  }
  --deeds_;
  command_bytes_ -= slot.deed->bytes;
  return true;
}

void Pipeline::TakeAnswers(std::string& out) {
  for (; !order_.empty() && order_.front()->missing == 0; order_.pop_front()) {
    Slot& slot = *order_.front();
    if (slot.held || (slot.deed && !TryDeed(slot))) return;
    std::string& text = slot.text;
    answer_bytes_ -= kSlotBytes + text.size();
    if (slot.mute) continue;
    out.empty() && text.size() > out.capacity() ? out = std::move(text)
                                                : out += text;
  }
}

std::vector<Pipeline::Unit> Pipeline::PartsOf(std::vector<Step> steps) {
  std::vector<Unit> parts;
  std::map<std::pair<replica::PartitionId, std::string>, size_t> places;
  for (Step& step : steps) {
    for (Unit& unit : UnitsOf(std::move(step))) {
      const auto [place, is_new] = places.try_emplace(
          {unit.partition, unit.commands.front().call->bucket}, parts.size());
      if (is_new) {
        parts.push_back(std::move(unit));
        continue;
      }
      Unit& part = parts[place->second];
      part.commands.push_back(std::move(unit.commands.front()));
      part.bytes += unit.bytes;
      part.announces = part.announces || unit.announces;
      part.is_awaited = part.is_awaited || unit.is_awaited;
    }
  }
  std::stable_partition(parts.begin(), parts.end(),
                        [](const Unit& part) { return !part.announces; });
  for (Unit& part : parts) part.transaction = true;
  return parts;
}

void Pipeline::QueueParts(std::vector<Unit> parts,
                          const std::shared_ptr<Slot>& head) {
  for (Unit& part : parts) Queue(std::move(part));
  for (auto slot = order_.rbegin(); *slot != head; ++slot) {
    (*slot)->deed_after = next_number_;
    (*slot)->within = true;
    (*slot)->head = head;
  }
}

void Pipeline::AddTransaction(std::vector<Step> steps,
                              std::vector<Pieces> guards, Protocol protocol) {
  Add(ArrayHeader(steps.size()));
  const std::shared_ptr<Slot> head = order_.back();
  std::vector<Unit> parts = PartsOf(std::move(steps));
  if (guards.empty()) return QueueParts(std::move(parts), head);

  const auto is_beside = [](const Pieces& guard, const Unit& part) {
    const Piece& piece = guard.each.front();
    return piece.partition == part.partition &&
           piece.call->bucket == part.commands.front().call->bucket;
  };
  const bool writes = std::ranges::any_of(parts, &Unit::is_awaited);
  const auto decides = [&](const Unit& part) {
    return (part.is_awaited || (!writes && parts.size() == 1)) &&
           std::ranges::all_of(guards, [&](const Pieces& guard) {
             return is_beside(guard, part);
           });
  };
  const bool is_atomic =
      std::ranges::stable_partition(parts, decides).begin() != parts.begin();
  head->missing = 1;
  guarded_ = Guarded{head, protocol, std::move(parts)};
  if (is_atomic) return RunFirstPart(std::move(guards));
  if (writes) {
    // A watched key could change between its check and the write.
    return GiveUpGuarded(
        Error("CROSSSLOT the watched keys must be in one partition, and the "
              "transaction must write to it; give the keys the same {tag}; "
              "nothing was done"));
  }
  for (Unit& unit : UnitsOfGuards(std::move(guards))) Queue(std::move(unit));
}

std::vector<Pipeline::Unit> Pipeline::UnitsOfGuards(
    std::vector<Pieces> guards) {
  const std::shared_ptr<Slot> slot = NewSlot(guards.front());
  slot->across = Across::kSum;
  slot->missing = guards.size();
  slot->done = [this, count = std::ssize(guards)](std::string unchanged) {
    if (IsError(unchanged)) return GiveUpGuarded(std::move(unchanged));
    NumberIn(unchanged) == count ? RunOtherParts()
                                 : GiveUpGuarded(NilArray(guarded_->protocol));
  };
  std::vector<Unit> units;
  units.reserve(guards.size());
  for (Pieces& guard : guards)
    units.push_back(UnitOf(guard, std::move(guard.each.front()), slot));
  return units;
}

void Pipeline::RunFirstPart(std::vector<Pieces> guards) {
  Unit part = std::move(guarded_->parts.front());
  guarded_->parts.erase(guarded_->parts.begin());
  std::vector<Command> checks;
  for (Unit& unit : UnitsOfGuards(std::move(guards))) {
    part.bytes += unit.bytes;
    checks.push_back(std::move(unit.commands.front()));
  }
  part.commands.insert(part.commands.begin(), checks.begin(), checks.end());
  Queue(std::move(part));
}

void Pipeline::RunOtherParts() {
  Guarded guarded = *std::exchange(guarded_, std::nullopt);
  guarded.head->missing = 0;
  QueueParts(std::move(guarded.parts), guarded.head);
}

void Pipeline::GiveUpGuarded(std::string answer) {
  const Guarded guarded = *std::exchange(guarded_, std::nullopt);
  for (auto slot = order_.rbegin(); *slot != guarded.head; ++slot)
    (*slot)->mute = true;
  for (const Unit& part : guarded.parts) {
    for (const Command& command : part.commands) Fill(*command.slot, "");
  }
  Fill(*guarded.head, std::move(answer));
}

}  // namespace dovetail::redis
