// Runner: what statements do to edges.
#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/scenario_runner/runner.h"

namespace dovetail::scenario {

sim::Device* Runner::FindEdge(const std::string& name) {
  const auto it = edges_.find(name);
  return it == edges_.end() ? nullptr : &it->second;
}

uint64_t Runner::WallMsOf(const sim::Device& edge) const {
  return world_.WallMs() + static_cast<uint64_t>(edge.clock_offset_ms);
}

Judgement Runner::Succeeds(const absl::Status& status) const {
  if (status.ok()) return std::nullopt;
  return Fails(current_, status.ToString());
}

Judgement Runner::AddEdge(const std::string& name,
                          std::unique_ptr<sim::Disk> disk) {
  const auto [it, added] =
      edges_.try_emplace(name, std::move(disk), edge_actors_);
  if (!added) return Fails("a new name", name);
  return Succeeds(it->second.Start());
}

Judgement Runner::Do(const AddEdges& statement) {
  for (const std::string& name : statement.names) {
    if (Judgement wrong = AddEdge(name, world_.MakeDisk())) return wrong;
  }
  return std::nullopt;
}

absl::StatusOr<replica::WriteReply> Runner::WriteAtEdge(
    sim::Device& edge, replica::WriteRequest request) {
  if (edge.mirror == nullptr) return absl::UnavailableError("it is stopped");
  return edge.Write(std::move(request.operations), WallMsOf(edge));
}

absl::StatusOr<crdt::ReadResult> Runner::ReadAt(
    const std::string& who, replica::ReadRequest request,
    const replica::RequestOptions& options) {
  const sim::Device* const edge = FindEdge(who);
  if (edge == nullptr) {
    return world_.Read(Node(who), std::move(request), options);
  }
  if (edge->mirror == nullptr) return absl::UnavailableError("it is stopped");
  return edge->mirror->Read(request.spec, WallMsOf(*edge));
}

Judgement Runner::Do(const Upload& statement) {
  sim::Device& edge = *FindEdge(statement.link.from);
  const NodeId gateway = Node(statement.link.to);
  if (edge.mirror == nullptr || !world_.IsRunning(gateway)) return std::nullopt;
  const absl::Duration now;
  edge.uploader->TryAll();
  if (auto wrong = Succeeds(edge.Connect(world_.partitions(), now))) {
    return wrong;
  }
  if (!statement.to_quorum) {
    for (replica::WriteRequest& write : edge.Pending()) {
      const auto reply = Send(gateway, std::move(write), {});
      if (!reply.ok()) AddToLast(reply.status().message());
    }
    return std::nullopt;
  }
  while (edge.uploader->NextTurn(now) <= now) {
    const auto calls = edge.uploader->Next(now);
    if (!calls.ok()) return Succeeds(calls.status());
    for (const replica::UploadCall& call : *calls) {
      std::vector<absl::Status> results;
      results.reserve(call.writes.size());
      for (const replica::WriteRequest& write : call.writes) {
        results.push_back(
            world_.Write(gateway, write, call.options, World::Reach::kAtOnce)
                .status());
      }
      if (statement.answered) edge.uploader->OnAnswer(call.id, results, now);
    }
  }
  return std::nullopt;
}

Judgement Runner::Do(const Subscribe& statement) {
  sim::Device& edge = *FindEdge(statement.who);
  if (edge.mirror == nullptr) return Fails(current_, "it is stopped");
  subscribed_.insert(statement.who);
  const replica::Subscription one{statement.bucket, statement.prefix};
  const absl::Status changed = statement.on ? edge.mirror->Subscribe(one)
                                            : edge.mirror->Unsubscribe(one);
  edge.WorkOff({absl::ZeroDuration(), WallMsOf(edge)});
  return Succeeds(changed);
}

Judgement Runner::Do(const Download& statement) {
  const Link& link = statement.link;
  sim::Device& edge = *FindEdge(link.from);
  if (edge.mirror == nullptr || !world_.IsRunning(Node(link.to))) {
    return std::nullopt;
  }
  for (const std::string& bucket : buckets_) {
    if (subscribed_.contains(link.from)) break;
    if (auto wrong = Succeeds(edge.mirror->Subscribe({bucket, ""}))) {
      return wrong;
    }
  }
  compared_[link.from] = 0;
  if (!statement.uploads) return Fetch(link);
  edge.downloader->DoubtSaved();
  uint64_t resent = 0;
  do {
    resent = edge.downloader->Counts().resent;
    if (Judgement wrong = Do(Upload{link, true, true})) return wrong;
    if (Judgement wrong = Fetch(link)) return wrong;
  } while (edge.downloader->Counts().resent != resent);
  return std::nullopt;
}

// The device waits as long as it likes, though no time passes for the nodes.
Judgement Runner::Fetch(const Link& link) {
  constexpr absl::Duration kPatience = absl::Seconds(50);
  sim::Device& edge = *FindEdge(link.from);
  const NodeId gateway = Node(link.to);
  replica::Now now{absl::ZeroDuration(), WallMsOf(edge)};
  if (auto wrong = Succeeds(edge.Connect(world_.partitions(), now.steady))) {
    return wrong;
  }
  replica::Downloader& downloader = *edge.downloader;
  downloader.OnLinkChanged();
  const uint64_t since = downloader.TryAll();
  for (bool first = true; now.steady < kPatience; first = false) {
    auto calls = downloader.Next(now);
    if (!calls.ok()) return Succeeds(calls.status());
    for (replica::NumberedAsk& call : *calls) {
      if (call.ask.wait > absl::ZeroDuration()) continue;
      if (first) call.ask.node = gateway;  // not the owner that it knows
      if (call.ask.compare) ++compared_[link.from];
      downloader.OnAnswer(call.id, world_.Follow(gateway, call.ask),
                          now.steady);
    }
    edge.WorkOff(now);
    if (downloader.IsLevel(since)) return std::nullopt;
    now.steady = std::max(now.steady, downloader.NextTurn());
  }
  AddToLast(downloader.trouble().message());
  return std::nullopt;
}

uint64_t Runner::NumberOfEdge(const ExpectNumber& statement) {
  using What = ExpectNumber::What;
  const sim::Device& edge = *FindEdge(statement.who);
  if (statement.what == What::kPending) return edge.counts().writes();
  if (statement.what == What::kRefused) return edge.counts().refused;
  if (statement.what == What::kCompared) return compared_[statement.who];
  const replica::DownloadCounts counts = edge.downloader->Counts();
  return statement.what == What::kAnew ? counts.anew : counts.behind;
}

Judgement Runner::Do(const EdgeFault& statement) {
  sim::Device& edge = *FindEdge(statement.who);
  const auto& what = statement.what;
  if (const auto* backup = std::get_if<Backup>(&what)) {
    backups_[backup->name] = edge.disk->Copy();
    return std::nullopt;
  }
  if (const auto* clone = std::get_if<Clone>(&what)) {
    if (subscribed_.contains(statement.who)) subscribed_.insert(clone->name);
    return AddEdge(clone->name, edge.disk->Copy());
  }
  const auto* const crash = std::get_if<Crash>(&what);
  const bool runs =
      crash != nullptr || std::holds_alternative<MakeDurable>(what);
  if (runs != (edge.mirror != nullptr)) {
    return Fails(absl::StrCat(statement.who, runs ? " running" : " stopped"),
                 absl::StrCat(statement.who, runs ? " stopped" : " running"));
  }
  if (crash != nullptr) {
    edge.Stop();
    if (crash->losing) edge.disk->CrashLosingDeltas(*crash->losing);
    return std::nullopt;
  }
  if (const auto* restore = std::get_if<Restore>(&what)) {
    if (!backups_.contains(restore->name)) return Fails("a backup", "none");
    edge.disk = backups_[restore->name]->Copy();
    return std::nullopt;
  }
  return Succeeds(runs ? edge.storage->Sync() : edge.Start());
}

}  // namespace dovetail::scenario
