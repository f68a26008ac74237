#include "fuzz/lie.h"

#include <algorithm>
#include <concepts>
#include <iterator>
#include <limits>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "crdt/delta.h"
#include "net/wire/peer_codec.h"

namespace dovetail::fuzz {
namespace {

using namespace replica;

// Bend(value) changes one thing in it, and leaves it fit for its encoder.
class Bender {
 public:
  Bender(const Known& known, Choices& choices)
      : known_(known), choices_(choices) {}

  template <class... Fields>
  void OneOf(Fields&... fields) {
    const uint32_t chosen = choices_.Below(sizeof...(fields));
    uint32_t at = 0;
    ((at++ == chosen ? Bend(fields) : void()), ...);
  }

  // --- Plain values ---

  void Bend(bool& flag) { flag = !flag; }
  template <std::integral Number>
  void Bend(Number& number) {
    constexpr uint64_t kMax = std::numeric_limits<Number>::max();
    const auto was = static_cast<uint64_t>(number);
    const uint64_t others[] = {0,       1,        was + 1,  was - 1,  was + 9,
                               was * 2, kMax - 1, kMax / 2, kMax + 1, kMax};
    number = static_cast<Number>(others[choices_.Below(std::size(others))]);
  }
  void Bend(std::string& bytes) {
    const uint32_t how = choices_.Below(4);
    const size_t at = choices_.Below(bytes.size() + 1);
    if (how == 0) return bytes.resize(at);
    if (how == 1) {
      bytes.append(1 + choices_.Below(8), static_cast<char>(at + 0x70));
      return;
    }
    bytes.replace(at, how - 2, 1, static_cast<char>(choices_.Byte()));
  }
  void Bend(absl::Status& status) {
    status = {static_cast<absl::StatusCode>(choices_.Below(17)), "a lie"};
  }
  void Bend(absl::Duration& time) {
    time = absl::Milliseconds(int64_t{1} << choices_.Below(63));
  }

  // --- Containers ---

  template <class Item>
  void Bend(std::vector<Item>& items) {
    if (items.empty()) {
      if constexpr (std::is_scalar_v<Item>) Bend(items.emplace_back());
      return;
    }
    const uint32_t how = choices_.Below(12);
    const auto it = items.begin() + choices_.Below(items.size());
    if (how > 3) return Bend(*it);
    if (how == 0) items.erase(it, items.end());
    if (how == 1) items.erase(it);
    if (how == 2) items.push_back(Item(*it));
    if (how == 3) std::reverse(items.begin(), items.end());
  }
  template <class Item>
  void Bend(std::optional<Item>& item) {
    if (item.has_value() && choices_.Below(4) == 0) return item.reset();
    Bend(item.has_value() ? *item : item.emplace());
  }
  template <class... Kinds>
  void Bend(std::variant<Kinds...>& any) {
    std::visit([this](auto& one) { this->Bend(one); }, any);
  }

  // --- Events and data ---

