// A JSON object stored as a map (docs/semantics.md, "Documents in maps"). New
// programs should use the type json (json.h).
//
//   dovetail::Document user(db->bucket("users").map("ann"));
//   user.Write(R"({"name": "Ann", "address": {"city": "Graz"}})");
//   std::string original = user.Read()->value;
//   user.Save({.original = original, .edited = Edit(original)});
//
// It works with the maps of clients, sessions and edges.
#ifndef DOVETAIL_SRC_CLIENT_DOCUMENT_H_
#define DOVETAIL_SRC_CLIENT_DOCUMENT_H_

#include <cstddef>
#include <optional>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "src/client/handles.h"

namespace dovetail {

inline constexpr size_t kDocumentBytesMax = 16 << 20;

// Views of two JSON texts.
struct DocumentEdit {
  // What the edit started from. nullopt: the document as it is stored now.
  std::optional<absl::string_view> original;
  absl::string_view edited;
};

// Errors: those of handles; InvalidArgument (not a JSON object);
// FailedPrecondition (the map has fields that JSON cannot show or change).
class Document {
 public:
  explicit Document(const Map& map) : place_(map.place()) {}

  // Compact JSON with sorted keys; "{}" if the map is absent.
  absl::StatusOr<Reading<std::string>> Read(
      const ReadOptions& options = {}) const;
  // Replaces the document, writing only the fields that differ.
  absl::StatusOr<Written> Write(absl::string_view json,
                                const WriteOptions& options = {}) const {
    return Save({std::nullopt, json}, options);
  }
  // Writes the fields that the edit has changed. Other fields keep their
  // current values. A large edit takes several deltas, each of them atomic.
  absl::StatusOr<Written> Save(const DocumentEdit& edit,
                               const WriteOptions& options = {}) const;

  // The same without waiting. `done` runs once, possibly before they return.
  void ReadAsync(const ReadOptions& options,
                 absl::AnyInvocable<void(absl::StatusOr<Reading<std::string>>)>
                     done) const;
  void SaveAsync(const DocumentEdit& edit, const WriteOptions& options,
                 absl::AnyInvocable<void(absl::StatusOr<Written>)> done) const;

 private:
  internal::Place place_;
};

}  // namespace dovetail

#endif  // DOVETAIL_SRC_CLIENT_DOCUMENT_H_
