#include "src/redis/multistep/multi_step_command.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "crdt/limits.h"
#include "replica/hash.h"
#include "src/redis/commands/call.h"
#include "src/redis/commands/rows_by_name.h"

namespace dovetail::redis {
namespace {

constexpr size_t kListedAtOnceMax = 10'000;

bool IsShown(const std::string& key, const Backend& backend,
             const SlotMap* slots) {
  if (replica::IsParcel(key)) return false;
  return slots == nullptr || slots->IsHere(backend.PartitionOf(key));
}

const RowsByName<MultiStepRow>& MultiStepTable() {
  static const auto& table = *new RowsByName<MultiStepRow>{
      ScanMultiStepRows(),      SetMultiStepRows(),
      BlockingMultiStepRows(),  ChannelMultiStepRows(),
      SortedSetMultiStepRows(), SortedSetScanMultiStepRows(),
      HllMultiStepRows(),       MoveMultiStepRows(),
      WaitMultiStepRows(),
  };
  return table;
}

}  // namespace

MultiStepCommand::MultiStepCommand(Words words, const Choices& choices,
                                   Watched& watched, Subscriber& subscriber,
                                   Pipeline& pipeline, Backend& backend)
    : words_(std::move(words)),
      protocol_(choices.protocol),
      bucket_(replica::RedisBucket(choices.database)),
      watched_(watched),
      subscriber_(subscriber),
      pipeline_(pipeline),
      backend_(backend) {}

absl::StatusOr<Pieces> MultiStepCommand::Prepare(Words command,
                                                 Protocol protocol) {
  const CommandRow& row = *FindCommand(command.front());
  return Split(row, std::move(command), bucket_, protocol, backend_);
}

void MultiStepCommand::AskAsClient(Words command,
                                   std::function<void(std::string)> done) {
  absl::StatusOr<Pieces> pieces = Prepare(std::move(command), protocol_);
  if (!pieces.ok()) return Fail(pieces.status());
  pipeline_.Ask(*std::move(pieces), std::move(done));
}

void MultiStepCommand::Select(int database) {
  bucket_ = replica::RedisBucket(database);
}

void MultiStepCommand::Try(Words command,
                           const std::function<void(std::string)>& done) {
  absl::StatusOr<Pieces> pieces = Prepare(std::move(command));
  if (!pieces.ok()) return done(AnswerOf(pieces.status()));
  pipeline_.Ask(*std::move(pieces), done);
}

void MultiStepCommand::Pause(absl::Duration pause, std::string answer,
                             std::function<void()> task) {
  interrupted_ = std::make_shared<std::string>(std::move(answer));
  backend_.After(pause, [this, pauses = std::weak_ptr(interrupted_),
                         task = std::move(task)] {
    if (pauses.expired()) return;
    interrupted_.reset();
    task();
  });
}

bool MultiStepCommand::is_idle() const {
  return !answer_ && waits() && (place_ == nullptr || !place_->has_turn());
}

void MultiStepCommand::Interrupt() {
  End(interrupted_ ? *interrupted_ : NilArray(protocol_));
  interrupted_.reset();
  place_.reset();
}

void MultiStepCommand::Ask(
    std::vector<Words> commands,
    std::function<void(std::vector<std::string>&)> done) {
  TryAll(std::move(commands),
         [this, done = std::move(done)](std::vector<std::string>& answers) {
           const auto error = std::ranges::find_if(
               answers, [](const std::string& one) { return IsError(one); });
           error == answers.end() ? done(answers) : End(*error);
         });
}

void MultiStepCommand::TryAll(
    std::vector<Words> commands,
    std::function<void(std::vector<std::string>&)> done) {
  struct Round {
    std::vector<std::string> answers;
    size_t missing = 0;
    std::function<void(std::vector<std::string>&)> done;
  };
  // None is sent unless all are allowed.
  std::vector<Pieces> all;
  for (Words& words : commands) {
    absl::StatusOr<Pieces> pieces = Prepare(std::move(words));
    if (!pieces.ok()) return Fail(pieces.status());
    all.push_back(*std::move(pieces));
  }
  const auto round = std::make_shared<Round>(
      Round{std::vector<std::string>(all.size()), all.size(), std::move(done)});
  bytes_ = 0;
  for (size_t i = 0; i < all.size(); ++i) {
    pipeline_.Ask(std::move(all[i]), [this, round, i](std::string answer) {
      bytes_ += answer.size();
      round->answers[i] = std::move(answer);
      if (--round->missing == 0) round->done(round->answers);
    });
  }
}

void MultiStepCommand::List(const std::string& prefix,
                            const std::optional<std::string>& after,
                            size_t count, const std::string& type,
                            std::function<void(Keys)> done) {
  net::ListCall call;
  call.request.bucket = bucket_;
  call.request.prefix = prefix.substr(0, crdt::kKeyBytesMax);
  // No type comes after that one.
  if (after) call.request.after = {bucket_, *after, crdt::Type::kJson};
  call.request.limit =
      static_cast<uint32_t>(std::clamp<size_t>(count, 1, kListedAtOnceMax));
  absl::StatusOr<net::Allowed<net::ListCall>> allowed =
      backend_.gate().Pass(std::move(call));
  if (!allowed.ok()) return Fail(allowed.status());
  backend_.List(*std::move(allowed),
                [this, type, done = std::move(done)](
                    absl::StatusOr<replica::ListReply> page) {
                  if (!page.ok()) return Fail(page.status());
                  Keys keys;
                  const auto slots = backend_.slots();
                  if (page->more && !page->objects.empty())
                    keys.last = page->objects.back().key;
                  for (crdt::ObjectId& object : page->objects) {
                    const absl::string_view its = NameOfType(object.type);
                    if (its.empty() || (!type.empty() && its != type)) continue;
                    if (!IsShown(object.key, backend_, slots.get())) continue;
                    if (!keys.keys.empty() && keys.keys.back() == object.key)
                      continue;
                    keys.keys.push_back(std::move(object.key));
                  }
                  done(std::move(keys));
                });
}

std::vector<const MultiStepRow*> AllMultiStepRows() {
  return MultiStepTable().All();
}

const MultiStepRow* FindMultiStepRow(absl::string_view name) {
  return MultiStepTable().Find(name);
}

}  // namespace dovetail::redis
