#include "src/edge/c/conversions.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "crdt/limits.h"
#include "net/new_position.h"
#include "src/client/document.h"

namespace dovetail::c_interface {

// The last of each: a new type or verb needs a constant.
static_assert(DOVETAIL_REQUIRE_AT_LEAST == crdt::kVerbCount + 2);
static_assert(DOVETAIL_JSON == static_cast<int>(std::end(crdt::kAllTypes)[-1]));

dovetail_value LentView::Lend(const View& view) {
  std::vector<dovetail_bytes> values;
  for (const std::string& value : view.values)
    values.push_back(c_interface::Lend(value));
  std::vector<dovetail_value> fields;
  for (const auto& [field, inner] : view.fields) {
    fields.push_back(Lend(inner));
    fields.back().name = {c_interface::Lend(field.name),
                          static_cast<int>(field.type)};
  }
  const dovetail_value lent{{{"", 0}, static_cast<int>(view.type)},
                            view.present,
                            view.flag,
                            view.number,
                            values.data(),
                            values.size(),
                            fields.data(),
                            fields.size()};
  if (!values.empty()) value_lists_.push_back(std::move(values));
  if (!fields.empty()) field_lists_.push_back(std::move(fields));
  return lent;
}

View NamesOf(std::vector<ObjectId> objects) {
  View names;
  for (ObjectId& object : objects)
    names.fields.emplace_back(Field{std::move(object.key), object.type},
                              View());
  return names;
}

int HeldOf(Held held) {
  if (held == Held::kWhole) return DOVETAIL_HELD;
  return held == Held::kNotHeld ? DOVETAIL_NOT_HELD : DOVETAIL_NOT_READ_YET;
}

absl::Status Null(const char* what) {
  return absl::InvalidArgumentError(absl::StrCat(what, " is a null pointer"));
}

absl::Status Copy(dovetail_bytes bytes, std::string& to) {
  if (bytes.size == 0) return absl::OkStatus();
  if (bytes.data == nullptr)
    return Null("the data of a non-empty dovetail_bytes");
  // Above the limit of every argument, and checked before it is copied.
  if (bytes.size > kDocumentBytesMax)
    return absl::ResourceExhaustedError(absl::StrCat(
        "an argument of ", bytes.size,
        " bytes is too large; values are limited to ", crdt::kValueBytesMax,
        " bytes and documents to ", kDocumentBytesMax));
  to.assign(bytes.data, bytes.size);
  return absl::OkStatus();
}

absl::Status Copy(int type, Type& to) {
  if (type < DOVETAIL_REGISTER || type > UINT8_MAX ||
      !crdt::TypeFromByte(static_cast<uint8_t>(type))) {
    return absl::InvalidArgumentError(
        absl::StrCat(type, " is not a valid type"));
  }
  to = static_cast<Type>(type);
  return absl::OkStatus();
}

absl::Status Copy(const dovetail_name& name, Field& to) {
  DOVETAIL_RETURN_IF_ERROR(Copy(name.name, to.name));
  return Copy(name.type, to.type);
}

absl::Status Copy(const dovetail_change& change, Mutation& to) {
  DOVETAIL_RETURN_IF_ERROR(CopyPlace(&change.place, to));
  if (change.verb == DOVETAIL_PUSH_BACK || change.verb == DOVETAIL_PUSH_FRONT) {
    if (to.object.type != Type::kList || !to.fields.empty())
      return absl::InvalidArgumentError("a push needs a list and no path");
    to = net::NewPush(to.object,
                      change.verb == DOVETAIL_PUSH_BACK ? crdt::End::kBack
                                                        : crdt::End::kFront,
                      "");
    return Copy(change.value, to.value);
  }
  if (change.verb < DOVETAIL_ADD || change.verb > DOVETAIL_REQUIRE_AT_LEAST) {
    return absl::InvalidArgumentError(
        absl::StrCat(change.verb, " is not a valid verb"));
  }
  const int pushes_before = change.verb > DOVETAIL_PUSH_FRONT ? 2 : 0;
  to.verb = static_cast<crdt::Verb>(change.verb - DOVETAIL_ADD - pushes_before);
  to.amount = change.amount;
  if (change.verb == DOVETAIL_REMOVE_FIELD) {
    DOVETAIL_RETURN_IF_ERROR(Copy(change.field, to.child));
  }
  DOVETAIL_RETURN_IF_ERROR(Copy(change.value, to.value));
  return CopyAll(change.elements, change.element_count, to.elements);
}

EdgeOptions OptionsOf(const dovetail_edge_options& given) {
  EdgeOptions options;
  if (given.cluster != nullptr) options.cluster = given.cluster;
  if (given.name != nullptr) options.name = given.name;
  if (given.nodes != nullptr) {
    options.nodes = absl::StrSplit(given.nodes, ',', absl::SkipEmpty());
  }
  if (given.identity != nullptr) options.identity = given.identity;
  options.sync_by_itself = !given.sync_on_request_only;
  if (given.pending_bytes_max != 0) {
    options.pending_bytes_max = given.pending_bytes_max;
  }
  return options;
}

absl::Status CopyPage(const dovetail_page& page, crdt::ReadSpec& to) {
  to.limit = page.limit;
  if (page.after == nullptr) return absl::OkStatus();
  const Type type = to.fields.empty() ? to.object.type : to.fields.back().type;
  return crdt::HasFields(type)
             ? Copy(*page.after, to.after_field.emplace())
             : Copy(page.after->name, to.after_element.emplace());
}

absl::StatusOr<std::optional<ObjectId>> ListedAfter(const std::string& bucket,
                                                    const dovetail_page& page) {
  if (page.after == nullptr) return std::nullopt;
  Field last;
  DOVETAIL_RETURN_IF_ERROR(Copy(*page.after, last));
  return ObjectId{bucket, std::move(last.name), last.type};
}

}  // namespace dovetail::c_interface
