// Who is subscribed to what at this node, and the messages that they have yet
// to be sent. A message is kept once, however many wait for it.
#ifndef DOVETAIL_SRC_REDIS_STATE_CHANNELS_H_
#define DOVETAIL_SRC_REDIS_STATE_CHANNELS_H_

#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"

namespace dovetail::net {
struct Publication;  // net/wire/peer_codec.h
}  // namespace dovetail::net

namespace dovetail::redis {

inline constexpr size_t kSubscriptionsMax = 10'000;  // of a connection
// What one subscriber may lag behind, and all together. Beyond, it is dropped,
// or the one that lags most.
inline constexpr size_t kBacklogBytesMax = 32 << 20;
inline constexpr size_t kAllBacklogBytesMax = 256 << 20;
// Every message is held against every pattern. So those of one identity may
// weigh so much: a pattern 16, each byte 1, and each byte behind a * 64.
inline constexpr size_t kPatternWeightMax = 256 << 10;
// Bytes that are compared in a second for the messages of other nodes, whose
// senders cannot be made to wait: a third of that time.
inline constexpr size_t kMatchStepsMax = 64 << 20;

// Of the names in a query of Channels::Answer or its reply, as they are sent.
inline constexpr size_t kQueriedBytesMax = 3 << 20;
inline constexpr size_t kQueriedChannelsMax = 100'000;

class Subscriber;

class Channels {
 public:
  // Returns how many are given it.
  size_t Deliver(const net::Publication& publication);
  // Beyond kMatchStepsMax, the identity whose patterns cost most has its
  // subscribers to them dropped.
  void DeliverOfPeer(const net::Publication& publication);
  void NextSecond() { peer_steps_ = 0; }

  // For PUBSUB, here or at another node. An invalid query gets no words.
  //   numsub NAME...     the number of subscribers of each
  //   channels PREFIX    "all" and those with subscribers, or just "some"
  //   patterns PREFIX    likewise
  std::vector<std::string> Answer(const std::vector<std::string>& query) const;
  size_t size() const { return by_channel_.size(); }
  size_t SubscribersOf(const std::string& channel) const;
  size_t patterns() const { return by_pattern_.size(); }

 private:
  friend class Subscriber;
  using Table = std::map<std::string, std::set<Subscriber*>>;
  struct Patterns {
    std::map<std::string, size_t> uses;
    size_t weight = 0;
  };

  size_t Deliver(const net::Publication& publication, size_t& steps);
  void DropSlowest();
  void DropDearestFor(const std::string& channel);

  Table by_channel_;
  Table by_pattern_;
  std::map<std::string, Patterns> by_identity_;
  std::set<Subscriber*> behind_;  // with messages
  size_t bytes_ = 0;
  size_t peer_steps_ = 0;  // in this second
};

class Subscriber {
 public:
  // `channels` must outlive it. `wake`: it has a message, or was dropped; that
  // must not call back.
  Subscriber(Channels& channels, std::string identity,
             std::function<void()> wake)
      : channels_(channels),
        identity_(std::move(identity)),
        wake_(std::move(wake)) {}
  ~Subscriber();
  Subscriber(const Subscriber&) = delete;
  Subscriber& operator=(const Subscriber&) = delete;

  // Errors: a Refusal over a limit.
  absl::Status Add(const std::string& name, bool pattern);
  void Remove(const std::string& name, bool pattern);
  const std::set<std::string>& names(bool pattern) const {
    return pattern ? patterns_ : names_;
  }
  size_t size() const { return names_.size() + patterns_.size(); }

  struct Message {
    std::shared_ptr<const net::Publication> publication;
    std::optional<std::string> pattern;  // that has matched
  };
  bool has_message() const { return !inbox_.empty(); }
  // Requires: it has one.
  Message TakeMessage();
  // It has lost messages, and gets no more.
  bool dropped() const { return dropped_; }
  // In memory, without what it shares.
  size_t bytes() const { return own_bytes_; }

 private:
  friend class Channels;
  void Give(Message message);
  void Drop();
  void RemoveAll(bool pattern);

  Channels& channels_;
  const std::string identity_;
  const std::function<void()> wake_;
  std::set<std::string> names_;
  std::set<std::string> patterns_;
  std::deque<Message> inbox_;
  size_t backlog_bytes_ = 0;
  size_t own_bytes_ = 0;
  bool dropped_ = false;
};

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_STATE_CHANNELS_H_
