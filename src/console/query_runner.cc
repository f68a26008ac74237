#include "src/console/query_runner.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <nlohmann/json.hpp>
#include <set>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "crdt/check.h"
#include "crdt/json/value.h"
#include "crdt/text.h"
#include "net/io/steady_now.h"
#include "src/client/operations/answers.h"
#include "src/client/operations/queries.h"
#include "src/console/health.h"
#include "src/console/phrases.h"
#include "src/console/traffic.h"

namespace dovetail::console {
namespace {

using Json = nlohmann::ordered_json;

constexpr size_t kRowBytesShown = 300;
constexpr size_t kValueBytesShown = 16 << 10;
// After this, no further member is asked.
constexpr absl::Duration kAskMembersFor = absl::Seconds(2);
constexpr absl::Duration kFindFor = absl::Seconds(10);

Json TextOf(const std::string& bytes, size_t bytes_max = kRowBytesShown) {
  const bool binary = !crdt::IsUtf8(bytes);
  std::string shown = bytes.substr(0, bytes_max);
  while (!binary && !crdt::IsUtf8(shown)) shown.pop_back();
  return {{"text", binary ? absl::CHexEscape(shown) : shown},
          {"binary", binary},
          {"omitted", bytes.size() - shown.size()}};
}

Json RowOf(const Field& name) {
  return {{"id", IdOf(name)},
          {"name", TextOf(name.name)},
          {"type", std::string(crdt::TypeName(name.type))}};
}

// Numbers are text, because JavaScript would round them.
Json ValuesOf(const View& view, size_t bytes_max) {
  Json values = Json::array();
  const crdt::ViewKind kind = crdt::ViewKindOf(view.type);
  if (kind == crdt::ViewKind::kCounter || kind == crdt::ViewKind::kSketch) {
    values.push_back(TextOf(absl::StrCat(view.number)));
  } else if (kind == crdt::ViewKind::kDocument && view.present) {
    const std::string& text = view.values.at(0);
    const auto json = crdt::ParsedJson::Parse(text);
    values.push_back(TextOf(
        json.ok() ? crdt::ToIndentedJson(json->root()) : text, bytes_max));
  } else if (kind == crdt::ViewKind::kFlag) {
    values.push_back(TextOf(view.flag ? "true" : "false"));
  } else {
    for (const std::string& value : view.values)
      values.push_back(TextOf(value, bytes_max));
  }
  return values;
}

Json FieldRow(const Field& field, const View& view) {
  Json row = RowOf(field);
  if (crdt::HasFields(field.type)) {
    row["summary"] = Counted(view.fields.size(), "field");
  } else if (crdt::HasElements(field.type)) {
    row["summary"] = Counted(view.values.size(), "element");
  } else {
    row["values"] = ValuesOf(view, kRowBytesShown);
  }
  return row;
}

Json NodeRow(const net::ClusterMember& member) {
  Json row = {
      {"name", member.name},           {"region", member.region},
      {"zone", member.zone},           {"address", member.client_address},
      {"reachable", member.reachable}, {"in_ring", member.in_ring},
      {"excluded", member.excluded},   {"partitions", member.partitions}};
  if (member.load) {
    row["data_bytes"] = member.load->data_bytes;
    row["hints"] = member.load->hints;
    row["transfer_rate"] = member.load->transfer_rate;
  }
  if (!member.health) return row;
  using Report = net::HealthReport;
  constexpr std::pair<const char*, uint64_t Report::*> kShown[] = {
      {"uptime_ms", &Report::uptime_ms},
      {"disk_bytes", &Report::disk_bytes},
      {"disk_free_bytes", &Report::disk_free_bytes},
      {"fsync_us", &Report::fsync_us},
      {"last_backup_ms", &Report::last_backup_ms},
      {"transfers", &Report::transfers},
      {"transfers_left_ms", &Report::transfers_left_ms},
      {"window_ms", &Report::window_ms},
      {"reads", &Report::reads},
      {"writes", &Report::writes},
      {"failures", &Report::failures},
      {"p50_us", &Report::p50_us},
      {"p99_us", &Report::p99_us}};
  for (const auto& [name, field] : kShown) row[name] = *member.health.*field;
  row["transfers_stalled"] = member.health->transfers_stalled();
  return row;
}

// One edge, as all nodes have seen it.
struct MergedEdge : net::EdgeContact {
  std::string node;  // of the last contact

