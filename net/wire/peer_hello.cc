#include "net/wire/peer_hello.h"

#include "crdt/check.h"
#include "net/wire/peer_parts.h"
#include "net/wire/wire_data.h"

namespace dovetail::net::peer_parts {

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
  out.setExpands(hello.expands);
  out.setAnswersRolls(hello.answers_rolls);
  out.setAnswersFollows(hello.answers_follows);
  out.setKnowsAbridged(hello.knows_abridged);
  out.setKnowsSeals(hello.knows_seals);
  out.setKnowsRedis(hello.knows_redis);
  out.setKnowsLists(hello.knows_lists);
  out.setKnowsHll(hello.knows_hll);
  out.setKnowsSlices(hello.knows_slices);
  out.setKnowsAuthors(hello.knows_authors);
  out.setKnowsClients(hello.knows_clients);
  out.setRedisAddress(AsText(hello.redis_address));
  out.setReplaces(hello.replaces);
  out.setKnowsRights(hello.knows_rights);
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
  hello.expands = in.getExpands();
  hello.answers_rolls = in.getAnswersRolls();
  hello.answers_follows = in.getAnswersFollows();
  hello.knows_abridged = in.getKnowsAbridged();
  hello.knows_seals = in.getKnowsSeals();
  hello.knows_redis = in.getKnowsRedis();
  hello.knows_lists = in.getKnowsLists();
  hello.knows_hll = in.getKnowsHll();
  hello.knows_slices = in.getKnowsSlices();
  hello.knows_authors = in.getKnowsAuthors();
  hello.knows_clients = in.getKnowsClients();
  DOVETAIL_ASSIGN_OR_RETURN(
      hello.redis_address,
      DecodeText(in.getRedisAddress(), "an address", kAddressBytesMax));
  hello.replaces = in.getReplaces();
  hello.knows_rights = in.getKnowsRights();
  return hello;
}

}  // namespace dovetail::net::peer_parts
