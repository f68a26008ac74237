#include "src/client/operations/document_json.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/limits.h"
#include "crdt/text.h"
#include "src/client/document.h"

namespace dovetail::internal {
namespace {

using nlohmann::json;

// Bounds the recursion over a document.
constexpr size_t kDocumentDepthMax = 100;
constexpr size_t kDocumentBatchesMax = 250;

// A handler for json::sax_parse, which dictates the names.
class JsonCheck {
 public:
  bool null() { return true; }
  bool boolean(bool) { return true; }
  bool number_integer(int64_t) { return true; }
  bool number_unsigned(uint64_t) { return true; }
  bool number_float(double, const std::string& text) {
    return text.find_first_not_of("-0123456789") != std::string::npos ||
           Fail(absl::StrCat("the integer ", text,
                             " does not fit 64 bits; store it as a string"));
  }
  bool string(const std::string&) { return true; }
  bool binary(const json::binary_t&) { return true; }
  bool start_object(size_t) {
    keys_.emplace_back();
    return keys_.size() <= kDocumentDepthMax ||
           Fail(absl::StrCat("nested deeper than ", kDocumentDepthMax,
                             " levels"));
  }
  bool key(const std::string& name) {
    return keys_.back().insert(name).second ||
           Fail(absl::StrCat("duplicate key ", crdt::QuoteJson(name)));
  }
  bool end_object() {
    keys_.pop_back();
    return true;
  }
  bool start_array(size_t size) { return start_object(size); }
  bool end_array() { return end_object(); }
  bool parse_error(size_t, const std::string&, const json::exception& error) {
    const absl::string_view what = error.what();  // "[ID] MESSAGE"
    return Fail(what.substr(what.find(' ') + 1));
  }

  const absl::Status& status() const { return status_; }

 private:
  bool Fail(absl::string_view why) {
    status_ = absl::InvalidArgumentError(
        absl::StrCat("invalid JSON document: ", why.substr(0, 400)));
    return false;
  }

  std::vector<std::set<std::string>> keys_;  // for each open object or array
  absl::Status status_;
};

absl::StatusOr<json> ParseValue(absl::string_view text) {
  // The parser would ignore the rest.
  if (absl::StrContains(text, '\0'))
    return absl::InvalidArgumentError(
        "invalid JSON document: it contains a NUL byte; save it as UTF-8");
  JsonCheck check;
  if (!json::sax_parse(text.begin(), text.end(), &check)) return check.status();
  return json::parse(text.begin(), text.end());
}

// Unlike ==, it tells 1 from 1.0.
bool IsSameJson(const json& a, const json& b) {
  if (a.is_string() || b.is_string()) return a == b;
  return a.dump() == b.dump();
}

bool IsDocumentType(Type type) {
  return type == Type::kRegister || type == Type::kMap;
}

absl::Status FieldError(const Field& field, absl::string_view what) {
  return absl::FailedPreconditionError(
      absl::StrCat("the ", crdt::TypeName(field.type), " field ",
                   crdt::QuoteJson(field.name), " ", what,
                   "; use the map operations for it"));
}

absl::StatusOr<json> JsonOf(const Field& field, const View& view) {
  if (!crdt::IsUtf8(field.name) ||
      !std::ranges::all_of(view.values, crdt::IsUtf8))
    return FieldError(field, "is not UTF-8");
  if (field.type == Type::kMap) return DocumentOf(view);
  if (field.type == Type::kCounter) return json(view.number);
  if (field.type == Type::kEnableFlag || field.type == Type::kDisableFlag)
    return json(view.flag);
  if (field.type == Type::kMultiValue || crdt::HasElements(field.type) ||
      view.values.empty())
    return json(view.values);
  const std::string& text = view.values.front();
  if (field.type == Type::kRegister) {
    if (auto parsed = ParseValue(text); parsed.ok()) return parsed;
  }
  return json(text);
}

void MergeOver(json& below, json above) {
  if (!below.is_object() || !above.is_object()) {
    below = std::move(above);
    return;
  }
  for (auto& [name, value] : above.get_ref<json::object_t&>())
    MergeOver(below[name], std::move(value));
}

// Concurrent edits can leave fields of several types under one name. `shown`
// is what those up to `previous` show.
absl::Status AddNamesake(const Field* previous, const Field& field,
                         const View& view, json& shown) {
  DOVETAIL_ASSIGN_OR_RETURN(json value, JsonOf(field, view));
  const bool has_register =
      previous != nullptr && previous->type == Type::kRegister;
  int64_t sum = 0;
  if (previous == nullptr || (has_register && field.type == Type::kMap)) {
    MergeOver(shown, std::move(value));
  } else if (has_register && field.type == Type::kCounter &&
             shown.is_number_integer() &&
             (!shown.is_number_unsigned() ||
              shown.get<uint64_t>() <= INT64_MAX) &&
             !__builtin_add_overflow(shown.get<int64_t>(), view.number, &sum)) {
    shown = sum;
  } else {
    return FieldError(field, "has the same name as a field of another type");
  }
  return absl::OkStatus();
}

bool IsFieldName(const std::string& name) {
  return !name.empty() && name.size() <= crdt::kFieldBytesMax;
}

bool HasFieldNames(const json& object) {
  for (const auto& member : object.items()) {
    if (!IsFieldName(member.key())) return false;
  }
  return true;
}

class DocumentDiff {
 public:
  // `token` must outlive it.
  DocumentDiff(const Place& map, const Token& token)
      : path_(map.fields), token_(token) {}

