// dovetail-count: the request path of three nodes on one thread and a fixed
// clock, so that every run executes the same instructions. count.py runs it
// under callgrind. It includes the codecs and RocksDB, but no sockets or
// queues.
#include <capnp/message.h>
#include <capnp/serialize.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstdlib>
#include <iostream>
#include <memory>
#include <new>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "crdt/check.h"
#include "net/access/request_recorder.h"
#include "net/wire/client_codec.h"
#include "net/wire/cut_frames.h"
#include "net/wire/frame.h"
#include "net/wire/peer_codec.h"
#include "replica/hash.h"
#include "replica/schema/schemas.h"
#include "replica/shard/shard.h"
#include "replica/store/rocks_storage.h"
#include "src/redis/commands/command_table.h"
#include "src/redis/resp/resp_parser.h"

namespace {
thread_local uint64_t allocations = 0;
}  // namespace

[[gnu::noinline]] void* operator new(size_t bytes) {
  ++allocations;
  void* const memory = std::malloc(bytes);
  if (memory == nullptr) std::abort();
  return memory;
}
[[gnu::noinline]] void operator delete(void* memory) noexcept {
  std::free(memory);
}
[[gnu::noinline]] void operator delete(void* memory, size_t) noexcept {
  std::free(memory);
}

namespace dovetail::bench {
namespace {

using replica::NodeId;

constexpr uint32_t kNodes = 3;
constexpr uint32_t kPartitions = 16;
constexpr size_t kInFlight = 16;
constexpr size_t kOperations = 1024;
constexpr size_t kValueBytes = 100;

struct CountedWorkload {
  const char* name;
  const char* prepared_by;
  size_t keys;
};
constexpr CountedWorkload kWorkloads[] = {{"read", "write", 512},
                                          {"write", "write", 512},
                                          {"set-add", "set-add", 16},
                                          {"get", "set", 512},
                                          {"set", "set", 512},
                                          {"set-ttl", "set-ttl", 512},
                                          {"set-expired", "set-expired", 512},
                                          {"lpush", "lpush", 16},
                                          {"counter-add", "counter-add", 512},
                                          {"record", "record", 512},
                                          {"json-write", "json-write", 512},
                                          {"json-patch", "json-write", 512},
                                          {"json-read", "json-write", 512}};

// kInFlight requests, in one of the two protocols.
struct Call {
  kj::Array<capnp::word> native;
  std::string resp;
  uint64_t takes_ms = 0;
};

// 20 fields in 371 bytes; field07 depends on `number`.
std::string Record(size_t number) {
  std::string text = "{";
  for (int i = 0; i < 20; i += 2) {
    absl::StrAppendFormat(&text, R"("field%02d":"some text","field%02d":%d,)",
                          i, i + 1,
                          1000 + (i == 6 ? number : static_cast<size_t>(i)));
  }
  text.back() = '}';
  return text;
}

// Every field of a Record is required, and has a type and a bound.
std::shared_ptr<const replica::BucketSchemas> SchemaOfRecords() {
  std::vector<std::string> names;
  std::vector<std::string> rules;
  for (int i = 0; i < 20; ++i) {
    names.push_back(absl::StrFormat(R"("field%02d")", i));
    rules.push_back(names.back() +
                    (i % 2 == 0 ? R"(:{"type":"string","maxLength":100})"
                                : R"(:{"type":"integer","minimum":0})"));
  }
  const std::string text = absl::StrFormat(
      R"({"additionalProperties":false,"required":[%s],"properties":{%s}})",
      absl::StrJoin(names, ","), absl::StrJoin(rules, ","));
  auto schemas = std::make_shared<replica::BucketSchemas>();
  schemas->Add({"", "", text}, nullptr);
  return schemas;
}

net::ClientOperation NativeOperation(const std::string& name,
                                     const std::string& key, size_t number) {
  const bool adds = name == "set-add";
  crdt::ObjectId object{"bench", key,
                        adds ? crdt::Type::kSet : crdt::Type::kRegister};
  if (name.starts_with("json")) object.type = crdt::Type::kJson;
  if (name.ends_with("read")) {
    replica::ReadRequest read;
    read.spec.object = object;
    return read;
  }
  crdt::Operation operation;
  operation.object = object;
  if (adds) {
    operation.elements = {absl::StrFormat("%020d", number)};
  } else if (name == "counter-add") {
    operation.object.type = crdt::Type::kCounter;
    operation.amount = 1;
  } else if (name == "json-patch") {
    operation.verb = crdt::Verb::kPatch;
    operation.value = absl::StrCat(R"([{"op":"set","path":"/field07","value":)",
                                   number, "}]");
    operation.positions.writer = 1;
  } else {
    operation.verb = crdt::Verb::kWrite;
    operation.value =
        name == "write" ? std::string(kValueBytes, 'v') : Record(number);
  }
  return replica::WriteRequest{{operation}};
}

Call MakeCall(const std::string& name, size_t keys, size_t first) {
  const auto bulk = [](const std::string& word) {
    return absl::StrCat("$", word.size(), "\r\n", word, "\r\n");
  };
  Call call;
  std::vector<net::ClientOperation> operations;
  for (size_t i = first; i < first + kInFlight; ++i) {
    const std::string key = absl::StrFormat("user%012d", i % keys);
    if (name == "get") {
      absl::StrAppend(&call.resp, "*2\r\n", bulk(name), bulk(key));
    } else if (name == "set" || name == "lpush") {
      absl::StrAppend(&call.resp, "*3\r\n", bulk(name), bulk(key),
                      bulk(std::string(kValueBytes, 'v')));
    } else if (name == "set-ttl" || name == "set-expired") {
      absl::StrAppend(&call.resp, "*5\r\n", bulk("set"), bulk(key),
                      bulk(std::string(kValueBytes, 'v')), bulk("px"),
                      bulk(name == "set-ttl" ? "600000" : "5"));
      call.takes_ms = 1;
    } else {
      operations.push_back(NativeOperation(name, key, i));
    }
  }
  std::vector<const net::ClientOperation*> pointers;
  for (const auto& operation : operations) pointers.push_back(&operation);
  capnp::MallocMessageBuilder message;
  net::EncodeExecute(pointers, {},
                     message.initRoot<net::wire::ExecuteRequest>());
  call.native = capnp::messageToFlatArray(message);
  return call;
}

// Its clock follows `requests`, at 4,000 a second. A busier node samples a
// smaller share of them.
std::shared_ptr<net::RequestRecords> NewRecords(const uint64_t& requests) {
  auto records = std::make_shared<net::RequestRecords>();
  records->clock = [&requests] { return absl::Microseconds(250 * requests); };
  records->partition_of = [](absl::string_view bucket, absl::string_view key) {
    return replica::PartitionOf(bucket, key, kPartitions, true);
  };
  return records;
}

// Clients talk to the first.
class ThreeNodes {
 public:
  ThreeNodes(const std::string& directory,
             const std::vector<replica::IndexDefinition>& indexes,
             const std::shared_ptr<const replica::BucketDefaults>& buckets) {
    options_.commands = &redis::Commands();
    // An fsync costs what the kernel does, and is shared by many writes.
    options_.durability_default = replica::Durability::kWal;
    for (uint32_t i = 0; i < kNodes; ++i) {
      Node& node = nodes_[i];
      node.storage =
          replica::RocksStorage::Open(absl::StrCat(directory, "/", i), {})
              .value();
      node.shard = std::make_unique<replica::Shard>(
          options_, placement_,
          replica::Shard::Identity{NodeId{i}, crdt::ActorId{i + 1}},
          *node.storage);
      node.shard->HandleFlags({true, true, replica::FeatureSet::All()});
      DOVETAIL_CHECK(node.shard->Open(now_).ok());
      node.shard->HandleIndexes(indexes, now_);
      node.shard->HandleBuckets(buckets);
      for (uint32_t peer = 0; peer < kNodes; ++peer) {
        if (peer == i) continue;
        node.shard->HandlePeerUp(NodeId{peer}, now_, crdt::ActorId{peer + 1});
      }
    }
    for (int second = 0; second < 3; ++second) {  // until leases can be granted
      now_ = {now_.steady + absl::Seconds(1), now_.wall_ms + 1000};
      for (uint32_t i = 0; i < kNodes; ++i) RunTurn(i);
      RunUntilIdle();
    }
  }

