#include "src/http/call.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "crdt/check.h"
#include "crdt/json/value.h"
#include "crdt/text.h"
#include "net/byte_order_mark.h"
#include "src/client/json_draft.h"
#include "src/client/operations/answers.h"
#include "src/forms/events.h"
#include "src/forms/json.h"
#include "src/forms/operation.h"
#include "src/forms/words.h"
#include "src/http/bodies.h"
#include "src/http/parameters.h"
#include "src/http/problem.h"

namespace dovetail::http {
namespace {

constexpr absl::Duration kTimeoutMax = absl::Seconds(60);
constexpr absl::Duration kQueryTimeout = absl::Seconds(10);
constexpr char kJson[] = "application/json";
constexpr char kMergePatch[] = "application/merge-patch+json";

std::vector<std::string> ItemsOf(absl::string_view list) {
  return absl::StrSplit(list, absl::ByAnyChar(", \t"), absl::SkipEmpty());
}

// A marked object would replace the stored one, where a merge patch must merge.
absl::Status CheckNoObjectIsMarked(absl::string_view patch,
                                   const std::vector<std::string>& pointers) {
  if (pointers.empty()) return absl::OkStatus();
  DOVETAIL_ASSIGN_OR_RETURN(crdt::ParsedJson json,
                            crdt::ParsedJson::Parse(patch, crdt::kJsonDepthMax,
                                                    crdt::kJsonValuesMax));
  for (const std::string& pointer : pointers) {
    const auto found = crdt::FindByPointer(json.root(), pointer);
    if (!found.ok() || !(*found)->is_object()) continue;
    return absl::InvalidArgumentError(absl::StrCat(
        "parameter atomic: a merge patch cannot mark the object ",
        crdt::QuoteJson(pointer),
        ". One that is atomic stays so without the parameter; to replace it, "
        "use a `set` step with \"atomic\""));
  }
  return absl::OkStatus();
}

// When proxies compress, they weaken a tag or append the coding, as in
// "b20e-gzip". It still names one version.
absl::StatusOr<std::vector<std::string>> ParseTags(const Request& request,
                                                   const std::string& header) {
  std::vector<std::string> tags = ItemsOf(request.Header(header));
  bool is_valid = !tags.empty() || !request.headers.contains(header);
  for (std::string& tag : tags) {
    if (tag.starts_with("W/")) tag.erase(0, 2);
    if (const size_t dash = tag.find('-');
        dash != tag.npos && tag.ends_with('"'))
      tag.replace(dash, tag.npos, "\"");
    is_valid &= (tag == "*" && tags.size() == 1) ||
                (tag.size() >= 2 && tag.front() == '"' && tag.back() == '"');
  }
  if (is_valid) return tags;
  return absl::InvalidArgumentError(
      absl::StrCat(header, " must be *, or an ETag with its quotes"));
}

absl::StatusOr<absl::Duration> ParseTimeout(absl::string_view word) {
  DOVETAIL_ASSIGN_OR_RETURN(const auto timeout, forms::ParseTimeout(word));
  if (timeout <= kTimeoutMax) return timeout;
  return absl::InvalidArgumentError(
      absl::StrCat("the limit is ", absl::FormatDuration(kTimeoutMax)));
}

absl::StatusOr<uint32_t> ParsePageSize(absl::string_view word) {
  return CheckPageSize(forms::ParseAmount(word).value_or(0));
}

bool IsEmptyArray(absl::string_view json) {
  json = absl::StripAsciiWhitespace(json);
  return absl::ConsumePrefix(&json, "[") &&
         absl::StripLeadingAsciiWhitespace(json) == "]";
}

class CallParser {
 public:
  CallParser(Request request, Parameters parameters)
      : request_(std::move(request)), parameters_(std::move(parameters)) {}

