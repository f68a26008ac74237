// What a WebSocket can do without a valid token, and with another user's.
#include "src/web/web_port.h"

#include <capnp/schema.h>
#include <doctest/doctest.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "net/wire/maintenance_codec.h"
#include "net/wire/wire_data.h"
#include "src/ca/authority.h"
#include "tests/client/scratch_folder.h"
#include "tests/net/nodes.h"
#include "tests/security/token_signer.h"

namespace dovetail::net {
namespace {

using Methods = wire::Dovetail;

constexpr char kAnnsKey[] = "{u:ann}secret-key";

// One node, which gives plaintext clients of its other port full access.
struct WebNode {
  explicit WebNode(const UserOptions& users = {},
                   absl::Duration silence_min = absl::Minutes(1))
      : cluster(1, 0, [&](Node::Config& config) {
          config.rpc.silence_min = silence_min;
          config.rpc.users = users;
          config.config.complete = true;
        }) {
    const auto count_loads = [this](const std::string& line) {
      if (absl::StartsWith(line, "loaded ")) ++loads;
    };
    const auto warn = [this](const std::string& line) { warning = line; };
    port = web::WebPort::Open(cluster.loop, cluster.node(0).clients(),
                              {{"127.0.0.1", 0},
                               "",
                               {},
                               {{"i", {"a"}}, jwks, "", count_loads, warn},
                               [] { return absl::OkStatus(); }})
               .value();
    Change({{"user/*", "b", "{u:$sub}"}, replica::kUserRights});
    REQUIRE(
        cluster.Execute(*admin, {Add(kAnnsKey, "secret-value")}, {})[0].ok());
  }

  void Change(const replica::RightsChange& change) {
    auto request = admin->node.rightsRequest();
    EncodeRightsRequest(change, request);
    const auto rules =
        DecodeRightsReply(request.send().wait(cluster.loop.wait_scope()));
    REQUIRE_MESSAGE(rules.ok(), rules.status().ToString());
  }

  std::unique_ptr<Caller> Connect() {
    std::unique_ptr<Caller> caller;
    Endpoint url = port->url();
    url.path = "/";
    DialUrl(cluster.loop, url, nullptr, absl::Minutes(1), [&](auto channel) {
      WebSocket::Connect(cluster.loop, std::move(channel).value(), url,
                         absl::Minutes(1), [&](auto open) {
                           caller = std::make_unique<Caller>(
                               cluster.loop, std::move(open).value());
                         });
    });
    RunUntil(cluster.loop, [&] { return caller != nullptr; });
    return caller;
  }

  absl::Status LogIn(Caller& caller, const std::string& token) {
    auto request = caller.node.loginRequest();
    request.setToken(token);
    const auto reply = request.send().wait(cluster.loop.wait_scope());
    return reply.hasError() ? DecodeError(reply.getError()) : absl::OkStatus();
  }

  std::string TokenOf(const std::string& subject,
                      absl::Duration lifetime = absl::Hours(1)) const {
    return issuer.Sign(web::ClaimsFor(subject, lifetime));
  }

  std::unique_ptr<Caller> As(const std::string& subject,
                             absl::Duration lifetime = absl::Hours(1)) {
    auto caller = Connect();
    REQUIRE(LogIn(*caller, TokenOf(subject, lifetime)).ok());
    return caller;
  }

  void AwaitUsers(size_t count) {
    RunUntil(cluster.loop, [&] {
      return cluster.node(0).clients().users().connections == count;
    });
  }

