// The encoding half of peer_codec.h; peer_codec_decode.cc is the other.
#include "net/wire/peer_codec.h"

#include <capnp/message.h>

#include <algorithm>
#include <type_traits>
#include <utility>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/codec.h"
#include "crdt/context.h"
#include "crdt/dot_codec.h"
#include "crdt/leaf.h"
#include "net/wire/client_codec.h"
#include "net/wire/health_codec.h"
#include "net/wire/index_codec.h"
#include "net/wire/peer.capnp.h"
#include "net/wire/peer_hello.h"
#include "net/wire/peer_rolls.h"
#include "net/wire/wire_data.h"

namespace dovetail::net {
namespace {

using replica::Message;

constexpr size_t kFrameOverheadBytes = 64;
constexpr size_t kKeptFrameWords = 16 << 10;

absl::StatusOr<std::string> ToFrame(capnp::MessageBuilder& message) {
  const auto segments = message.getSegmentsForOutput();
  absl::InlinedVector<size_t, kSegmentsMax> sizes;
  size_t bytes = 0;
  for (const auto& segment : segments) {
    sizes.push_back(segment.size());
    bytes += segment.asBytes().size();
  }
  if (sizes.size() > kSegmentsMax || bytes > kPeerFrameBytesMax - 1024) {
    return absl::ResourceExhaustedError(absl::StrCat(
        "outgoing peer frame is ", bytes, " bytes in ", sizes.size(),
        " segments; the byte limit is ", kPeerFrameBytesMax));
  }
  std::string frame;
  frame.reserve(bytes + 8 * sizes.size() + 8);
  AppendFrameTable(frame, sizes);
  for (const auto& segment : segments) {
    const auto chars = segment.asChars();
    frame.append(chars.begin(), chars.size());
  }
  return frame;
}

// A frame that is small whatever is in it.
std::string ToSmallFrame(capnp::MessageBuilder& message) {
  auto frame = ToFrame(message);
  DOVETAIL_CHECK(frame.ok());
  return *std::move(frame);
}

void Encode(const crdt::DotRun& run, peer_wire::DotRun::Builder out) {
  out.setActor(crdt::ActorBits(run.actor));
  out.setFirst(run.first);
  out.setCount(run.count);
}

void Encode(const absl::Status& status, peer_wire::Status::Builder out) {
  out.setCode(static_cast<uint8_t>(status.code()));
  const std::string text(status.message().substr(0, kStatusBytesMax));
  if (!text.empty()) out.setText(AsText(text));
}

void Encode(const replica::ReadTicket& ticket,
            peer_wire::ReadTicket::Builder out) {
  out.setIncarnation(crdt::ActorBits(ticket.incarnation));
  out.setSequence(ticket.sequence);
}

void Encode(const crdt::Field& field, peer_wire::Field::Builder out) {
  out.setName(AsData(field.name));
  out.setType(static_cast<uint8_t>(field.type));
}

void Encode(const crdt::ReadSpec& spec, peer_wire::ReadSpec::Builder out) {
  out.setBucket(AsData(spec.object.bucket));
  out.setKey(AsData(spec.object.key));
  out.setType(static_cast<uint8_t>(spec.object.type));
  auto fields = out.initFields(static_cast<unsigned>(spec.fields.size()));
  for (unsigned i = 0; i < fields.size(); ++i) {
    Encode(spec.fields[i], fields[i]);
  }
  if (spec.element) out.getElement().setSome(AsData(*spec.element));
  if (spec.after_element) {
    out.getAfterElement().setSome(AsData(*spec.after_element));
  }
  if (spec.after_field) {
    Encode(*spec.after_field, out.getAfterField().initSome());
  }
  out.setLimit(spec.limit);
  out.setWantToken(spec.want_token);
}

void Encode(crdt::Dot dot, peer_wire::DotRun::Builder out) {
  Encode(crdt::DotRun{dot.actor, dot.counter, 1}, out);
}

void Encode(const crdt::ObjectId& object, peer_wire::Object::Builder out) {
  out.setBucket(AsData(object.bucket));
  out.setKey(AsData(object.key));
  out.setType(static_cast<uint8_t>(object.type));
}

void Encode(const std::vector<replica::MemberGuard>& guards,
            capnp::List<capnp::List<peer_wire::Object>>::Builder out) {
  for (unsigned i = 0; i < out.size(); ++i) {
    auto sets = out.init(i, Size(guards[i].size()));
    for (unsigned j = 0; j < sets.size(); ++j) Encode(guards[i][j], sets[j]);
  }
}

// Some type whose leaves carry this payload, so that a page can be decoded by
// who does not know the object it is of.
crdt::Type TypeOfPayload(const crdt::Payload& payload) {
  struct Visitor {
    crdt::Type operator()(crdt::Unit) { return crdt::Type::kSet; }
    crdt::Type operator()(crdt::Polarity) { return crdt::Type::kRemoveSet; }
    crdt::Type operator()(const crdt::Value&) {
      return crdt::Type::kMultiValue;
    }
    crdt::Type operator()(const crdt::Stamped&) {
      return crdt::Type::kRegister;
    }
    crdt::Type operator()(const crdt::Tally&) { return crdt::Type::kCounter; }
    crdt::Type operator()(const crdt::Total&) { return crdt::Type::kCounter; }
    crdt::Type operator()(crdt::Expiry) { return crdt::Type::kExpiry; }
    crdt::Type operator()(const crdt::Text&) { return crdt::Type::kString; }
    crdt::Type operator()(const crdt::JsonEntry&) { return crdt::Type::kJson; }
  };
  return std::visit(Visitor{}, payload);
}

void Encode(const crdt::LeafPage& page, peer_wire::LeafPage::Builder out) {
  const auto& leaves = page.leaves.children();
  auto list = out.initLeaves(static_cast<unsigned>(leaves.size()));
  unsigned i = 0;
  std::string bytes;
  for (const auto& [path, leaf] : leaves) {
    DOVETAIL_CHECK(!leaf.empty());
    // A string's tallies may stand on either side of its texts.
    crdt::Type type = crdt::Type::kCounter;
    for (const auto& [dot, payload] : leaf.entries()) {
      if (type == crdt::Type::kCounter) type = TypeOfPayload(payload);
    }
    bytes.clear();
    crdt::Writer writer(&bytes);
    crdt::AppendLeaf(writer, type, leaf);
    list[i].setPath(AsData(path.bytes()));
    list[i].setType(static_cast<uint8_t>(type));
    list[i].setLeaf(AsData(bytes));
    ++i;
  }
  out.setEnd(AsData(page.end.bytes()));
  if (page.entries_end) Encode(*page.entries_end, out.initEntriesEnd());
  out.setTruncated(page.truncated);
  out.setWritten(page.written.Pack());
}

template <class Body>
void EncodeApplied(const crdt::EventSet& applied,
                   const std::optional<replica::Abridgement>& abridged,
                   Body& body) {
  if (!abridged) return body.setApplied(AsData(applied.Encode()));
  auto out = body.initAbridged();
  out.setProcess(crdt::ActorBits(abridged->process));
  out.setBase(abridged->base);
  out.setBecomes(abridged->becomes);
  out.setMore(AsData(applied.Encode()));
  out.setGone(AsData(abridged->gone.Encode()));
}

// Of a read or range answer.
template <class Answer, class Body>
void EncodeContext(const Answer& answer, Body& body) {
  const crdt::Context& context = answer.context;
  EncodeApplied(context.applied, answer.abridged, body);
  body.setSuperseded(AsData(context.superseded.dots().Encode()));
  if (context.superseded.empty()) return;
  std::string bytes;
  crdt::Writer out(&bytes);
  out.Byte(crdt::kCodecVersion);
  context.superseded.AppendTo(out);
  body.setSupersededAt(AsData(bytes));
}

template <class Body>
void EncodeSlice(const std::optional<replica::RowSlice>& slice, Body body) {
  if (!slice) return;
  auto out = body.initSlice();
  out.setRow(slice->row);
  out.setNumber(slice->number);
  out.setLast(slice->last);
}

template <class Body>
void EncodeRing(const replica::RingStamp& ring, Body body) {
  body.setEpoch(ring.epoch);
  body.setRingHigh(ring.digest.high);
  body.setRingLow(ring.digest.low);
}

// One overload for each message, in the order of replica/protocol/message.h.
struct BodyEncoder {
  peer_wire::PeerMessage::Builder out;