  absl::StatusOr<Call> Parse() && {
    DOVETAIL_RETURN_IF_ERROR(Route());
    DOVETAIL_RETURN_IF_ERROR(parameters_.CheckAllTaken());
    if (!std::holds_alternative<ObjectCall>(call_.what) &&
        (request_.headers.contains("if-match") ||
         request_.headers.contains("if-none-match"))) {
      return absl::InvalidArgumentError(
          "If-Match and If-None-Match are only for documents and registers");
    }
    for (const std::string& text :
         ItemsOf(request_.Header("dovetail-session"))) {
      DOVETAIL_ASSIGN_OR_RETURN(call_.sessions.emplace_back(),
                                forms::ParseOpaque(text, "Dovetail-Session"));
    }
    return std::move(call_);
  }

 private:
  absl::Status Route();
  absl::Status ParseObject(ObjectId object);
  absl::StatusOr<Operation> ParseMutation(const ObjectId& object);
  absl::Status ParseExec();
  absl::Status ParseKeys(std::string bucket);
  absl::Status ParseQuery(std::string bucket);
  absl::Status ParseChanges(std::string bucket);

  absl::StatusOr<std::string> NameIn(absl::string_view segment,
                                     const std::string& parameter);
  absl::Status TakeOptions();
  absl::Status TakeWriteOptions(replica::WriteRequest& write);
  absl::Status Allow(absl::string_view methods) const;
  std::string MediaType() const;
  absl::StatusOr<absl::string_view> JsonBody() const;

