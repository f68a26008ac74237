// The values that the `json` handle takes and returns (json.h).
#ifndef DOVETAIL_SRC_CLIENT_JSON_DRAFT_H_
#define DOVETAIL_SRC_CLIENT_JSON_DRAFT_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "crdt/json/edit.h"
#include "crdt/json/read.h"
#include "src/client/types.h"

namespace dovetail {

using crdt::JsonConflict;

// A JSON value as text.
struct JsonText {
  // NOLINTBEGIN(google-explicit-constructor)
  JsonText(const char* json) : text(json) {}
  JsonText(absl::string_view json) : text(json) {}
  JsonText(std::string json, std::vector<std::string> atomic_pointers = {})
      : text(std::move(json)), atomic(std::move(atomic_pointers)) {}
  // NOLINTEND(google-explicit-constructor)

  std::string text;
  // JSON Pointers of the objects and arrays in it that are only replaced whole.
  std::vector<std::string> atomic;
  // For Save(), optionally: by the pointer of an array, the index that each of
  // its elements had in the draft, or -1.
  std::map<std::string, std::vector<int32_t>> origins;
};

// A document as one read has seen it. Saving a text against it changes only
// what differs from that, and the draft then has the saved text.
class JsonDraft {
 public:
  // An empty document that belongs to no key.
  JsonDraft() = default;
  // `token` is from a read of a document.
  explicit JsonDraft(Token token) : token_(std::move(token)) {}

  // For another process. The bytes of a token are a draft too.
  std::string Encode() const;
  // For RequireUnchanged().
  const Token& token() const { return token_; }
  // Errors: InvalidArgument.
  static absl::StatusOr<JsonDraft> Decode(absl::string_view bytes);

  const ObjectId& object() const { return token_.object; }
  // Nullopt: the document is absent. Errors: those of a read.
  absl::StatusOr<std::optional<JsonText>> Text() const;
  absl::StatusOr<std::vector<JsonConflict>> Conflicts() const;

  // --- The steps of a save, for the handles ---

  // Of the client or edge whose runs of inserts a save continues.
  void set_source(uint32_t source) { source_ = source; }
  // Errors: InvalidArgument; ResourceExhausted;
  // FailedPrecondition if the draft cannot tell what the document has.
  absl::StatusOr<Mutation> BeginSave(const JsonText& edited);
  // Without a result, as in a batch, it cannot be saved again.
  void EndSave(const Result* result);

 private:
  enum class State : uint8_t { kCurrent, kUnconfirmed, kSpent };

  Token token_;
  uint32_t source_ = 0;
  State state_ = State::kCurrent;
  // Of the save that is unconfirmed. Its retry chooses the same positions, so
  // its inserts merge with those of the first attempt.
  uint64_t hash_ = 0;
  crdt::PositionSeed seed_;
  // Between BeginSave() and EndSave().
  crdt::JsonEdit edit_;
  bool is_retry_ = false;
};

// Builds a patch, whose steps apply in order and atomically. Pointers are JSON
// Pointers (RFC 6901); "-" is the end of an array.
class JsonPatch {
 public:
  // Replaces or adds a member or an element, as a whole.
  JsonPatch& Set(absl::string_view pointer, const JsonText& value);
  // A missing member of an object is no error.
  JsonPatch& Remove(absl::string_view pointer);
  // Before that element. Inserting at "-" or "0" creates a missing array.
  JsonPatch& Insert(absl::string_view pointer, const JsonText& value);
  // Only within one array. The element keeps its concurrent edits.
  JsonPatch& Move(absl::string_view from, absl::string_view to);
  // A missing member starts at 0.
  JsonPatch& Increment(absl::string_view pointer, int64_t amount);
  // A JSON Merge Patch (RFC 7386).
  JsonPatch& Update(const JsonText& changes, bool create = false);
  // Makes the document equal to `edited`, changing only what differs.
  JsonPatch& Save(const JsonText& edited);
  // Removes all conflicts, and the edits whose targets have not arrived.
  JsonPatch& Purge();

  // Errors: InvalidArgument if a value is not JSON; ResourceExhausted.
  absl::StatusOr<std::string> text() const;

 private:
  JsonPatch& Add(absl::string_view op, absl::string_view members,
                 const JsonText* value = nullptr);

  std::string steps_;
  absl::Status status_;
};

}  // namespace dovetail

#endif  // DOVETAIL_SRC_CLIENT_JSON_DRAFT_H_