  void Bend(crdt::ActorId& actor) {
    const uint32_t number = choices_.Below(10);
    if (number > 0 && number <= known_.processes.size()) {
      actor = known_.processes[number - 1];
      return;
    }
    actor = crdt::MakeActorId(
        number == 9 ? crdt::ActorKind::kSession : crdt::ActorKind::kNode,
        number);
  }
  void Bend(std::set<crdt::ActorId>& actors) {
    const crdt::ActorId actor = AnyDot().actor;
    if (actors.erase(actor) == 0) actors.insert(actor);
  }
  void Bend(crdt::Dot& it) { it = AnyDot(); }
  void Bend(crdt::DotRun& it) { OneOf(it.actor, it.first, it.count); }
  void Bend(crdt::EventSet& events) {
    const bool more = choices_.Flip();
    const crdt::Dot first = AnyDot();
    const uint64_t room = ~uint64_t{0} - first.counter + 1;
    const uint64_t counts[] = {1, 3, 100, uint64_t{1} << 40, room};
    const crdt::DotRun run{first.actor, first.counter,
                           std::min(room, counts[choices_.Below(5)])};
    more ? events.InsertRun(run) : events.EraseRun(run);
  }
  void Bend(crdt::Context& context) {
    const uint32_t how = choices_.Below(4);
    if (how > 1) return Bend(context.applied);
    if (how == 0) {
      crdt::EventSet dots;
      Bend(dots);
      return context.superseded.InsertAnywhere(dots);
    }
    std::string key =
        MakeObjectKey({"b", "k0", crdt::Type::kCounter}).LeafKey({});
    if (choices_.Flip()) Bend(key);
    context.superseded.Insert(key, AnyDot());
  }
  void Bend(crdt::Unit&) {}
  void Bend(crdt::Polarity& it) {
    it = static_cast<crdt::Polarity>(choices_.Below(2));
  }
  void Bend(crdt::Value& it) { Bend(it.bytes); }
  void Bend(crdt::Timestamp& it) { OneOf(it.wall_ms, it.logical); }
  void Bend(crdt::Stamped& it) { OneOf(it.stamp, it.bytes); }
  void Bend(crdt::Text& it) { OneOf(it.written, it.until_ms); }
  void Bend(crdt::Total& it) {
    OneOf(it.sum_high, it.sum_low, it.count, it.live, it.hash_low);
  }
  void Bend(crdt::Expiry& it) { Bend(it.at_ms); }
  void Bend(crdt::JsonEntry& it) {
    crdt::JsonContent content = it.content();
    const crdt::Dot parent = AnyDot();
    content.parents = {&parent, choices_.Below(2)};
    it = crdt::JsonArena(0).Make(content, it.stamp());
  }
  void Bend(crdt::Tally& it) {
    OneOf(it.added, it.subtracted, it.reset_added, it.reset_subtracted);
  }
  void Bend(crdt::Leaf& leaf) {
    if (leaf.empty()) return;
    auto [dot, payload] = leaf.entries()[choices_.Below(leaf.size())];
    if (choices_.Flip()) leaf.Erase(dot);
    OneOf(dot, payload);
    leaf.Set(dot, payload);
  }
  void Bend(crdt::ObjectId& it) { OneOf(it.bucket, it.key); }
  void Bend(crdt::Path& path) {
    std::string bytes = path.bytes();
    Bend(bytes);
    path = crdt::Path::FromTrustedBytes(bytes);
  }
  void Bend(crdt::DeltaLeaf& it) {
    if (choices_.Below(4) == 0) return it.superseded.push_back(AnyDot());
    OneOf(it.object, it.store, it.superseded);
  }
  void BendDelta(std::string& bytes) {
    auto delta = crdt::Delta::Decode(bytes);
    if (!delta.ok() || choices_.Below(8) == 0) return Bend(bytes);
    OneOf(delta->events, delta->leaves);
    if (!delta->leaves.empty()) bytes = delta->Encode();
  }

  // --- Replication and sync ---

  void Bend(PartitionId& it) { it = PartitionId{choices_.Byte()}; }
  void Bend(Hash128& it) { Bend(it.low); }
  void Bend(RingStamp& it) { OneOf(it.epoch, it.digest); }
  void Bend(Standing& it) { it = static_cast<Standing>(choices_.Below(3)); }
  void Bend(ReadTicket& it) { Bend(it.sequence); }
  void Bend(replica::NodeId& it) { it = replica::NodeId{choices_.Below(5)}; }
  void Bend(Replicate& it) {
    if (choices_.Below(4) != 3) return BendDelta(it.delta);
    OneOf(it.relay_to, it.coordinator);
  }
  void Bend(Ack& it) { OneOf(it.events, it.synced, it.ring); }
  void Bend(Refuse& it) { OneOf(it.events, it.reason); }
  void Bend(Abridgement& it) { OneOf(it.base, it.becomes, it.gone); }
  void Bend(replica::FoldMessage& it) {
    Bend(it.folds.empty() ? it.wanted : it.folds.front().events);
  }
  void Bend(replica::StopNotice& it) { Bend(it.is_answer); }
  void Bend(BaseUnknown& it) { Bend(it.base); }
  void Bend(CommandMessage& it) { Bend(it.bytes); }
  void Bend(Summary& it) {
    if (choices_.Flip()) {
      Bend(it.applied);
      it.durable = it.applied;
      return;
    }
    OneOf(it.applied, it.durable, it.answer, it.pull, it.periodic, it.ring,
          it.state, it.standing, it.wall_ms, it.abridged, it.seals,
          it.declines);
  }
  void Bend(SyncDeltas& it) {
    if (it.deltas.empty() || choices_.Flip()) {
      return OneOf(it.deltas, it.more, it.unlogged);
    }
    BendDelta(it.deltas[choices_.Below(it.deltas.size())]);
  }
  void Bend(AskLeaves& it) { OneOf(it.leaves.first, it.leaves.end, it.prints); }
  void Bend(AskCuts& it) { OneOf(it.begin, it.ends, it.prints); }
  void Bend(AskRows& it) { OneOf(it.range.begin, it.range.end, it.prints); }
  void Bend(RowSlice& it) { OneOf(it.row, it.number, it.last); }
  void Bend(RangeQuery& it) {
    OneOf(it.asks, it.salt, it.context_print, it.slice, it.chunks);
  }
  void Bend(RangeRow& it) { OneOf(it.object, it.leaf); }
  void Bend(RangePart& it) { OneOf(it.differ, it.rows, it.rest, it.equal); }
  void Bend(RangeAnswer& it) {
    if (choices_.Flip()) return Bend(it.parts);
    OneOf(it.status, it.context_same, it.context, it.ahead, it.abridged,
          it.slice);
  }
  void Bend(RollQuestion& it) {
    OneOf(it.asker, it.call, it.again, it.ring, it.about);
  }
  void Bend(RollAnswer& it) {
    OneOf(it.call, it.again, it.linked, it.events, it.alive, it.of_members);
  }
  void Bend(FollowQuery& it) { OneOf(it.ticket, it.follower, it.ask); }
  void Bend(FollowQueryAnswer& it) { OneOf(it.ticket, it.status, it.answer); }

