#include "src/redis/peer_queries.h"

#include <optional>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/time/time.h"
#include "net/peer/peer_link.h"

namespace dovetail::redis {
namespace {

constexpr absl::Duration kPeerQueryTimeout = absl::Seconds(1);

}  // namespace

PeerQueries::PeerQueries(net::EventLoop& loop, net::Node& node,
                         const Channels& channels, const Identities& identities)
    : loop_(loop), node_(node), channels_(channels), identities_(identities) {
  node_.peers().OnQuery(std::bind_front(&PeerQueries::OnQuery, this));
}

PeerQueries::~PeerQueries() { node_.peers().OnQuery(nullptr); }

bool PeerQueries::Ask(const std::vector<std::string>& query,
                      Backend::OnReplies done) {
  const uint64_t id = next_id_++;
  const std::string frame = net::EncodeQuery({id, false, query}).value();
  Asked asked{{}, {}, std::move(done)};
  const replica::Cluster& cluster = node_.cluster().cluster();
  for (const replica::MemberRecord& peer : cluster.KnownPeers()) {
    const replica::NodeId node = peer.id;
    if (!cluster.IsReachable(node)) continue;
    asked.awaited.insert(node);
    node_.peers().Send(node, frame);
  }
  if (asked.awaited.empty()) return false;
  asked_.emplace(id, std::move(asked));
  loop_.After(kPeerQueryTimeout, [this, alive = std::weak_ptr(alive_), id] {
    if (!alive.expired()) Finish(id);
  });
  return true;
}

void PeerQueries::OnQuery(replica::NodeId from, net::PeerQuery query) {
  if (!query.reply) {
    return node_.peers().Send(
        from, net::EncodeQuery({query.id, true, ReplyTo(query.words)}).value());
  }
  const auto asked = asked_.find(query.id);
  if (asked == asked_.end() || asked->second.awaited.erase(from) == 0) return;
  if (!query.words.empty())
    asked->second.replies.push_back(std::move(query.words));
  if (asked->second.awaited.empty()) Finish(query.id);
}

std::vector<std::string> PeerQueries::ReplyTo(
    const std::vector<std::string>& query) const {
  if (query.size() != 3 || query[0] != "cursor") return channels_.Answer(query);
  const Commons* const commons = identities_.Find(query[1]);
  uint64_t cursor = 0;
  if (commons == nullptr || !absl::SimpleAtoi(query[2], &cursor)) return {};
  std::optional<std::string> last = commons->cursors.Find(cursor);
  if (!last) return {};
  return {*std::move(last)};
}

void PeerQueries::Finish(uint64_t id) {
  auto asked = asked_.extract(id);
  if (!asked.empty()) asked.mapped().done(std::move(asked.mapped().replies));
}

}  // namespace dovetail::redis
