#include "tests/autopilot/clients.h"

#include <optional>
#include <set>
#include <variant>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "crdt/check.h"
#include "replica/hash.h"
#include "src/redis/resp/resp.h"

namespace dovetail::autopilot {

void Clients::SendCommand(const Request& request, const std::string& value,
                          const OnValues& done) {
  replica::CommandRequest command;
  command.batch.bucket = replica::RedisBucket(0);
  command.batch.dialect = static_cast<uint8_t>(redis::Protocol::kResp2);
  auto& words = command.batch.commands.emplace_back();
  words = {value.empty() ? "smembers" : "sadd", request.key};
  if (!value.empty()) words.push_back(value);
  command.partition =
      replica::PartitionOf(command.batch.bucket, request.key,
                           world_.ring().ring().partitions, /*by_slot=*/true);
  world_.Submit(
      request.node, std::move(command),
      [done](const replica::CommandReply& reply) {
        const absl::StatusOr<std::string>& answer = reply.answers.at(0);
        if (!answer.ok()) return done(answer.status());
        const std::vector<std::string> lines = absl::StrSplit(*answer, "\r\n");
        done(lines);
      });
}

void Clients::Send(const Request& request, const std::string& value,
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
  world_.Submit(
      request.node, std::move(sent), [done](const replica::ClientReply& reply) {
        if (!reply.body.ok()) return done(reply.body.status());
        std::vector<std::string> values;
        if (const auto* read = std::get_if<replica::ReadReply>(&*reply.body))
          values = read->result.view.values;
        if (const auto* list = std::get_if<replica::ListReply>(&*reply.body)) {
          if (list->more) return done(absl::OutOfRangeError("a partial page"));
          for (const crdt::ObjectId& object : list->objects)
            values.push_back(object.key);
        }
        done(values);
      });
}

void Clients::Write(const Request& request, const Done& done) {
  const Written written{absl::StrCat("v", next_value_++), request.level.kind,
                        world_.machine(request.node).region};
  Send(request, written.value,
       [this, request, written, done](const auto& reply) {
         world_.Trace(absl::StrCat(
             NameOf(request.node), " writes ", written.value, " at ",
             ToString(request.level), ": ", reply.status().ToString()));
         if (reply.ok() && request.quorums == replica::Quorums::kStrict)
           acknowledged_[{request.kind, request.key}].push_back(written);
         done(reply.status());
       });
}

void Clients::Read(const Request& request, const Done& done) {
  using enum replica::Level::Kind;
  const auto level = request.level.kind;
  std::set<std::string> expected;
  for (const Written& write : acknowledged_[{request.kind, request.key}]) {
    const bool overlap =
        level == kAll || level == kEachQuorum || write.level == kEachQuorum ||
        (level == write.level &&
         (level == kQuorum ||
          write.region == world_.machine(request.node).region));
    if (overlap && request.quorums == replica::Quorums::kStrict)
      expected.insert(write.value);
  }
  Send(request, "", [this, request, expected, done](const auto& shown) mutable {
    if (!shown.ok()) return done(shown.status());
    reads_checked_ += expected.empty() ? 0 : 1;
    for (const std::string& value : *shown) expected.erase(value);
    if (!expected.empty()) {
      constexpr const char* kNames[] = {"a read", "a listing", "SMEMBERS"};
      world_.Violate(absl::StrCat(
          kNames[static_cast<size_t>(request.kind)], " of ", request.key,
          " at ", NameOf(request.node), " with R=", ToString(request.level),
          " misses ", *expected.begin()));
    }
    done(absl::OkStatus());
  });
}

absl::Status Clients::Await(const std::function<void(const Done&)>& start) {
  std::optional<absl::Status> result;
  start([&result](const absl::Status& status) { result = status; });
  DOVETAIL_CHECK(
      world_.RunUntil([&] { return result.has_value(); }, absl::Minutes(1)));
  return *result;
}

absl::Status Clients::Write(const Request& request) {
  return Await([&](const Done& done) { Write(request, done); });
}

absl::Status Clients::Read(const Request& request) {
  return Await([&](const Done& done) { Read(request, done); });
}

}  // namespace dovetail::autopilot
