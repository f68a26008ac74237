// The clients' door with nothing behind it: who gets a place, who keeps it, and
// which reads begin.
#include "net/rpc/rpc_server.h"

#include <capnp/rpc.capnp.h>
#include <capnp/serialize.h>
#include <doctest/doctest.h>
#include <pthread.h>

#include <algorithm>
#include <boost/asio/buffer.hpp>
#include <boost/asio/read.hpp>
#include <boost/asio/write.hpp>
#include <ctime>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "tests/net/nodes.h"

namespace dovetail::net {
namespace {

using replica::ClientReply;
using replica::ClientRequest;

struct Door {
  explicit Door(const RpcServerOptions& options) {
    RpcServer::Backend backend;
    backend.hello.protocol_version = wire::PROTOCOL_VERSION;
    backend.hello.oldest_protocol_version = wire::OLDEST_PROTOCOL_VERSION;
    backend.hello.partitions = 16;
    backend.ring = [] { return replica::RingStamp{}; };
    backend.submit = [this](std::vector<ClientRequest> requests, uint64_t) {
      for (ClientRequest& request : requests) {
        begun.push_back(request.id);
        last_options = request.options;
      }
      turns.push_back(requests.size());
      if (on_submit) on_submit();
      return std::vector<ClientReply>();
    };
    backend.log = [this](absl::string_view line) { log.emplace_back(line); };
    auto opened = RpcServer::Open(loop, {"127.0.0.1", 0}, options, backend);
    REQUIRE(opened.ok());
    server = *std::move(opened);
  }

  std::unique_ptr<Socket> Connect() {
    std::unique_ptr<Socket> connected;
    Dial(loop, server->endpoint(), absl::Seconds(10),
         [&](absl::StatusOr<Socket> socket) {
           REQUIRE(socket.ok());
           connected = std::make_unique<Socket>(*std::move(socket));
         });
    RunUntil(loop, [&] { return connected != nullptr; });
    return connected;
  }
  // One that has said hello.
  std::unique_ptr<Caller> Call() {
    auto caller = std::make_unique<Caller>(loop, std::move(*Connect()));
    REQUIRE(Greets(*caller));
    return caller;
  }
  bool Greets(Caller& caller) {
    bool greeted = false;
    caller.node.helloRequest()
        .send()
        .then([&](capnp::Response<wire::HelloReply>&&) { greeted = true; },
              [](kj::Exception&&) {})
        .wait(loop.wait_scope());
    return greeted;
  }
  void AwaitEnd(Socket& socket, const char* file = __builtin_FILE(),
                int line = __builtin_LINE()) {
    bool ended = false;
    char byte = 0;
    socket.async_read_some(boost::asio::buffer(&byte, 1),
                           [&](const boost::system::error_code& error, size_t) {
                             CHECK(error);
                             ended = true;
                           });
    RunUntil(loop, [&] { return ended; }, file, line);
  }
  // What comes in answer to `text`, until the server hangs up.
  std::string Exchange(const std::string& text,
                       const char* file = __builtin_FILE(),
                       int line = __builtin_LINE()) {
    const std::unique_ptr<Socket> socket = Connect();
    boost::asio::write(*socket, boost::asio::buffer(text));
    std::string answer;
    bool ended = false;
    boost::asio::async_read(
        *socket, boost::asio::dynamic_buffer(answer),
        [&](const boost::system::error_code&, size_t) { ended = true; });
    RunUntil(loop, [&] { return ended; }, file, line);
    return answer;
  }
  bool Logged(const std::string& part) const {
    return std::any_of(log.begin(), log.end(), [&](const std::string& line) {
      return line.find(part) != std::string::npos;
    });
  }
  // Answers a read that has begun.
  void Answer(replica::RequestId id, size_t bytes) {
    replica::ReadReply read;
    read.result.view.type = crdt::Type::kRegister;
    read.result.view.present = true;
    read.result.view.values = {std::string(bytes, 'x')};
    std::vector<ClientReply> replies;
    replies.push_back({id, std::move(read)});
    server->OnReplies(std::move(replies));
  }

