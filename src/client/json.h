// The handle of a JSON document (docs/json.md):
//
//   dovetail::Json trip = db->bucket("trips").json("trip:7");
//   trip.Write(R"({"title": "Alps", "stops": []})");
//   trip.Insert("/stops/-", R"({"town": "Linz"})");
//   auto draft = trip.ReadDraft();
//   trip.Save(draft->value, Edit((*draft->value.Text())->text));
//
// A document is a JSON object, and is either whole or absent. Write() and Set()
// replace; Save() and Update() merge.
//
// Errors, beside those of handles.h: FailedPrecondition if the document or the
// target of a change is absent; nothing was written then.
#ifndef DOVETAIL_SRC_CLIENT_JSON_H_
#define DOVETAIL_SRC_CLIENT_JSON_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "src/client/handles.h"
#include "src/client/json_draft.h"

namespace dovetail {

template <Mode M>
class BasicJson : public Handle<M> {
 public:
  using Handle<M>::Handle;
  using typename Handle<M>::Options;
  using typename Handle<M>::Mutated;
  template <class T>
  using ReadingOf = typename Handle<M>::template ReadingOf<T>;

  // Replaces the document. Of concurrent writes, one wins as a whole.
  Mutated Write(const JsonText& document, const Options& options = {}) const;

  // Applies to the document in the token, or else to the current one. It needs
  // the permission to read as well.
  Mutated Patch(const JsonPatch& patch, const Options& options = {}) const;
  // Patches of one step; see JsonPatch.
  Mutated Set(absl::string_view pointer, const JsonText& value,
              const Options& options = {}) const {
    return Patch(JsonPatch().Set(pointer, value), options);
  }
  Mutated Remove(absl::string_view pointer, const Options& options = {}) const {
    return Patch(JsonPatch().Remove(pointer), options);
  }
  Mutated Insert(absl::string_view pointer, const JsonText& value,
                 const Options& options = {}) const {
    return Patch(JsonPatch().Insert(pointer, value), options);
  }
  Mutated Move(absl::string_view from, absl::string_view to,
               const Options& options = {}) const {
    return Patch(JsonPatch().Move(from, to), options);
  }
  Mutated Increment(absl::string_view pointer, int64_t amount,
                    const Options& options = {}) const {
    return Patch(JsonPatch().Increment(pointer, amount), options);
  }
  Mutated Update(const JsonText& changes, bool create = false,
                 const Options& options = {}) const {
    return Patch(JsonPatch().Update(changes, create), options);
  }
  Mutated Purge(const Options& options = {}) const {
    return Patch(JsonPatch().Purge(), options);
  }

  // Writes what differs between `draft` and `edited`, and updates the draft, so
  // leave that alone until the answer has come. After a batch, read it again.
  Mutated Save(JsonDraft& draft, const JsonText& edited,
               const Options& options = {}) const;

  // Compact, with sorted members; nullopt: it is absent. On an edge that cannot
  // tell, because it has not downloaded the key: Unavailable.
  ReadingOf<std::optional<std::string>> Read(
      const ReadOptions& options = {}) const
    requires Reads<M>;
  // Also of an absent document, which a save creates. On an edge, see held().
  ReadingOf<JsonDraft> ReadDraft(const ReadOptions& options = {}) const
    requires Reads<M>;
  // The values that have lost against concurrent ones.
  ReadingOf<std::vector<JsonConflict>> Conflicts(
      const ReadOptions& options = {}) const
    requires Reads<M>;
};

using Json = BasicJson<Blocking>;

namespace internal {

// The error of BasicJson::Read(), or OK.
absl::Status CheckAbsenceIsKnown(const ObjectId& document, bool present,
                                 Held held);

}  // namespace internal
}  // namespace dovetail

#endif  // DOVETAIL_SRC_CLIENT_JSON_H_
