#include "tests/sim/workloads/strict_reads.h"

#include <optional>
#include <set>
#include <variant>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "crdt/check.h"
#include "replica/hash.h"
#include "src/redis/resp/resp.h"

namespace dovetail::sim {

void StrictClients::SendCommand(const Request& request,
                                const std::string& value,
                                const OnValues& done) {
  crdt::Words words = {value.empty() ? "smembers" : "sadd", request.key};
  if (!value.empty()) words.push_back(value);
  world_.Send(request.node, {.bucket = "", .commands = {words}},
              [done](const std::optional<replica::CommandAnswers>& answers) {
                if (!answers) return;
                if (!answers->at(0).ok()) return done(answers->at(0).status());
                const std::vector<std::string> lines =
                    absl::StrSplit(*answers->at(0), "\r\n");
                done(lines);
              });
}

void StrictClients::Send(const Request& request, const std::string& value,
                         const OnValues& done) {
  if (request.kind == Kind::kRedisMember)
    return SendCommand(request, value, done);
  const bool listed = request.kind == Kind::kListedKey;
  const crdt::ObjectId set{request.key + (listed ? "-listed" : ""),
                           listed ? value : "set", crdt::Type::kSet};
  replica::ClientRequest sent;
  sent.options.read = sent.options.write = request.level;
  sent.options.quorums = request.quorums;
  sent.options.durability = replica::Durability::kFsync;
  sent.options.timeout = absl::Seconds(2);
  if (!value.empty()) {
    crdt::Operation add;
    add.object = set;
    add.verb = crdt::Verb::kAdd;
    add.elements = {value};
    sent.body = replica::WriteRequest{{add}};
  } else if (listed) {
    sent.body = replica::ListRequest{set.bucket, "", std::nullopt};
  } else {
    replica::ReadRequest read;
    read.spec.object = set;
    sent.body = read;
  }
  world_.Begin(
      request.node, std::move(sent), [done](const replica::ClientReply& reply) {
        if (!reply.body.ok()) return done(reply.body.status());
        std::vector<std::string> values;
        if (const auto* read = std::get_if<replica::ReadReply>(&*reply.body)) {
          if (read->result.more)
            return done(absl::OutOfRangeError("a partial page"));
          values = read->result.view.values;
        }
        if (const auto* list = std::get_if<replica::ListReply>(&*reply.body)) {
          if (list->more) return done(absl::OutOfRangeError("a partial page"));
          for (const crdt::ObjectId& object : list->objects)
            values.push_back(object.key);
        }
        done(values);
      });
}

void StrictClients::Write(const Request& request, const Done& done) {
  const Written written{absl::StrCat("v", next_value_++), request.level.kind,
                        world_.machine(request.node).region};
  Send(request, written.value,
       [this, request, written, done,
        forgotten = forgotten_](const auto& reply) {
         world_.Trace(absl::StrCat("n", request.node, " writes ", written.value,
                                   " at ", ToString(request.level), ": ",
                                   reply.status().ToString()));
         if (reply.ok() && forgotten == forgotten_ &&
             request.quorums == replica::Quorums::kStrict)
           acknowledged_[{request.kind, request.key}].push_back(written);
         done(reply.status());
       });
}

void StrictClients::Read(const Request& request, const Done& done) {
  using enum replica::Level::Kind;
  const auto level = request.level.kind;
  // The nodes of a region may have been removed while it was cut off.
  const auto is_local_outside_ring = [this](auto kind,
                                            const std::string& region) {
    return kind == kLocalQuorum &&
           std::ranges::count(world_.ring().ring().members, region,
                              &replica::RingMember::region) == 0;
  };
  std::set<std::string> expected;
  for (const Written& write : acknowledged_[{request.kind, request.key}]) {
    const bool overlap =
        level == kAll || level == kEachQuorum || write.level == kEachQuorum ||
        (level == write.level &&
         (level == kQuorum ||
          write.region == world_.machine(request.node).region));
    if (overlap && request.quorums == replica::Quorums::kStrict &&
        !is_local_outside_ring(write.level, write.region) &&
        !is_local_outside_ring(level, world_.machine(request.node).region) &&
        !(write.level == kLocalQuorum &&
          world_.sim().history().MayHaveLostLocalWrites(write.region)))
      expected.insert(write.value);
  }
  Send(request, "",
       [this, request, expected, done,
        forgotten = forgotten_](const auto& shown) mutable {
         if (!shown.ok()) return done(shown.status());
         for (const std::string& value : *shown) expected.erase(value);
         if (!expected.empty() && forgotten == forgotten_ && !is_excused()) {
           constexpr const char* kNames[] = {"a read", "a listing", "SMEMBERS"};
           world_.Violate(absl::StrCat(
               kNames[static_cast<size_t>(request.kind)], " of ", request.key,
               " at ", "n", request.node, " with R=", ToString(request.level),
               " misses ", *expected.begin()));
         }
         done(absl::OkStatus());
       });
}

absl::Status StrictClients::Await(
    const std::function<void(const Done&)>& start) {
  std::optional<absl::Status> result;
  start([&result](const absl::Status& status) { result = status; });
  DOVETAIL_CHECK(
      world_.RunUntil([&] { return result.has_value(); }, absl::Minutes(1)));
  return *result;
}

absl::Status StrictClients::Write(const Request& request) {
  return Await([&](const Done& done) { Write(request, done); });
}

absl::Status StrictClients::Read(const Request& request) {
  return Await([&](const Done& done) { Read(request, done); });
}

StrictReads::StrictReads(Driver& world) : world_(world) {
  clients_.is_excused = [this] { return !IsPromised(); };
}

bool StrictReads::IsPromised() const {
  if (!unsafe_rings_)
    return false;  // nothing has been sent, so none is excused
  const History& history = world_.sim().history();
  return world_.Requires(
      Guarantee::kStrictReads,
      history.undetected_loss()                 ? "a disk lost data undetected"
      : history.unsafe_rings() != unsafe_rings_ ? "a ring was forced"
                                                : "");
}

size_t StrictReads::KindsInUse() const {
  // Redis writes are not fsynced, and use the node's kind of quorum.
  return world_.sim().options().strict_reads > 1 ? 3 : 2;
}

void StrictReads::SendOne(size_t node) {
  if (!IsPromised()) {
    clients_.ForgetWrites();
    if (world_.IsVotedEverywhere())
      unsafe_rings_ = world_.sim().history().unsafe_rings();
    return;
  }
  replica::SplitMix& random = world_.random();
  StrictClients::Request request{
      node, static_cast<StrictClients::Kind>(random.Below(KindsInUse()))};
  request.key = absl::StrCat("k", random.Below(kKeys));
  if (request.kind != StrictClients::Kind::kRedisMember) {
    if (world_.sim().options().regions > 1 && random.Below(2) == 0)
      request.level = random.Below(4) == 0 ? replica::Level::EachQuorum()
                                           : replica::Level::LocalQuorum();
    if (random.Below(10) == 0) request.quorums = replica::Quorums::kSloppy;
  }
  const auto any_outcome = [](const absl::Status&) {};
  random.Below(3) == 0 ? clients_.Write(request, any_outcome)
                       : clients_.Read(request, any_outcome);
}

void StrictReads::Finish() {
  for (size_t i = 0; i < KindsInUse() * kKeys; ++i) {
    const absl::Status read =
        clients_.Read({0, static_cast<StrictClients::Kind>(i / kKeys),
                       replica::Level::All(), absl::StrCat("k", i % kKeys)});
    if (!read.ok() && !absl::IsOutOfRange(read))
      world_.Violate("the last strict read fails: " + read.ToString());
  }
}

}  // namespace dovetail::sim
