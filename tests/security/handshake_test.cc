// Who gets in, who does not, and what each of them hears.
#include <doctest/doctest.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "net/tls/tls_context.h"
#include "net/tls/tls_stream.h"
#include "tests/security/forger.h"
#include "tests/security/meeting.h"

namespace dovetail::net {
namespace {

using Context = std::shared_ptr<const TlsContext>;

Context ContextOf(Identity identity) {
  auto context = TlsContext::Make(std::move(identity));
  REQUIRE(context.ok());
  return *context;
}

TEST_CASE("Handshake: both ends know who is there") {
  const Town town;
  Door door(town.Issue(Role::kNode, "a"));
  auto web = door.Knock(town.Issue(Role::kClient, "web")->context());
  REQUIRE(web.ok());
  RunUntil(door.loop, [&] { return !door.inside.empty(); });
  CHECK(UriOf(*web->peer()) == "spiffe://shop/node/a");
  CHECK(UriOf(*door.inside[0].peer()) == "spiffe://shop/client/web");
  Say(door.loop, *web, "milk");
  CHECK(Hear(door.loop, door.inside[0]) == "milk");
  door.inside[0].EndWriting();
  CHECK(Hear(door.loop, *web) == "End of file");
  CHECK(door.entrance->waiting() == 0);
}

TEST_CASE("Handshake: who may not come in hears why, and the log says it") {
  const Town town, stranger;
  const std::string ca = town.directory();
  // He trusts the node, but not the other way round.
  Identity foreign = Forge(stranger.directory(), {});
  foreign.authorities = std::move(Forge(ca, {}).authorities);
  const absl::Time now = absl::Now();
  const std::string other_name = "wrong name or cluster";
  const std::string uri = "URI:spiffe://shop/client/web";
  const struct {
    Context as;
    std::string heard;
    std::string logged;
  } cases[] = {
      {ContextOf(std::move(foreign)), "issued by an untrusted CA",
       "not signed by a trusted CA"},
      {ContextOf(Forge(ca, {.ends = now - absl::Minutes(5)})), ": expired or",
       "the certificate of client/web expired on"},
      {ContextOf(Forge(
           ca, {.begins = now + absl::Hours(1), .ends = now + absl::Hours(2)})),
       "not yet valid", "is not valid before"},
      {ContextOf(Forge(ca, {.authority = true})), other_name,
       "is a CA certificate"},
      {ContextOf(Forge(ca, {.names = ""})), other_name, "exactly one"},
      {ContextOf(Forge(ca, {.names = "DNS:a.shop"})), other_name, "a host"},
      {ContextOf(Forge(ca, {.names = "IP:127.0.0.1"})), other_name, "a host"},
      {ContextOf(Forge(ca, {.names = "email:web@shop"})), other_name, "a host"},
      {ContextOf(Forge(ca, {.names = uri + "," + uri})), other_name,
       "exactly one"},
      {ContextOf(Forge(ca, {.names = uri + ",DNS:a.shop," + uri})), other_name,
       "exactly one"},
      {ContextOf(Forge(ca, {.names = "URI:spiffe://shop/Client/web"})),
       other_name, "spiffe://CLUSTER/ROLE/NAME"},
      {ContextOf(Forge(ca, {.names = "URI:spiffe://shop/client/.."})),
       other_name, "spiffe://CLUSTER/ROLE/NAME"},
      {ContextOf(Forge(ca, {.names = "URI:spiffe://SHOP/client/web"})),
       other_name, "belongs to cluster SHOP"},
      {ContextOf(Forge(ca, {.names = "URI:spiffe://bank/client/web"})),
       other_name, "belongs to cluster bank"},
  };
  Door door(town.Issue(Role::kNode, "a"));
  for (const auto& one : cases) {
    INFO(one.logged);
    door.refused.clear();
    // With a certificate the one who dials learns of it by his first read.
    auto channel = door.Knock(one.as);
    const std::string words = channel.ok()
                                  ? Hear(door.loop, *channel)
                                  : std::string(channel.status().message());
    INFO(words);
    CHECK(absl::StrContains(words, one.heard));
    RunUntil(door.loop, [&] { return !door.refused.empty(); });
    CHECK(absl::StrContains(door.refused[0], one.logged));
    CHECK(door.inside.empty());
  }
}

// As DER, which takes any bytes: a sequence of one URI.
std::string NamesWith(const std::string& uri) {
  return absl::StrFormat("DER:30%02x86%02x%s", uri.size() + 2, uri.size(),
                         absl::BytesToHexString(uri));
}

TEST_CASE("Handshake: who may not have such a name is not taken for another") {
  const Town town;
  Door door(town.Issue(Role::kNode, "a"));
  const auto knock = [&](const std::string& uri) {
    return door.Knock(
        ContextOf(Forge(town.directory(), {.names = NamesWith(uri)})));
  };
  const std::string admin = "spiffe://shop/admin/admin";
  const std::string uris[] = {admin + '\0',
                              admin + '\0' + ".bank",
                              admin + "\n",
                              admin + "\xff",
                              admin + "/",
                              admin + "?x",
                              admin + "%00",
                              admin + std::string(60, 'n'),
                              "spiffe://shop/admin/*",
                              "spiffe://shop/client/../admin/admin",
                              "spiffe://bank@shop/admin/admin",
                              "SPIFFE://shop/admin/admin"};
  for (const std::string& uri : uris) {
    INFO(absl::CEscape(uri));
    door.refused.clear();
    const auto channel = knock(uri);
    RunUntil(door.loop,
             [&] { return door.refused.size() + door.inside.size() > 0; });
    REQUIRE(door.inside.empty());
    CHECK(absl::StrContains(door.refused[0], "is not a valid identity"));
    CHECK(absl::c_all_of(door.refused[0], absl::ascii_isprint));
  }
  const auto channel = knock(admin);
  RunUntil(door.loop, [&] { return !door.inside.empty(); });
  CHECK(UriOf(*door.inside[0].peer()) == admin);
}

TEST_CASE("Handshake: the port of nodes is for nodes") {
  const Town town;
  Door door(town.Issue(Role::kNode, "a"), {Role::kNode});
  for (const Role role : {Role::kClient, Role::kEdge, Role::kAdmin}) {
    auto channel = door.Knock(town.Issue(role, "web")->context());
    REQUIRE(channel.ok());
    CHECK(absl::StrContains(Hear(door.loop, *channel),
                            "wrong role for this port"));
  }
  CHECK(door.inside.empty());
  CHECK(door.Knock(town.Issue(Role::kNode, "b")->context()).ok());
}

TEST_CASE(
    "Handshake: who dials ends it before he says anything to a stranger") {
  const Town town, other;
  const Context web = town.Issue(Role::kClient, "web")->context();
  const auto visit = [&](std::shared_ptr<Trust> host, Expected whom) {
    Door door(std::move(host));
    const absl::Status how = door.Knock(web, std::move(whom)).status();
    CHECK(absl::IsPermissionDenied(how));
    CHECK(door.inside.empty());
    return std::string(how.message());
  };
  CHECK(absl::StrContains(
      visit(town.Issue(Role::kNode, "a"), {{Role::kNode}, "b"}),
      "identity is node/a, expected b"));
  CHECK(absl::StrContains(
      visit(other.Issue(Role::kNode, "a"), {{Role::kNode}, {}}),
      "not signed by a trusted CA"));
  // A program that shows its own certificate is no node.
  CHECK(absl::StrContains(
      visit(town.Issue(Role::kClient, "thief"), {{Role::kNode}, {}}),
      "client/thief does not have the role node"));
}

TEST_CASE("Handshake: who does not speak TLS is told apart from who is away") {
  const Town town;
  Door plain(nullptr);
  std::function<void()> hang_up = [&] {
    plain.inside.clear();
    plain.loop.After(absl::Milliseconds(1), hang_up);
  };
  hang_up();
  const auto refused = plain.Knock(town.Issue(Role::kClient, "web")->context());
  CHECK(absl::IsFailedPrecondition(refused.status()));
}

// The sizes around a record and around what is encrypted at once.
TEST_CASE("TLS: bytes arrive as they were sent, over many keys") {
  const Town town;
  EventLoop loop;
  const auto node = town.Issue(Role::kNode, "a")->context();
  const auto web = town.Issue(Role::kClient, "web")->context();
  std::shared_ptr<TlsStream> ends[2];
  const auto listener = Listener::Open(loop, {"127.0.0.1", 0}, [&](Socket s) {
    ends[0] = std::make_shared<TlsStream>(
        std::move(s), node, TlsStream::Side::kAccepted, Expected(), 2);
  });
  REQUIRE(listener.ok());
  Dial(loop, (*listener)->endpoint(), absl::Seconds(10),
       [&](absl::StatusOr<Socket> s) {
         ends[1] = std::make_shared<TlsStream>(
             *std::move(s), web, TlsStream::Side::kDialled, Expected(), 2);
       });
  RunUntil(loop, [&] { return ends[0] && ends[1]; });
  int shaken = 0;
  for (const auto& end : ends) {
    end->Handshake(
        [&](const absl::Status& how) { shaken += how.ok() ? 1 : 9; });
  }
  RunUntil(loop, [&] { return shaken >= 2; });
  REQUIRE(shaken == 2);
  Channel from(ends[1]), to(ends[0]);
  ends[0].reset();
  ends[1].reset();
  std::vector<size_t> sizes = {1,       16'383,  16'384,    16'385,
                               262'143, 262'144, 1'000'001, 5'000'000};
  sizes.insert(sizes.end(), 200, 100);  // as many keys as no peer should refuse
  for (const size_t size : sizes) {
    std::string sent(size, '\0');
    for (size_t i = 0; i < size; ++i)
      sent[i] = static_cast<char>(i * 31 + size);
    std::string received;
    bool written = false;
    from.Write(boost::asio::buffer(sent),
               [&](const boost::system::error_code& error, size_t bytes) {
                 CHECK_FALSE(error);
                 CHECK(bytes == size);
                 written = true;
               });
    while (received.size() < size) received += Hear(loop, to);
    CHECK(received == sent);
    RunUntil(loop, [&] { return written; });
  }
}

TEST_CASE("TLS: a new key for each byte ends the connection") {
  const Town town;
  Door door(town.Issue(Role::kNode, "a"));
  std::shared_ptr<TlsStream> stream;
  Dial(door.loop, door.listener->endpoint(), absl::Seconds(10),
       [&](absl::StatusOr<Socket> socket) {
         stream = std::make_shared<TlsStream>(
             *std::move(socket), town.Issue(Role::kClient, "web")->context(),
             TlsStream::Side::kDialled, Expected(), 1);
         stream->Handshake([](const absl::Status& how) { CHECK(how.ok()); });
       });
  RunUntil(door.loop, [&] { return !door.inside.empty(); });
  Channel web(std::move(stream));
  std::string heard = "x";
  for (int keys = 0; keys < 1000 && heard == "x"; ++keys) {
    Say(door.loop, web, "x");
    heard = Hear(door.loop, door.inside[0]);
  }
  CHECK(heard == "TLS failed: too many key updates");
}

// The timer seemed to end every handshake, but a client that is closed destroys
// its loop first. The stream and its callback then kept each other alive.
TEST_CASE("TLS: a loop that ends during a handshake frees the connection") {
  const Town town;
  const auto held = std::make_shared<int>();
  {
    EventLoop loop;
    std::optional<Socket> silent;
    const auto listener =
        Listener::Open(loop, {"127.0.0.1", 0},
                       [&](Socket socket) { silent = std::move(socket); });
    REQUIRE(listener.ok());
    DialChannel(loop, (*listener)->endpoint(),
                town.Issue(Role::kClient, "web")->context(),
                {{Role::kNode}, {}}, absl::Hours(1),
                [held](const absl::StatusOr<Channel>&) {});
    RunUntil(loop, [&] { return silent && silent->available() > 0; });
  }
  CHECK(held.use_count() == 1);
}

}  // namespace
}  // namespace dovetail::net
