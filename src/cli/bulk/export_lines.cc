#include "src/cli/bulk/export_lines.h"

#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "crdt/limits.h"
#include "crdt/text.h"
#include "src/client/json_draft.h"

namespace dovetail::cli {
namespace {

// Of one line, if a single value is not more: 500 of 1,000 leaves room for a
// group and the time of expiry, 1 MiB is a third of what a batch may write.
constexpr size_t kOperationsMax = 500;
constexpr size_t kElementsMax = 500;
constexpr size_t kLineBytes = 1 << 20;
static_assert(kElementsMax <= crdt::kElementsPerOperationMax);
static_assert(kOperationsMax + crdt::kSiblingsMax <
              crdt::kOperationsPerBatchMax);
static_assert(kLineBytes + crdt::kReplyBytesMax <= crdt::kDeltaBytesMax);

// As a JSON string where that is text. What is no UTF-8 has no other form than
// base64, and a long run of control characters would be six times its size.
std::string Bytes(absl::string_view bytes) {
  constexpr size_t kSlack = 64;
  if (crdt::IsUtf8(bytes)) {
    std::string quoted = crdt::QuoteJson(bytes);
    if (quoted.size() <= 2 * bytes.size() + kSlack) return quoted;
  }
  return absl::StrCat("{\"base64\":\"", absl::Base64Escape(bytes), "\"}");
}

std::string Join(const std::string& path, const Field& field) {
  return absl::StrCat(
      path, path.empty() ? "" : ",",
      Bytes(absl::StrCat(field.name, ":", crdt::TypeName(field.type))));
}

}  // namespace

std::vector<std::string> AtomicPointersOf(const crdt::ReadResult& read) {
  // Only a document that is too large to be written back has no entries there.
  const auto text = JsonDraft(read.token.value_or(Token())).Text();
  return text.ok() && *text ? (*text)->atomic : std::vector<std::string>();
}

ObjectLines::ObjectLines(const ObjectId& object, WithoutExpiry without,
                         Sink write)
    : object_(absl::StrCat("\"bucket\":", Bytes(object.bucket),
                           ",\"key\":", Bytes(object.key))),
      type_(object.type),
      without_(without),
      write_(std::move(write)) {}

// An operation up to what belongs to its verb, and without the last brace.
std::string ObjectLines::Head(const Place& place,
                              absl::string_view verb) const {
  std::string head = absl::StrCat("{\"type\":\"", crdt::TypeName(place.type),
                                  "\",\"verb\":\"", verb, "\",", object_);
  if (!place.path.empty())
    absl::StrAppend(&head, ",\"path\":[", place.path, "]");
  return head;
}

void ObjectLines::Add(const std::vector<Field>& place,
                      const crdt::ReadResult& page) {
  if (!std::exchange(begun_, true)) {
    const Place whole{type_, ""};
    if (page.expires_ms > 0) {
      expiry_ = absl::StrCat(Head(whole, "expire-at"),
                             ",\"at_ms\":", page.expires_ms, "}");
    } else if (without_ == WithoutExpiry::kPersist) {
      expiry_ = absl::StrCat(Head(whole, "persist"), "}");
    }
  }
  if (type_ == Type::kJson) return AddDocument(page);
  std::string path;
  for (const Field& field : place) path = Join(path, field);
  AddView({place.empty() ? type_ : place.back().type, std::move(path)},
          page.view);
}

void ObjectLines::AddView(const Place& place, const View& view) {
  if (!view.present) return;
  switch (crdt::ViewKindOf(view.type)) {
    case crdt::ViewKind::kValue:
    case crdt::ViewKind::kSiblings:
      return AddValues(place, view.values);
    case crdt::ViewKind::kElements:
      return AddElements(place, view.values);
    case crdt::ViewKind::kFlag:
      // One that is there has left the state that absent ones are in.
      return Append(
          {absl::StrCat(Head(place, view.flag ? "enable" : "disable"), "}"), 1,
           0, 0});
    case crdt::ViewKind::kCounter:
      return AddCounter(place, view.number);
    case crdt::ViewKind::kFields:
      for (const auto& [field, child] : view.fields) {
        AddView({field.type, Join(place.path, field)}, child);
      }
      return;
    case crdt::ViewKind::kMembers:
    case crdt::ViewKind::kItems:
      for (const auto& [field, child] : view.fields) {
        Append({absl::StrCat(
                    Head(place, view.type == Type::kList ? "write" : "add"),
                    ",\"elements\":[", Bytes(field.name),
                    "],\"value\":", Bytes(child.values.at(0)), "}"),
                1, 0, 0});
      }
      return;
    case crdt::ViewKind::kSketch:
      return Append({absl::StrCat(Head(place, "merge"),
                                  ",\"value\":", Bytes(view.values.at(0)), "}"),
                     1, 0, 0});
    case crdt::ViewKind::kScore:
    case crdt::ViewKind::kDocument:
    case crdt::ViewKind::kNone:
      return;  // of no object, or of no field
  }
}

void ObjectLines::AddElements(const Place& place,
                              const std::vector<std::string>& values) {
  const std::string head = absl::StrCat(Head(place, "add"), ",\"elements\":[");
  size_t next = 0;
  while (next < values.size()) {
    Group group{head, 1, 0, 0};
    while (next < values.size() && group.elements < kElementsMax &&
           group.text.size() + group.bytes < kLineBytes) {
      if (group.elements > 0) group.text += ',';
      group.text += Bytes(values[next++]);
      ++group.elements;
      group.bytes += place.path.size();  // which each of them is stored with
    }
    group.text += "]}";
    Append(std::move(group));
  }
}

void ObjectLines::AddValues(const Place& place,
                            const std::vector<std::string>& values) {
  Group group;
  for (const std::string& value : values) {
    absl::StrAppend(
        &group.text, group.operations == 0 ? "" : ",",
        Head(place, group.operations == 0 ? "write" : "write-blind"),
        ",\"value\":", Bytes(value), "}");
    ++group.operations;
  }
  Append(std::move(group));
}

void ObjectLines::AddCounter(const Place& place, int64_t value) {
  Group group{absl::StrCat(Head(place, "reset"), "}"), 1, 0, 0};
  const auto add = [&](int64_t amount) {
    absl::StrAppend(&group.text, ",", Head(place, "add"),
                    ",\"amount\":", amount, "}");
    ++group.operations;
  };
  if (value == 0) {  // and there: 0 itself cannot be added
    add(1);
    add(-1);
  } else {
    add(value);
  }
  Append(std::move(group));
}

void ObjectLines::AddDocument(const crdt::ReadResult& read) {
  if (!read.view.present) return;
  std::string text = absl::StrCat(Head({type_, ""}, "write"),
                                  ",\"value\":", read.view.values.at(0));
  if (const auto atomic = AtomicPointersOf(read); !atomic.empty()) {
    const auto quote = [](std::string* out, const std::string& pointer) {
      out->append(crdt::QuoteJson(pointer));
    };
    absl::StrAppend(&text, ",\"atomic\":[", absl::StrJoin(atomic, ",", quote),
                    "]");
  }
  Append({text + "}", 1, 0, 0});
}

void ObjectLines::Append(Group group) {
  if (group.operations == 0) return;
  const bool fits =
      line_.operations + group.operations <= kOperationsMax &&
      line_.elements + group.elements <= kElementsMax &&
      line_.text.size() + line_.bytes + group.text.size() + group.bytes <=
          kLineBytes;
  if (!fits) Flush();
  absl::StrAppend(&line_.text, line_.operations == 0 ? "" : ",", group.text);
  line_.operations += group.operations;
  line_.elements += group.elements;
  line_.bytes += group.bytes;
}

void ObjectLines::Flush() {
  if (line_.operations == 0) return;
  Group line = std::exchange(line_, {});
  if (!expiry_.empty()) {
    absl::StrAppend(&line.text, ",", expiry_);
    ++line.operations;
  }
  write_(line.operations == 1 ? line.text
                              : absl::StrCat("{\"batch\":[", line.text, "]}"));
}

void ObjectLines::Finish() { Flush(); }

}  // namespace dovetail::cli
