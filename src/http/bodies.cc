#include "src/http/bodies.h"

#include <string>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/json/value.h"
#include "crdt/text.h"
#include "src/forms/events.h"
#include "src/forms/json_line.h"
#include "src/forms/json_members.h"

namespace dovetail::http {
namespace {

using forms::BytesIn;
using forms::FlagIn;

absl::StatusOr<forms::Json> ParseObject(absl::string_view body) {
  // A predicate has four values, and there are a dozen other members.
  constexpr size_t kValuesMax = 8 * replica::kPredicatesMax;
  DOVETAIL_ASSIGN_OR_RETURN(forms::Json json,
                            forms::ParseJsonLine(body, kValuesMax));
  if (json.is_object()) return json;
  return absl::InvalidArgumentError("the body must be a JSON object");
}

template <class T>
absl::Status Assign(T& out, absl::StatusOr<T> value) {
  DOVETAIL_ASSIGN_OR_RETURN(out, std::move(value));
  return absl::OkStatus();
}

absl::Status UnknownMember(const std::string& name) {
  return absl::InvalidArgumentError(
      absl::StrCat("unknown member ", crdt::QuoteJson(name)));
}

// From the text of the body, because forms::Json would round numbers.
absl::Status ParsePredicates(absl::string_view body, DocumentQuery& query) {
  const auto wrong = [] {
    return forms::Wrong("where",
                        R"(a list of {"field":"/a","op":"==","value":1})");
  };
  DOVETAIL_ASSIGN_OR_RETURN(const auto json, crdt::ParsedJson::Parse(body));
  const crdt::JsonValue* const where = json.root().Find("where");
  if (where == nullptr || !where->is_array()) return wrong();
  for (const crdt::JsonValue& one : where->children) {
    const auto text_of = [&one](absl::string_view name) {
      const crdt::JsonValue* const member = one.Find(name);
      return member == nullptr ? std::nullopt : member->AsString();
    };
    const auto field = text_of("field"), op = text_of("op");
    const crdt::JsonValue* const value = one.Find("value");
    if (!field || !op || value == nullptr || one.children.size() != 3)
      return wrong();
    query.where.push_back({*field, *op, crdt::ToJson(*value)});
  }
  return absl::OkStatus();
}

absl::Status ParseMember(const std::string& name, const forms::Json& json,
                         DocumentQuery& query) {
  if (name == "prefix") return Assign(query.prefix, BytesIn(json, name));
  if (name == "order_by") return Assign(query.order_by, BytesIn(json, name));
  if (name == "descending") return Assign(query.descending, FlagIn(json, name));
  if (name == "cursor") return Assign(query.after, BytesIn(json, name));
  if (name == "scan") return Assign(query.scan, FlagIn(json, name));
  if (name == "partial") return Assign(query.partial, FlagIn(json, name));
  if (name == "count") return Assign(query.totals, FlagIn(json, name));
  if (name == "sum") return Assign(query.sum, BytesIn(json, name));
  if (name != "limit") return UnknownMember(name);
  DOVETAIL_ASSIGN_OR_RETURN(const int64_t limit, forms::IntegerIn(json, name));
  return Assign(query.limit, CheckPageSize(limit));
}

absl::Status ParseMember(const std::string& name, const forms::Json& json,
                         ChangesCall& call) {
  if (name == "prefix") return Assign(call.keys.prefix, BytesIn(json, name));
  if (name == "values") return Assign(call.values, FlagIn(json, name));
  if (name == "follow") return Assign(call.follow, FlagIn(json, name));
  if (name != "cursor") return UnknownMember(name);
  DOVETAIL_ASSIGN_OR_RETURN(const std::string text, BytesIn(json, name));
  return Assign(call.cursor, forms::ParseOpaque(text, "cursor"));
}

}  // namespace

absl::StatusOr<uint32_t> CheckPageSize(int64_t limit) {
  if (limit >= 1 && limit <= kPageMax) return static_cast<uint32_t>(limit);
  return forms::Wrong("limit", absl::StrCat("from 1 to ", kPageMax));
}

// Generated clients send null for what was left out.
absl::Status ParseBody(absl::string_view body, QueryCall& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const forms::Json json, ParseObject(body));
  DocumentQuery& query = call.query;
  for (const auto& [name, member] : json.items()) {
    if (member.is_null()) continue;
    DOVETAIL_RETURN_IF_ERROR(name == "where"
                                 ? ParsePredicates(body, query)
                                 : ParseMember(name, member, query));
  }
  query.totals |= !query.sum.empty();
  if (!query.totals && query.limit == 0) query.limit = kPageDefault;
  return absl::OkStatus();
}

absl::Status ParseBody(absl::string_view body, ChangesCall& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const forms::Json json, ParseObject(body));
  for (const auto& [name, member] : json.items()) {
    if (!member.is_null())
      DOVETAIL_RETURN_IF_ERROR(ParseMember(name, member, call));
  }
  return replica::Validate(call.keys);
}

}  // namespace dovetail::http
