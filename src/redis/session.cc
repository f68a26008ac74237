#include "src/redis/session.h"

#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "replica/hash.h"
#include "src/redis/commands/call.h"
#include "src/redis/commands/lua_sandbox.h"
#include "src/redis/commands/watch_commands.h"
#include "src/redis/multistep/channel_commands.h"

namespace dovetail::redis {
namespace {

// What a piece of a command takes in memory beside its words.
constexpr size_t kPieceBytes = 256;
// A client that is blocked is read from, or nobody would see that it has gone;
// but not beyond so much.
constexpr size_t kBehindBlockedBytesMax = 1 << 20;
// Of messages that are copied for one connection ahead of its socket.
constexpr size_t kMessageBytesAhead = 64 << 10;

// Then it has to connect anew, which costs it a handshake.
constexpr int kWrongPasswordsMax = 3;

constexpr char kStopping[] = "LOADING this node is stopping; use another";

size_t BytesOf(const Step& step) {
  if (const auto* const deed = std::get_if<Deed>(&step))
    return kPieceBytes + deed->bytes;
  const auto* const pieces = std::get_if<Pieces>(&step);
  if (pieces == nullptr)
    return kPieceBytes + std::get<std::string>(step).size();
  size_t bytes = 0;
  for (const Piece& piece : pieces->each) {
    bytes += kPieceBytes + replica::BytesOf(piece.call->words);
  }
  return bytes;
}

absl::Status NotInTransactions() {
  return Refusal("ERR Command not allowed inside a transaction");
}

}  // namespace

void Session::Feed(absl::string_view bytes) {
  parser_.Feed(bytes);
  starved_ = false;
}

std::optional<RespParser> Session::LendParser() {
  if (!starved_) return std::nullopt;
  lent_bytes_ = parser_.bytes();
  return std::exchange(parser_, {});
}

void Session::ReturnParser(RespParser fed) {
  parser_ = std::move(fed);
  lent_bytes_ = 0;
  starved_ = false;
}

bool Session::wants_bytes() const {
  const bool blocked = multi_step_ && multi_step_->waits();
  return !input_ended_ && !quits_ &&
         (starved_ || (blocked && parser_.unread() < kBehindBlockedBytesMax));
}

bool Session::over() const {
  return (quits_ || (input_ended_ && starved_)) && pipeline_.empty() &&
         !multi_step_;
}

void Session::Abandon() {
  quits_ = input_ended_ = true;
  std::exchange(parser_, {});  // unlike an assignment, this frees its buffer
  lent_bytes_ = 0;
  transaction_.reset();
  if (std::exchange(to_start_, nullptr) != nullptr) multi_step_.reset();
  subscriber_.reset();
}

bool Session::has_unfinished_writes() const {
  if (!multi_step_) return pipeline_.has_writes();
  // What is popped for a client that has gone would be lost.
  const std::string& name = multi_step_->words().front();
  return !absl::StrContains(name, "pop") || name.ends_with("push");
}

void Session::Close() {
  pipeline_.Close();
  multi_step_.reset();
  subscriber_.reset();
}

std::string Session::Describe() const {
  const size_t subscriptions = subscriber_ ? subscriber_->size() : 0;
  const char* const flag = multi_step_ && multi_step_->waits() ? "b"
                           : transaction_                      ? "x"
                           : subscriptions > 0                 ? "P"
                                                               : "N";
  return absl::StrCat(
      "name=", choices_.name, " flags=", flag, " db=", choices_.database,
      " sub=", subscriptions,
      " multi=", transaction_ ? std::ssize(transaction_->steps) : -1,
      " tot-mem=", bytes(), " resp=", static_cast<int>(choices_.protocol));
}

bool Session::Unblock(bool with_error) {
  if (!multi_step_ || multi_step_->answer()) return false;
  const std::string& name = multi_step_->words().front();
  if (name.front() != 'b' && name != "wait") return false;
  unblocked_ = with_error;
  backend_.Wake();
  return true;
}

void Session::Dismiss() {
  quits_ = input_ended_ = true;
  backend_.Wake();
}

size_t Session::bytes() const {
  return parser_.bytes() + lent_bytes_ + pipeline_.bytes() + watched_.bytes +
         (transaction_ ? transaction_->bytes : 0) +
         (subscriber_ ? subscriber_->bytes() : 0) +
         (multi_step_ ? multi_step_->bytes() : 0);
}

void Session::Work(std::string& out, size_t sending) {
  // Answers that are known at once make room again, and nothing else would say
  // so.
  yields_ = false;
  for (bool again = true; again;) {
    pipeline_.TakeAnswers(out);
    bool full = false;
    while (GoOnWithMultiStep(out) && !quits_ && !starved_ && !yields_ &&
           !(full = pipeline_.IsFull(sending + out.size()))) {
      HandleNext();
      yields_ = yields_ || (!starved_ && backend_.IsSpent());
    }
    pipeline_.TakeAnswers(out);
    again = full && !pipeline_.IsFull(sending + out.size());
  }
  if (yields_) backend_.Wake();
  SendMessages(out, sending);
  pipeline_.Send(sending + out.size());
}

void Session::HandleNext() {
  std::optional<absl::StatusOr<Words>> next = parser_.Next();
  if (!next) {
    starved_ = true;
  } else if (next->ok()) {
    Handle(**std::move(next));
    quits_ = quits_ || choices_.wrong_passwords >= kWrongPasswordsMax;
  } else {
    quits_ = absl::IsInvalidArgument(next->status());
    quits_ ? Refuse(ErrorOf(next->status())) : Refuse(next->status());
  }
}

// Only between two answers: an array may be sent in pieces.
void Session::SendMessages(std::string& out, size_t sending) {
  if (!subscriber_ || !pipeline_.is_between_answers() || quits_ || sending > 0)
    return;
  const absl::Status may =
      TakeMessages(*subscriber_, backend_.gate(), choices_.protocol,
                   out.size() + kMessageBytesAhead, out);
  if (may.ok()) return;
  out += AnswerOf(may);
  quits_ = true;
}

bool Session::GoOnWithMultiStep(std::string& out) {
  if (!multi_step_) return true;
  if (to_start_ != nullptr) pipeline_.TakeAnswers(out);
  if (to_start_ != nullptr && pipeline_.empty()) {
    const absl::Status started =
        std::exchange(to_start_, nullptr)->start(*multi_step_);
    if (!started.ok()) multi_step_->Fail(started);
  }
  if (unblocked_ && multi_step_->is_idle()) {
    multi_step_->Interrupt();
    if (*unblocked_) {
      multi_step_->End(Error("UNBLOCKED client unblocked via CLIENT UNBLOCK"));
    }
  }
  if (input_ended_) multi_step_->NoteClientLeaves();
  if (input_ended_ && multi_step_->is_idle()) {
    multi_step_->Interrupt();
    if (stops_) multi_step_->End(Error(kStopping));
    quits_ = true;  // what is behind it was to come after an element
  }
  if (!multi_step_->answer()) return false;
  pipeline_.Add(*std::move(multi_step_->answer()));
  if (!multi_step_->waits())
    pipeline_.ServeBlockedFirst(multi_step_->bucket(), multi_step_->words());
  multi_step_.reset();
  unblocked_.reset();
  return true;
}

void Session::Refuse(std::string error) {
  if (transaction_) {
    *transaction_ = {{}, 0, true, transaction_->database_before};
  }
  pipeline_.Add(std::move(error));
}

void Session::Refuse(const absl::Status& why) {
  backend_.WarnOf(why);
  Refuse(AnswerOf(why));
}

void Session::Handle(Words words) {
  backend_.CountCommand();
  const std::string as_sent = words.front();
  absl::AsciiStrToLower(&words.front());
  // A browser was made to send it; what follows are not its user's commands.
  if (words.front() == "post" || words.front() == "host:") {
    quits_ = true;
    return;
  }
  if (stops_) return Refuse(Error(kStopping));
  if (backend_.NeedsPassword()) return HandleOfStranger(words);
  std::optional<std::string> answer = AnswerOfSubscriber(words);
  if (answer || (answer = Control(words))) {
    if (!answer->empty()) pipeline_.Add(*std::move(answer));
    return;
  }
  absl::StatusOr<std::optional<Step>> step = Prepare(std::move(words), as_sent);
  if (!step.ok()) return Refuse(step.status());
  if (*step) AddStep(**std::move(step));
}

void Session::AddStep(Step step) {
  const auto* const pieces = std::get_if<Pieces>(&step);
  if (!transaction_) {
    Preflight preflight(Preflight::Of::kCommand);
    if (pieces != nullptr && pieces->each.size() > 1 &&
        pieces->row->effect != Effect::kReads)
      preflight.Add(*pieces, backend_);
    const absl::Status fits = preflight.Finish(backend_);
    return fits.ok() ? pipeline_.Add(std::move(step)) : Refuse(fits);
  }
  if (!transaction_->spoilt) {
    if (pieces != nullptr) transaction_->preflight.Add(*pieces, backend_);
    transaction_->bytes += BytesOf(step);
    transaction_->steps.push_back(std::move(step));
  }
  if (transaction_->bytes > kTransactionBytesMax) {
    return Refuse(absl::ResourceExhaustedError(
        absl::StrCat("the transaction is too large; the limit is ",
                     kTransactionBytesMax, " bytes (kTransactionBytesMax)")));
  }
  pipeline_.Add("+QUEUED\r\n");
}

void Session::HandleOfStranger(const Words& words) {
  const std::string& name = words.front();
  if (name == "quit") return pipeline_.Add(*Control(words));
  const OwnRow* const own = FindOwnCommand(name);
  Answer answer = Refusal("NOAUTH Authentication required.");
  if (name == "auth" || name == "hello") {
    answer = FitsArity(own->arity, words.size())
                 ? own->run({words, choices_, backend_})
                 : WrongArity(name);
  }
  pipeline_.Add(answer.ok() ? *std::move(answer) : AnswerOf(answer.status()));
}

std::optional<std::string> Session::AnswerOfSubscriber(
    const Words& words) const {
  const std::string& name = words.front();
  if (!subscriber_ || subscriber_->size() == 0 ||
      choices_.protocol == Protocol::kResp3 || name.ends_with("subscribe") ||
      name == "quit" || name == "reset") {
    return std::nullopt;
  }
  if (name != "ping") {
    return Error(
        absl::StrCat("ERR Can't execute '", name.substr(0, 128),
                     "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT "
                     "/ RESET are allowed in this context"));
  }
  if (words.size() > 2) return std::nullopt;
  return ArrayHeader(2) + Bulk("pong") +
         Bulk(words.size() == 2 ? words[1] : "");
}

std::optional<std::string> Session::Control(const Words& words) {
  const std::string& name = words.front();
  if (name == "quit") {
    quits_ = true;
    return kOk;
  }
  if (name == "watch" && transaction_ && words.size() > 1) {
    return Error("ERR WATCH inside MULTI is not allowed");
  }
  if (name != "multi" && name != "exec" && name != "discard" &&
      name != "reset" && name != "unwatch") {
    return std::nullopt;
  }
  if (words.size() > 1) {
    Refuse(AnswerOf(WrongArity(name)));
    return "";
  }
  if (name == "reset") {
    transaction_.reset();
    choices_ = {.name = "", .wrong_passwords = choices_.wrong_passwords};
    watched_ = {};
    subscriber_.reset();
    backend_.LogOut();
    return "+RESET\r\n";
  }
  if (name == "unwatch") {
    if (transaction_) return std::nullopt;  // EXEC looks at them first
    watched_ = {};
    return kOk;
  }
  if (name == "multi") {
    if (transaction_) return Error("ERR MULTI calls can not be nested");
    transaction_ = Transaction{{}, 0, false, choices_.database};
    return kOk;
  }
  if (!transaction_) {
    return Error(
        absl::StrCat("ERR ", absl::AsciiStrToUpper(name), " without MULTI"));
  }
  if (name == "exec") return Exec();
  DropTransaction();
  return kOk;
}

void Session::DropTransaction() {
  choices_.database = transaction_->database_before;
  watched_ = {};
  transaction_.reset();
}

std::string Session::Exec() {
  if (transaction_->spoilt) {
    DropTransaction();
    return Error("EXECABORT Transaction discarded because of previous errors.");
  }
  std::vector<Pieces> guards;
  for (const auto& [key, state] : watched_.states) {
    absl::StatusOr<Pieces> guard =
        Split(*FindCommand(kCheckUnchanged),
              {std::string(kCheckUnchanged), key.second, state}, key.first,
              choices_.protocol, backend_);
    if (!guard.ok()) {
      DropTransaction();
      return AnswerOf(guard.status());
    }
    transaction_->preflight.AddWatched(guard->each.front());
    guards.push_back(*std::move(guard));
  }
  absl::Status fits = transaction_->unsupported;
  if (fits.ok()) fits = transaction_->preflight.Finish(backend_);
  if (!fits.ok()) {
    backend_.WarnOf(fits);
    DropTransaction();
    return Error(absl::StrCat("EXECABORT Transaction discarded because of: ",
                              fits.message()));
  }
  pipeline_.AddTransaction(std::move(transaction_->steps), std::move(guards),
                           choices_.protocol);
  transaction_.reset();
  watched_ = {};
  return "";
}

bool Session::FindScript(Words& words) {
  Scripts& scripts = backend_.commons().scripts;
  if (!words[0].starts_with("evalsha")) {
    if (words[1].size() <= kScriptBytesMax) scripts.Add(words[1]);
    return true;
  }
  const std::string* const script = scripts.Find(words[1]);
  if (script == nullptr) return false;
  words[0].erase(4, 3);
  words[1] = *script;
  return true;
}

absl::StatusOr<std::optional<Step>> Session::Prepare(
    Words words, const std::string& as_sent) {
  const std::string& name = words.front();
  if (name == "eval" || name == "eval_ro" || name == "evalsha" ||
      name == "evalsha_ro") {
    if (words.size() < 3) return WrongArity(name);
    if (!FindScript(words))
      return Error("NOSCRIPT No matching script. Please use EVAL.");
  }
  if (std::optional<std::string> help = HelpFor(words)) return *std::move(help);
  const CommandRow* const row =
      absl::StartsWith(name, kOwnPrefix) ? nullptr : FindCommand(name);
  const MultiStepRow* const multi = FindMultiStepRow(name);
  if (row != nullptr || multi != nullptr)
    return PrepareOnKeys(row, multi, std::move(words));
  if (name == "unwatch") return kOk;
  if (name == "publish") {
    if (words.size() != 3) return WrongArity(name);
    DOVETAIL_RETURN_IF_ERROR(CheckOpen(backend_));
    return Publishing(std::move(words), backend_);
  }
  const OwnRow* const own = FindOwnCommand(name);
  if (own == nullptr) {
    words.front() = as_sent;
    return NoSuchCommand(words);
  }
  if (!FitsArity(own->arity, words.size())) return WrongArity(name);
  if (transaction_ && !own->in_transactions) return NotInTransactions();
  yields_ = own->dear;
  Answer answer = own->run({words, choices_, backend_});
  if (!answer.ok() && !IsRefusal(answer.status())) {
    if (!transaction_) return answer.status();
    transaction_->unsupported.Update(answer.status());
  }
  return answer.ok() ? *std::move(answer) : AnswerOf(answer.status());
}

absl::StatusOr<std::optional<Step>> Session::PrepareOnKeys(
    const CommandRow* row, const MultiStepRow* multi, Words words) {
  if (!FitsArity(row != nullptr ? row->arity : multi->arity, words.size())) {
    return WrongArity(words.front());
  }
  DOVETAIL_RETURN_IF_ERROR(CheckOpen(backend_));
  if (row != nullptr) {
    // Redis finds a key without its value, and a wrong count of keys, only when
    // it runs the command.
    if (!FitsArity(*row, words.size()))
      return AnswerOf(WrongArity(words.front()));
    if (row->keys.count_at > 0 && Commands().KeysOf(words).empty())
      return AnswerWithoutKeys(*row, words);
    if (multi == nullptr || transaction_ ||
        (multi->only_apart && !AreApart(Commands().KeysOf(words), backend_))) {
      return Split(*row, std::move(words),
                   replica::RedisBucket(choices_.database), choices_.protocol,
                   backend_);
    }
  }
  if (transaction_) return NotInTransactions();
  if (!subscriber_) {
    subscriber_.emplace(backend_.channels(), backend_.commons().identity,
                        [this] { backend_.Wake(); });
  }
  multi_step_.emplace(std::move(words), choices_, watched_, *subscriber_,
                      pipeline_, backend_);
  to_start_ = multi;
  return std::nullopt;
}

}  // namespace dovetail::redis
