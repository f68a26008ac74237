#include "src/redis/preflight.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/limits.h"
#include "replica/commands/command_writes.h"
#include "src/redis/commands/lua_sandbox.h"

namespace dovetail::redis {
namespace {

// Roughly what a receipt adds to a command, and to what it writes.
constexpr size_t kReceiptOverheadBytes = 384;

absl::Status CheckAtMost(absl::string_view what, size_t bytes, size_t limit,
                         absl::string_view name) {
  if (bytes <= limit) return absl::OkStatus();
  return absl::ResourceExhaustedError(
      absl::StrCat(what, " is too large: ", bytes, " bytes; the limit is ",
                   limit, " (", name, ")"));
}

// For writes that depend on what exists, such as SET XX, LSET and RENAME.
absl::Status CheckArguments(const Words& words) {
  for (const absl::string_view key : Commands().KeysOf(words)) {
    if (key.empty()) return absl::InvalidArgumentError("the key is empty");
    DOVETAIL_RETURN_IF_ERROR(
        CheckAtMost("a key", key.size(), crdt::kKeyBytesMax, "kKeyBytesMax"));
  }
  for (const std::string& word : words) {
    DOVETAIL_RETURN_IF_ERROR(CheckAtMost(
        "a value", word.size(), crdt::kValueBytesMax, "kValueBytesMax"));
  }
  return absl::OkStatus();
}

absl::Status CheckOperation(const crdt::Operation& operation,
                            const Backend& backend) {
  DOVETAIL_RETURN_IF_ERROR(crdt::Validate(operation));
  const size_t limit = backend.ValueBytesMax(operation.object.bucket);
  if (limit == 0) return absl::OkStatus();
  size_t longest = operation.value.size();
  for (const std::string& element : operation.elements)
    longest = std::max(longest, element.size());
  return CheckAtMost("a value", longest, limit, "the bucket's value_bytes_max");
}

}  // namespace

void Preflight::Add(const Pieces& command, const Backend& backend) {
  const Effect effect = command.row->effect;
  writes_ = writes_ || effect != Effect::kReads;
  for (const Piece& piece : command.each) {
    Part& part = PartOf(piece);
    if (first_error_.ok()) first_error_ = Check(effect, piece, backend, part);
  }
}

absl::Status Preflight::Check(Effect effect, const Piece& piece,
                              const Backend& backend, Part& part) const {
  const Words& words = piece.call->words;
  const size_t receipt = backend.KeepsReceipts() && effect != Effect::kReads
                             ? kReceiptOverheadBytes
                             : 0;
  part.command_bytes += replica::BytesOf(words) + receipt;
  part.written_bytes += receipt;
  DOVETAIL_RETURN_IF_ERROR(
      CheckAtMost("the batch of commands for one partition", part.command_bytes,
                  replica::kCommandBatchBytesMax, "kCommandBatchBytesMax"));
  if (words[0].starts_with("eval"))
    return CheckAtMost("the script", words[1].size(), kScriptBytesMax,
                       "kScriptBytesMax");
  if (effect == Effect::kReads || effect == Effect::kDeletes)
    return absl::OkStatus();
  DOVETAIL_RETURN_IF_ERROR(CheckArguments(words));
  DOVETAIL_ASSIGN_OR_RETURN(const crdt::CommandPlan plan,
                            PlanOnEmptyDatabase(piece.call->bucket, words));
  for (const crdt::Operation& operation : plan.operations) {
    DOVETAIL_RETURN_IF_ERROR(CheckOperation(operation, backend));
    part.written_bytes += replica::BytesOf(operation);
  }
  if (of_ == Of::kCommand) return absl::OkStatus();
  return CheckAtMost("the write to one partition", part.written_bytes,
                     replica::kWriteBytesMax, "kWriteBytesMax");
}

absl::Status Preflight::Finish(Backend& backend) const {
  if (parts_.size() < 2 || !writes_) return absl::OkStatus();
  if (first_error_.ok()) backend.Warn(Warning::kNotAtomic);
  return first_error_;
}

}  // namespace dovetail::redis
