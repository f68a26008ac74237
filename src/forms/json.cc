#include "src/forms/json.h"

#include <algorithm>
#include <deque>
#include <functional>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/strip.h"
#include "crdt/check.h"
#include "crdt/json/value.h"
#include "crdt/limits.h"
#include "crdt/text.h"
#include "net/byte_order_mark.h"
#include "replica/hash.h"
#include "src/forms/json_line.h"
#include "src/forms/json_members.h"
#include "src/forms/json_tree.h"
#include "src/forms/operation.h"
#include "src/forms/words.h"

namespace dovetail::forms {
namespace {

// --- Out -------------------------------------------------------------------

// No two fields look alike: a name that begins as the others are written is
// written like them.
std::string FieldOut(const Field& field) {
  constexpr absl::string_view kMark = "base64 ";
  const bool plain =
      crdt::IsUtf8(field.name) && !absl::StartsWith(field.name, kMark);
  return absl::StrCat(
      plain ? field.name : absl::StrCat(kMark, absl::Base64Escape(field.name)),
      ":", crdt::TypeName(field.type));
}

Json ViewOut(const View& view) {
  switch (crdt::ViewKindOf(view.type)) {
    case crdt::ViewKind::kValue:
    case crdt::ViewKind::kScore:
      return view.values.empty() ? Json(nullptr) : BytesOut(view.values[0]);
    case crdt::ViewKind::kSiblings:
    case crdt::ViewKind::kElements: {
      Json out = Json::array();
      for (const std::string& value : view.values) {
        out.push_back(BytesOut(value));
      }
      return out;
    }
    case crdt::ViewKind::kFlag:
      return view.flag;
    case crdt::ViewKind::kCounter:
    case crdt::ViewKind::kSketch:
      return view.number;
    case crdt::ViewKind::kFields: {
      Json out = Json::object();
      // Names are distinct. Looking each up among those before it takes minutes
      // for a map of a million fields.
      auto& members = out.get_ref<Json::object_t&>();
      for (const auto& [field, child] : view.fields) {
        members.emplace_back(FieldOut(field), ViewOut(child));
      }
      return out;
    }
    case crdt::ViewKind::kMembers:
    case crdt::ViewKind::kItems: {
      Json out = Json::array();
      for (const auto& [field, child] : view.fields) {
        out.push_back(Json::array({BytesOut(field.name), ViewOut(child)}));
      }
      return out;
    }
    case crdt::ViewKind::kDocument:  // the callers put in its text
    case crdt::ViewKind::kNone:
      break;
  }
  return nullptr;
}

Json ObjectOut(const ObjectId& object) {
  return {{"bucket", BytesOut(object.bucket)},
          {"key", BytesOut(object.key)},
          {"type", std::string(crdt::TypeName(object.type))}};
}

void ErrorOut(const absl::Status& status, OperationKind kind, Json& out) {
  out["ok"] = false;
  out["code"] = CodeName(status);
  const std::string message(status.message());
  out["message"] = crdt::IsUtf8(message) ? message : absl::CHexEscape(message);
  out["maybe"] = kind == OperationKind::kMutation && MayHaveTakenEffect(status);
  if (IsConditionFailed(status)) out["condition_failed"] = true;
  if (const auto index = FailedConditionOf(status))
    out["condition_index"] = *index;
  if (const auto violation = SchemaViolationOf(status)) {
    if (violation->pointer) out["pointer"] = *violation->pointer;
    out["keyword"] = violation->keyword;
  }
}

void VouchersOut(const Receipt& receipt, const Vouchers& vouchers, Json& out) {
  const auto names = [&](const std::vector<replica::NodeId>& nodes) {
    Json list = Json::array();
    for (const replica::NodeId node : nodes) {
      list.push_back(vouchers.name_of(node));
    }
    return list;
  };
  if (vouchers.shown == Vouchers::Shown::kEverybody) {
    out["nodes"] = names(receipt.nodes);
  }
  if (!receipt.stand_ins.empty()) out["stand_ins"] = names(receipt.stand_ins);
  if (receipt.held != Held::kWhole) {
    out["held"] = receipt.held == Held::kNotHeld ? "not held" : "not read yet";
  }
}

void WriteOut(const replica::WriteReply& reply, Json& out) {
  out["ok"] = true;
  if (reply.not_observed.size() == 1) {
    out["not_observed"] = bool{reply.not_observed.front()};
  } else {
    out["not_observed"] = reply.not_observed;
  }
  out["acks"] = reply.receipt.nodes.size();
}

void ReadOut(const replica::ReadReply& reply, OperationKind kind, Json& out) {
  const View& view = reply.result.view;
  out["ok"] = true;
  out["present"] = view.present;
  out["value"] =
      kind == OperationKind::kProbe ? Json(view.flag) : ViewOut(view);
  if (reply.result.more) out["more"] = true;
  if (reply.result.expires_ms > 0) out["expires_ms"] = reply.result.expires_ms;
  if (reply.result.token.has_value()) {
    out["token"] = TokenText(*reply.result.token);
  }
}

// --- In --------------------------------------------------------------------

absl::StatusOr<std::vector<std::string>> ListIn(const Json& json,
                                                absl::string_view member,
                                                size_t max) {
  if (!json.is_array()) return Wrong(member, "a list of strings");
  if (json.size() > max) {
    return absl::ResourceExhaustedError(absl::StrCat(
        "\"", member, "\" has ", json.size(), " members, the limit is ", max));
  }
  std::vector<std::string> out;
  for (const Json& item : json) {
    DOVETAIL_ASSIGN_OR_RETURN(std::string bytes, BytesIn(item, member));
    out.push_back(std::move(bytes));
  }
  return out;
}

// What has been read of an operation so far.
struct Draft {
  std::string type;
  std::string verb;
  Target target;
  Arguments arguments;
};

absl::Status PathIn(const Json& json, Draft& draft) {
  DOVETAIL_ASSIGN_OR_RETURN(const auto words,
                            ListIn(json, "path", crdt::kNestingMax));
  for (const std::string& word : words) {
    DOVETAIL_ASSIGN_OR_RETURN(Field field, ParseField(word));
    draft.target.fields.push_back(std::move(field));
  }
  return absl::OkStatus();
}

absl::Status ArgumentIn(const std::string& name, const Json& json,
                        Arguments& out) {
  if (name == "elements") {
    DOVETAIL_ASSIGN_OR_RETURN(
        out.elements, ListIn(json, name, crdt::kElementsPerOperationMax));
  } else if (name == "amount") {
    DOVETAIL_ASSIGN_OR_RETURN(out.amount, IntegerIn(json, name));
  } else if (name == "atomic") {
    DOVETAIL_ASSIGN_OR_RETURN(out.atomic,
                              ListIn(json, name, crdt::kJsonEntriesMax));
  } else if (name == "ttl_ms" || name == "at_ms") {
    DOVETAIL_ASSIGN_OR_RETURN(out.time_ms, IntegerIn(json, name));
  } else if (name == "value") {
    DOVETAIL_ASSIGN_OR_RETURN(out.value, BytesIn(json, name));
  } else if (name == "field") {
    DOVETAIL_ASSIGN_OR_RETURN(const std::string word, BytesIn(json, name));
    DOVETAIL_ASSIGN_OR_RETURN(out.field, ParseField(word));
  } else if (name == "token") {
    DOVETAIL_ASSIGN_OR_RETURN(const std::string word, BytesIn(json, name));
    DOVETAIL_ASSIGN_OR_RETURN(out.token, ParseToken(word));
  } else if (name == "element") {
    DOVETAIL_ASSIGN_OR_RETURN(out.element, BytesIn(json, name));
  } else if (name == "after") {
    DOVETAIL_ASSIGN_OR_RETURN(out.after, BytesIn(json, name));
  } else if (name == "limit") {
    DOVETAIL_ASSIGN_OR_RETURN(const int64_t limit, IntegerIn(json, name));
    if (limit < 0) return Wrong(name, "0 or greater");
    out.limit = static_cast<uint64_t>(limit);
  } else if (name == "want_token") {
    DOVETAIL_ASSIGN_OR_RETURN(out.want_token, FlagIn(json, name));
  } else {
    return absl::InvalidArgumentError(
        absl::StrCat("unknown member ", crdt::QuoteJson(name)));
  }
  return absl::OkStatus();
}

absl::Status MemberIn(const std::string& name, const Json& json, Draft& draft) {
  if (name == "type" || name == "verb") {
    if (!json.is_string()) return Wrong(name, "a string");
    (name == "type" ? draft.type : draft.verb) = json.get<std::string>();
  } else if (name == "bucket") {
    DOVETAIL_ASSIGN_OR_RETURN(draft.target.object.bucket, BytesIn(json, name));
  } else if (name == "key") {
    DOVETAIL_ASSIGN_OR_RETURN(draft.target.object.key, BytesIn(json, name));
  } else if (name == "path") {
    return PathIn(json, draft);
  } else {
    return ArgumentIn(name, json, draft.arguments);
  }
  return absl::OkStatus();
}

// Generated clients send null for what was left out.
bool IsGiven(const Json& json, const char* name) {
  return json.contains(name) && !json[name].is_null();
}

absl::StatusOr<Operation> OperationIn(const Json& json) {
  if (!json.is_object()) {
    return absl::InvalidArgumentError("an operation must be a JSON object");
  }
  Draft draft;
  for (const auto& [name, member] : json.items()) {
    if (!member.is_null())
      DOVETAIL_RETURN_IF_ERROR(MemberIn(name, member, draft));
  }
  for (const char* name : {"type", "verb", "bucket", "key"}) {
    if (!IsGiven(json, name)) {
      return absl::InvalidArgumentError(
          absl::StrCat("an operation needs \"", name, "\""));
    }
  }
  // Either alone would be taken for the other.
  if (IsGiven(json, "ttl_ms") && draft.verb != "expire") {
    return absl::InvalidArgumentError("\"ttl_ms\" is only for expire");
  }
  if (IsGiven(json, "at_ms") && draft.verb != "expire-at") {
    return absl::InvalidArgumentError("\"at_ms\" is only for expire-at");
  }
  DOVETAIL_ASSIGN_OR_RETURN(const Type type, ParseType(draft.type));
  if (draft.target.fields.empty()) {
    draft.target.object.type = type;
  } else {
    // `type` names what the path leads to, or the map that it starts from.
    draft.target.object.type = Type::kMap;
    if (type != Type::kMap && type != draft.target.type()) {
      return absl::InvalidArgumentError(
          absl::StrCat("\"type\" is ", draft.type, ", but the path leads to a ",
                       crdt::TypeName(draft.target.type())));
    }
  }
  return MakeOperation(draft.target, draft.verb, draft.arguments);
}

absl::StatusOr<Operation> BatchIn(const Json& json) {
  if (std::ranges::count_if(json, std::not_fn(&Json::is_null)) != 1 ||
      !json["batch"].is_array()) {
    return absl::InvalidArgumentError(
        "a batch must be {\"batch\":[operation,…]} with no other members");
  }
  replica::WriteRequest request;
  for (const Json& item : json["batch"]) {
    DOVETAIL_ASSIGN_OR_RETURN(Operation operation, OperationIn(item));
    auto* write = std::get_if<replica::WriteRequest>(&operation);
    if (write == nullptr) {
      return absl::InvalidArgumentError("a batch cannot contain reads");
    }
    request.operations.push_back(std::move(write->operations.front()));
  }
  if (request.operations.empty()) {
    return absl::InvalidArgumentError("a batch needs at least one operation");
  }
  return request;
}

// The line with the values of json operations as strings. Json would round
// their numbers, and is not made for large objects.
absl::StatusOr<std::string> QuoteDocuments(absl::string_view line) {
  // A batch, its array, an operation, a patch and a step enclose a value.
  DOVETAIL_ASSIGN_OR_RETURN(
      crdt::ParsedJson json,
      crdt::ParsedJson::Parse(line, crdt::kJsonDepthMax + 5,
                              crdt::kJsonValuesMax));
  crdt::JsonValue* const batch =
      crdt::FindByPointer(json.root(), "/batch").value_or(nullptr);
  std::deque<std::string> texts;
  for (crdt::JsonValue& operation : batch == nullptr || batch->is_null()
                                        ? absl::MakeSpan(&json.root(), 1)
                                        : absl::MakeSpan(batch->children)) {
    const crdt::JsonValue* const type = operation.Find("type");
    crdt::JsonValue* const value =
        crdt::FindByPointer(operation, "/value").value_or(nullptr);
    if (type == nullptr || type->text != "\"json\"" || value == nullptr ||
        value->Depth() == 0)
      continue;
    texts.push_back(crdt::QuoteJson(crdt::ToJson(*value)));
    *value = {.name = value->name, .text = texts.back()};
  }
  return crdt::ToJson(json.root());
}

}  // namespace

OperationKind KindOf(const Operation& operation) {
  const auto* read = std::get_if<replica::ReadRequest>(&operation);
  if (read == nullptr) return OperationKind::kMutation;
  return read->spec.element.has_value() ? OperationKind::kProbe
                                        : OperationKind::kRead;
}

std::string CodeName(const absl::Status& status) {
  return absl::StatusCodeToString(status.code());
}

absl::StatusOr<Operation> ParseOperation(absl::string_view line) {
  std::string quoted;
  if (absl::StrContains(line, "\"json\"")) {
    absl::ConsumePrefix(&line, net::kByteOrderMark);
    DOVETAIL_ASSIGN_OR_RETURN(quoted, QuoteDocuments(line));
    line = quoted;
  }
  DOVETAIL_ASSIGN_OR_RETURN(const Json json, ParseJsonLine(line));
  if (json.is_object() && IsGiven(json, "batch")) return BatchIn(json);
  return OperationIn(json);
}

std::string ResultJson(std::optional<uint64_t> line, OperationKind kind,
                       const Result& result, const Vouchers& vouchers) {
  Json out = Json::object();
  if (line.has_value()) out["line"] = *line;
  if (!result.ok()) {
    ErrorOut(result.status(), kind, out);
  } else if (const auto* write = std::get_if<replica::WriteReply>(&*result)) {
    WriteOut(*write, out);
    VouchersOut(write->receipt, vouchers, out);
  } else {
    const auto& read = std::get<replica::ReadReply>(*result);
    ReadOut(read, kind, out);
    VouchersOut(read.receipt, vouchers, out);
    if (read.result.view.type == Type::kJson) {
      // No text of the user's comes before the value.
      std::string text = Dump(out);
      return text.replace(text.find("null"), 4, ViewJson(read.result.view));
    }
  }
  return Dump(out);
}

std::string TtlJson(bool present, std::optional<uint64_t> expires_ms,
                    absl::Duration left) {
  Json out = {{"ok", true}, {"present", present}};
  if (expires_ms.has_value()) {
    out["expires_ms"] = *expires_ms;
    out["ttl_ms"] = absl::ToInt64Milliseconds(left);
  }
  return Dump(out);
}

std::string ViewJson(const View& view) {
  return view.type == Type::kJson && !view.values.empty() ? view.values.front()
                                                          : Dump(ViewOut(view));
}

std::string ObjectJson(const ObjectId& object) {
  return Dump(ObjectOut(object));
}

Json ErrorTree(OperationKind kind, const absl::Status& status) {
  Json out = Json::object();
  ErrorOut(status, kind, out);
  return out;
}

std::string ErrorJson(OperationKind kind, const absl::Status& status) {
  return Dump(ErrorTree(kind, status));
}

std::string StatusJson(const NodeStatus& status) {
  Json members = Json::array();
  for (const net::MemberStatus& member : status.members) {
    members.push_back({{"id", IdText(member.id)},
                       {"name", member.name},
                       {"address", member.address},
                       {"up", member.up}});
  }
  Json shards = Json::array();
  for (const replica::ShardStats& shard : status.shards) {
    shards.push_back({{"deltas_applied", shard.deltas_applied},
                      {"deltas_duplicate", shard.deltas_duplicate},
                      {"operations_minted", shard.operations_minted},
                      {"commits", shard.commits},
                      {"commits_failed", shard.commits_failed},
                      {"fsyncs", shard.fsyncs},
                      {"cache_hits", shard.cache_hits},
                      {"cache_misses", shard.cache_misses},
                      {"sync_deltas_sent", shard.sync_deltas_sent},
                      {"read_mismatches", shard.read_mismatches},
                      {"clock_refusals", shard.clock_refusals},
                      {"corruptions", shard.corruptions},
                      {"log_gaps", shard.log_gaps},
                      {"quarantined", shard.quarantined},
                      {"ids_reused", shard.ids_reused}});
  }
  Json storage = Json::object();
  for (const auto& [name, value] : status.storage) storage[name] = value;
  const Json out = {
      {"id", IdText(status.id)},
      {"name", status.name},
      {"version", status.version},
      {"uptime_seconds", absl::ToDoubleSeconds(status.uptime)},
      {"actor", absl::StrFormat("%016x", crdt::ActorBits(status.actor))},
      {"partitions", status.partitions},
      {"members", members},
      {"shards", shards},
      {"storage", storage}};
  return Dump(out);
}

std::string DigestsJson(const NodeDigests& digests) {
  Json partitions = Json::array();
  for (const replica::PartitionDigest& digest : digests.partitions) {
    partitions.push_back({{"partition", replica::Index(digest.partition)},
                          {"rows", Hex(digest.rows)},
                          {"row_entries", digest.row_entries},
                          {"context", Hex(digest.context)},
                          {"events", digest.events},
                          {"log_entries", digest.log_entries},
                          {"log_bytes", digest.log_bytes}});
  }
  return Dump({{"id", IdText(digests.id)},
               {"name", digests.name},
               {"partitions", partitions}});
}

}  // namespace dovetail::forms
