#include "net/wire/peer_hello.h"

#include "crdt/check.h"
#include "net/wire/peer_parts.h"
#include "net/wire/wire_data.h"

namespace dovetail::net::peer_parts {
namespace {

using HelloOut = peer_wire::Hello::Builder;

// The first twelve of the required features have a field each, in place of
// their bits. Peers of 0.4.0 still look at all of them.
constexpr uint64_t kRequiredBitsInHello =
    replica::kRequiredFeatureBits & ~uint64_t{0xfff};

void SetRequiredFields(HelloOut out) {
  out.setExpands(true);
  out.setAnswersRolls(true);
  out.setAnswersFollows(true);
  out.setKnowsRights(true);
  out.setKnowsAbridged(true);
  out.setKnowsSeals(true);
  out.setKnowsRedis(true);
  out.setKnowsLists(true);
  out.setKnowsHll(true);
  out.setKnowsSlices(true);
  out.setKnowsAuthors(true);
  out.setKnowsClients(true);
}

}  // namespace

void EncodeHello(const PeerHello& hello, peer_wire::Hello::Builder out) {
  out.setProtocol(hello.protocol);
  out.setCluster(AsText(hello.cluster));
  out.setNode(replica::Index(hello.node));
  out.setPartitions(hello.partitions);
  out.setIncarnation(crdt::ActorBits(hello.incarnation));
  out.setName(AsText(hello.name));
  out.setPeerAddress(AsText(hello.peer_address));
  out.setClientAddress(AsText(hello.client_address));
  out.setZone(AsText(hello.zone));
  out.setRegion(AsText(hello.region));
  out.setRedisAddress(AsText(hello.redis_address));
  out.setReplaces(hello.replaces);
  out.setFounder(hello.founder);
  out.setNonce(hello.nonce);
  SetRequiredFields(out);
  out.setFeatures(hello.features.bits() |
                  (hello.is_too_old ? 0 : kRequiredBitsInHello));
}

absl::StatusOr<PeerHello> DecodeHello(peer_wire::Hello::Reader in) {
  PeerHello hello;
  hello.protocol = in.getProtocol();
  DOVETAIL_ASSIGN_OR_RETURN(
      hello.cluster,
      DecodeText(in.getCluster(), "a cluster name", kClusterNameBytesMax));
  hello.node = replica::NodeId{in.getNode()};
  hello.partitions = in.getPartitions();
  DOVETAIL_ASSIGN_OR_RETURN(hello.incarnation,
                            DecodeActor(in.getIncarnation()));
  DOVETAIL_ASSIGN_OR_RETURN(
      hello.name,
      DecodeText(in.getName(), "a name", replica::kMemberTextBytesMax));
  DOVETAIL_ASSIGN_OR_RETURN(
      hello.peer_address,
      DecodeText(in.getPeerAddress(), "an address", kAddressBytesMax));
  DOVETAIL_ASSIGN_OR_RETURN(
      hello.client_address,
      DecodeText(in.getClientAddress(), "an address", kAddressBytesMax));
  DOVETAIL_ASSIGN_OR_RETURN(
      hello.zone,
      DecodeText(in.getZone(), "a zone", replica::kMemberTextBytesMax));
  DOVETAIL_ASSIGN_OR_RETURN(
      hello.region,
      DecodeText(in.getRegion(), "a region", replica::kMemberTextBytesMax));
  DOVETAIL_ASSIGN_OR_RETURN(
      hello.redis_address,
      DecodeText(in.getRedisAddress(), "an address", kAddressBytesMax));
  hello.replaces = in.getReplaces();
  hello.founder = in.getFounder();
  hello.nonce = in.getNonce();
  hello.features = replica::FeatureSet::FromBits(in.getFeatures());
  hello.is_too_old = (kRequiredBitsInHello & ~in.getFeatures()) != 0;
  return hello;
}

}  // namespace dovetail::net::peer_parts
