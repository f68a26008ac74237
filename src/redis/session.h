// One connection of a client of Redis, without its socket: bytes in, bytes out.
//
//   session.Feed(bytes);                 while wants_bytes()
//   session.Work(out, unsent);           after that, and after each callback
//   ... send `out`; close once it is sent and over()
#ifndef DOVETAIL_SRC_REDIS_SESSION_H_
#define DOVETAIL_SRC_REDIS_SESSION_H_

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "src/redis/backend.h"
#include "src/redis/multistep/multi_step_command.h"
#include "src/redis/own_commands.h"
#include "src/redis/pipeline.h"
#include "src/redis/preflight.h"
#include "src/redis/resp/resp_parser.h"

namespace dovetail::redis {

// Of the commands between MULTI and EXEC, as they lie in memory.
inline constexpr size_t kTransactionBytesMax = 128 << 20;

class Session {
 public:
  // `backend` must outlive it.
  explicit Session(Backend& backend) : backend_(backend), pipeline_(backend) {}

  void Feed(absl::string_view bytes);
  // Instead of Feed, so that another thread can parse. It lends nothing while
  // it has commands left.
  std::optional<RespParser> LendParser();
  void ReturnParser(RespParser fed);
  // The client sends no more. What it has sent is carried out.
  void EndOfInput() { input_ended_ = true; }
  // The node stops: what has begun is answered, and what has come is refused.
  void Stop() { stops_ = input_ended_ = true; }

  // Goes on as far as it can, and appends the answers that are due. `sending`:
  // bytes of earlier ones that are on their way to the client.
  void Work(std::string& out, size_t sending);

  // The client is gone, or is cut off. Nothing new begins, but Work is to be
  // called until all writes have ended: a transaction must not stop halfway.
  void Abandon();
  bool has_unfinished_writes() const;

  // Leaves all that it shares with other connections. Nothing is called
  // afterwards.
  void Close();

  // For CLIENT, also of another connection.
  std::string Describe() const;
  // Whether it is at a command that blocks. What is under way ends first, and
  // may give it an element.
  bool Unblock(bool with_error);
  // It is closed once what it has begun is answered.
  void Dismiss();

  bool wants_bytes() const;
  bool over() const;
  // It is a subscriber that has not kept up, and is to be closed at once.
  bool dropped() const { return subscriber_ && subscriber_->dropped(); }
  // In memory.
  size_t bytes() const;

 private:
  struct Transaction {
    std::vector<Step> steps;
    size_t bytes = 0;
    bool spoilt = false;  // a command was refused
    int database_before = 0;
    Preflight preflight{Preflight::Of::kTransaction};
    // Of a command that Redis would queue, so only EXEC reports it.
    absl::Status unsupported = {};
  };

  void Handle(Words words);
  void HandleNext();
  // MULTI and its kin; nullopt if it is none of them.
  std::optional<std::string> Control(const Words& words);
  std::string Exec();
  void DropTransaction();
  // In RESP2 a subscriber can do little else. nullopt: this it can.
  std::optional<std::string> AnswerOfSubscriber(const Words& words) const;
  // Before it has given its password.
  void HandleOfStranger(const Words& words);
  // Errors of these: why it cannot be run at all. nullopt: it has become
  // `multi_step_`.
  absl::StatusOr<std::optional<Step>> Prepare(Words words,
                                              const std::string& as_sent);
  absl::StatusOr<std::optional<Step>> PrepareOnKeys(const CommandRow* row,
                                                    const MultiStepRow* multi,
                                                    Words words);
  // Makes an EVALSHA an EVAL. false: the script is not known.
  bool FindScript(Words& words);
  void AddStep(Step step);
  void Refuse(std::string error);
  void Refuse(const absl::Status& why);
  // Whether the commands behind it may go on.
  bool GoOnWithMultiStep(std::string& out);
  void SendMessages(std::string& out, size_t sending);

  Backend& backend_;
  RespParser parser_;
  size_t lent_bytes_ = 0;
  Pipeline pipeline_;
  Choices choices_;
  Watched watched_;
  std::optional<Subscriber>
      subscriber_;  // from its first multi-step command on
  std::optional<Transaction> transaction_;
  std::optional<MultiStepCommand> multi_step_;
  const MultiStepRow* to_start_ = nullptr;  // once all before it are answered
  // CLIENT UNBLOCK has come for the multi-step command; true: it is to get an
  // error.
  std::optional<bool> unblocked_;
  bool starved_ = true;
  bool yields_ = false;  // to other connections, before its next command
  bool input_ended_ = false;
  bool quits_ = false;
  bool stops_ = false;
};

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_SESSION_H_