  ScratchFolder folder;
  const web::TokenSigner issuer;
  const std::string jwks = folder.Put("jwks.json", issuer.KeySetJson());
  Cluster cluster;
  const std::unique_ptr<Caller> admin = cluster.Call(0);
  std::string warning;  // the last one
  int loads = 0;        // of new key sets
  std::unique_ptr<web::WebPort> port;
};

// Asks for Ann's data, or for a change, as far as the method has parameters.
void FillHostileCall(const std::string& method,
                     capnp::AnyPointer::Builder out) {
  if (method == "hello") {
    out.initAs<wire::HelloRequest>().setEdge(true);
  } else if (method == "execute") {
    const ClientOperation read = Read(kAnnsKey);
    const ClientOperation write = Add(kAnnsKey, "forged");
    EncodeExecute({&read, &write}, {}, out.initAs<wire::ExecuteRequest>());
  } else if (method == "list") {
    EncodeList({"b", "{u:ann}", std::nullopt}, {},
               out.initAs<wire::ListRequest>());
  } else if (method == "follow") {
    replica::FollowAsk ask;
    ask.subscriptions = {{"b", "{u:ann}"}};
    ask.lead = replica::PartitionOf("b", kAnnsKey, 16);
    ask.parts = {{ask.lead}};
    ask.compare.emplace();
    out.initAs<Methods::FollowParams>().setAsk(AsData(ask.Encode()));
  } else if (method == "rights") {
    EncodeRightsRequest(
        replica::RightsChange{{"user/bob", "b", ""}, replica::kUserRights},
        out.initAs<wire::RightsRequest>());
  } else if (method == "buckets") {
    EncodeBucketRequest(
        replica::IndexRequest{replica::IndexChange::kCreate, {"b", "/f"}},
        out.initAs<wire::BucketRequest>());
  } else if (method == "clusterAdmin") {
    EncodeClusterAdmin(PauseTransfers{true}, out.initAs<wire::ClusterAdmin>());
  } else if (method == "inspect") {
    crdt::ObservedToken token;
    token.object = {"b", kAnnsKey, crdt::Type::kSet};
    out.initAs<Methods::InspectParams>().setToken(AsData(token.Encode()));
  }
}

// The bytes of the reply; nullopt for an exception.
std::optional<std::string> CallMethod(WebNode& node, Caller& caller,
                                      capnp::InterfaceSchema::Method method) {
  auto request = caller.node.typelessRequest(capnp::typeId<Methods>(),
                                             method.getOrdinal(), nullptr
#if CAPNP_VERSION_MAJOR >= 1
                                             ,
                                             {}
#endif
  );
  FillHostileCall(method.getProto().getName(), request);
  return request.send()
      .then(
          [](capnp::Response<capnp::AnyPointer>&& reply) {
            capnp::MallocMessageBuilder copy;
            copy.setRoot(capnp::AnyPointer::Reader(reply));
            std::string bytes;
            for (const auto segment : copy.getSegmentsForOutput())
              bytes.append(segment.asChars().begin(), segment.asChars().size());
            return std::optional(bytes);
          },
          [](kj::Exception&&) { return std::optional<std::string>(); })
      .wait(node.cluster.loop.wait_scope());
}

TEST_CASE("Web port: no method reads, changes or reveals anything of a user") {
  WebNode node;
  const replica::ClusterConfig before =
      node.cluster.node(0).cluster().cluster().config();
  // The methods that reply, and of those the ones that show Ann's data.
  using Names = std::set<std::string>;
  const Names for_users = {"hello",   "execute", "list",
                           "buckets", "follow",  "login"};
  const struct {
    std::optional<std::string> token;
    Names reply;
    Names reveal;
  } callers[] = {
      {std::nullopt, {"login"}, {}},
      {"", {"login"}, {}},
      {web::TokenSigner().Sign(web::ClaimsFor("ann")), {"login"}, {}},
      {node.TokenOf("ann", -absl::Seconds(1)), {"login"}, {}},
      {node.TokenOf("bob"), for_users, {}},
      {node.TokenOf("*"), for_users, {}},
      {node.TokenOf("an"), for_users, {}},
      {node.TokenOf("ann}"), for_users, {}},
      // Proves that the calls can reveal something.
      {node.TokenOf("ann"), for_users, {"execute", "list", "follow"}}};
  for (const auto& row : callers) {
    CAPTURE(row.token.value_or("no token"));
    Names replied;
    Names revealed;
    for (const auto method : capnp::Schema::from<Methods>().getMethods()) {
      const std::string name = method.getProto().getName();
      const auto caller = node.Connect();
      const bool is_user = row.token && node.LogIn(*caller, *row.token).ok();
      if (is_user && name == "farewell") continue;  // it waits for a shutdown
      const std::optional<std::string> reply =
          CallMethod(node, *caller, method);
      if (!reply) continue;
      replied.insert(name);
      if (absl::StrContains(*reply, "secret-") ||
          absl::StrContains(*reply, "127.0.0.1"))
        revealed.insert(name);
    }
    CHECK(replied == row.reply);
    CHECK(revealed == row.reveal);
    CHECK(node.cluster.node(0).cluster().cluster().config() == before);
    const auto stored = node.cluster.Execute(*node.admin, {Read(kAnnsKey)}, {});
    CHECK(std::get<replica::ReadReply>(stored[0].value())
              .result.view.values.size() == (row.reveal.empty() ? 1 : 2));
  }
}

TEST_CASE(
    "Web port: a connection ends with its token, unless that is renewed") {
  WebNode node;
  const auto renewed = node.As("ann", absl::Seconds(5));
  const auto expiring = node.As("ann", absl::Seconds(5));
  CHECK(absl::IsUnauthenticated(node.LogIn(*renewed, node.TokenOf("bob"))));
  CHECK(node.LogIn(*renewed, node.TokenOf("ann")).ok());
  node.AwaitUsers(1);
  CHECK(node.cluster.Execute(*renewed, {Read(kAnnsKey)}, {})[0].ok());
  CHECK(absl::IsPermissionDenied(
      node.cluster.Execute(*renewed, {Read("{u:bob}")}, {})[0].status()));
}

TEST_CASE("Web port: a connection ends with the key of its latest token") {
  WebNode node;
  const web::TokenSigner next;
  const std::string token = next.Sign(web::ClaimsFor("ann"));
  const auto publish = [&](const std::string& jwks) {
    const std::string aside =
        node.folder.Put("aside", absl::StrCat(R"({"keys":[)", jwks, "]}"));
    REQUIRE(::rename(aside.c_str(), node.jwks.c_str()) == 0);
  };
  const auto renewed = node.As("ann");
  const auto stale = node.As("ann");
  publish(absl::StrCat(node.issuer.Jwk(), ",", next.Jwk()));
  RunUntil(node.cluster.loop, [&] { return node.loads == 2; });
  CHECK(node.LogIn(*renewed, token).ok());
  CHECK(node.cluster.Execute(*stale, {Read(kAnnsKey)}, {})[0].ok());
  publish(next.Jwk());
  node.AwaitUsers(1);
  CHECK(absl::IsUnauthenticated(node.LogIn(*renewed, node.TokenOf("ann"))));
  CHECK(node.cluster.Execute(*renewed, {Read(kAnnsKey)}, {})[0].ok());
}

TEST_CASE(
    "Web port: a user who is denied is refused at once, and disconnected") {
  WebNode node;
  const auto ann = node.As("ann");
  const auto bob = node.As("bob");
  node.Change({{"user/ann", "", ""},
               static_cast<replica::RightsMask>(replica::Right::kConnect),
               false});
  const auto reply = node.cluster.Send(*ann, {Read(kAnnsKey)}, {})
                         .wait(node.cluster.loop.wait_scope());
  CHECK(absl::IsPermissionDenied(DecodeResults(reply).status()));
  CHECK(absl::IsPermissionDenied(
      node.LogIn(*node.Connect(), node.TokenOf("ann"))));
  node.AwaitUsers(1);
}

TEST_CASE("Web port: users have limits on connections and uploads") {
  WebNode node({.connections_max = 3,
                .user_connections_max = 2,
                .upload_bytes_per_day = 100 << 10});
  const auto first = node.As("ann");
  const auto second = node.As("ann");
  CHECK(absl::StrContains(
      node.LogIn(*node.Connect(), node.TokenOf("ann")).message(),
      "user_connections_max"));
  const auto bob = node.As("bob");
  CHECK(absl::StrContains(
      node.LogIn(*node.Connect(), node.TokenOf("eve")).message(),
      "web_connections_max"));
  const std::string large(60 << 10, 'x');
  CHECK(node.cluster.Execute(*first, {Add("{u:ann}", large)}, {})[0].ok());
  const auto spent = node.cluster.Execute(
      *second, {Add("{u:ann}", large), Read("{u:ann}")}, {});
  CHECK(absl::StrContains(spent[0].status().message(), "user_mb_per_day"));
  CHECK(spent[1].ok());
  CHECK(node.cluster.Execute(*bob, {Add("{u:bob}", large)}, {})[0].ok());
}

TEST_CASE("Web port: a user's login replaces that user's longest-idle one") {
  WebNode node({.user_connections_max = 2}, absl::ZeroDuration());
  const auto is_open = [&](Caller& caller) {
    return CallMethod(node, caller,
                      capnp::Schema::from<Methods>().getMethodByName("hello"))
        .has_value();
  };
  const auto bob = node.As("bob");
  const auto first = node.As("ann");
  const auto second = node.As("ann");
  CHECK(is_open(*first));
  const auto third = node.As("ann");
  CHECK_FALSE(is_open(*second));
  for (Caller* caller : {bob.get(), first.get(), third.get()})
    CHECK(is_open(*caller));
}

// A small local file seemed safe to read on the event loop.
TEST_CASE("Web port: a key file that hangs stalls no request") {
  WebNode node;
  node.As("ann");
  const std::string pipe = node.jwks + ".new";
  REQUIRE(::mkfifo(pipe.c_str(), 0600) == 0);
  const int writer = ::open(pipe.c_str(), O_RDWR | O_CLOEXEC);
  REQUIRE(writer >= 0);
  REQUIRE(::rename(pipe.c_str(), node.jwks.c_str()) == 0);
  RunUntil(node.cluster.loop, [&] { return !node.warning.empty(); });
  CHECK(absl::StrContains(node.warning, "reading the file has timed out"));
  CHECK(node.cluster.Execute(*node.As("ann"), {Read(kAnnsKey)}, {})[0].ok());
  ::close(writer);
}

TEST_CASE("Web port: a cache of the keys that hangs is logged") {
  EventLoop loop;
  const ScratchFolder folder;
  const web::TokenSigner signer;
  const auto provider =
      HttpServer::Open(
          loop, {"127.0.0.1", 0}, {},
          [&](const HttpRequest&, const HttpServer::Respond& respond) {
            respond({200, signer.KeySetJson()});
          })
          .value();
  const std::string cache = folder.Put("cache", "");
  const std::string pipe = cache + ".new";
  REQUIRE(::mkfifo(pipe.c_str(), 0600) == 0);
  std::vector<std::string> warnings;
  const auto issuer = std::make_shared<web::Issuer>(
      loop, web::IssuerOptions{
                {"i", {"a"}},
                "http://" + ToString(provider->endpoint()) + "/keys",
                cache,
                [](const std::string&) {},
                [&](const std::string& line) { warnings.push_back(line); }});
  issuer->Start();
  RunUntil(loop, [&] { return !warnings.empty(); });
  CHECK(absl::StrContains(warnings[0], cache + " has timed out"));
  CHECK(issuer->CheckReady().ok());
  const int reader = ::open(pipe.c_str(), O_RDWR | O_CLOEXEC);
  RunUntil(loop, [&] { return warnings.size() > 1; });  // a pipe has no fsync
  ::close(reader);
}

TEST_CASE("Web port: before a login, a connection gets little room and time") {
  WebNode node({.login_timeout = absl::Seconds(3)});
  const auto caller = node.Connect();
  const char* reason = "timed out waiting for a login";
  SUBCASE("it says nothing") {}
  SUBCASE("it sends a large frame") {
    reason = "the limit is";
    auto request = caller->node.loginRequest();
    request.setToken(std::string(1 << 20, 'a'));
    request.send()
        .ignoreResult()
        .catch_([](kj::Exception&&) {})
        .wait(node.cluster.loop.wait_scope());
  }
  SUBCASE("it keeps calling") {
    reason = "without logging in";
    for (int i = 0; i < 10; ++i)
      CHECK_FALSE(CallMethod(node, *caller,
                             capnp::Schema::from<Methods>().getMethods()[0]));
  }
  RunUntil(node.cluster.loop,
           [&] { return node.cluster.node(0).clients().connections() == 1; });
  CHECK(std::ranges::any_of(node.cluster.log, [&](const std::string& line) {
    return absl::StrContains(line, reason);
  }));
}

// Only the missing file was logged.
TEST_CASE(
    "Web port: a certificate's expiry is logged though its file is gone") {
  WebNode node;
  const auto authority =
      ca::Authority::Create(node.folder.path() + "/ca", "shop");
  const absl::Time now = absl::Now();
  const std::string file =
      node.folder.Put("web.pem", authority
                                     ->MakeIdentity({"shop", Role::kNode, "a"},
                                                    now - absl::Hours(1),
                                                    now + absl::Seconds(3))
                                     .value());
  REQUIRE(::chmod(file.c_str(), 0600) == 0);
  std::vector<std::string> warnings;
  const auto port = web::WebPort::Open(
      node.cluster.loop, node.cluster.node(0).clients(),
      {{"127.0.0.1", 0},
       file,
       {},
       {{"i", {"a"}},
        node.jwks,
        "",
        [](const std::string&) {},
        [&](const std::string& line) { warnings.push_back(line); }},
       [] { return absl::OkStatus(); },
       absl::Milliseconds(50)});
  REQUIRE_MESSAGE(port.ok(), port.status().ToString());
  REQUIRE(::unlink(file.c_str()) == 0);
  const auto count = [&](absl::string_view text) {
    return std::ranges::count_if(warnings, [&](const std::string& line) {
      return absl::StrContains(line, text);
    });
  };
  RunUntil(node.cluster.loop, [&] {
    return count("has expired") > 0 && count("a file is missing") > 0;
  });
  CHECK(count("has expired") == 1);
}

}  // namespace
}  // namespace dovetail::net