  absl::Status DiffMap(const View& stored, const json& wanted) {
    std::map<absl::string_view, Namesakes> by_name;
    for (const auto& entry : stored.fields) {
      if (wanted.contains(entry.first.name)) {
        by_name[entry.first.name].push_back(&entry);
      } else {
        DOVETAIL_RETURN_IF_ERROR(Remove(entry));
      }
    }
    for (const auto& [name, value] : wanted.get_ref<const json::object_t&>()) {
      DOVETAIL_RETURN_IF_ERROR(DiffMember(name, by_name[name], value));
    }
    return absl::OkStatus();
  }

  std::deque<Batch> Take() { return std::move(batches_); }

 private:
  using Entry = std::pair<Field, View>;
  // In the order of their types.
  using Namesakes = std::vector<const Entry*>;

  absl::Status DiffMember(const std::string& name, const Namesakes& stored,
                          const json& wanted) {
    if (!stored.empty()) {
      json shown;
      const Field* last = nullptr;
      for (const Entry* const entry : stored) {
        DOVETAIL_RETURN_IF_ERROR(AddNamesake(std::exchange(last, &entry->first),
                                             entry->first, entry->second,
                                             shown));
      }
      if (IsSameJson(shown, wanted)) return absl::OkStatus();
      if (!IsDocumentType(last->type))
        return FieldError(*last, "cannot be changed as JSON");
    }
    if (!IsFieldName(name)) {
      const absl::Status why = crdt::CheckField(Type::kMap, {name, Type::kMap});
      return absl::Status(
          why.code(),
          absl::StrCat("the top-level key ",
                       crdt::QuoteJson(name.substr(0, 40)), ": ", why.message(),
                       "; the type json accepts any key"));
    }
    const bool is_map = wanted.is_object() && !wanted.empty() &&
                        path_.size() + 1 < crdt::kNestingMax &&
                        HasFieldNames(wanted);
    const Field field{name, is_map ? Type::kMap : Type::kRegister};
    const View absent;
    const View* before = &absent;
    for (const Entry* const entry : stored) {
      if (entry->first == field) {
        before = &entry->second;
      } else {
        DOVETAIL_RETURN_IF_ERROR(Remove(*entry));
      }
    }
    if (is_map) return DiffInside(field, *before, wanted);
    Mutation write = NewMutation(crdt::Verb::kWrite, field);
    write.fields.push_back(field);
    write.value = wanted.dump();
    return Add(std::move(write));
  }

  absl::Status DiffInside(const Field& map, const View& stored,
                          const json& wanted) {
    path_.push_back(map);
    absl::Status status = DiffMap(stored, wanted);
    path_.pop_back();
    return status;
  }

  // A map is removed field by field, so that it can span batches.
  absl::Status Remove(const Entry& entry) {
    const auto& [field, view] = entry;
    if (field.type == Type::kMap)
      return DiffInside(field, view, json::object());
    Mutation removal = NewMutation(crdt::Verb::kRemoveField, field);
    removal.child = field;
    return Add(std::move(removal));
  }

  // It carries the part of the token that concerns `field`.
  Mutation NewMutation(crdt::Verb verb, const Field& field) const {
    Token part{
        token_.object, crdt::Path::OfFields(path_).ChildField(field), {}};
    for (auto it = token_.leaves.lower_bound(part.scope);
         it != token_.leaves.end() && it->first.HasPrefix(part.scope); ++it) {
      part.leaves.insert(*it);
    }
    Mutation mutation;
    mutation.object = token_.object;
    mutation.fields = path_;
    mutation.verb = verb;
    mutation.observed = std::move(part);
    return mutation;
  }

