// The frames between nodes: replica::Message to bytes and back.
//
// What comes from a peer is checked as if it came from anybody: a frame decodes
// as a whole or not at all, every number is in its range and every size under
// its limit when the replica sees it, and no exception leaves. Two things are
// left to who can judge them: deltas are decoded where they are applied, and
// whether the paths of a page are leaf paths is known only with the object that
// was read (crdt::ParseLeafPath).
#ifndef DOVETAIL_NET_WIRE_PEER_CODEC_H_
#define DOVETAIL_NET_WIRE_PEER_CODEC_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "crdt/dot.h"
#include "net/health_report.h"
#include "net/wire/frame.h"
#include "replica/cluster/cluster.h"
#include "replica/features.h"
#include "replica/ids.h"
#include "replica/measure/node_load.h"
#include "replica/ownership/ring_stamp.h"
#include "replica/protocol/message.h"

namespace dovetail::net {

// Raised when nodes of two versions could misunderstand each other.
inline constexpr uint32_t kPeerProtocol = 6;

// How a node introduces itself on a connection between nodes.
struct PeerHello {
  uint32_t protocol = kPeerProtocol;
  std::string cluster;
  replica::NodeId node{};
  uint32_t partitions = 0;      // Q
  crdt::ActorId incarnation{};  // of this start of the process
  std::string name;             // `node` is its hash
  std::string peer_address;     // HOST:PORT for the other nodes
  std::string client_address;   // and for clients
  std::string zone;
  std::string region;
  replica::FeatureSet features = replica::FeatureSet::All();  // it supports
  bool is_too_old = false;  // it lacks some of kRequiredFeatureBits
  bool founder = false;     // replica/cluster/announcements.h
  // Of a connection: an earlier one of this process ends once all has come that
  // it sent.
  bool replaces = false;
  // For clients of Redis Cluster; empty: it takes none.
  std::string redis_address = {};
  uint64_t nonce = 0;  // as `founder`
  friend bool operator==(const PeerHello&, const PeerHello&) = default;
};
struct PeerRefusal {
  std::string reason;
  friend bool operator==(const PeerRefusal&, const PeerRefusal&) = default;
};
struct PeerKeepalive {
  std::optional<replica::NodeLoad> load;  // of the sender, if it says
  std::optional<HealthReport> health = std::nullopt;
  friend bool operator==(const PeerKeepalive&, const PeerKeepalive&) = default;
};
struct PeerMessages {
  std::vector<replica::Message> messages;
  // The ring that placed them; epoch 0: the sender did not say.
  replica::RingStamp ring;
};
// What Cluster (replica/cluster/cluster.h) has to say; its bytes are decoded
// there.
struct PeerGossip {
  replica::ClusterEnvelope::Kind kind{};
  std::string bytes;
  friend bool operator==(const PeerGossip&, const PeerGossip&) = default;
};
// A batch for an Expander (compression.h), of frames, cut anywhere.
struct PeerCompressed {
  std::string bytes;
  friend bool operator==(const PeerCompressed&,
                         const PeerCompressed&) = default;
};
// What a client of Redis has published.
struct Publication {
  std::string channel;
  std::string message;
  friend bool operator==(const Publication&, const Publication&) = default;
};
// Between the Redis listeners of two nodes: src/redis/peer_queries.h.
struct PeerQuery {
  uint64_t id = 0;
  bool reply = false;
  std::vector<std::string> words = {};
  friend bool operator==(const PeerQuery&, const PeerQuery&) = default;
};
using PeerFrame =
    std::variant<PeerHello, PeerRefusal, PeerMessages, PeerKeepalive,
                 PeerGossip, PeerCompressed, Publication, PeerQuery>;

inline constexpr size_t kClusterNameBytesMax = 256;
inline constexpr size_t kAddressBytesMax = 300;
inline constexpr size_t kChannelBytesMax = 1 << 10;
inline constexpr size_t kPublishedBytesMax = 1 << 20;
// Of its words, each counted with 16 bytes more.
inline constexpr size_t kPeerQueryBytesMax = 4 << 20;
// The text of a status or a refusal; what is longer is cut where it is sent.
inline constexpr size_t kStatusBytesMax = 4 << 10;

std::string EncodeHello(const PeerHello& hello);
std::string EncodeRefusal(const PeerRefusal& refusal);
std::string EncodeKeepalive(const PeerKeepalive& keepalive);

std::string EncodeCompressed(absl::string_view batch);
// Requires: it is within the limits above.
std::string EncodePublication(const Publication& publication);
// Errors: ResourceExhausted (kPeerQueryBytesMax).
absl::StatusOr<std::string> EncodeQuery(const PeerQuery& query);

// Errors of both: ResourceExhausted if it is over kPeerFrameBytesMax.
absl::StatusOr<std::string> EncodeGossip(const PeerGossip& gossip);
// One frame of all `messages`, in order. Requires: at least one.
absl::StatusOr<std::string> EncodeMessages(
    absl::Span<const replica::Message* const> messages,
    const replica::RingStamp& ring = {});

// About how many bytes `message` takes in a frame, for cutting frames.
size_t EstimateBytes(const replica::Message& message);

// Requires: `frame` comes from a FrameParser. `partitions` is Q.
// Errors: InvalidArgument. Cost: O(bytes).
absl::StatusOr<PeerFrame> DecodePeerFrame(const FrameWords& frame,
                                          uint32_t partitions);

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_WIRE_PEER_CODEC_H_
