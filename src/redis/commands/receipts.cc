#include "src/redis/commands/receipts.h"

#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/codec.h"
#include "crdt/limits.h"
#include "crdt/types/register.h"
#include "crdt/types/string_value.h"
#include "src/redis/commands/command_table.h"
#include "src/redis/commands/tag_beside.h"
#include "src/redis/resp/resp.h"

namespace dovetail::redis {
namespace {

// name, sender, number, command...
constexpr absl::string_view kOnce = "dovetail.once";

// receipt = number:varint, partial:8, answer
constexpr size_t kKeptAnswerBytesMax = crdt::kValueBytesMax - 16;

void WriteReceipt(const crdt::ObjectId& receipt, uint64_t number,
                  uint64_t now_ms, crdt::CommandPlan& plan) {
  crdt::Operation write;
  write.object = receipt;
  crdt::Operation expire = write;
  write.verb = crdt::Verb::kWrite;
  crdt::Writer out(&write.value);
  out.Varint(number);
  out.Byte(plan.partial ? 1 : 0);
  write.value += plan.answer.size() <= kKeptAnswerBytesMax
                     ? plan.answer
                     : Error(
                           "ERR maybe: the command was applied, but its reply "
                           "was lost and was too large to store for a retry");
  expire.verb = crdt::Verb::kExpireAt;
  expire.amount =
      static_cast<int64_t>(now_ms) + absl::ToInt64Milliseconds(kReceiptLives);
  plan.operations.push_back(std::move(write));
  plan.operations.push_back(std::move(expire));
}

}  // namespace

Words WithReceipt(const Words& command, const std::string& sender,
                  uint64_t number) {
  Words words = {std::string(kOnce), sender, absl::StrCat(number)};
  words.insert(words.end(), command.begin(), command.end());
  return words;
}

bool HasReceipt(const Words& words) {
  return words.size() > kReceiptWords && words.front() == kOnce;
}

absl::StatusOr<crdt::CommandPlan> PlanOnce(const crdt::Command& command,
                                           crdt::Objects& objects) {
  const Words& words = command.words;
  const auto number =
      static_cast<uint64_t>(crdt::IntegerOf(words[2]).value_or(0));
  const crdt::ObjectId receipt{
      command.bucket,
      absl::StrCat(TagBeside(Commands().KeysOf(words).front()),
                   "receipt:", words[1]),
      crdt::Type::kRegister};
  DOVETAIL_ASSIGN_OR_RETURN(const crdt::Leaf leaf,
                            objects.Get(receipt, crdt::Path()));
  const crdt::Stamped* const kept = crdt::WinnerOf(leaf);
  const absl::string_view bytes =
      kept == nullptr ? absl::string_view() : kept->bytes;
  crdt::Reader in(bytes);
  const uint64_t last = in.Varint();
  crdt::CommandPlan plan;
  plan.partial = in.Byte() == 1;
  if (in.ok() && last > number) {
    return crdt::CommandPlan{
        Error("ERR the command was abandoned by the node that sent it")};
  }
  if (in.ok() && last == number) {
    // It is written again all the same: the owners may not have confirmed it.
    plan.answer = std::string(bytes.substr(bytes.size() - in.remaining()));
  } else {
    const Words inner(words.begin() + kReceiptWords, words.end());
    DOVETAIL_ASSIGN_OR_RETURN(
        plan,
        Commands().Plan({command.bucket, inner, command.dialect, command.now_ms,
                         command.chance, command.in_transaction},
                        objects));
    if (plan.operations.empty() && !command.in_transaction) return plan;
  }
  WriteReceipt(receipt, number, command.now_ms, plan);
  return plan;
}

}  // namespace dovetail::redis
