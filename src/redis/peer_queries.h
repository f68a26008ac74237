// Asks the Redis listeners of the other nodes for state that is not replicated,
// and answers them. Queries are those of Channels::Answer, and:
//
//   cursor IDENTITY NUMBER    the name after which that scan continues, if
//   known
#ifndef DOVETAIL_SRC_REDIS_PEER_QUERIES_H_
#define DOVETAIL_SRC_REDIS_PEER_QUERIES_H_

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "net/io/event_loop.h"
#include "net/node.h"
#include "net/wire/peer_codec.h"
#include "src/redis/backend.h"
#include "src/redis/identities.h"

namespace dovetail::redis {

class PeerQueries {
 public:
  // The references must outlive it.
  PeerQueries(net::EventLoop& loop, net::Node& node, const Channels& channels,
              const Identities& identities);
  ~PeerQueries();
  PeerQueries(const PeerQueries&) = delete;
  PeerQueries& operator=(const PeerQueries&) = delete;

  // `done` gets the replies that are not empty and arrive within a second.
  // Returns false, and never calls it, if there is nobody to ask.
  // Requires: `query` fits net::kPeerQueryBytesMax.
  bool Ask(const std::vector<std::string>& query, Backend::OnReplies done);

 private:
  struct Asked {
    std::set<replica::NodeId> awaited;
    Backend::Replies replies;
    Backend::OnReplies done;
  };

  void OnQuery(replica::NodeId from, net::PeerQuery query);
  std::vector<std::string> ReplyTo(const std::vector<std::string>& query) const;
  void Finish(uint64_t id);

  net::EventLoop& loop_;
  net::Node& node_;
  const Channels& channels_;
  const Identities& identities_;
  uint64_t next_id_ = 1;
  std::map<uint64_t, Asked> asked_;
  const std::shared_ptr<int> alive_ = std::make_shared<int>();
};

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_PEER_QUERIES_H_
