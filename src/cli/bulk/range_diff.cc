#include "src/cli/bulk/range_diff.h"

#include <cstddef>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "replica/hash.h"
#include "replica/retry_after.h"
#include "src/cli/bulk/export_lines.h"
#include "src/cli/bulk/read_ahead.h"

namespace dovetail::cli {
namespace {

// A sum of hashes, so that it does not depend on where the pages end.
class Fingerprint {
 public:
  void AddPage(const std::vector<Field>& place, const crdt::ReadResult& page) {
    if (!page.view.present) return;
    if (!std::exchange(present_, true))
      AddFact("", "expires", absl::StrCat(page.expires_ms));
    if (page.view.type == Type::kJson) {
      for (const std::string& pointer : AtomicPointersOf(page))
        AddFact("", "atomic", pointer);
    }
    AddView(crdt::Path::OfFields(place), page.view);
  }

  bool present() const { return present_; }
  size_t bytes() const { return bytes_; }
  bool Equals(const Fingerprint& other) const { return sum_ == other.sum_; }

 private:
  void AddView(const crdt::Path& path, const View& view) {
    if (!view.present) return;
    for (const std::string& value : view.values)
      AddFact(path.bytes(), "value", value);
    for (const auto& [field, inner] : view.fields)
      AddView(path.ChildField(field), inner);
    const crdt::ViewKind kind = crdt::ViewKindOf(view.type);
    if (kind == crdt::ViewKind::kFlag)
      AddFact(path.bytes(), "flag", view.flag ? "1" : "0");
    if (kind == crdt::ViewKind::kCounter)
      AddFact(path.bytes(), "number", absl::StrCat(view.number));
  }
  void AddFact(absl::string_view path, absl::string_view what,
               absl::string_view value) {
    const replica::Hash128 hash = replica::HashBytes(
        absl::StrCat(what, " ", path.size(), " ", path, value));
    sum_.high += hash.high;
    sum_.low += hash.low;
    bytes_ += path.size() + value.size();
  }

  bool present_ = false;
  replica::Hash128 sum_;
  size_t bytes_ = 0;
};

// One side of the comparison.
class ObjectStream {
 public:
  ObjectStream(Caller& caller, const ExportOptions& range)
      : caller_(caller), range_(range), objects_(caller, range) {}

  // Nullopt after the last one.
  const std::optional<ObjectId>& id() const { return id_; }
  // Nullopt for a document that is too large to be read.
  const std::optional<Fingerprint>& fingerprint() const { return fingerprint_; }

  absl::Status Advance() {
    do {
      DOVETAIL_ASSIGN_OR_RETURN(auto next, objects_.Next());
      id_.reset();
      if (!next) return absl::OkStatus();
      id_ = next->id;
      fingerprint_.reset();
      if (id_->type == Type::kJson &&
          replica::IsOverLimit(next->answer.status()))
        return absl::OkStatus();
      Fingerprint& print = fingerprint_.emplace();
      DOVETAIL_RETURN_IF_ERROR(
          ReadPages(caller_, range_.call, *id_, std::move(next->answer),
                    [&print](const std::vector<Field>& place,
                             const crdt::ReadResult& page) {
                      print.AddPage(place, page);
                      return true;
                    }));
      objects_.NoteBytes(print.bytes());
    } while (!fingerprint_->present() || IsLabelOfParcel(*id_));
    return absl::OkStatus();
  }

 private:
  Caller& caller_;
  const ExportOptions& range_;
  ReadAhead objects_;
  std::optional<ObjectId> id_;
  std::optional<Fingerprint> fingerprint_;
};

}  // namespace

absl::Status CompareRange(
    Caller& cluster, Caller& backup, const ExportOptions& range,
    const std::function<absl::Status(const ObjectId&, Difference)>& found) {
  ObjectStream now(cluster, range);
  ObjectStream then(backup, range);
  DOVETAIL_RETURN_IF_ERROR(now.Advance());
  DOVETAIL_RETURN_IF_ERROR(then.Advance());
  while (now.id() || then.id()) {
    const bool is_now = now.id() && (!then.id() || *now.id() <= *then.id());
    const bool was_then = then.id() && (!now.id() || *then.id() <= *now.id());
    Difference difference = is_now ? Difference::kNew : Difference::kMissing;
    if (is_now && was_then) {
      const bool same = now.fingerprint() && then.fingerprint() &&
                        now.fingerprint()->Equals(*then.fingerprint());
      difference = same ? Difference::kNone : Difference::kChanged;
    }
    DOVETAIL_RETURN_IF_ERROR(
        found(is_now ? *now.id() : *then.id(), difference));
    if (is_now) DOVETAIL_RETURN_IF_ERROR(now.Advance());
    if (was_then) DOVETAIL_RETURN_IF_ERROR(then.Advance());
  }
  return absl::OkStatus();
}

}  // namespace dovetail::cli