  void Add(const net::EdgeContact& seen, const std::string& by) {
    name = seen.name;
    refusals += seen.refusals;
    if (seen.last_contact_ms > last_contact_ms) {
      last_contact_ms = seen.last_contact_ms;
      address = seen.address;
      node = by;
    }
    if (seen.last_refusal_ms > last_refusal_ms) {
      last_refusal_ms = seen.last_refusal_ms;
      last_refusal = seen.last_refusal;
    }
  }
};

// `rows` has one for each of `buckets`.
absl::Status AddSchemas(Client& client, const std::vector<std::string>& buckets,
                        Json& rows) {
  DOVETAIL_ASSIGN_OR_RETURN(const BucketPage page,
                            client.Buckets(replica::SchemaRequest()));
  for (const replica::SchemaDefinition& schema : page.schemas) {
    const auto bucket = std::ranges::find(buckets, schema.bucket);
    if (bucket == buckets.end()) continue;
    const auto json = crdt::ParsedJson::Parse(schema.text);
    rows[static_cast<size_t>(bucket - buckets.begin())]["schemas"].push_back(
        {{"prefix", TextOf(schema.prefix)},
         {"text", json.ok() ? crdt::ToIndentedJson(json->root()) : ""}});
  }
  return absl::OkStatus();
}

}  // namespace

QueryRunner::Answer QueryRunner::Run(const Query& query) {
  if (const std::lock_guard lock(mutex_); client_ == nullptr) {
    DOVETAIL_ASSIGN_OR_RETURN(client_, Client::Connect(nodes_, options_));
  }
  return std::visit([this](const auto& it) { return Run(*client_, it); },
                    query);
}

QueryRunner::Answer QueryRunner::Run(Client& client, const OverviewQuery&) {
  DOVETAIL_ASSIGN_OR_RETURN(ClusterView fetched, FetchWholeView(client));
  const std::lock_guard lock(mutex_);
  DOVETAIL_ASSIGN_OR_RETURN(const Survey cluster,
                            SurveyOf(std::move(fetched), ring_));
  ring_ = cluster.ring;
  const ClusterView& view = cluster.view;
  Json answer = {{"cluster", view.cluster},
                 {"node", view.node_name},
                 {"now_ms", net::WallMs()},
                 {"epoch", ring_->epoch()},
                 {"partitions", ring_->partitions()},
                 {"replicas", ring_->replicas()},
                 {"paused", view.transfers_paused},
                 {"autopilot",
                  {{"state", view.autopilot.state},
                   {"next", view.autopilot.next},
                   {"waiting", view.autopilot.waiting}}},
                 {"health", ToJson(AssessHealth(cluster, absl::Now()))}};
  Json& nodes = answer["nodes"] = Json::array();
  for (const net::ClusterMember& member : view.members)
    nodes.push_back(NodeRow(member));
  return answer;
}

absl::StatusOr<bool> QueryRunner::AddSizes(const ClusterView& view,
                                           const net::AskBucketSizes& ask,
                                           Json& rows) const {
  DOVETAIL_ASSIGN_OR_RETURN(const auto config,
                            replica::DecodeClusterConfig(view.config));
  if (!config.ring)
    return absl::FailedPreconditionError("the node has no ring");
  std::mutex mutex;
  std::vector<replica::BucketSize> sums(rows.size());
  bool measuring = false;
  // The sizes are extrapolated from the members that answer.
  AskMembers(view, [&](const auto&, Client& member) -> absl::Status {
    DOVETAIL_ASSIGN_OR_RETURN(const auto reply, member.Maintain(ask));
    const std::lock_guard lock(mutex);
    for (size_t i = 0; i < std::min(sums.size(), reply.bucket_sizes.size());
         ++i) {
      sums[i].Add(reply.bucket_sizes[i].size.value_or(replica::BucketSize()));
      measuring |= !reply.bucket_sizes[i].fresh;
    }
    return absl::OkStatus();
  });
  for (size_t i = 0; i < sums.size(); ++i) {
    if (sums[i].partitions == 0) continue;
    const replica::BucketSize size =
        sums[i].ScaledTo(config.ring->ring().partitions);
    rows[i]["objects"] = size.objects;
    rows[i]["bytes"] = size.bytes;
  }
  return measuring;
}

// A node knows only the buckets of its own partitions.
QueryRunner::Answer QueryRunner::Run(Client& client, const ListBuckets& query) {
  DOVETAIL_ASSIGN_OR_RETURN(const ClusterView view, FetchWholeView(client));
  std::mutex mutex;
  std::map<std::string, uint64_t> names;  // with their quotas
  bool more = false;
  const auto silent =
      AskMembers(view, [&](const auto&, Client& member) -> absl::Status {
        DOVETAIL_ASSIGN_OR_RETURN(const BucketPage page, member.Buckets(query));
        const std::lock_guard lock(mutex);
        for (const BucketView& it : page.buckets)
          names[it.bucket] = PropertiesOf(it.settings).quota_bytes;
        more |= page.more || names.size() > kRowsPerPage;
        while (names.size() > kRowsPerPage) names.erase(std::prev(names.end()));
        return absl::OkStatus();
      });
  Json rows = Json::array();
  net::AskBucketSizes ask;
  for (const auto& [name, quota] : names) {
    rows.push_back(
        {{"id", absl::BytesToHexString(name)}, {"name", TextOf(name)}});
    if (quota > 0) rows.back()["quota_bytes"] = quota;
    ask.buckets.push_back(name);
  }
  DOVETAIL_RETURN_IF_ERROR(AddSchemas(client, ask.buckets, rows));
  DOVETAIL_ASSIGN_OR_RETURN(const bool measuring, AddSizes(view, ask, rows));
  return Json{{"rows", rows},
              {"measuring", measuring},
              {"next", more && !rows.empty() ? rows.back()["id"] : Json()},
              {"silent", ShortList(silent)}};
}

QueryRunner::Answer QueryRunner::Run(Client& client,
                                     const replica::ListRequest& query) {
  DOVETAIL_ASSIGN_OR_RETURN(
      const Listing page,
      client.List(query.bucket, query.prefix, query.after, query.limit));
  Json rows = Json::array();
  for (const ObjectId& object : page.objects)
    rows.push_back(RowOf({object.key, object.type}));
  return Json{
      {"rows", rows},
      {"next", page.more && !rows.empty() ? rows.back()["id"] : Json()}};
}

QueryRunner::Answer QueryRunner::Run(Client& client,
                                     const replica::ReadRequest& query) {
  const auto read =
      internal::ToView(std::move(client.Execute({query}).front()));
  if (const auto field = crdt::OversizeFieldOf(read.status())) {
    Json row = RowOf(*field);
    row["summary"] = "more than 2 MiB";
    return Json{{"present", true},
                {"rows", Json::array({row})},
                {"next", IdOf(*field)}};
  }
  if (!read.ok()) return read.status();
  const View& view = read->value;
  Json answer = {{"present", read->present},
                 {"replicas", read->receipt.nodes.size()}};
  if (read->expires) answer["expires_ms"] = absl::ToUnixMillis(*read->expires);
  if (crdt::HasFields(view.type)) {
    answer["rows"] = Json::array();
    for (const auto& [field, inner] : view.fields)
      answer["rows"].push_back(FieldRow(field, inner));
    if (read->more && !view.fields.empty())
      answer["next"] = IdOf(view.fields.back().first);
  } else {
    answer["values"] = ValuesOf(
        view, crdt::HasElements(view.type) ? kRowBytesShown : kValueBytesShown);
    if (read->more && !view.values.empty())
      answer["next"] = IdOf({view.values.back(), view.type});
  }
  return answer;
}

QueryRunner::Answer QueryRunner::Run(Client& client, const FindQuery& query) {
  // The page gives up soon after, and a scan would keep this thread for hours.
  DocumentQuery bounded = query.query;
  bounded.deadline = kFindFor;
  DOVETAIL_ASSIGN_OR_RETURN(const FoundDocuments found,
                            client.bucket(query.bucket).Find(bounded));
  Json rows = Json::array();
  for (const FoundDocument& document : found.documents) {
    rows.push_back(RowOf({document.key, Type::kJson}));
    rows.back()["text"] = TextOf(document.text);
  }
  return Json{{"rows", rows},
              {"next", found.cursor.empty()
                           ? Json()
                           : Json(absl::BytesToHexString(found.cursor))}};
}

QueryRunner::Answer QueryRunner::Run(Client& client, const EdgesQuery& query) {
  DOVETAIL_ASSIGN_OR_RETURN(const ClusterView view, FetchWholeView(client));
  std::mutex mutex;
  std::map<std::string, MergedEdge> by_name;
  bool more = false;
  const auto silent =
      AskMembers(view, [&](const auto& member, Client& its) -> absl::Status {
        DOVETAIL_ASSIGN_OR_RETURN(const net::EdgePage page,
                                  its.Edges(query.filter));
        const std::lock_guard lock(mutex);
        for (const net::EdgeContact& edge : page.edges)
          by_name[edge.name].Add(edge, member.name);
        more |= page.more || by_name.size() > net::kEdgesPerPage;
        return absl::OkStatus();
      });
  std::vector<MergedEdge> edges;
  for (auto& [name, edge] : by_name) edges.push_back(std::move(edge));
  std::ranges::sort(edges, net::IsListedBefore);
  edges.resize(std::min(edges.size(), net::kEdgesPerPage));
  Json rows = Json::array();
  for (const MergedEdge& it : edges) {
    rows.push_back(
        {{"name", it.name},
         {"address", it.address},
         {"node", it.node},
         {"last_contact_ms", it.last_contact_ms},
         {"refusals", it.refusals},
         {"last_refusal_ms", it.last_refusal_ms},
         {"last_refusal", query.with_reasons ? it.last_refusal : ""}});
  }
  return Json{{"rows", rows},
              {"more", more},
              {"silent", ShortList(silent)},
              {"now_ms", net::WallMs()}};
}

QueryRunner::Answer QueryRunner::Run(Client& client,
                                     const TrafficQuery& query) {
  constexpr size_t kRowsShown = 10;
  using Kind = ClusterTraffic::Kind;
  DOVETAIL_ASSIGN_OR_RETURN(const ClusterView view, FetchWholeView(client));
  std::mutex mutex;
  ClusterTraffic traffic;
  const auto silent =
      AskMembers(view, [&](const auto&, Client& member) -> absl::Status {
        DOVETAIL_ASSIGN_OR_RETURN(const net::MaintenanceReply reply,
                                  member.Maintain(net::AskTraffic()));
        const std::lock_guard lock(mutex);
        traffic.Add(reply.traffic);
        return absl::OkStatus();
      });
  Json answer = {{"requests", traffic.requests()},
                 {"silent", ShortList(silent)}};
  for (const auto& [kind, name] : {std::pair(Kind::kKey, "keys"),
                                   std::pair(Kind::kPartition, "partitions"),
                                   std::pair(Kind::kBucket, "buckets"),
                                   std::pair(Kind::kIdentity, "identities")}) {
    Json& rows = answer[name] = Json::array();
    for (const replica::TrafficRow& row : traffic.Busiest(kind, kRowsShown)) {
      rows.push_back({{"name", TextOf(row.name)},
                      {"reads", row.reads},
                      {"writes", row.writes}});
      if (!row.key.empty() &&
          (!query.may_read || query.may_read(row.name, row.key)))
        rows.back()["key"] = TextOf(row.key);
    }
  }
  return answer;
}

std::vector<std::string> QueryRunner::AskMembers(
    const ClusterView& view,
    absl::FunctionRef<absl::Status(const net::ClusterMember&, Client&)> ask)
    const {
  const absl::Duration deadline = net::SteadyNow() + kAskMembersFor;
  std::vector<std::string> silent(view.members.size());
  const auto answers = [&](const net::ClusterMember& member) {
    if (member.id == view.node && nodes_.size() == 1)
      return ask(member, *client_).ok();
    if (!member.reachable || net::SteadyNow() > deadline) return false;
    const auto client = ConnectToMember(member, options_);
    return client.ok() && ask(member, **client).ok();
  };
  InParallel(silent.size(), [&](size_t i) {
    if (!answers(view.members[i])) silent[i] = view.members[i].name;
  });
  std::erase(silent, "");
  return silent;
}

}  // namespace dovetail::console
