// Bytes of a peer as a message about homes and commands: refused, or such that
// they can be encoded again. The node that gets it lives on, and its rows add
// up.
#include "replica/commands/command_message.h"

#include <cstdint>
#include <string>

#include "crdt/check.h"
#include "src/redis/commands/command_table.h"
#include "tests/replica/cluster.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  namespace replica = dovetail::replica;
  const replica::CommandMessage message{
      std::string(reinterpret_cast<const char*>(data), size)};
  const auto word = replica::Decode(message);
  if (!word.ok()) return 0;
  DOVETAIL_CHECK(replica::Decode(replica::Encode(*word)).ok());

  replica::ShardOptions options;
  options.commands = &dovetail::redis::Commands();
  replica::Cluster cluster(2, 1, options);
  cluster.at(0).HandleFlags({.redis = true});
  cluster.RunCommands(0, {}, {"redis:0", {{"sadd", "k", "a", "b"}}});
  cluster.network().push_back(
      {replica::NodeId{1}, replica::NodeId{0}, {{}, message}});
  cluster.DeliverAll();
  DOVETAIL_CHECK(
      cluster.RunCommands(0, {}, {"redis:0", {{"incr", "n"}}}).size() == 1);
  DOVETAIL_CHECK(cluster.at(0).VerifyDigests().ok());
  return 0;
}
