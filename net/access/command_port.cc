#include "net/access/command_port.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "crdt/check.h"
#include "net/host/prefetch.h"
#include "replica/hash.h"

namespace dovetail::net {
namespace {

// Calls of our own protocol count their requests from below, and shards theirs
// from the top bit on.
constexpr uint64_t kOfThisPort = uint64_t{1} << 62;

void PrefetchAfter(const std::vector<replica::CommandReply>& replies,
                   size_t at) {
  if (at + 2 < replies.size()) PrefetchItems(replies[at + 2].answers);
  if (at + 1 >= replies.size()) return;
  for (const auto& answer : replies[at + 1].answers) {
    if (answer.ok()) PrefetchItems(*answer);
  }
}

}  // namespace

replica::PartitionId CommandPort::PartitionOf(absl::string_view key) const {
  static const std::string& any = *new std::string(replica::RedisBucket(0));
  return replica::PartitionOf(any, key, partitions_, /*by_slot=*/true);
}

void CommandPort::Submit(std::vector<Run> runs, uint64_t source) {
  std::vector<replica::CommandRequest> requests;
  requests.reserve(runs.size());
  for (Run& run : runs) {
    const replica::RequestId id{kOfThisPort | next_id_++};
    run.batch.bucket = run.commands.front()->bucket;
    run.batch.commands.reserve(run.commands.size());
    for (Allowed<CommandCall>& command : run.commands) {
      DOVETAIL_CHECK(command->bucket == run.batch.bucket);
      run.batch.commands.push_back((*std::move(command)).words);
    }
    runs_.emplace(id, std::move(run.done));
    requests.push_back({id, run.partition, std::move(run.batch), run.waits});
  }
  HostOutput refusals;
  refusals.commands = host_.SubmitCommands(std::move(requests), source);
  if (!refusals.commands.empty()) Refuse(std::move(refusals));
}

void CommandPort::List(Allowed<ListCall> call, uint64_t source,
                       OnListing done) {
  StartListing(call->request, call->options, source, std::move(done));
}

void CommandPort::StartListing(replica::ListRequest request,
                               const replica::RequestOptions& options,
                               uint64_t source, OnListing done) {
  const replica::RequestId id{kOfThisPort | next_id_++};
  listings_.emplace(id, std::move(done));
  std::vector<replica::ClientRequest> one;
  one.push_back({id, options, std::move(request)});
  HostOutput refusals;
  refusals.replies = host_.Submit(std::move(one), source);
  if (!refusals.replies.empty()) Refuse(std::move(refusals));
}

void CommandPort::FindDatabaseInUse(
    std::function<void(absl::StatusOr<std::string>)> done) {
  struct Search {
    std::function<void(absl::StatusOr<std::string>)> done;
    int open = replica::kRedisDatabases;
    int first_in_use = replica::kRedisDatabases;
    absl::Status status = absl::OkStatus();
  };
  const auto search = std::make_shared<Search>(Search{std::move(done)});
  replica::RequestOptions options;
  options.read = replica::Level::All();
  // All at once: each takes a round trip to the farthest region.
  for (int database = 0; database < replica::kRedisDatabases; ++database) {
    const auto on_page =
        [search, database](const absl::StatusOr<replica::ListReply>& page) {
          search->status.Update(page.status());
          if (page.ok() && (!page->objects.empty() || page->more))
            search->first_in_use = std::min(search->first_in_use, database);
          if (--search->open > 0) return;
          if (search->first_in_use < replica::kRedisDatabases)
            return search->done(replica::RedisBucket(search->first_in_use));
          if (!search->status.ok()) return search->done(search->status);
          search->done(std::string());
        };
    StartListing({replica::RedisBucket(database), "", std::nullopt, 1}, options,
                 0, on_page);
  }
}

void CommandPort::Refuse(HostOutput refusals) {
  loop_.Post([weak = std::weak_ptr<CommandPort*>(self_),
              output = std::make_shared<HostOutput>(std::move(refusals))] {
    if (const auto self = weak.lock()) (*self)->OnOutput(*output);
  });
}

void CommandPort::OnOutput(HostOutput& output) {
  for (size_t at = 0; replica::CommandReply& reply : output.commands) {
    PrefetchAfter(output.commands, at++);
    const auto run = runs_.extract(reply.id);
    run.mapped()(std::move(reply));
  }
  if (listings_.empty()) return;
  std::erase_if(output.replies, [this](replica::ClientReply& reply) {
    auto listing = listings_.extract(reply.id);
    if (listing.empty()) return false;
    if (reply.body.ok()) {
      listing.mapped()(std::get<replica::ListReply>(*std::move(reply.body)));
    } else {
      listing.mapped()(reply.body.status());
    }
    return true;
  });
}

}  // namespace dovetail::net
