#include "src/cli/admin/top_command.h"

#include <array>
#include <cmath>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "crdt/text.h"
#include "src/cli/forms.h"
#include "src/console/members.h"
#include "src/console/traffic.h"

namespace dovetail::cli {
namespace {

using replica::TrafficRow;

struct TopTable {
  TrafficRow::Kind kind;
  const char* json_name;
  const char* heading;
};
constexpr std::array<TopTable, TrafficRow::kKinds> kTopTables = {
    {{TrafficRow::Kind::kKey, "keys", "bucket and key"},
     {TrafficRow::Kind::kPartition, "partitions", "partition"},
     {TrafficRow::Kind::kBucket, "buckets", "bucket"},
     {TrafficRow::Kind::kIdentity, "identities", "identity"}}};

bool MayBeCut(const TrafficRow& row) {
  return row.key.size() == replica::kTrafficKeyBytesMax;
}

std::string NameOfRow(const TrafficRow& row) {
  if (row.kind != TrafficRow::Kind::kKey)
    return row.kind == TrafficRow::Kind::kBucket ? crdt::Word(row.name)
                                                 : row.name;
  return absl::StrCat(
      crdt::Word(row.name), " ",
      row.key.empty() ? "(a key that you may not read)" : crdt::Word(row.key),
      MayBeCut(row) ? "..." : "");
}

Json JsonOfRow(const TrafficRow& row) {
  Json json = Json::object();
  uint32_t partition = 0;
  if (row.kind == TrafficRow::Kind::kIdentity) {
    json["identity"] = row.name;
  } else if (row.kind != TrafficRow::Kind::kPartition) {
    json["bucket"] = BytesOut(row.name);
  } else if (absl::SimpleAtoi(row.name, &partition)) {
    json["partition"] = partition;
  }
  if (row.kind == TrafficRow::Kind::kKey)
    json["key"] = row.key.empty() ? Json() : BytesOut(row.key);
  if (MayBeCut(row)) json["truncated"] = true;
  json["reads_per_second"] = std::round(row.reads * 10) / 10;
  json["writes_per_second"] = std::round(row.writes * 10) / 10;
  return json;
}

void PrintTop(const console::ClusterTraffic& traffic, size_t rows,
              std::ostream& out) {
  const double all = traffic.requests();
  out << absl::StrFormat(
      "about %.0f requests a second, from a sample of the last 10 seconds\n",
      all);
  if (all == 0) return;
  for (const TopTable& table : kTopTables) {
    out << absl::StrFormat("\n%9s %9s %6s  %s\n", "reads/s", "writes/s",
                           "share", table.heading);
    for (const TrafficRow& row : traffic.Busiest(table.kind, rows))
      out << absl::StrFormat("%9.1f %9.1f %5.1f%%  %s\n", row.reads, row.writes,
                             100 * row.requests() / all, NameOfRow(row));
  }
}

}  // namespace

Exit RunTop(Client& client, size_t rows, const Output& output) {
  const absl::StatusOr<ClusterView> view = console::FetchWholeView(client);
  if (!view.ok()) return Fail(output, OperationKind::kRead, view.status());
  ClientOptions options;
  options.name = "dovetail top";
  options.connect_timeout = absl::Seconds(2);
  options.timeout = absl::Seconds(3);
  const std::vector<console::MemberClient> nodes =
      console::ConnectToAll(*view, options);
  std::vector<absl::StatusOr<net::MaintenanceReply>> replies(nodes.size());
  console::InParallel(nodes.size(), [&](size_t i) {
    const bool only_here =
        nodes[i].member.id == view->node && !nodes[i].client.ok();
    replies[i] = only_here ? client.Maintain(net::AskTraffic())
                           : nodes[i].Maintain(net::AskTraffic());
  });
  console::ClusterTraffic traffic;
  std::vector<std::string> missing;
  for (size_t i = 0; i < nodes.size(); ++i) {
    const absl::Status& error = replies[i].status();
    if (absl::IsPermissionDenied(error))
      return Fail(output, OperationKind::kRead, error);
    if (error.ok()) {
      traffic.Add(replies[i]->traffic);
      continue;
    }
    missing.push_back(nodes[i].member.name);
    output.error << "dovetail: warning: this lacks the requests to "
                 << missing.back() << ": "
                 << (absl::IsInvalidArgument(error)
                         ? "it runs a release before 0.4.0"
                         : error.message())
                 << "\n";
  }
  if (missing.size() == nodes.size())
    return Fail(output, OperationKind::kRead,
                absl::UnavailableError("no node has reported its requests"));
  if (!output.json) {
    PrintTop(traffic, rows, output.out);
    return Exit::kOk;
  }
  Json json = {{"requests_per_second", std::round(traffic.requests())},
               {"missing_nodes", missing}};
  for (const TopTable& table : kTopTables) {
    Json& list = json[table.json_name] = Json::array();
    for (const TrafficRow& row : traffic.Busiest(table.kind, rows))
      list.push_back(JsonOfRow(row));
  }
  output.out << Dump(json) << "\n";
  return Exit::kOk;
}

}  // namespace dovetail::cli
