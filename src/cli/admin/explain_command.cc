#include "src/cli/admin/explain_command.h"

#include <algorithm>
#include <cstddef>
#include <future>
#include <map>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/strings/string_view.h"
#include "net/io/steady_now.h"
#include "replica/hash.h"
#include "src/cli/admin/explanation.h"
#include "src/cli/forms.h"
#include "src/console/members.h"
#include "src/console/phrases.h"

namespace dovetail::cli {
namespace {

constexpr size_t kLeavesPrintedMax = 10;
constexpr size_t kWritesPrintedMax = 10;
constexpr int kInspectionRoundsMax = 5;

// The nodes that can have a copy of one partition.
class Holders {
 public:
  struct Holder {
    std::string name;
    const char* role;
    bool owner;
    absl::StatusOr<std::unique_ptr<Client>> client;
  };

  Holders(const console::Survey& cluster, replica::PartitionId partition) {
    const auto& before = cluster.config.ring->before();
    for (const replica::NodeId id : cluster.ring->Owners(partition))
      Add(cluster.Find(id), "owner");
    if (before) {
      const auto ring = replica::ComputeShared(before->ring);
      for (const replica::NodeId id : ring->Owners(partition))
        Add(cluster.Find(id), "previous owner");
    }
    for (const replica::NodeId owner : cluster.ring->Owners(partition)) {
      auto fallbacks = cluster.ring->StandIns(partition, owner);
      fallbacks.resize(
          std::min<size_t>(fallbacks.size(), cluster.ring->replicas()));
      for (const replica::NodeId id : fallbacks)
        Add(cluster.Find(id), "fallback node");
    }
  }

  // Of the owners, and of the other nodes that know something of the object.
  std::vector<NamedCopy> Inspect(const Token& token) {
    const auto inspect = [&token](Client* client) {
      return client->Inspect(token);
    };
    std::vector<std::future<decltype(inspect(nullptr))>> answers;
    for (Holder& holder : holders_) {
      if (holder.client.ok())
        answers.push_back(
            std::async(std::launch::async, inspect, holder.client->get()));
    }
    std::vector<NamedCopy> copies;
    auto answer = answers.begin();
    for (Holder& holder : holders_) {
      if (!holder.client.ok()) continue;
      auto copy = (answer++)->get();
      if (copy.ok() && copy->seen.object != token.object)
        copy = absl::InvalidArgumentError("it returned another object");
      if (!copy.ok()) {
        holder.client = copy.status();
      } else if (holder.owner || !copy->page.leaves.empty() ||
                 !copy->seen.leaves.empty()) {
        copies.push_back({holder.name, *std::move(copy)});
        involved_.insert(holder.name);
      }
    }
    return copies;
  }

  std::vector<const Holder*> Involved() const {
    std::vector<const Holder*> involved;
    for (const Holder& it : holders_) {
      if (it.owner || involved_.contains(it.name)) involved.push_back(&it);
    }
    return involved;
  }

  std::string WriterOf(crdt::Dot dot) const {
    if (const auto node = actors_.find(dot.actor); node != actors_.end())
      return "node " + node->second;
    return crdt::KindOf(dot.actor) == crdt::ActorKind::kNode
               ? "another node process"
               : "an edge or exactly-once session";
  }

 private:
  void Add(const net::ClusterMember* member, const char* role) {
    const bool owner = absl::string_view(role) == "owner";
    if (member == nullptr || !(owner || member->reachable) ||
        std::ranges::count(holders_, member->name, &Holder::name) > 0)
      return;
    auto client =
        console::ConnectToMember(*member, {.name = "dovetail command"});
    if (client.ok()) {
      if (const auto status = (*client)->Status(); status.ok())
        actors_[status->actor] = member->name;
    }
    holders_.push_back({member->name, role, owner, std::move(client)});
  }