  void operator()(const replica::Replicate& m) {
    auto body = out.initReplicate();
    body.setDelta(AsData(m.delta));
    body.setSync(m.sync);
    body.setWantsConflicts(m.wants_conflicts);
    if (m.coordinator) {
      body.setRelayed(true);
      body.setCoordinator(Index(*m.coordinator));
    }
    if (m.relay_to.empty()) return;
    auto nodes = body.initRelayTo(static_cast<unsigned>(m.relay_to.size()));
    for (unsigned i = 0; i < nodes.size(); ++i)
      nodes.set(i, Index(m.relay_to[i]));
  }
  void operator()(const replica::Ack& m) {
    auto body = out.initAck();
    Encode(m.events, body.initEvents());
    body.setSynced(m.synced);
    EncodeRing(m.ring, body);
    if (m.conflicts.empty()) return;
    auto tokens = body.initConflicts(static_cast<unsigned>(m.conflicts.size()));
    for (unsigned i = 0; i < tokens.size(); ++i)
      tokens.set(i, AsData(m.conflicts[i].Encode()));
  }
  void operator()(const replica::Refuse& m) {
    auto body = out.initRefuse();
    Encode(m.events, body.initEvents());
    Encode(m.reason, body.initReason());
  }
  void operator()(const replica::Summary& m) {
    auto body = out.initSummary();
    EncodeApplied(m.applied, m.abridged, body);
    body.setDurable(AsData(m.durable.Encode()));
    body.setAnswer(m.answer);
    body.setPeriodic(m.periodic);
    body.setDeclines(m.declines);
    body.setPull(m.pull);
    EncodeRing(m.ring, body);
    body.setStateHigh(m.state.high);
    body.setStateLow(m.state.low);
    body.setStanding(static_cast<uint8_t>(m.standing));
    body.setWallMs(m.wall_ms);
    if (!m.seals.empty()) body.setSeals(AsData(m.seals.Encode()));
  }
  void operator()(const replica::SyncDeltas& m) {
    auto body = out.initSyncDeltas();
    auto list = body.initDeltas(static_cast<unsigned>(m.deltas.size()));
    for (unsigned i = 0; i < list.size(); ++i) {
      list.set(i, AsData(m.deltas[i]));
    }
    body.setMore(m.more);
    if (!m.unlogged.empty()) body.setUnlogged(AsData(m.unlogged.Encode()));
  }
  void operator()(const replica::ReadQuery& m) {
    auto body = out.initReadQuery();
    Encode(m.ticket, body.initTicket());
    Encode(m.spec, body.initSpec());
    body.setDigestHigh(m.digest.high);
    body.setDigestLow(m.digest.low);
    body.setWantContext(m.want_context);
    if (m.entries_from) Encode(*m.entries_from, body.initEntriesFrom());
    if (m.rows_digest) {
      body.setHasRowsDigest(true);
      body.setRowsDigestHigh(m.rows_digest->high);
      body.setRowsDigestLow(m.rows_digest->low);
    }
  }
  void operator()(const replica::ReadAnswer& m) {
    auto body = out.initReadAnswer();
    Encode(m.ticket, body.initTicket());
    Encode(m.status, body.initStatus());
    body.setSame(m.same);
    EncodeRing(m.ring, body);
    if (!m.status.ok()) return;
    body.setStanding(static_cast<uint8_t>(m.standing));
    if (!m.same) Encode(m.page, body.initPage());
    // It was not wanted.
    if (m.same && !m.abridged && m.context == crdt::Context()) return;
    EncodeContext(m, body);
    if (!m.seals.empty()) body.setSeals(AsData(m.seals.Encode()));
  }
  void operator()(const replica::ListQuery& m) {
    auto body = out.initListQuery();
    Encode(m.ticket, body.initTicket());
    body.setBucket(AsData(m.request.bucket));
    body.setPrefix(AsData(m.request.prefix));
    if (m.request.after) {
      Encode(*m.request.after, body.getAfter().initSome());
    }
    body.setLimit(m.request.limit);
    body.setJson(true);  // for peers of 0.4.0
    EncodeListBounds(m.request, body);
    body.setDigestHigh(m.digest.high);
    body.setDigestLow(m.digest.low);
  }
  void operator()(const replica::ListAnswer& m) {
    auto body = out.initListAnswer();
    Encode(m.ticket, body.initTicket());
    Encode(m.status, body.initStatus());
    body.setSame(m.same);
    if (!m.status.ok()) return;
    EncodeRing(m.ring, body);
    body.setBuiltPercent(static_cast<uint8_t>(m.built_percent));
    const auto fill = [](auto list, const auto& partitions) {
      for (unsigned i = 0; i < list.size(); ++i)
        list.set(i, Index(partitions[i]));
    };
    fill(body.initUnlisted(static_cast<unsigned>(m.unlisted.size())),
         m.unlisted);
    if (!m.complete.empty())
      fill(body.initComplete(static_cast<unsigned>(m.complete.size())),
           m.complete);
    if (m.same) return;
    auto list = body.initObjects(static_cast<unsigned>(m.objects.size()));
    for (unsigned i = 0; i < list.size(); ++i) {
      list[i].setKey(AsData(m.objects[i].key));
      list[i].setType(static_cast<uint8_t>(m.objects[i].type));
    }
    body.setMore(m.more);
    if (m.objects.empty() || m.objects.front().value.empty()) return;
    auto values = body.initValues(list.size());
    for (unsigned i = 0; i < values.size(); ++i)
      values.set(i, AsData(m.objects[i].value));
  }
  void operator()(const replica::PresenceQuery& m) {
    auto body = out.initPresenceQuery();
    Encode(m.ticket, body.initTicket());
    body.setPlace(m.place);
    Encode(m.object, body.initObject());
    body.setRequired(m.required);
    body.setMajority(m.majority);
    body.setLocal(m.local);
    body.setTimeoutUs(static_cast<uint64_t>(
        std::max<int64_t>(0, absl::ToInt64Microseconds(m.timeout))));
    if (m.session) body.setSession(AsData(m.session->Encode()));
  }
  void operator()(const replica::PresenceAnswer& m) {
    auto body = out.initPresenceAnswer();
    Encode(m.ticket, body.initTicket());
    body.setPlace(m.place);
    Encode(m.status, body.initStatus());
    body.setPresent(m.present);
  }
  void operator()(const replica::CoverQuery& m) {
    auto body = out.initCoverQuery();
    Encode(m.ticket, body.initTicket());
    body.setSeen(AsData(m.seen.Encode()));
  }
  void operator()(const replica::CoverAnswer& m) {
    auto body = out.initCoverAnswer();
    Encode(m.ticket, body.initTicket());
    body.setPartition(replica::Index(m.partition));
    Encode(m.status, body.initStatus());
    body.setMissing(m.missing);
    body.setProcess(crdt::ActorBits(m.process));
  }
  void operator()(const replica::Forward& m) {
    auto body = out.initForward();
    Encode(m.ticket, body.initTicket());
    body.setNumber(m.number);
    body.setReceiver(crdt::ActorBits(m.receiver));
    if (const auto* write = std::get_if<replica::WriteRequest>(&m.body)) {
      body.setAuthor(static_cast<uint64_t>(write->author));
      body.setHops(write->hops);
      body.setPipeline(write->pipeline);
      body.setAfter(m.after);
      if (!write->subject.empty()) body.setSubject(AsData(write->subject));
      if (!write->guards.empty())
        Encode(write->guards, body.initGuards(Size(write->guards.size())));
    }
    const ClientOperation operation = std::visit(
        [](const auto& request) { return ClientOperation(request); }, m.body);
    const ClientOperation* const operations[] = {&operation};
    EncodeExecute(operations, m.options, body.initRequest());
  }
  void operator()(const replica::Forwarded& m) {
    auto body = out.initForwarded();
    Encode(m.ticket, body.initTicket());
    const ClientResult results[] = {m.reply};
    EncodeResults(results, body.initReply());
  }
  void operator()(const replica::RangeQuery& m) {
    auto body = out.initRangeQuery();
    Encode(m.ticket, body.initTicket());
    body.setSalt(m.salt);
    body.setContextPrint(m.context_print);
    body.setChunks(m.chunks);
    body.setAsks(AsData(replica::EncodeRangeAsks(m.asks)));
    EncodeSlice(m.slice, body);
  }
  void operator()(const replica::RangeAnswer& m) {
    auto body = out.initRangeAnswer();
    Encode(m.ticket, body.initTicket());
    Encode(m.status, body.initStatus());
    if (!m.status.ok()) return;
    if (!m.context_same) {
      EncodeContext(m, body);
    }
    if (!m.ahead.empty()) body.setAhead(AsData(m.ahead.Encode()));
    body.setParts(AsData(replica::EncodeRangeParts(m.parts)));
    EncodeSlice(m.slice, body);
  }
  void operator()(const replica::RollQuestion& m) {
    EncodeRollQuestion(m, out.initRollQuestion());
  }
  void operator()(const replica::RollAnswer& m) {
    EncodeRollAnswer(m, out.initRollAnswer());
  }
  void operator()(const replica::FollowQuery& m) {
    auto body = out.initFollowQuery();
    Encode(m.ticket, body.initTicket());
    body.setFollower(m.follower);
    body.setAsk(AsData(m.ask));
    body.setJson(true);  // for peers of 0.4.0
  }
  void operator()(const replica::FollowQueryAnswer& m) {
    auto body = out.initFollowAnswer();
    Encode(m.ticket, body.initTicket());
    Encode(m.status, body.initStatus());
    body.setAnswer(AsData(m.answer));
  }
  void operator()(const replica::CommandMessage& m) {
    out.setCommands(AsData(m.bytes));
  }
  void operator()(const replica::FoldMessage& m) {
    auto body = out.initFolds();
    body.setWanted(AsData(m.wanted.Encode()));
    auto list = body.initFolds(static_cast<unsigned>(m.folds.size()));
    for (unsigned i = 0; i < list.size(); ++i) {
      Encode(m.folds[i].name, list[i].initName());
      list[i].setEvents(AsData(m.folds[i].events.Encode()));
    }
  }
  void operator()(const replica::StopNotice& m) {
    out.setStopNotice(m.is_answer);
  }
  void operator()(const replica::BaseUnknown& m) {
    auto body = out.initBaseUnknown();
    body.setProcess(crdt::ActorBits(m.process));
    body.setBase(m.base);
  }
};

}  // namespace

std::string EncodeHello(const PeerHello& hello) {
  capnp::MallocMessageBuilder message(128);
  auto out = message.initRoot<peer_wire::PeerFrame>().initHello();
  peer_parts::EncodeHello(hello, out);
  return ToSmallFrame(message);
}

std::string EncodeRefusal(const PeerRefusal& refusal) {
  capnp::MallocMessageBuilder message(128);
  message.initRoot<peer_wire::PeerFrame>().setRefused(AsText(refusal.reason));
  return ToSmallFrame(message);
}

std::string EncodeKeepalive(const PeerKeepalive& keepalive) {
  capnp::MallocMessageBuilder message(32);
  auto out = message.initRoot<peer_wire::PeerFrame>();
  out.setKeepalive();
  if (keepalive.load.has_value()) EncodeLoad(*keepalive.load, out.initLoad());
  if (keepalive.health) EncodeHealth(*keepalive.health, out.initHealth());
  return ToSmallFrame(message);
}

std::string EncodeCompressed(absl::string_view batch) {
  capnp::MallocMessageBuilder message(
      static_cast<unsigned>(batch.size() / sizeof(capnp::word) + 16));
  message.initRoot<peer_wire::PeerFrame>().setCompressed(AsData(batch));
  return ToSmallFrame(message);
}

std::string EncodePublication(const Publication& publication) {
  capnp::MallocMessageBuilder message(static_cast<unsigned>(
      (publication.channel.size() + publication.message.size()) /
          sizeof(capnp::word) +
      16));
  auto out = message.initRoot<peer_wire::PeerFrame>().initPublished();
  out.setChannel(AsData(publication.channel));
  out.setMessage(AsData(publication.message));
  return ToSmallFrame(message);
}

absl::StatusOr<std::string> EncodeQuery(const PeerQuery& query) {
  size_t bytes = 0;
  for (const std::string& word : query.words) bytes += word.size() + 16;
  if (bytes > kPeerQueryBytesMax) {
    return absl::ResourceExhaustedError(
        absl::StrCat("too much to exchange between nodes; the limit is ",
                     kPeerQueryBytesMax, " bytes (kPeerQueryBytesMax)"));
  }
  capnp::MallocMessageBuilder message(
      static_cast<unsigned>(bytes / sizeof(capnp::word) + 16));
  auto out = message.initRoot<peer_wire::PeerFrame>().initQuery();
  out.setId(query.id);
  out.setReply(query.reply);
  auto words = out.initWords(static_cast<unsigned>(query.words.size()));
  for (unsigned i = 0; i < words.size(); ++i)
    words.set(i, AsData(query.words[i]));
  return ToSmallFrame(message);
}

absl::StatusOr<std::string> EncodeGossip(const PeerGossip& gossip) {
  using Kind = replica::ClusterEnvelope::Kind;
  capnp::MallocMessageBuilder message(
      static_cast<unsigned>(gossip.bytes.size() / sizeof(capnp::word) + 16));
  auto out = message.initRoot<peer_wire::PeerFrame>();
  switch (gossip.kind) {
    case Kind::kGossip:
      out.setGossip(AsData(gossip.bytes));
      break;
    case Kind::kConfig:
      out.setClusterConfig(AsData(gossip.bytes));
      break;
    case Kind::kVote:
      out.setVote(AsData(gossip.bytes));
      break;
    case Kind::kConfigRequest:
      out.setConfigRequest();
      break;
  }
  return ToFrame(message);
}

absl::StatusOr<std::string> EncodeMessages(
    absl::Span<const Message* const> messages, const replica::RingStamp& ring) {
  DOVETAIL_CHECK(!messages.empty());
  size_t estimate = kFrameOverheadBytes;
  for (const Message* message : messages) estimate += EstimateBytes(*message);
  // A builder wants zeros, and restores those that it has used. That is far
  // less than the estimate.
  thread_local std::vector<uint64_t> zeros(kKeptFrameWords);
  const size_t words = estimate / sizeof(capnp::word);
  auto builder =
      words > zeros.size()
          ? capnp::MallocMessageBuilder(static_cast<unsigned>(words))
          : capnp::MallocMessageBuilder(kj::arrayPtr(
                reinterpret_cast<capnp::word*>(zeros.data()), zeros.size()));
  auto frame = builder.initRoot<peer_wire::PeerFrame>();
  frame.setRingEpoch(ring.epoch);
  frame.setRingDigestHigh(ring.digest.high);
  frame.setRingDigestLow(ring.digest.low);
  auto list = frame.initMessages(static_cast<unsigned>(messages.size()));
  for (unsigned i = 0; i < list.size(); ++i) {
    list[i].setPartition(replica::Index(messages[i]->partition));
    list[i].setClient(static_cast<uint16_t>(messages[i]->client));
    std::visit(BodyEncoder{list[i]}, messages[i]->body);
  }
  return ToFrame(builder);
}

}  // namespace dovetail::net