  EventLoop loop;
  std::vector<std::string> log;
  std::vector<replica::RequestId> begun;
  replica::RequestOptions last_options;
  std::vector<size_t> turns;  // requests of each submission
  std::function<void()> on_submit;
  std::unique_ptr<RpcServer> server;
};

TEST_CASE("RpcServer: who connects and says nothing does not keep its place") {
  RpcServerOptions options;
  options.first_frame_timeout = absl::Seconds(2);
  Door door(options);
  const auto client = door.Call();
  const auto silent = door.Connect();
  RunUntil(door.loop, [&] { return door.server->connections() == 2; });
  door.AwaitEnd(*silent);
  CHECK(door.server->connections() == 1);
  CHECK(door.Logged("waiting for the first request"));
  CHECK(door.Greets(*client));  // who has spoken may be silent
}

TEST_CASE("RpcServer: who speaks HTTP or TLS hears that it is neither") {
  Door door({});
  const std::string http = door.Exchange("GET /metrics HTTP/1.1\r\n\r\n");
  CHECK(http.rfind("HTTP/1.1 400 ", 0) == 0);
  const size_t body = http.find("\r\n\r\n") + 4;
  const std::string text =
      "This port speaks Dovetail's own protocol, not HTTP: use its own "
      "client\n";
  CHECK(http.substr(body, text.size()) == text);
  CHECK(http.find("Content-Length: " + std::to_string(text.size())) !=
        std::string::npos);
  RunUntil(door.loop, [&] { return door.Logged("the other end speaks HTTP"); });
  const std::string tls =
      door.Exchange(std::string("\x16\x03\x01\x02\x00\x01\x00\x01", 8));
  CHECK(tls.rfind(std::string("\x15\x03\x03\x00\x02\x02\x46", 7), 0) == 0);
}

TEST_CASE("RpcServer: commands to the cluster are refused while it drains") {
  Door door({});
  const auto caller = door.Call();
  door.server->Drain(absl::Minutes(1), [] {});
  auto request = caller->node.clusterAdminRequest();
  EncodeClusterAdmin(PauseTransfers{true}, request);
  const auto reply =
      DecodeClusterAdminReply(request.send().wait(door.loop.wait_scope()));
  CHECK(absl::IsUnavailable(reply.status()));
}

TEST_CASE("RpcServer: a client beyond the limit is turned away at once") {
  RpcServerOptions options;
  options.connections_max = 2;
  Door door(options);
  const auto first = door.Call();
  const auto second = door.Call();
  door.AwaitEnd(*door.Connect());
  CHECK(door.Logged(
      "refused a client connection: no free connection slots; 2 are "
      "open, the limit is 2 (connections_max)"));
  CHECK(door.Greets(*first));
  CHECK(door.Greets(*second));
}

TEST_CASE("RpcServer: when all places are taken the one silent longest goes") {
  RpcServerOptions options;
  options.connections_max = 3;
  options.silence_min = absl::ZeroDuration();
  Door door(options);
  const auto busy = door.Call();
  const ClientOperation read = Read("k");
  auto request = busy->node.executeRequest();
  EncodeExecute({&read}, {}, request);
  const auto owed = request.send();
  RunUntil(door.loop, [&] { return door.begun.size() == 1; });
  const auto silent = door.Call();
  const auto lively = door.Call();
  REQUIRE(door.Greets(*lively));
  const auto late = door.Call();
  CHECK(door.server->connections() == 3);
  CHECK(door.Logged("evicted the longest-idle connection"));
  CHECK_FALSE(door.Greets(*silent));
  CHECK(door.Greets(*lively));
  CHECK(door.Greets(*late));
  CHECK(door.Greets(*busy));  // though silent for longer: it was owed an answer
}

// Sends `reads` reads as one call and answers each with `bytes`; how many were
// answered and not deferred.
size_t ReadAll(Door& door, Caller& caller, size_t reads, size_t bytes) {
  door.begun.clear();
  size_t answered = 0;
  door.on_submit = [&] {
    door.loop.Post([&] {
      while (answered < door.begun.size()) {
        door.Answer(door.begun[answered++], bytes);
      }
    });
  };
  const ClientOperation read = Read("k");
  const std::vector<const ClientOperation*> operations(reads, &read);
  auto request = caller.node.executeRequest();
  EncodeExecute(operations, {}, request);
  auto reply = request.send().wait(door.loop.wait_scope());
  const auto results = DecodeResults(reply);
  REQUIRE(results.ok());
  REQUIRE(results->size() == reads);
  door.on_submit = nullptr;
  size_t kept = 0;
  for (const ClientResult& result : *results) {
    kept += result.ok() ? 1 : 0;
    CHECK((result.ok() || IsDeferredRead(result.status())));
  }
  return kept;
}

TEST_CASE("RpcServer: reads that the reply has no room for do not begin" *
          doctest::test_suite("full")) {
  Door door({});
  const auto caller = door.Call();
  CHECK(ReadAll(door, *caller, 1000, 1 << 20) == 2);
  CHECK(door.begun.size() <= 16);  // nobody knew how large they are
  for (int call = 0; call < 5; ++call) {
    CHECK(ReadAll(door, *caller, 1000, 1 << 20) == 2);
    CHECK(door.begun.size() <= 4);
  }
}

// Each wave of reads got the bucket's whole timeout, so the client gave up on
// the connection.
TEST_CASE("RpcServer: after a read has timed out, none of its bucket begins") {
  Door door({});
  const auto caller = door.Call();
  size_t answered = 0;
  door.on_submit = [&] {
    door.loop.Post([&] {
      std::vector<ClientReply> replies;
      while (answered < door.begun.size()) {
        replies.push_back(
            {door.begun[answered++], absl::DeadlineExceededError("the cause")});
      }
      door.server->OnReplies(std::move(replies));
    });
  };
  const ClientOperation read = Read("k");
  ClientOperation elsewhere = Read("k");
  std::get<replica::ReadRequest>(elsewhere).spec.object.bucket = "other";
  std::vector<const ClientOperation*> operations(100, &read);
  operations.push_back(&elsewhere);
  auto request = caller->node.executeRequest();
  EncodeExecute(operations, {}, request);
  const auto results =
      DecodeResults(request.send().wait(door.loop.wait_scope())).value();
  REQUIRE(door.turns.size() == 2);
  CHECK(door.turns.back() == 1);
  for (const ClientResult& result : results) {
    CHECK(absl::IsDeadlineExceeded(result.status()));
    CHECK(result.status().message().find("the cause") != std::string::npos);
  }
}

// On a slow disk, the later reads of a large call ran into the default timeout.
TEST_CASE("RpcServer: a read's wait counts only against the client's limits") {
  constexpr absl::Duration kNone = absl::InfiniteDuration();
  constexpr absl::Duration kLimit = absl::Minutes(1);
  for (const auto& [timeout, timeout_max] :
       {std::pair{absl::ZeroDuration(), kNone},
        {absl::ZeroDuration(), kLimit},
        {kLimit, kNone},
        {2 * kLimit, kLimit}}) {
    Door door({});
    const auto caller = door.Call();
    size_t answered = 0;
    door.on_submit = [&] {
      door.loop.Post([&] {
        while (answered < door.begun.size())
          door.Answer(door.begun[answered++], 1);
      });
    };
    const ClientOperation read = Read("k");
    replica::RequestOptions options;
    options.timeout = timeout;
    options.timeout_max = timeout_max;
    auto request = caller->node.executeRequest();
    EncodeExecute(std::vector(100, &read), options, request);
    request.send().wait(door.loop.wait_scope());
    REQUIRE(door.turns.size() > 1);
    CHECK(door.last_options.timeout == timeout);
    if (TimeLimitOf(options) == kNone) {
      CHECK(door.last_options.timeout_max == kNone);
    } else {
      CHECK(door.last_options.timeout_max < kLimit);
    }
  }
}

// Calls of two reads each, by hand: whoever sends them need not take an answer
// from his socket.
std::string ReadsByHand(
    uint32_t calls,
    const std::function<void(capnp::rpc::Call::Builder)>& bend = nullptr) {
  std::string bytes;
  const auto append = [&](capnp::MessageBuilder& message) {
    const auto words = capnp::messageToFlatArray(message);
    const auto chars = words.asChars();
    bytes.append(chars.begin(), chars.size());
  };
  capnp::MallocMessageBuilder hello;
  hello.initRoot<capnp::rpc::Message>().initBootstrap().setQuestionId(0);
  append(hello);
  const ClientOperation read = Read("k");
  const std::vector<const ClientOperation*> reads = {&read, &read};
  for (uint32_t i = 1; i <= calls; ++i) {
    capnp::MallocMessageBuilder message;
    auto call = message.initRoot<capnp::rpc::Message>().initCall();
    call.setQuestionId(i);
    call.initTarget().initPromisedAnswer().setQuestionId(0);
    call.setInterfaceId(capnp::typeId<wire::Dovetail>());
    call.setMethodId(1);  // execute
    EncodeExecute(
        reads, {},
        call.initParams().getContent().initAs<wire::ExecuteRequest>());
    if (bend) bend(call);
    append(message);
  }
  return bytes;
}

TEST_CASE(
    "RpcServer: who leaves most answers unread goes when it is too much") {
  RpcServerOptions options;
  options.unsent_bytes_max = 10 << 20;
  Door door(options);
  const auto polite = door.Call();
  constexpr uint32_t kCalls = 4;
  const std::string requests = ReadsByHand(kCalls);
  std::vector<std::unique_ptr<Socket>> pagers;
  while (pagers.size() < 8) {
    pagers.push_back(door.Connect());
    const size_t begun = door.begun.size();
    boost::asio::write(*pagers.back(), boost::asio::buffer(requests));
    RunUntil(door.loop,
             [&] { return door.begun.size() == begun + 2 * kCalls; });
    for (size_t i = begun; i < door.begun.size(); ++i) {
      door.Answer(door.begun[i], 1 << 20);
    }
  }
  RunUntil(door.loop, [&] { return door.Logged("too many unread responses"); });
  CHECK(door.server->connections() > 1);  // no more than has to go
  CHECK(door.Greets(*polite));
}

TEST_CASE("RpcServer: small reads all begin at once") {
  Door door({});
  const auto caller = door.Call();
  CHECK(ReadAll(door, *caller, 1000, 10) == 1000);
  CHECK(door.turns.size() < 100);  // it learns with each answer
  door.turns.clear();
  CHECK(ReadAll(door, *caller, 1000, 10) == 1000);
  CHECK(door.turns == std::vector<size_t>{1000});
}

TEST_CASE("RpcServer: reads that wait for others hold up none behind them") {
  Door door({});
  const auto caller = door.Call();
  const ClientOperation read = Read("k");
  const std::vector<const ClientOperation*> operations(200, &read);
  auto request = caller->node.executeRequest();
  EncodeExecute(operations, {}, request);
  auto reply = request.send();
  RunUntil(door.loop, [&] { return door.begun.size() >= 16; });
  // The first 16 get no answer for now, and the others begin all the same.
  size_t answered = 16;
  RunUntil(door.loop, [&] {
    while (answered < door.begun.size()) {
      door.Answer(door.begun[answered++], 10);
    }
    return answered == 200;
  });
  for (size_t i = 0; i < 16; ++i) door.Answer(door.begun[i], 10);
  const auto results = DecodeResults(reply.wait(door.loop.wait_scope()));
  REQUIRE(results.ok());
  for (const ClientResult& result : *results) CHECK(result.ok());
}

TEST_CASE("RpcServer: what RPC would keep for a client is refused") {
  using Call = capnp::rpc::Call::Builder;
  Door door({});
  const auto refused = [&](const std::string& bytes, const char* why) {
    CHECK(door.Exchange(bytes).find(why) != std::string::npos);
  };
  refused(ReadsByHand(1, [](Call it) { it.getSendResultsTo().setYourself(); }),
          "a call with redirected results");
  refused(ReadsByHand(1, [](Call it) { it.getParams().initCapTable(1); }),
          "a capability");
  std::string unknown = ReadsByHand(0);
  unknown[16] = 99;  // behind the table and the root pointer
  refused(unknown, "an RPC message of kind 99");
  CHECK(door.begun.empty());
}

TEST_CASE("RpcServer: calls count until their client has finished them") {
  RpcServerOptions options;
  options.unsent_bytes_max = 100 << 10;
  Door door(options);
  const auto polite = door.Call();
  for (int i = 0; i < 500; ++i) REQUIRE(door.Greets(*polite));
  door.Exchange(ReadsByHand(200, [](auto call) { call.setMethodId(99); }));
  CHECK(door.Logged("unfinished frames or calls"));
  CHECK(door.Greets(*polite));
}

TEST_CASE("RpcServer: frames that do not end are not kept" *
          doctest::test_suite("full")) {
  RpcServerOptions options;
  options.frame_timeout = absl::Seconds(1);
  options.unsent_bytes_max = 28 << 10;
  Door door(options);
  const auto idle = door.Call();
  std::string begun = ReadsByHand(0);
  AppendFrameTable(begun, {100'000});
  const auto slow = door.Connect();  // has earned its time
  boost::asio::write(*slow,
                     boost::asio::buffer(begun + std::string(19 << 10, 'x')));
  door.Exchange(begun);
  CHECK(door.Logged("timed out waiting for the rest of a frame"));
  door.Exchange(begun + std::string(30 << 10, 'x'));
  RunUntil(door.loop,
           [&] { return door.Logged("unfinished frames or calls"); });
  CHECK(door.server->connections() == 2);
  CHECK(door.Greets(*idle));
}

// Each of its elements is the first one again, by a pointer to the same bytes.
void AddOverlapping(capnp::rpc::Call::Builder call) {
  constexpr uint32_t kElements = 100;
  auto request = call.getParams().getContent().getAs<wire::ExecuteRequest>();
  auto mutation = request.getOperations()[0].initMutation();
  mutation.setObject(request.getOperations()[1].getRead().getObject());
  auto elements = mutation.initAction().initAdd(kElements);
  // The pointers of the list lie right before what is allocated next.
  auto* const pointers =
      reinterpret_cast<uint64_t*>(elements.init(0, 4096).begin()) - kElements;
  for (uint64_t i = 1; i < kElements; ++i) pointers[i] = pointers[0] - (i << 2);
  REQUIRE(elements[kElements - 1].begin() == elements[0].begin());
}

// The limit was that of the largest frame: 8 MiB of requests for 6 KiB.
TEST_CASE("RpcServer: pointers that overlap make no large request") {
  Door door({});
  const auto socket = door.Connect();
  boost::asio::write(*socket,
                     boost::asio::buffer(ReadsByHand(1, AddOverlapping)));
  RunUntil(door.loop, [&] { return !door.begun.empty(); });
  CHECK(door.begun.size() == 1);  // the read beside it
}

TEST_CASE("RpcServer: millions of nothing, and broken pointers, fail at once") {
  Door door({});
  const auto caller = door.Call();
  const auto failure = [&](auto fill) {
    auto request = caller->node.executeRequest();
    fill(capnp::AnyStruct::Builder(wire::ExecuteRequest::Builder(request))
             .getPointerSection()[0]);
    return DecodeResults(request.send().wait(door.loop.wait_scope())).status();
  };
  CHECK(absl::IsInvalidArgument(failure([](capnp::AnyPointer::Builder list) {
    list.initAsListOfAnyStruct(0, 0, 1 << 28);
  })));
  CHECK(absl::IsInvalidArgument(failure([](capnp::AnyPointer::Builder list) {
    for (auto operation : list.initAsListOfAnyStruct(1, 1, 10'000)) {
      operation.getPointerSection()[0].setAs<capnp::Text>("no struct");
    }
  })));
  CHECK(door.begun.empty());
  CHECK(door.Greets(*caller));
}

// Makes the only pointer of a struct lead to that struct.
void MakeCycle(capnp::AnyPointer::Builder at) {
  auto* const data = reinterpret_cast<uint64_t*>(
      at.initAsAnyStruct(1, 1).getDataSection().begin());
  data[1] = 0x0001'0001'ffff'fff8;  // one pointer, one word; two words back
}

void MakeDeep(capnp::AnyPointer::Builder at) {
  for (int depth = 0; depth < 2000; ++depth) {
    at = at.initAsAnyStruct(0, 1).getPointerSection()[0];
  }
}

void MakeMillions(capnp::AnyPointer::Builder at) {
  at.initAsAnyStruct(0, 1).getPointerSection()[0].initAsListOfAnyStruct(
      0, 0, 1 << 28);
}

absl::Duration CpuOfThread() {
  timespec used{};
  CHECK(clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used) == 0);
  return absl::DurationFromTimespec(used);
}

void* SendBottomless(void* /*nothing*/) {
  Door door({});
  const auto polite = door.Call();
  for (const auto make : {MakeCycle, MakeDeep, MakeMillions}) {
    const std::string call = ReadsByHand(
        1, [make](auto bent) { make(bent.getParams().getContent()); });
    const absl::Duration before = CpuOfThread();
    const auto socket = door.Connect();
    boost::asio::write(*socket, boost::asio::buffer(call));
    RunUntil(door.loop,
             [&] { return socket->available() > 0 || !door.log.empty(); });
    CHECK(door.Greets(*polite));
    CHECK(CpuOfThread() - before < absl::Milliseconds(50));
    CHECK(door.begun.empty());
    door.log.clear();
  }
  return nullptr;
}

TEST_CASE("RpcServer: pointers without end take little time and stack" *
          doctest::test_suite("full")) {
  pthread_attr_t small;
  REQUIRE(pthread_attr_init(&small) == 0);
  REQUIRE(pthread_attr_setstacksize(&small, 256 << 10) == 0);
  pthread_t thread{};
  REQUIRE(pthread_create(&thread, &small, SendBottomless, nullptr) == 0);
  CHECK(pthread_join(thread, nullptr) == 0);
  pthread_attr_destroy(&small);
}

}  // namespace
}  // namespace dovetail::net
