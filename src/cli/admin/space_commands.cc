#include "src/cli/admin/space_commands.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "crdt/check.h"
#include "crdt/text.h"
#include "net/io/steady_now.h"
#include "src/cli/forms.h"
#include "src/cli/patiently.h"
#include "src/cli/progress.h"
#include "src/console/members.h"
#include "src/console/phrases.h"

namespace dovetail::cli {
namespace {

using console::MemberClient;

constexpr absl::Duration kSpacePollPeriod = absl::Milliseconds(100);

absl::StatusOr<replica::CompactionProgress> AwaitCompaction(
    const MemberClient& node, const Output& output) {
  const auto ask = [&] { return node.Maintain(net::Compact{}); };
  for (ProgressLog log;; absl::SleepFor(kSpacePollPeriod)) {
    DOVETAIL_ASSIGN_OR_RETURN(const auto reply, Patiently(ask(), ask));
    const replica::CompactionProgress& it = reply.compaction;
    if (!it.error.empty()) return absl::UnavailableError(it.error);
    if (!it.running && it.bytes_before == 0)
      return absl::UnavailableError("it has restarted");
    if (!it.running) return it;
    if (log.IsDue())
      output.error << node.member.name << ": compacting " << it.step
                   << std::endl;
  }
}

// By bucket; 0: none.
using Quotas = std::map<std::string, uint64_t>;

// A node knows only the buckets of its own partitions.
absl::StatusOr<Quotas> FindBuckets(const std::vector<MemberClient>& nodes,
                                   const std::string& only) {
  Quotas quotas;
  if (!only.empty()) quotas[only] = 0;
  for (const MemberClient& node : nodes) {
    net::ListBuckets list{std::nullopt, /*in_use=*/true};
    for (bool more = true; more;) {
      DOVETAIL_ASSIGN_OR_RETURN(
          const BucketPage page,
          (*node.client)
              ->Buckets(only.empty() ? BucketRequest(list)
                                     : net::DescribeBucket{only}));
      for (const BucketView& view : page.buckets) {
        quotas[view.bucket] = PropertiesOf(view.settings).quota_bytes;
        list.after = view.bucket;
      }
      more = page.more && !page.buckets.empty();
    }
  }
  return quotas;
}

using BucketSizes = std::map<std::string, replica::BucketSize>;

// The sums over all nodes, measured from now on.
absl::StatusOr<BucketSizes> MeasureOn(const std::vector<MemberClient>& nodes,
                                      const std::vector<std::string>& buckets,
                                      const Output& output) {
  const absl::Duration began = net::SteadyNow();
  BucketSizes sums;
  std::vector<std::vector<std::string>> pending(nodes.size(), buckets);
  ProgressLog log;
  for (size_t left = nodes.size() * buckets.size(); left > 0;) {
    for (size_t n = 0; n < nodes.size(); ++n) {
      if (pending[n].empty()) continue;
      const net::AskBucketSizes ask{
          std::exchange(pending[n], {}),
          static_cast<uint64_t>(
              absl::ToInt64Milliseconds(net::SteadyNow() - began))};
      auto reply = nodes[n].Maintain(ask);
      if (!reply.ok())
        return absl::Status(
            reply.status().code(),
            absl::StrCat(nodes[n].member.name, ": ", reply.status().message()));
      reply->bucket_sizes.resize(ask.buckets.size());
      for (size_t i = 0; i < ask.buckets.size(); ++i) {
        const net::MeasuredBucket& it = reply->bucket_sizes[i];
        it.fresh ? sums[ask.buckets[i]].Add(*it.size)
                 : pending[n].push_back(ask.buckets[i]);
        left -= it.fresh ? 1 : 0;
      }
    }
    if (log.IsDue())
      output.error << console::Counted(left, "measurement") << " to go"
                   << std::endl;
    if (left > 0) absl::SleepFor(kSpacePollPeriod);
  }
  return sums;
}

// A node notices only once a second that its partitions have become complete.
absl::StatusOr<BucketSizes> MeasureCompletePartitions(
    const std::vector<MemberClient>& nodes,
    const std::vector<std::string>& buckets, const Output& output) {
  const auto measure = [&]() -> absl::StatusOr<BucketSizes> {
    DOVETAIL_ASSIGN_OR_RETURN(BucketSizes sums,
                              MeasureOn(nodes, buckets, output));
    if (std::ranges::all_of(
            sums, [](const auto& it) { return it.second.partitions > 0; }))
      return sums;
    return absl::UnavailableError(
        "no reachable node has a complete partition yet");
  };
  return Patiently(measure(), measure);
}

void PrintUsage(const std::string& bucket, const replica::BucketSize& size,
                uint64_t quota, const Output& output) {
  if (output.json) {
    output.out << Dump({{"bucket", bucket},
                        {"objects", size.objects},
                        {"bytes", size.bytes},
                        {"quota_bytes", quota == 0 ? Json() : Json(quota)}})
               << "\n";
    return;
  }
  output.out << crdt::Word(bucket) << "  about "
             << console::Counted(size.objects, "object") << ", "
             << console::BytesText(size.bytes);
  if (quota > 0)
    output.out << (size.bytes > quota ? ", OVER its quota of " : " of ")
               << console::BytesText(quota);
  output.out << "\n";
}

// Unless no other node would be left.
void ExcludeLagging(const ClusterView& view, std::vector<MemberClient>& nodes) {
  const auto is_current = [&](const MemberClient& node) {
    return node.client.ok() &&
           std::ranges::none_of(view.members, [&](const auto& peer) {
             return peer.health &&
                    peer.health->lagging.contains(node.member.id);
           });
  };
  if (std::ranges::none_of(nodes, [&](const MemberClient& it) {
        return it.member.partitions > 0 && is_current(it);
      }))
    return;
  for (MemberClient& node : nodes) {
    if (node.client.ok() && !is_current(node))
      node.client = absl::UnavailableError("it is behind other replicas");
  }
}

absl::Status ShowUsage(Client& client, const std::string& only,
                       const Output& output) {
  DOVETAIL_ASSIGN_OR_RETURN(const console::Survey cluster,
                            console::FetchSurvey(client));
  std::vector<MemberClient> nodes = console::ConnectToAll(cluster.view, {});
  ExcludeLagging(cluster.view, nodes);
  for (const auto& [member, connected] : nodes) {
    if (!connected.ok())
      output.error << "dovetail: note: estimated without " << member.name
                   << ": " << connected.status().message() << "\n";
  }
  std::erase_if(nodes, [](const MemberClient& it) { return !it.client.ok(); });
  if (nodes.empty())
    return absl::UnavailableError(
        "no node can be reached at its advertised address");
  DOVETAIL_ASSIGN_OR_RETURN(const Quotas quotas, FindBuckets(nodes, only));
  for (auto next = quotas.begin(); next != quotas.end();) {
    std::vector<std::string> page;
    for (; next != quotas.end() && page.size() < net::kBucketSizesPerCall;
         ++next)
      page.push_back(next->first);
    DOVETAIL_ASSIGN_OR_RETURN(const BucketSizes sums,
                              MeasureCompletePartitions(nodes, page, output));
    for (const auto& [bucket, sum] : sums) {
      PrintUsage(bucket, sum.ScaledTo(cluster.ring->partitions()),
                 quotas.at(bucket), output);
    }
  }
  return absl::OkStatus();
}

}  // namespace

Exit RunClusterCompact(Client& client, const std::vector<std::string>& names,
                       const Output& output) {
  auto view = console::FetchWholeView(client);
  if (!view.ok()) return Fail(output, OperationKind::kRead, view.status());
  for (const std::string& name : names) {
    if (std::ranges::count(view->members, name, &net::ClusterMember::name) > 0)
      continue;
    return Fail(output, OperationKind::kRead,
                absl::InvalidArgumentError(
                    absl::StrCat("there is no node named ", crdt::Word(name),
                                 "; see `dovetail cluster members`")));
  }
  std::erase_if(view->members, [&](const auto& it) {
    return !names.empty() && std::ranges::count(names, it.name) == 0;
  });
  const std::vector<MemberClient> nodes = console::ConnectToAll(*view, {});
  std::vector<absl::Status> started;
  for (const MemberClient& node : nodes)
    started.push_back(node.Maintain(net::Compact{.start = true}).status());
  Json rows = Json::array();
  Exit exit = Exit::kOk;
  for (size_t i = 0; i < nodes.size(); ++i) {
    const std::string& name = nodes[i].member.name;
    const auto done =
        started[i].ok() ? AwaitCompaction(nodes[i], output) : started[i];
    if (done.ok()) {
      rows.push_back({{"node", name},
                      {"bytes_before", done->bytes_before},
                      {"bytes_after", done->bytes_after}});
      if (!output.json)
        output.out << name << "  " << console::BytesText(done->bytes_before)
                   << " before, " << console::BytesText(done->bytes_after)
                   << " after" << std::endl;
    } else {
      exit = Exit::kFailed;
      rows.push_back(
          {{"node", name}, {"error", std::string(done.status().message())}});
      if (!output.json)
        output.out << name << "  FAILED: " << done.status().message()
                   << std::endl;
    }
  }
  if (output.json) output.out << Dump({{"nodes", rows}}) << "\n";
  return exit;
}

Exit RunBucketUsage(Client& client, const std::string& bucket,
                    const Output& output) {
  const absl::Status shown = ShowUsage(client, bucket, output);
  return shown.ok() ? Exit::kOk : Fail(output, OperationKind::kRead, shown);
}

}  // namespace dovetail::cli