  void StopSampling() { recorder_ = {}; }

  void Execute(const Call& call) {
    call.resp.empty() ? SubmitNative(call) : SubmitCommands(call);
    RunUntilIdle();
    DOVETAIL_CHECK(submitted_ == succeeded_);
    now_.steady += absl::Milliseconds(call.takes_ms);
    now_.wall_ms += call.takes_ms;
    if (results_.empty()) return;
    capnp::MallocMessageBuilder reply;
    net::EncodeResults(results_, reply.initRoot<net::wire::ExecuteReply>());
    results_.clear();
  }

 private:
  struct Node {
    std::unique_ptr<replica::Storage> storage;
    std::unique_ptr<replica::Shard> shard;
    std::vector<std::pair<NodeId, std::string>> frames;  // received
  };

  void SubmitNative(const Call& call) {
    capnp::FlatArrayMessageReader message(call.native);
    net::ExecuteCall decoded =
        net::DecodeExecute(message.getRoot<net::wire::ExecuteRequest>())
            .value();
    for (auto& operation : decoded.operations) {
      recorder_.OnOperation("client/web", operation.value());
      std::visit(
          [&](auto& body) {
            nodes_[0].shard->HandleRequest({replica::RequestId{++submitted_},
                                            decoded.options, std::move(body)},
                                           now_);
          },
          operation.value());
    }
  }