  // --- Requests ---

  void Bend(SessionToken& it) {
    OneOf(it.partitions, it.partition, it.events, it.stamp);
  }
  void Bend(crdt::ReadSpec& it) {
    OneOf(it.object, it.element, it.after_element, it.limit, it.want_token);
  }
  void Bend(ReadQuery& it) {
    OneOf(it.ticket, it.spec, it.digest, it.want_context);
  }
  void Bend(ReadAnswer& it) {
    OneOf(it.ticket, it.status, it.same, it.page.end, it.page.truncated,
          it.context, it.standing, it.ring, it.abridged, it.seals);
  }
  void Bend(ListQuery& it) {
    OneOf(it.request.bucket, it.request.prefix, it.request.after,
          it.request.limit, it.digest);
  }
  void Bend(Listed& it) { Bend(it.key); }
  void Bend(ListAnswer& it) {
    OneOf(it.ticket, it.status, it.same, it.objects, it.more, it.unlisted);
  }
  void Bend(PresenceQuery& it) {
    OneOf(it.place, it.object, it.required, it.timeout, it.session);
  }
  void Bend(PresenceAnswer& it) {
    OneOf(it.ticket, it.place, it.status, it.present);
  }
  void Bend(CoverQuery& it) { OneOf(it.ticket, it.seen); }
  void Bend(CoverAnswer& it) {
    OneOf(it.ticket, it.partition, it.status, it.missing, it.process);
  }
  void Bend(crdt::Operation& it) {
    OneOf(it.object, it.elements, it.value, it.amount);
  }
  void Bend(WriteRequest& it) { OneOf(it.operations, it.session); }
  void Bend(ReadRequest& it) { OneOf(it.spec, it.session); }
  void Bend(Forward& it) {
    OneOf(it.ticket, it.number, it.body, it.options.timeout,
          it.options.read.count, it.options.write.count);
  }
  void Bend(Forwarded& it) {
    const uint32_t how = choices_.Below(3);
    if (how == 0) Bend(it.ticket);
    if (how == 1) it.reply = WriteReply();
    if (how == 2) it.reply = ReadReply();
  }

 private:
  crdt::Dot AnyDot() {
    crdt::Dot dot;
    Bend(dot.actor);
    const uint64_t number = choices_.Below(24);
    dot.counter = number < 22 ? number + 1 : ~uint64_t{0} - (number - 22);
    return dot;
  }

  const Known& known_;
  Choices& choices_;
};

}  // namespace

std::optional<Message> Lie(Message message, const Known& known,
                           Choices& choices) {
  const uint32_t how = choices.Below(16);
  if (how > 2) Bender(known, choices).Bend(message.body);
  if (how == 2) {
    message.partition =
        static_cast<PartitionId>(choices.Below(known.partitions));
  }
  absl::StatusOr<std::string> wire = net::EncodeMessages({&message});
  if (!wire.ok()) return std::nullopt;
  if (how < 2) {
    const size_t at = choices.Below(wire->size());
    (*wire)[at] = static_cast<char>(choices.Byte());
  }
  absl::string_view bytes = *wire;
  const auto frame = net::FrameParser(net::kPeerFrameBytesMax).Next(bytes);
  if (!frame.ok() || !frame->has_value()) return std::nullopt;
  auto decoded = net::DecodePeerFrame(**frame, known.partitions);
  if (!decoded.ok()) return std::nullopt;
  auto* const heard = std::get_if<net::PeerMessages>(&*decoded);
  if (heard == nullptr || heard->messages.empty()) return std::nullopt;
  return std::move(heard->messages.front());
}

}  // namespace dovetail::fuzz
