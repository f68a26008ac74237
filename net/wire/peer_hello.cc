#include "net/wire/peer_hello.h"

#include "crdt/check.h"
#include "net/wire/peer_parts.h"
#include "net/wire/wire_data.h"

namespace dovetail::net::peer_parts {
namespace {

using replica::Feature;
using HelloIn = peer_wire::Hello::Reader;
using HelloOut = peer_wire::Hello::Builder;

// The features up to release 0.1.1 have a field each. This list is closed:
// later ones are bits of `features`.
struct HelloFlag {
  Feature feature;
  bool (HelloIn::*get)() const;
  void (HelloOut::*set)(bool);
};
constexpr HelloFlag kHelloFlags[] = {
    {Feature::kCompression, &HelloIn::getExpands, &HelloOut::setExpands},
    {Feature::kActorRetirement, &HelloIn::getAnswersRolls,
     &HelloOut::setAnswersRolls},
    {Feature::kSubscriptions, &HelloIn::getAnswersFollows,
     &HelloOut::setAnswersFollows},
    {Feature::kPermissions, &HelloIn::getKnowsRights,
     &HelloOut::setKnowsRights},
    {Feature::kContextDeltas, &HelloIn::getKnowsAbridged,
     &HelloOut::setKnowsAbridged},
    {Feature::kTokenCheckpoints, &HelloIn::getKnowsSeals,
     &HelloOut::setKnowsSeals},
    {Feature::kRedis, &HelloIn::getKnowsRedis, &HelloOut::setKnowsRedis},
    {Feature::kLists, &HelloIn::getKnowsLists, &HelloOut::setKnowsLists},
    {Feature::kHll, &HelloIn::getKnowsHll, &HelloOut::setKnowsHll},
    {Feature::kRowSlices, &HelloIn::getKnowsSlices, &HelloOut::setKnowsSlices},
    {Feature::kWriteAuthors, &HelloIn::getKnowsAuthors,
     &HelloOut::setKnowsAuthors},
    {Feature::kClientTags, &HelloIn::getKnowsClients,
     &HelloOut::setKnowsClients},
};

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
  replica::FeatureSet later = hello.features;
  for (const HelloFlag& flag : kHelloFlags) {
    (out.*flag.set)(hello.features.Has(flag.feature));
    later = later.Without({flag.feature});
  }
  out.setFeatures(later.bits());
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
  for (const HelloFlag& flag : kHelloFlags) {
    if ((in.*flag.get)()) hello.features.Add({flag.feature});
  }
  return hello;
}

}  // namespace dovetail::net::peer_parts