  void SubmitCommands(const Call& call) {
    parser_.Feed(call.resp);
    while (auto words = parser_.Next()) {
      replica::CommandRequest request;
      request.id = replica::RequestId{++submitted_};
      request.batch.bucket = replica::RedisBucket(0);
      request.partition = replica::PartitionOf(
          request.batch.bucket, words->value()[1], kPartitions, true);
      recorder_.OnCommand("client/web", request.batch.bucket, **words,
                          replica::kAllRights, redis::Commands());
      request.batch.commands.push_back(**std::move(words));
      nodes_[0].shard->HandleCommands(std::move(request), now_);
    }
  }

  void RunUntilIdle() {
    RunTurn(0);
    for (uint32_t i = 0, idle = 0; idle < kNodes; i = (i + 1) % kNodes) {
      const bool due = !nodes_[i].frames.empty() ||
                       nodes_[i].shard->next_deadline() <= now_.steady;
      idle = due ? 0 : idle + 1;
      if (due) RunTurn(i);
    }
  }

  void RunTurn(uint32_t index) {
    replica::Shard& shard = *nodes_[index].shard;
    for (const auto& [from, bytes] : nodes_[index].frames) {
      absl::string_view in = bytes;
      const auto words = net::FrameParser(net::kPeerFrameBytesMax).Next(in);
      auto frame = net::DecodePeerFrame(*words.value(), kPartitions);
      for (auto& message :
           std::get<net::PeerMessages>(frame.value()).messages) {
        shard.HandleMessage(from, std::move(message), now_);
      }
    }
    nodes_[index].frames.clear();
    if (shard.next_deadline() <= now_.steady) shard.HandleTimers(now_);
    replica::Output output = shard.EndTurn(now_);
    uint64_t unsent = 0;
    for (auto& frame :
         net::CutFrames(output.messages, placement_.ring(), unsent)) {
      nodes_[replica::Index(frame.to)].frames.emplace_back(
          NodeId{index}, std::move(frame.bytes));
    }
    shard.Recycle(std::move(output.messages));
    for (replica::ClientReply& reply : output.replies) {
      if (auto* write = std::get_if<replica::WriteReply>(&reply.body.value())) {
        results_.emplace_back(std::move(*write));
      } else {
        results_.emplace_back(
            std::get<replica::ReadReply>(*std::move(reply.body)));
      }
      ++succeeded_;
    }
    for (const replica::CommandReply& reply : output.commands) {
      if (reply.answers.at(0).value().at(0) != '-') ++succeeded_;
    }
  }

  replica::ShardOptions options_;
  const replica::Placement placement_{kNodes, kPartitions};
  replica::Now now_{absl::ZeroDuration(), 1'700'000'000'000};
  std::array<Node, kNodes> nodes_;
  redis::RespParser parser_;
  std::vector<net::ClientResult> results_;
  uint64_t submitted_ = 0;
  uint64_t succeeded_ = 0;
  net::RequestRecorder recorder_{NewRecords(submitted_), nullptr};
};

// count.py finds it by its name.
[[gnu::noinline]] void RunCounted(ThreeNodes& nodes,
                                  const std::vector<Call>& calls) {
  for (const Call& call : calls) nodes.Execute(call);
}

int Main(const std::vector<std::string>& arguments) {
  const bool unsampled = arguments.size() == 3 && arguments[2] == "unsampled";
  const auto* const workload =
      std::ranges::find_if(kWorkloads, [&](const CountedWorkload& one) {
        return (arguments.size() == 2 || arguments.size() == 4 || unsampled) &&
               arguments[0] == one.name;
      });
  if (workload == std::end(kWorkloads)) {
    std::cerr << "usage: dovetail-count WORKLOAD EMPTY_DIRECTORY "
                 "[index BUCKET | schema BUCKET | unsampled]\n"
                 "The workloads use the bucket `bench`:";
    for (const CountedWorkload& one : kWorkloads) std::cerr << ' ' << one.name;
    std::cerr << '\n';
    return 2;
  }
  std::vector<replica::IndexDefinition> indexes;
  const auto buckets = std::make_shared<replica::BucketDefaults>();
  if (arguments.size() == 4 && arguments[2] == "schema") {
    (*buckets)[arguments[3]].schemas = SchemaOfRecords();
  } else if (arguments.size() == 4) {
    indexes.push_back({arguments[3], "/field07"});
  }
  ThreeNodes nodes(arguments[1], indexes, buckets);
  if (unsampled) nodes.StopSampling();
  std::vector<Call> calls;
  for (size_t i = 0; i < kOperations; i += kInFlight) {
    nodes.Execute(MakeCall(workload->prepared_by, workload->keys, i));
    calls.push_back(MakeCall(workload->name, workload->keys, kOperations + i));
  }
  allocations = 0;
  RunCounted(nodes, calls);
  std::cout << kOperations << " operations, " << allocations
            << " allocations\n";
  return 0;
}

}  // namespace
}  // namespace dovetail::bench

int main(int argc, char** argv) {
  return dovetail::bench::Main({argv + 1, argv + argc});
}
