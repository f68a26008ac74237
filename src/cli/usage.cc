#include "src/cli/usage.h"

#include <CLI/CLI.hpp>
#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "crdt/text.h"
#include "src/cli/guard.h"

namespace dovetail::cli {
namespace {

// The command that the words lead to: "dovetail gset", and what it is.
struct Innermost {
  const CLI::App* command;
  std::string path;
};
Innermost Find(const CLI::App& app) {
  Innermost found{&app, app.get_name()};
  while (!found.command->get_subcommands().empty()) {
    found.command = found.command->get_subcommands().back();
    absl::StrAppend(&found.path, " ", found.command->get_name());
  }
  return found;
}

// Behind a bare -- all words are data.
bool IsBeforeDoubleDash(const std::vector<std::string>& words,
                        const std::string& word) {
  const auto end = std::find(words.begin(), words.end(), "--");
  return std::find(words.begin(), end, word) != end;
}

// The words that nothing took.
std::vector<std::string> LeftOver(const CLI::App& app) {
  std::vector<std::string> left = app.remaining(/*recurse=*/true);
  left.erase(std::remove(left.begin(), left.end(), "--"), left.end());
  for (std::string& word : left) Unguard(word);
  return left;
}

std::string ItIsNoOption(const Innermost& at, const std::string& word) {
  return absl::StrCat(crdt::QuoteJson(word),
                      " begins with a dash and is not an option of `", at.path,
                      "`; if it is data, put it after a double dash: ", at.path,
                      " ... -- ", word);
}

std::string Choices(const CLI::App& command) {
  std::vector<std::string> names;
  for (const CLI::App* choice : command.get_subcommands(
           [](const CLI::App* one) { return !one->get_name().empty(); })) {
    names.push_back(choice->get_name());
  }
  return absl::StrJoin(names, ", ");
}

}  // namespace

bool IsAskedFor(const CLI::App& app, const CLI::ParseError& error,
                const std::vector<std::string>& words) {
  if (error.get_exit_code() != 0) return false;
  // Only in front of a command: behind one it would be data that is dropped.
  if (error.get_name() == "CallForVersion")
    return app.get_subcommands().empty();
  return IsBeforeDoubleDash(words, "-h") || IsBeforeDoubleDash(words, "--help");
}

std::string ExplainUsage(const CLI::App& app, const CLI::ParseError& error,
                         const std::vector<std::string>& words) {
  const Innermost at = Find(app);
  if (error.get_exit_code() == 0) {  // and nobody asked for it
    const auto taken =
        std::find_if(words.begin(), words.end(), [](const std::string& word) {
          return absl::StartsWith(word, "-h") || word == "--version";
        });
    if (taken != words.end()) return ItIsNoOption(at, *taken);
  }
  const std::vector<std::string> left = LeftOver(app);
  for (const std::string& word : left) {
    if (word.size() > 1 && word.front() == '-' &&
        IsBeforeDoubleDash(words, word)) {
      return ItIsNoOption(at, word);
    }
  }
  const std::string choices = Choices(*at.command);
  const bool lacks_command =
      !choices.empty() && error.get_name() == "RequiredError";
  if (!lacks_command) return error.what();
  if (left.empty()) {
    return absl::StrCat("`", at.path, "` needs one of: ", choices);
  }
  return absl::StrCat("`", at.path, "` has no subcommand ",
                      crdt::QuoteJson(left.front()),
                      "; choose one of: ", choices);
}

std::string HintOf(const absl::Status& why, bool has_identity) {
  // Somebody was there, and ended the connection: sooner or later than what was
  // sent to him arrived.
  for (const char* words :
       {"closed the connection", "Connection reset", "Broken pipe"}) {
    if (!absl::StrContains(why.message(), words)) continue;
    return absl::StrCat(
        "dovetail: this may be the peer port (peer_listen); use the client "
        "port (listen)",
        has_identity ? "\n"
                     : ".\n"
                       "The node may also require TLS: set --identity or "
                       "DOVETAIL_IDENTITY\n");
  }
  return "";
}

}  // namespace dovetail::cli
