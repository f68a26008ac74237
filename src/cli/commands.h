// What the commands do once their words are parsed: run, print, and say how it
// ended.
#ifndef DOVETAIL_SRC_CLI_COMMANDS_H_
#define DOVETAIL_SRC_CLI_COMMANDS_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <ostream>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "src/cli/caller.h"
#include "src/cli/forms.h"
#include "src/client/client.h"

namespace dovetail::cli {

// Exit codes, as --help documents them.
enum class Exit : int {
  kOk = 0,
  kFailed = 1,       // refused, or not done, and certainly without effect
  kUsage = 2,        // the command line makes no sense; nothing was sent
  kUnreachable = 3,  // no node could be reached
  kMaybe = 4,        // failed, but may have taken effect
  kAbsent = 5,       // read, and there is nothing: where that was asked for
  kDegraded = 6,     // `cluster health`
  kCritical = 7,     // `cluster health`
};

struct Output {
  std::ostream& out;
  std::ostream& error;
  bool json = false;
  // A value as it is, byte for byte, with nothing before or behind it.
  bool raw = false;
  // Whether Exit::kAbsent tells what is absent from a value. Not by default:
  // scripts of before take 0 for an answer of any kind.
  bool absence_shows = false;
  // Set by whoever has changed something. If `out` then fails, the command has
  // not failed without effect.
  bool* has_effect = nullptr;

  void NoteEffect() const {
    if (has_effect != nullptr) *has_effect = true;
  }
  Exit ExitOfRead(bool found) const {
    return found || !(absence_shows || raw) ? Exit::kOk : Exit::kAbsent;
  }
};

// What is left to do once a client is connected.
using ClientJob = std::function<Exit(Client&, const Output&)>;
using Job = std::function<Exit(Caller&, const Output&)>;
// What is left to do without a client.
using LocalJob = std::function<Exit(const Output&)>;
// One that sessions have no part in.
Job OfClient(ClientJob run);

// Prints why something of `kind` failed, and tells the exit code.
Exit Fail(const Output& output, OperationKind kind, const absl::Status& status);

// "ok, 3 acknowledgements; 2 of them by stand-ins, not owners"
// `verb` decides how it explains a write that changed nothing.
std::string WrittenText(const replica::WriteReply& reply,
                        std::optional<crdt::Verb> verb = std::nullopt);

// Runs one operation. A read of a set or map without a limit goes on, page by
// page, to the end.
Exit RunOperation(Caller& caller, const Operation& operation,
                  const CallOptions& call, const Output& output);

// Prints the outcome of a write.
Exit PrintWritten(Caller& caller, const Result& result, const Output& output,
                  std::optional<crdt::Verb> verb = std::nullopt);

// `words`: an index and a value. `ttl` may be empty. Errors: InvalidArgument.
absl::StatusOr<Job> ListInsertJob(const ObjectId& list,
                                  absl::Span<const std::string> words,
                                  const std::string& ttl,
                                  const CallOptions& call);

// Every object that lives under (bucket, key), one line for each type.
Exit RunGet(Caller& caller, const std::string& bucket, const std::string& key,
            const CallOptions& call, const Output& output);

// Deletes the objects under (bucket, key): of one type, or all.
Exit RunDelete(Caller& caller, const std::string& bucket,
               const std::string& key, std::optional<Type> type,
               const std::optional<Token>& token, const CallOptions& call,
               const Output& output);

// How long the object has to live, and until when.
Exit RunTtl(Caller& caller, const ObjectId& object, const CallOptions& call,
            const Output& output);

Exit RunStatus(Client& client, const Output& output);
Exit RunDigest(Client& client, const Output& output);

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_COMMANDS_H_