  Request request_;
  Parameters parameters_;
  Call call_;
};

absl::Status CallParser::Route() {
  if (const auto coding = request_.Header("content-encoding");
      !coding.empty() && coding != "identity") {
    return WithHttpStatus(
        415, absl::InvalidArgumentError("the body must not be compressed"));
  }
  absl::string_view path = request_.path;
  if (path == "/v1/exec") return ParseExec();
  const bool has_bucket = absl::ConsumePrefix(&path, "/v1/buckets/");
  const std::vector<absl::string_view> parts =
      absl::StrSplit(path, absl::MaxSplits('/', 2));
  if (has_bucket && parts.size() >= 2) {
    DOVETAIL_ASSIGN_OR_RETURN(std::string bucket, NameIn(parts[0], "bucket"));
    if (parts.size() == 2) {
      if (parts[1] == "keys") return ParseKeys(std::move(bucket));
      if (parts[1] == "query") return ParseQuery(std::move(bucket));
      if (parts[1] == "changes") return ParseChanges(std::move(bucket));
    } else if (parts[1] == "json" || parts[1] == "register") {
      DOVETAIL_ASSIGN_OR_RETURN(std::string key, NameIn(parts[2], "key"));
      return ParseObject({std::move(bucket), std::move(key),
                          parts[1] == "json" ? Type::kJson : Type::kRegister});
    }
  }
  // Another code than that of an absent object, so that clients can tell.
  return WithHttpStatus(
      404, absl::InvalidArgumentError("no such route; see /v1/openapi.json"));
}

// Clients resolve the segments "." and "..", even if they are percent-encoded.
absl::StatusOr<std::string> CallParser::NameIn(absl::string_view segment,
                                               const std::string& parameter) {
  if (segment == "-") return parameters_.Take(parameter).value_or("-");
  return PercentDecoded(segment);
}

absl::Status CallParser::ParseObject(ObjectId object) {
  DOVETAIL_RETURN_IF_ERROR(Allow(object.type == Type::kJson
                                     ? "GET, HEAD, PUT, PATCH, DELETE"
                                     : "GET, HEAD, PUT, DELETE"));
  DOVETAIL_RETURN_IF_ERROR(crdt::ValidateTarget(object, {}));
  ObjectCall& call = call_.what.emplace<ObjectCall>(ObjectCall{object});
  DOVETAIL_ASSIGN_OR_RETURN(call.if_match, ParseTags(request_, "if-match"));
  DOVETAIL_ASSIGN_OR_RETURN(call.if_none_match,
                            ParseTags(request_, "if-none-match"));
  if (request_.method == "GET") return TakeOptions();
  if (!call.if_none_match.empty() &&
      (call.if_none_match.front() != "*" || !call.if_match.empty())) {
    return absl::InvalidArgumentError(
        "a write takes either If-Match, or If-None-Match: *");
  }
  if (request_.headers.contains("content-range"))
    return absl::InvalidArgumentError("a value cannot be written in parts");
  DOVETAIL_ASSIGN_OR_RETURN(Operation write, ParseMutation(object));
  call.write = std::get<replica::WriteRequest>(std::move(write));
  return TakeWriteOptions(*call.write);
}

absl::StatusOr<Operation> CallParser::ParseMutation(const ObjectId& object) {
  if (request_.method == "DELETE")
    return forms::MakeOperation({object, {}}, "delete", {});
  forms::Arguments arguments;
  std::string& value = arguments.value.emplace(std::move(request_.body));
  if (object.type == Type::kJson &&
      absl::StartsWith(value, net::kByteOrderMark))
    value.erase(0, net::kByteOrderMark.size());
  if (const auto pointers = object.type == Type::kJson
                                ? parameters_.Take("atomic")
                                : std::nullopt)
    arguments.atomic = absl::StrSplit(*pointers, ',', absl::SkipEmpty());
  if (request_.method == "PUT")
    return forms::MakeOperation({object, {}}, "write", arguments);
  const std::string type = MediaType();
  if (type != kJson && type != kMergePatch) {
    return WithHttpStatus(
        415,
        absl::InvalidArgumentError(
            "a patch is a JSON Merge Patch or a list of Dovetail's steps, as "
            "application/json; JSON Patch (RFC 6902) has other steps"),
        absl::StrCat("Accept-Patch: ", kMergePatch, ", ", kJson, "\r\n"));
  }
  if (value.size() > crdt::kJsonEditBytesMax) {
    return absl::ResourceExhaustedError(
        absl::StrCat("the patch has ", value.size(), " bytes; the limit is ",
                     crdt::kJsonEditBytesMax, " (kJsonEditBytesMax)"));
  }
  // Without steps, nothing would notice that the document is absent.
  if (type == kJson && IsEmptyArray(value)) value = "{}";
  if (type == kMergePatch ||
      !absl::StartsWith(absl::StripLeadingAsciiWhitespace(value), "[")) {
    DOVETAIL_RETURN_IF_ERROR(CheckNoObjectIsMarked(value, arguments.atomic));
    JsonText changes(std::move(value));
    changes.atomic = std::exchange(arguments.atomic, {});
    DOVETAIL_ASSIGN_OR_RETURN(value, JsonPatch().Update(changes).text());
  }
  return forms::MakeOperation({object, {}}, "patch", arguments);
}

absl::Status CallParser::ParseExec() {
  DOVETAIL_ASSIGN_OR_RETURN(const absl::string_view body, JsonBody());
  DOVETAIL_ASSIGN_OR_RETURN(Operation operation, forms::ParseOperation(body));
  ExecCall& call = call_.what.emplace<ExecCall>(ExecCall{std::move(operation)});
  auto* const write = std::get_if<replica::WriteRequest>(&call.operation);
  return write == nullptr ? TakeOptions() : TakeWriteOptions(*write);
}

absl::Status CallParser::ParseKeys(std::string bucket) {
  DOVETAIL_RETURN_IF_ERROR(Allow("GET, HEAD"));
  ListOptions range{.prefix = parameters_.Take("prefix").value_or(""),
                    .start = parameters_.Take("start").value_or(""),
                    .end = parameters_.Take("end").value_or(""),
                    .limit = kPageDefault};
  DOVETAIL_RETURN_IF_ERROR(
      parameters_.Take("limit", ParsePageSize, range.limit));
  DOVETAIL_ASSIGN_OR_RETURN(
      const std::string cursor,
      forms::ParseOpaque(parameters_.Take("cursor").value_or(""), "cursor"));
  if (!cursor.empty()) {
    const std::pair<std::string, std::string> last =
        absl::StrSplit(cursor, absl::MaxSplits(':', 1));
    const absl::StatusOr<Type> type = forms::ParseType(last.first);
    if (!type.ok() || last.second.empty())
      return absl::InvalidArgumentError("the cursor is not that of a listing");
    range.after = {bucket, last.second, *type};
  }
  call_.what = KeysCall{std::move(bucket), std::move(range)};
  return TakeOptions();
}

absl::Status CallParser::ParseQuery(std::string bucket) {
  DOVETAIL_ASSIGN_OR_RETURN(const absl::string_view body, JsonBody());
  QueryCall& call = call_.what.emplace<QueryCall>(QueryCall{std::move(bucket)});
  call.query.deadline = kQueryTimeout;
  DOVETAIL_RETURN_IF_ERROR(
      parameters_.Take("timeout", ParseTimeout, call.query.deadline));
  DOVETAIL_RETURN_IF_ERROR(ParseBody(body, call));
  return TakeOptions();
}

absl::Status CallParser::ParseChanges(std::string bucket) {
  DOVETAIL_ASSIGN_OR_RETURN(const absl::string_view body, JsonBody());
  return ParseBody(body, call_.what.emplace<ChangesCall>(
                             ChangesCall{{std::move(bucket), ""}}));
}

absl::Status CallParser::TakeOptions() {
  CallOptions& options = call_.options;
  absl::Status all = parameters_.Take("r", forms::ParseLevel, options.read);
  all.Update(parameters_.Take("quorums", forms::ParseQuorums, options.quorums));
  all.Update(parameters_.Take("timeout", ParseTimeout, options.timeout));
  return all;
}

absl::Status CallParser::TakeWriteOptions(replica::WriteRequest& write) {
  CallOptions& options = call_.options;
  int64_t ttl_ms = 0;
  absl::Status all = TakeOptions();
  all.Update(parameters_.Take("w", forms::ParseLevel, options.write));
  all.Update(parameters_.Take("durability", forms::ParseDurability,
                              options.durability));
  if (request_.method != "DELETE")
    all.Update(parameters_.Take("ttl", forms::ParseTtl, ttl_ms));
  internal::AppendExpiries(absl::Milliseconds(ttl_ms), write.operations);
  return all;
}

absl::Status CallParser::Allow(absl::string_view methods) const {
  if (std::ranges::count(ItemsOf(methods), request_.method) > 0)
    return absl::OkStatus();
  return WithHttpStatus(
      405,
      absl::InvalidArgumentError(absl::StrCat("this route takes ", methods)),
      absl::StrCat("Allow: ", methods, "\r\n"));
}

std::string CallParser::MediaType() const {
  const absl::string_view type = request_.Header("content-type");
  return absl::AsciiStrToLower(
      absl::StripAsciiWhitespace(type.substr(0, type.find(';'))));
}

// A form on another site cannot send this type.
absl::StatusOr<absl::string_view> CallParser::JsonBody() const {
  DOVETAIL_RETURN_IF_ERROR(Allow("POST"));
  if (MediaType() == kJson)
    return absl::StripPrefix(request_.body, net::kByteOrderMark);
  return WithHttpStatus(415,
                        absl::InvalidArgumentError(
                            "this route needs Content-Type: application/json"));
}

}  // namespace

absl::string_view Request::Header(const std::string& name) const {
  const auto found = headers.find(name);
  return found == headers.end() ? absl::string_view() : found->second;
}

absl::StatusOr<Call> ParseCall(Request request) {
  DOVETAIL_ASSIGN_OR_RETURN(Parameters parameters,
                            Parameters::Parse(request.query));
  return CallParser(std::move(request), std::move(parameters)).Parse();
}

std::string KeysCursor(const ObjectId& last) {
  return forms::OpaqueText(
      absl::StrCat(crdt::TypeName(last.type), ":", last.key));
}

}  // namespace dovetail::http
