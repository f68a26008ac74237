#include "src/console/queries.h"

#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "crdt/check.h"
#include "crdt/text.h"
#include "replica/protocol/subscription.h"
#include "replica/query/matcher.h"

namespace dovetail::console {
namespace {

using Parameters = std::map<absl::string_view, absl::string_view>;

absl::StatusOr<std::string> BytesIn(absl::string_view hex) {
  if (auto bytes = crdt::FromHex(hex)) return *std::move(bytes);
  return absl::InvalidArgumentError("a parameter is not hexadecimal");
}

absl::StatusOr<Field> NameIn(absl::string_view id) {
  const std::pair<absl::string_view, absl::string_view> parts =
      absl::StrSplit(id, absl::MaxSplits('.', 1));
  const std::optional<Type> type = crdt::TypeFromName(parts.second);
  if (!type) return absl::InvalidArgumentError("a name has no valid type");
  DOVETAIL_ASSIGN_OR_RETURN(std::string name, BytesIn(parts.first));
  return Field{std::move(name), *type};
}

absl::StatusOr<Query> KeysQuery(Parameters& given) {
  replica::ListRequest list;
  list.limit = kRowsPerPage;
  DOVETAIL_ASSIGN_OR_RETURN(list.bucket, BytesIn(given["bucket"]));
  DOVETAIL_ASSIGN_OR_RETURN(list.prefix, BytesIn(given["prefix"]));
  DOVETAIL_RETURN_IF_ERROR(
      replica::Validate(replica::Subscription{list.bucket, list.prefix}));
  if (given.contains("after")) {
    DOVETAIL_ASSIGN_OR_RETURN(const Field after, NameIn(given["after"]));
    list.after = {list.bucket, after.name, after.type};
  }
  return list;
}

absl::StatusOr<Query> DocumentsQuery(Parameters& given) {
  FindQuery find;
  DocumentQuery& query = find.query;
  const auto take = [&](const std::string& name, std::string& to) {
    const auto it = given.find(name);
    if (it == given.end()) return absl::OkStatus();
    absl::StatusOr<std::string> bytes = BytesIn(it->second);
    to = bytes.value_or("");
    return bytes.status();
  };
  for (int i = 0; given.contains(absl::StrCat("field", i)); ++i) {
    FieldPredicate& it = query.where.emplace_back();
    DOVETAIL_RETURN_IF_ERROR(take(absl::StrCat("field", i), it.field));
    DOVETAIL_RETURN_IF_ERROR(take(absl::StrCat("op", i), it.op));
    DOVETAIL_RETURN_IF_ERROR(take(absl::StrCat("value", i), it.value));
  }
  DOVETAIL_RETURN_IF_ERROR(take("bucket", find.bucket));
  DOVETAIL_RETURN_IF_ERROR(take("prefix", query.prefix));
  DOVETAIL_RETURN_IF_ERROR(take("order", query.order_by));
  DOVETAIL_RETURN_IF_ERROR(take("after", query.after));
  query.descending = given.contains("descending");
  query.scan = given.contains("scan");
  query.limit = kRowsPerPage;
  DOVETAIL_RETURN_IF_ERROR(
      replica::Matcher::Compile(find.bucket, query).status());
  return find;
}

absl::StatusOr<Query> ValueQuery(Parameters& given) {
  std::vector<Field> path;
  for (const absl::string_view id : absl::StrSplit(given["path"], '/')) {
    DOVETAIL_ASSIGN_OR_RETURN(path.emplace_back(), NameIn(id));
  }
  if (path.empty()) return absl::InvalidArgumentError("the path is missing");
  replica::ReadRequest read;
  crdt::ReadSpec& spec = read.spec;
  spec.object = {"", path.front().name, path.front().type};
  DOVETAIL_ASSIGN_OR_RETURN(spec.object.bucket, BytesIn(given["bucket"]));
  spec.fields.assign(path.begin() + 1, path.end());
  const bool has_fields = crdt::HasFields(path.back().type);
  if (has_fields || crdt::HasElements(path.back().type))
    spec.limit = kRowsPerPage;
  if (given.contains("after")) {
    DOVETAIL_ASSIGN_OR_RETURN(const Field after, NameIn(given["after"]));
    if (has_fields) {
      spec.after_field = after;
    } else {
      spec.after_element = after.name;
    }
  }
  DOVETAIL_RETURN_IF_ERROR(crdt::Validate(spec));
  return read;
}

}  // namespace

absl::StatusOr<Query> ParseQuery(absl::string_view path,
                                 absl::string_view parameters) {
  Parameters given;
  for (const absl::string_view pair : absl::StrSplit(parameters, '&')) {
    const std::pair<absl::string_view, absl::string_view> parts =
        absl::StrSplit(pair, absl::MaxSplits('=', 1));
    given.insert(parts);
  }
  if (path == "/api/overview") return OverviewQuery();
  if (path == "/api/traffic") return TrafficQuery();
  if (path == "/api/keys") return KeysQuery(given);
  if (path == "/api/find") return DocumentsQuery(given);
  if (path == "/api/value") return ValueQuery(given);
  if (path == "/api/buckets") {
    ListBuckets list{std::nullopt, /*in_use=*/true};
    if (given.contains("after")) {
      DOVETAIL_ASSIGN_OR_RETURN(list.after, BytesIn(given["after"]));
    }
    return list;
  }
  if (path != "/api/edges") return absl::InvalidArgumentError("unknown query");
  DOVETAIL_ASSIGN_OR_RETURN(std::string filter, BytesIn(given["filter"]));
  return EdgesQuery{std::move(filter)};
}

std::string IdOf(const Field& name) {
  return absl::StrCat(absl::BytesToHexString(name.name), ".",
                      crdt::TypeName(name.type));
}

}  // namespace dovetail::console
