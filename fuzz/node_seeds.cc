// Seeds for the targets above crdt/, made by the product's own encoders.
#include <capnp/message.h>

#include <random>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "fuzz/first_config.h"
#include "fuzz/seed_file.h"
#include "net/wire/client_codec.h"
#include "net/wire/health_codec.h"
#include "net/wire/maintenance_codec.h"
#include "net/wire/peer_codec.h"
#include "replica/causality/fold.h"
#include "replica/cluster/rendezvous.h"
#include "replica/cluster/ring_proposal.h"
#include "replica/follow/name_watch.h"
#include "replica/partition/range_progress.h"
#include "replica/protocol/range_message.h"
#include "replica/store/log_entry.h"
#include "tests/replica/random_operation.h"

namespace dovetail::fuzz {
namespace {

using namespace replica;
using Folder = std::filesystem::path;

const crdt::ObjectId kSet{"b", "k0", crdt::Type::kSet};
constexpr crdt::Dot kDot{crdt::ActorId{2}, 3};

// The byte that chooses a decoder, then the segment (segment.h).
template <class Root, class Encode, class... Values>
std::string Segment(char decoder, Encode encode, const Values&... values) {
  capnp::MallocMessageBuilder message;
  encode(values..., message.initRoot<Root>());
  const auto segments = message.getSegmentsForOutput();
  DOVETAIL_CHECK(segments.size() == 1);
  const auto bytes = segments[0].asChars();
  return decoder + std::string(bytes.begin(), bytes.size());
}

void WriteCalls(const Folder& folder) {
  using namespace net;
  const auto execute = [&](const std::string& name, const ClientOperation& it) {
    Write(folder / name,
          Segment<wire::ExecuteRequest>(0, EncodeExecute, std::vector{&it},
                                        RequestOptions()));
  };
  SessionToken session{1, {}, {}, {}};
  session.events.Insert({kDot.actor, 1});
  Rng rng(1);
  for (int i = 0; i < 6; ++i) {
    execute(absl::StrCat("batch_", i),
            WriteRequest{{RandomOperation(rng), RandomOperation(rng)}});
  }
  crdt::Operation removal;
  removal.object = kSet;
  removal.verb = crdt::Verb::kDelete;
  removal.observed = {kSet, {}, {{crdt::Path().Element("e0"), {{kDot}, {}}}}};
  execute("token_of_a_coming_dot", WriteRequest{{removal}, {}, session});
  removal.object.type = crdt::Type::kCounter;
  removal.observed = {removal.object, {}, {{{}, {{kDot}, {{5, 0, 0, 0}}}}}};
  execute("token_of_a_counter", WriteRequest{{removal}});
  crdt::Operation add;
  add.object = kSet;
  add.elements = {"e0"};
  crdt::Operation expire;
  expire.object = kSet;
  expire.verb = crdt::Verb::kExpireAt;
  expire.amount = 9;
  WriteRequest offline{
      {add, expire},
      crdt::OperationId{{crdt::MakeActorId(crdt::ActorKind::kSession, 1), 1},
                        {1, 0}}};
  offline.offline = {
      {{1, true, 5, 9, Lifetime::kNever}}, true, {offline.id->first}};
  execute("offline", offline);
  crdt::ObservedToken expiring{kSet, {}, {}};
  expiring.leaves[crdt::Path().Element("e0")].dots = {offline.id->first};
  offline.offline->lifetimes = {{1, false, Lifetime::kNever, 9, 9}};
  offline.offline->predecessors.clear();
  offline.offline->resent.emplace().tokens[kSet] = expiring;
  execute("resent", offline);
  execute("read", ReadRequest{{kSet, {}, {}, "e0", {}, 1, true}, {}, session});
  Write(folder / "list",
        Segment<wire::ListRequest>(1, EncodeList,
                                   ListRequest{"b", "k", kSet, 5, {session}},
                                   RequestOptions()));
  Write(folder / "leave",
        Segment<wire::ClusterAdmin>(2, EncodeClusterAdmin,
                                    NamedChange{ChangeKind::kLeave, "a", ""}));
  Write(folder / "grant",
        Segment<wire::RightsRequest>(2, EncodeRightsRequest,
                                     RightsChange{{"client/x", "b", "k"}, 1}));
  Write(folder / "bucket",
        Segment<wire::BucketRequest>(
            2, EncodeBucketRequest,
            BucketChange{{}, "b", {{BucketProperty::kTtl, 1000}}}));
}

// Three operations on one object of each type, under numbers that overlap.
void WriteCallsWithIds(const Folder& folder) {
  using crdt::Type;
  using crdt::Verb;
  const crdt::ActorId session = crdt::MakeActorId(crdt::ActorKind::kSession, 1);
  for (const Type type : {Type::kSet, Type::kCounter, Type::kString}) {
    crdt::Operation add, removal;
    add.object = removal.object = {"b", "k0", type};
    add.verb = Verb::kAdd;
    removal.verb = Verb::kDelete;
    removal.observed = {removal.object, {}, {}};
    if (type == Type::kSet) {
      add.elements = {"e0", "e1"};
      removal.observed->leaves[crdt::Path().Element("e0")] = {{{session, 1}},
                                                              {}};
    } else {
      add.amount = 1;
      removal.observed->leaves[{}] = {{{session, 1}}, {{5, 0, 0, 0}}};
    }
    const auto id = [&](uint64_t number) {
      return crdt::OperationId{{session, number}, {1, 0}};
    };
    const net::ClientOperation all[] = {WriteRequest{{add}, id(1)},
                                        WriteRequest{{add, add}, id(1)},
                                        WriteRequest{{removal, add}, id(3)}};
    Write(folder / absl::StrCat("ids_", crdt::TypeName(type)),
          Segment<net::wire::ExecuteRequest>(0, net::EncodeExecute,
                                             std::vector{all, all + 1, all + 2},
                                             RequestOptions()));
  }
}

void WriteFolds(const Folder& folder) {
  FoldMessage folds{{}, {{FoldOf(crdt::ActorId{5}, 7), {}}}};
  folds.wanted.Insert(FoldOf(crdt::ActorId{5}, 6));
  folds.folds[0].events.Insert(
      {crdt::MakeActorId(crdt::ActorKind::kSession, 1), 3});
  const Message message{{}, folds};
  Write(folder / "folds", net::EncodeMessages({&message}).value());
}

void WriteHealth(const Folder& root) {
  using namespace net;
  HealthReport report;
  report.unreachable = {NodeId{1}};
  report.lagging = {{NodeId{2}, 3}};
  Write(root / "decode_peer_frame/health",
        EncodeKeepalive({NodeLoad(), report}));
  report.safety = {"U",
                   true,
                   1,
                   2,
                   true,
                   3,
                   4,
                   {NodeId{1}},
                   {{NodeId{2}, "a:1"}},
                   {{5, {6, 7, 8}}}};
  Write(root / "decode_peer_frame/safety",
        EncodeKeepalive({NodeLoad(), report}));
  Write(root / "decode_reply/maintenance",
        Segment<wire::MaintenanceReply>(
            12, EncodeMaintenanceReply,
            MaintenanceReply{{{}, 1, true, "U", {{{}, "e"}}, 1},
                             "data",
                             {},
                             {{BucketSize{1, 2, 3}, true}}}));
  Write(root / "client_call/maintenance",
        Segment<wire::MaintenanceRequest>(
            2, EncodeMaintenanceRequest,
            MaintenanceRequest(AskCopies{0, {{{}, "e"}}})));
  Write(root / "decode_reply/edges",
        Segment<wire::EdgesReply>(10, EncodeEdgesReply,
                                  EdgePage{{{"e", "a", 1, 2, 3, "no"}}}));
  ObjectCopy copy;
  copy.seen.object = {"b", "k", crdt::Type::kMultiValue};
  crdt::Leaf leaf;
  leaf.Append(kDot, crdt::Value{"v"});
  copy.page.leaves.Set({}, leaf);
  Write(root / "decode_reply/inspect",
        Segment<wire::InspectReply>(11, EncodeInspectReply, copy));
}

void WriteReplies(const Folder& folder) {
  using namespace net;
  ReadReply read;
  read.result.view.type = crdt::Type::kMap;
  read.result.view.fields.push_back(
      {{"f", kSet.type}, {kSet.type, true, false, 0, {"a"}, {}}});
  const std::vector<ClientResult> results = {read, WriteReply(),
                                             absl::UnavailableError("away")};
  Write(folder / "results",
        Segment<wire::ExecuteReply>(0, EncodeResults, results));
  Write(folder / "list",
        Segment<wire::ListReply>(1, EncodeListReply, ListReply{{kSet}, true}));
  Write(folder / "status",
        Segment<wire::NodeStatus>(3, EncodeStatus, NodeStatus()));
  Write(folder / "cluster",
        Segment<wire::ClusterView>(5, EncodeClusterView, ClusterView()));
  Write(folder / "plan", Segment<wire::ClusterAdminReply>(
                             6, EncodeClusterAdminReply, PlanView()));
}

void WriteConfigs(const Folder& folder) {
  Cluster node = NodeOfFirstConfig();
  const auto after = [&](const char* name, const absl::Status& change) {
    DOVETAIL_CHECK(change.ok());
    Write(folder / name, EncodeClusterConfig(node.config()));
  };
  ClusterConfig founded = node.config();
  founded.origin = {{1, 2}, FirstRingDigest(founded), 3, {7}};
  founded.complete = true;
  Write(folder / "origin", EncodeClusterConfig(founded));
  after("staged", node.Stage(Replace(NodeId{4}, MemberNumber(5)), {}));
  after("committed", node.Commit(0, {}, CommitRule::kWithoutVote));
  after("bucket",
        node.ChangeBucket({{}, "b", {{BucketProperty::kTtl, 1000}}}, 5, {}));
  node.PauseTransfers(true, 6, {});
  after("rights", node.ChangeRights({{"client/web", "b", ""}, 1}, 7, {}));
}

void WriteStored(const Folder& folder) {
  const crdt::Path path = crdt::Path().Element("e");
  const std::string key = MakeObjectKey(kSet).LeafKey(path);
  Write(folder / "row_key", key);
  Write(folder / "index_key", IndexKey(kSet));
  Write(folder / "expiry_key", ExpiryKey({}, 5, kSet));
  Write(folder / "superseded_key", SupersededAtKey({}, kDot, key));
  Write(folder / "log_entry", EncodeLogValue({{kDot.actor, 1, 1}, 1, {}, "d"}));
  Write(folder / "asks", EncodeRangeAsks({AskLeaves{{0, 8}, 2, {1, 2}},
                                          AskCuts{key, {""}, 2, {3}},
                                          AskRows{{key, ""}, 8, {4}}}));
  Write(folder / "parts",
        EncodeRangeParts({{{0, 2}, {{kSet, path, {kDot, {}}}}, key, 7}}));
  RangeProgress progress;
  progress.active = progress.begun = true;
  progress.done.Insert({key, ""});
  progress.ahead.Insert(kDot);
  Write(folder / "progress", progress.Encode());
}

void WriteFollowsOfVersion2(const Folder& folder) {
  const crdt::ObjectId counter{"b", "k0", crdt::Type::kCounter};
  const crdt::ActorId writer = crdt::MakeActorId(crdt::ActorKind::kSession, 1);
  crdt::EventSet events;
  events.Insert({writer, 1});
  FollowAsk ask;
  ask.subscriptions = {{"b", "k"}};
  ask.parts = {{{}, 0, events, events, events, events}};
  ask.writers = {writer};
  Write(folder / "ask_2", '\0' + ask.Encode());
  ask.compare = {
      std::nullopt,
      std::nullopt,
      {{counter, crdt::EntryPath({}, kBeforeTotal), 7},
       {counter, crdt::EntryPath({}, crdt::kClientDots.last), 7, true}}};
  Write(folder / "ask_2_with_total", '\0' + ask.Encode());

  FollowAnswer answer;
  answer.journal = answer.position = 1;
  events.Insert(FoldOf(crdt::ActorId{1}, 1));
  answer.parts.emplace_back().applied = events;
  crdt::Leaf entries({writer, 1}, crdt::Tally{.added = 1});
  entries.Append({writer, 2}, crdt::Tally{.added = 2});
  answer.objects = {
      {counter, true, crdt::EntryPath({}, kBeforeEntries), {}, {{{}, entries}}},
      {.object = counter,
       .leaves = {
           {{}, entries, {}, crdt::Scope{false, {crdt::DotsOf(writer)}}, 7}}}};
  Write(folder / "answer_2", '\1' + answer.Encode());
}

void WriteFollows(const Folder& folder) {
  WriteFollowsOfVersion2(folder);
  const crdt::Path path = crdt::Path().Element("e0");
  crdt::EventSet events;
  events.InsertRun({kDot.actor, 1, 3});
  FollowAsk ask;
  ask.subscriptions = {{"b", "k"}};
  ask.parts = {{}};
  ask.wait = absl::Seconds(1);
  Write(folder / "ask", '\0' + ask.Encode());
  ask.compare = {LeafPlace{kSet, {}}, std::nullopt, {{kSet, path, 7}}};
  Write(folder / "ask_to_compare", '\0' + ask.Encode());
  ask.parts = {{{}, 0, events, events}};
  ask.compare.reset();
  Write(folder / "ask_with_events", '\0' + ask.Encode());

  FollowAnswer answer;
  answer.journal = answer.position = 1;
  answer.parts = {{{}, FollowAnswer::Verdict::kTold, events}};
  answer.objects = {
      {kSet, true, {}, {}, {{path, {kDot, {}}, {{kDot.actor, 4}}}}}};
  Write(folder / "answer", '\1' + answer.Encode());
  NameWatch watch({"b", "k"}, 1, {});
  const absl::Duration now;
  DOVETAIL_CHECK(watch.OnAnswer(watch.Next(now).at(0).id, answer.Encode(), now)
                     .has_value());
  Write(folder / "cursor", '\2' + watch.Cursor());
  answer.objects.clear();
  answer.parts = {{{}, FollowAnswer::Verdict::kBehind, events, {}, {NodeId{}}}};
  Write(folder / "answer_behind", '\1' + answer.Encode());
}

void WriteVotes(const Folder& folder) {
  const replica::Cluster node = NodeOfFirstConfig();
  replica::Plan plan = PlanChanges(node.config(), {}, {NodeId{4}}).value();
  plan.full_weights[NodeId{3}] = 200;
  replica::ClusterConfig next =
      MakeProposal(node.voting().Snapshot({}), plan, false).value();
  next.autopilot.Drain(NodeId{3}, 7, {});
  DOVETAIL_CHECK(
      next.autopilot.Set({}, {}).ok() &&
      next.staged.Stage(NodeId{2}, replica::SetReplicas("", 2)).ok());
  const std::string value = EncodeClusterConfig(next);
  Write(folder / "voted", value);
  replica::VotedRing with_gap = *next.ring->voted();
  with_gap.gaps = {{NodeId{4}, "4", "", 9, false, {replica::PartitionId{1}}}};
  next.ring = next.ring->WithVotes(with_gap);
  Write(folder / "regional_gap", EncodeClusterConfig(next));
  Write(folder / "rendezvous",
        replica::RendezvousMessage{
            {NodeId{1}, "a", "a:1", "a:2", "z", "r"}, 7, "n=3", {"b:2", "c:2"}}
            .Encode());
  using Kind = replica::VoteMessage::Kind;
  const replica::Ballot ballot{1, NodeId{2}};
  Write(folder / "prepare",
        replica::VoteMessage{Kind::kPrepare, {node.ring_stamp(), ballot}}
            .Encode());
  Write(folder / "accept",
        replica::VoteMessage{Kind::kAccept,
                             {node.ring_stamp(), ballot, ballot, value}}
            .Encode());
}

// Any bytes are a story.
void WriteStories(const Folder& folder) {
  std::minstd_rand random(1);
  for (int story = 0; story < 8; ++story) {
    std::string bytes(1024, '\0');
    for (char& byte : bytes) byte = static_cast<char>(random() >> 8);
    Write(folder / absl::StrCat("story_", story), bytes);
  }
}

}  // namespace

void WriteNodeSeeds(const Folder& root) {
  WriteCalls(root / "client_call");
  WriteCallsWithIds(root / "client_call");
  WriteReplies(root / "decode_reply");
  WriteHealth(root);
  WriteFolds(root / "decode_peer_frame");
  WriteConfigs(root / "cluster_config");
  WriteVotes(root / "cluster_config");
  WriteStored(root / "decode_stored");
  WriteFollows(root / "follow_call");
  WriteStories(root / "lying_peer");
}

}  // namespace dovetail::fuzz
