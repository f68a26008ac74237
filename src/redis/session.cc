#include "src/redis/session.h"

#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "replica/hash.h"
#include "src/redis/commands/call.h"

namespace dovetail::redis {
namespace {

// What a piece of a command takes in memory beside its words.
constexpr size_t kPieceBytes = 256;

size_t BytesOf(const Step& step) {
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

bool Session::over() const {
  return (quits_ || (input_ended_ && starved_)) && pipeline_.idle() && !errand_;
}

size_t Session::bytes() const {
  return parser_.bytes() + pipeline_.bytes() +
         (transaction_ ? transaction_->bytes : 0) +
         (errand_ ? errand_->bytes() : 0);
}

void Session::Work(std::string& out, size_t sending) {
  pipeline_.TakeAnswers(out);
  while (GoOnWithErrand() && !quits_ && !starved_ &&
         !pipeline_.IsFull(sending + out.size())) {
    std::optional<absl::StatusOr<Words>> next = parser_.Next();
    if (!next) {
      starved_ = true;
    } else if (next->ok()) {
      Handle(**std::move(next));
    } else {
      quits_ = absl::IsInvalidArgument(next->status());
      Refuse(ErrorOf(next->status()));
    }
  }
  pipeline_.TakeAnswers(out);
  pipeline_.Send(sending + out.size());
}

bool Session::GoOnWithErrand() {
  if (!errand_) return true;
  if (to_start_ != nullptr && pipeline_.idle()) {
    const absl::Status started =
        std::exchange(to_start_, nullptr)->start(*errand_);
    if (!started.ok()) errand_->Fail(started);
  }
  if (!errand_->answer()) return false;
  pipeline_.Add(*std::move(errand_->answer()));
  errand_.reset();
  return true;
}

void Session::Refuse(std::string error) {
  if (transaction_) {
    *transaction_ = {{}, 0, true, transaction_->database_before};
  }
  pipeline_.Add(std::move(error));
}

void Session::Handle(Words words) {
  const std::string as_sent = words.front();
  absl::AsciiStrToLower(&words.front());
  // A browser was made to send it; what follows are not its user's commands.
  if (words.front() == "post" || words.front() == "host:") {
    quits_ = true;
    return;
  }
  if (stops_)
    return Refuse(Error("LOADING this node is stopping; use another"));
  if (std::optional<std::string> answer = Control(words)) {
    if (!answer->empty()) pipeline_.Add(*std::move(answer));
    return;
  }
  absl::StatusOr<std::optional<Step>> step = Prepare(std::move(words), as_sent);
  if (!step.ok()) return Refuse(AnswerOf(step.status()));
  if (!*step) return;
  if (!transaction_) return pipeline_.Add(**std::move(step));
  if (!transaction_->spoilt) {
    transaction_->bytes += BytesOf(**step);
    transaction_->steps.push_back(**std::move(step));
  }
  if (transaction_->bytes > kTransactionBytesMax) {
    return Refuse(Error(
        absl::StrCat("ERR the transaction is too large; the limit is ",
                     kTransactionBytesMax, " bytes (kTransactionBytesMax)")));
  }
  pipeline_.Add("+QUEUED\r\n");
}

std::optional<std::string> Session::Control(const Words& words) {
  const std::string& name = words.front();
  if (name == "quit") {
    quits_ = true;
    return kOk;
  }
  if (name != "multi" && name != "exec" && name != "discard" &&
      name != "reset") {
    return std::nullopt;
  }
  if (words.size() > 1) {
    Refuse(AnswerOf(WrongArity(name)));
    return "";
  }
  if (name == "reset") {
    transaction_.reset();
    choices_ = {};
    return "+RESET\r\n";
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
  transaction_.reset();
}

std::string Session::Exec() {
  if (transaction_->spoilt) {
    DropTransaction();
    return Error("EXECABORT Transaction discarded because of previous errors.");
  }
  pipeline_.Add(ArrayHeader(transaction_->steps.size()));
  pipeline_.AddTransaction(std::move(transaction_->steps));
  transaction_.reset();
  return "";
}

absl::StatusOr<std::optional<Step>> Session::Prepare(
    Words words, const std::string& as_sent) {
  const std::string& name = words.front();
  const CommandRow* const row =
      absl::StartsWith(name, kOwnPrefix) ? nullptr : FindCommand(name);
  const OwnRow* const own = row == nullptr ? FindOwnCommand(name) : nullptr;
  if (own != nullptr) {
    if (!FitsArity(own->arity, words.size())) return WrongArity(name);
    if (transaction_ && !own->in_transactions) return NotInTransactions();
    Answer answer = own->run({words, choices_, backend_});
    return answer.ok() ? *std::move(answer) : AnswerOf(answer.status());
  }
  const ErrandRow* const errand = row == nullptr ? FindErrand(name) : nullptr;
  if (row == nullptr && errand == nullptr) {
    words.front() = as_sent;
    return NoSuchCommand(words);
  }
  if (!FitsArity(row != nullptr ? row->arity : errand->arity, words.size())) {
    return WrongArity(name);
  }
  if (!backend_.IsOpen()) {
    return Refusal(
        "ERR this cluster is not open for Redis yet; an admin can open it: "
        "dovetail cluster enable-redis");
  }
  if (errand != nullptr) {
    if (transaction_) return NotInTransactions();
    errand_.emplace(std::move(words), choices_.database, choices_.protocol,
                    pipeline_, backend_);
    to_start_ = errand;
    return std::nullopt;
  }
  // Redis finds a key without its value only when it runs the command.
  if (!FitsArity(*row, words.size())) return AnswerOf(WrongArity(name));
  return Split(*row, std::move(words), replica::RedisBucket(choices_.database),
               choices_.protocol, backend_);
}

}  // namespace dovetail::redis