  absl::Status Add(Mutation mutation) {
    const Token& observed = *mutation.observed;
    if (const absl::Status valid = crdt::Validate(mutation); !valid.ok()) {
      return absl::Status(
          valid.code(),
          absl::StrCat(crdt::DebugString(Type::kMap, observed.scope), ": ",
                       valid.message()));
    }
    size_t dots = observed.leaves.empty() ? 1 : 0;
    for (const auto& [path, leaf] : observed.leaves) dots += leaf.dots.size();
    // The token repeats the key and the path.
    const size_t bytes = mutation.value.size() + 2 * observed.Encode().size();
    // One operation is reserved for a TTL.
    static_assert(crdt::kDotsPerClearDelta <= crdt::kOperationsPerBatchMax);
    if (batches_.empty() || dots_ + dots >= crdt::kDotsPerClearDelta ||
        bytes_ + bytes > crdt::kReplyBytesMax) {
      batches_.emplace_back();
      dots_ = bytes_ = 0;
    }
    dots_ += dots;
    bytes_ += bytes;
    batches_.back().Add(std::move(mutation));
    if (batches_.size() <= kDocumentBatchesMax) return absl::OkStatus();
    return absl::ResourceExhaustedError(
        absl::StrCat("the edit needs more than ", kDocumentBatchesMax,
                     " batches of about 1,000 fields; split the document"));
  }

  std::vector<Field> path_;
  const Token& token_;
  std::deque<Batch> batches_;
  size_t dots_ = 0;   // in the last batch
  size_t bytes_ = 0;  // in the last batch
};

}  // namespace

absl::StatusOr<json> ParseDocument(absl::string_view text) {
  if (text.size() > kDocumentBytesMax) {
    return absl::ResourceExhaustedError(
        absl::StrCat("document is ", text.size(), " bytes; the limit is ",
                     kDocumentBytesMax, " (kDocumentBytesMax)"));
  }
  absl::StatusOr<json> parsed = ParseValue(text);
  if (!parsed.ok() || parsed->is_object()) return parsed;
  return absl::InvalidArgumentError(absl::StrCat(
      "a document must be a JSON object; found: ", parsed->type_name()));
}

absl::StatusOr<json> DocumentOf(const View& map) {
  json object = json::object();
  const Field* previous = nullptr;
  for (const auto& [field, view] : map.fields) {
    if (previous != nullptr && previous->name != field.name) previous = nullptr;
    DOVETAIL_RETURN_IF_ERROR(
        AddNamesake(previous, field, view, object[field.name]));
    previous = &field;
  }
  return object;
}

void ApplyEdit(const json& original, const json& edited, json& current) {
  const json nothing = json::object();
  for (const auto& [name, before] : original.items()) {
    const auto now = current.find(name);
    if (edited.contains(name) || now == current.end()) continue;
    const bool objects = before.is_object() && now->is_object();
    if (objects) ApplyEdit(before, nothing, *now);
    if (objects ? now->empty() : IsSameJson(before, *now)) current.erase(now);
  }
  for (const auto& [name, after] : edited.items()) {
    const auto before = original.find(name);
    const bool existed = before != original.end();
    if (existed && IsSameJson(*before, after)) continue;
    // A number that is only respelled must not overwrite a changed one.
    if (existed && *before == after &&
        !(current.contains(name) && IsSameJson(*before, current[name])))
      continue;
    json& now = current[name];
    if (after.is_object()) {
      if (!now.is_object()) now = nothing;
      ApplyEdit(existed && before->is_object() ? *before : nothing, after, now);
    } else {
      now = after;
    }
  }
}

std::vector<std::string> KeepEditedMembers(json& original, json& edited,
                                           size_t most) {
  std::set<std::string> names;
  for (const auto& [name, before] : original.get_ref<json::object_t&>()) {
    const auto after = edited.find(name);
    if (after == edited.end() || !IsSameJson(before, *after))
      names.insert(name);
  }
  for (const auto& [name, after] : edited.get_ref<json::object_t&>()) {
    if (!original.contains(name)) names.insert(name);
  }
  if (names.empty() || names.size() > most ||
      !std::ranges::all_of(names, IsFieldName))
    return {};
  for (json* const object : {&original, &edited}) {
    std::erase_if(object->get_ref<json::object_t&>(),
                  [&](const auto& it) { return !names.contains(it.first); });
  }
  return {names.begin(), names.end()};
}

absl::StatusOr<std::deque<Batch>> DiffDocument(const Place& map,
                                               const Reading<View>& stored,
                                               const json& wanted) {
  if (!stored.token)
    return absl::InvalidArgumentError("the node's response has no token");
  DocumentDiff diff(map, *stored.token);
  DOVETAIL_RETURN_IF_ERROR(diff.DiffMap(stored.value, wanted));
  return diff.Take();
}

}  // namespace dovetail::internal