  std::vector<Holder> holders_;
  std::set<std::string> involved_;
  std::map<crdt::ActorId, std::string> actors_;
};

struct ExplainedObject {
  Type type;
  Explanation explanation;
  bool changing = false;  // writes arrived in every round
};

// Each round asks about the dots that the previous one has found.
ExplainedObject ExplainObject(Holders& holders, const ObjectId& object) {
  Token asked{object, {}, {}};
  for (int round = 1;; ++round) {
    const std::vector<NamedCopy> copies = holders.Inspect(asked);
    const Token found = AllDots(object, copies);
    const bool changing = std::exchange(asked, found) != found;
    if (!changing || round == kInspectionRoundsMax)
      return {object.type, Explain(object, copies, net::WallMs()), changing};
  }
}

void PrintLeaf(const ExplainedLeaf& leaf, const Holders& holders,
               std::ostream& out) {
  out << "  " << (leaf.path.empty() ? "writes" : leaf.path) << ":";
  if (leaf.concurrent > 1)
    out << " " << leaf.concurrent << " are concurrent; " << leaf.rule;
  out << "\n";
  for (const auto& write :
       absl::MakeSpan(leaf.writes).subspan(0, kWritesPrintedMax)) {
    out << absl::StrFormat("    %-10s  %s\n%16sby %s", write.fate, write.what,
                           "", holders.WriterOf(write.dot));
    for (const auto& [label, nodes] :
         {std::pair("; held by ", &write.held_by),
          std::pair("; already overwritten or removed on ",
                    &write.superseded_on),
          std::pair("; has not reached ", &write.missing_on)}) {
      if (!nodes->empty()) out << label << absl::StrJoin(*nodes, ", ");
    }
    out << "\n";
  }
  if (leaf.writes.size() > kWritesPrintedMax)
    out << "    and " << leaf.writes.size() - kWritesPrintedMax
        << " more; --json shows all\n";
}

void PrintExplained(ExplainedObject object, const Holders& holders,
                    std::ostream& out) {
  Explanation& it = object.explanation;
  out << "\n"
      << crdt::TypeName(object.type) << " = " << it.merged
      << (it.expired ? ", because it has expired\n" : "\n");
  out << (it.converged ? "  The replicas that answered agree.\n"
                       : "  The replicas differ. That is their merge; a reader "
                         "gets the merge of the R that answer:\n");
  for (const auto& [node, value] : it.values)
    out << "    " << node << " alone: " << value << "\n";
  std::ranges::stable_sort(it.leaves, {}, [](const ExplainedLeaf& leaf) {
    return std::pair(leaf.converged, leaf.concurrent < 2);
  });
  for (const auto& leaf :
       absl::MakeSpan(it.leaves).subspan(0, kLeavesPrintedMax))
    PrintLeaf(leaf, holders, out);
  if (it.leaves.size() > kLeavesPrintedMax)
    out << "  and " << it.leaves.size() - kLeavesPrintedMax
        << " more; --json shows all\n";
  if (it.truncated)
    out << "  The object is large, and only its beginning was compared.\n";
  if (object.changing)
    out << "  It is being written, so consecutive writes may appear "
           "concurrent.\n";
}

Json ExplainedJson(const ExplainedObject& object, const Holders& holders) {
  const Explanation& it = object.explanation;
  Json json = {{"type", std::string(crdt::TypeName(object.type))},
               {"merged", it.merged},
               {"expired", it.expired},
               {"converged", it.converged},
               {"truncated", it.truncated},
               {"changing", object.changing}};
  for (const auto& [node, value] : it.values) json["values"][node] = value;
  for (const ExplainedLeaf& leaf : it.leaves) {
    Json entry = {{"path", leaf.path},
                  {"concurrent", leaf.concurrent},
                  {"rule", leaf.rule}};
    for (const ExplainedWrite& write : leaf.writes) {
      entry["writes"].push_back({{"dot", crdt::ToString(write.dot)},
                                 {"writer", holders.WriterOf(write.dot)},
                                 {"what", write.what},
                                 {"fate", write.fate},
                                 {"held_by", write.held_by},
                                 {"superseded_on", write.superseded_on},
                                 {"missing_on", write.missing_on}});
    }
    json["entries"].push_back(std::move(entry));
  }
  return json;
}

}  // namespace

Exit RunExplain(Client& client, const std::string& bucket,
                const std::string& key, const Output& output) {
  const absl::Status valid = crdt::ValidateTarget({bucket, key}, {});
  const auto cluster = valid.ok() ? console::FetchSurvey(client) : valid;
  if (!cluster.ok())
    return Fail(output, OperationKind::kRead, cluster.status());
  const replica::PartitionId partition = replica::PartitionOf(
      bucket, key, cluster->ring->partitions(), cluster->view.redis);
  Holders holders(*cluster, partition);
  std::vector<ExplainedObject> objects;
  for (const Type type : crdt::kAllTypes) {
    objects.push_back(ExplainObject(holders, {bucket, key, type}));
    if (objects.back().explanation.leaves.empty()) objects.pop_back();
  }
  const auto involved = holders.Involved();
  if (!involved.empty() &&
      std::ranges::none_of(involved, [](auto* it) { return it->client.ok(); }))
    return Fail(output, OperationKind::kRead,
                involved.front()->client.status());
  if (output.json) {
    Json json = {{"partition", replica::Index(partition)},
                 {"objects", Json::array()}};
    for (const auto* it : involved)
      json["replicas"].push_back(
          {{"name", it->name},
           {"role", it->role},
           {"error", std::string(it->client.status().message())}});
    for (const auto& object : objects)
      json["objects"].push_back(ExplainedJson(object, holders));
    output.out << Dump(json) << "\n";
    return Exit::kOk;
  }
  output.out << "partition " << replica::Index(partition) << ", on:\n";
  for (const auto* it : involved) {
    output.out << "  " << it->name << " (" << it->role << ")"
               << (it->client.ok() ? "" : " did not answer: ")
               << it->client.status().message() << "\n";
  }
  if (objects.empty())
    output.out << "\nNo replica that answered holds this key. Deleted data "
                  "leaves no trace.\n";
  for (auto& object : objects)
    PrintExplained(std::move(object), holders, output.out);
  return Exit::kOk;
}

}  // namespace dovetail::cli
