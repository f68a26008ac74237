// What becomes of who is connected, or comes, when identities change.
#include <doctest/doctest.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "src/ca/authority.h"
#include "src/files/files.h"
#include "tests/security/forger.h"
#include "tests/security/meeting.h"

namespace dovetail::net {
namespace {

using Context = std::shared_ptr<const TlsContext>;

ca::Authority Open(const Town& town) {
  auto authority = ca::Authority::Open(town.directory());
  REQUIRE(authority.ok());
  return *std::move(authority);
}

TEST_CASE("Rotation: old and new files work together until it is finished") {
  const Town town;
  const auto node = town.Issue(Role::kNode, "a");
  const auto web = town.Issue(Role::kClient, "web");
  std::vector<Context> nodes = {node->context()};
  std::vector<Context> programs = {web->context()};
  const auto reload = [&] {
    REQUIRE(node->Reload().ok());
    REQUIRE(web->Reload().ok());
    nodes.push_back(node->context());
    programs.push_back(web->context());
  };
  CHECK_FALSE(Open(town).ForgetOldKey().ok());
  REQUIRE(Open(town).Rotate().ok());
  CHECK_FALSE(Open(town).Rotate().ok());
  reload();
  REQUIRE(Open(town).ForgetOldKey().ok());
  reload();
  // By how often each had been replaced: 0 and 2 have no key in common.
  for (size_t i = 0; i < nodes.size(); ++i) {
    for (size_t j = 0; j < programs.size(); ++j) {
      INFO("node ", i, ", program ", j);
      EventLoop loop;
      std::shared_ptr<TlsStream> ends[2];
      const auto listener =
          Listener::Open(loop, {"127.0.0.1", 0}, [&](Socket socket) {
            ends[0] = std::make_shared<TlsStream>(std::move(socket), nodes[i],
                                                  TlsStream::Side::kAccepted,
                                                  Expected());
          });
      REQUIRE(listener.ok());
      Dial(loop, (*listener)->endpoint(), absl::Seconds(10),
           [&](absl::StatusOr<Socket> socket) {
             ends[1] = std::make_shared<TlsStream>(
                 *std::move(socket), programs[j], TlsStream::Side::kDialled,
                 Expected());
           });
      RunUntil(loop, [&] { return ends[0] && ends[1]; });
      std::vector<bool> how;
      for (const auto& end : ends) {
        end->Handshake(
            [&](const absl::Status& done) { how.push_back(done.ok()); });
      }
      RunUntil(loop, [&] { return how.size() == 2; });
      const bool met = how == std::vector<bool>{true, true};
      CHECK(met == (i + j != 2 || i == j));
      for (const auto& end : ends) end->Close();
    }
  }
}

TEST_CASE("Rotation: who is connected goes when his reason has gone") {
  const Town town;
  const auto trust = town.Issue(Role::kNode, "a");
  Door door(trust);
  const auto web = door.Knock(town.Issue(Role::kClient, "web")->context());
  REQUIRE(web.ok());
  RunUntil(door.loop, [&] { return !door.inside.empty(); });
  Channel& guest = door.inside[0];
  const absl::Time now = absl::Now();
  CHECK(guest.Objection(*trust, now).empty());
  CHECK_FALSE(guest.Objection(*trust, guest.ends() + absl::Seconds(1)).empty());
  for (const bool finished : {false, true}) {
    REQUIRE((finished ? Open(town).ForgetOldKey() : Open(town).Rotate()).ok());
    REQUIRE(trust->Reload().ok());
    CHECK(guest.Objection(*trust, now).empty() == !finished);
  }
}

TEST_CASE("Rotation: who is denied does not come in, and goes if he is there") {
  const Town town;
  const auto trust = town.Issue(Role::kNode, "a");
  Door door(trust);
  const auto web = town.Issue(Role::kClient, "web");
  const auto till = town.Issue(Role::kEdge, "till");
  const auto stays = door.Knock(web->context());
  REQUIRE(stays.ok());
  RunUntil(door.loop, [&] { return !door.inside.empty(); });
  for (const char* denied : {"client/web", "client/*"}) {
    CAPTURE(denied);
    trust->SetDenied({"client/other", denied});
    CHECK_FALSE(door.inside[0].Objection(*trust, absl::Now()).empty());
    const size_t refused = door.refused.size();
    auto again = door.Knock(web->context());
    RunUntil(door.loop, [&] { return door.refused.size() > refused; });
    CHECK(absl::StrContains(door.refused.back(), "denied by an admin"));
    CHECK(door.Knock(till->context()).ok());
  }
  trust->SetDenied({"client/webs", "edge/web"});
  CHECK(door.inside[0].Objection(*trust, absl::Now()).empty());
}

// Without its last certificate the authority would pass for one that has no old
// key any more.
TEST_CASE("Rotation: a damaged key file is not read in part") {
  const Town town;
  REQUIRE(Open(town).Rotate().ok());
  const std::string path = absl::StrCat(town.directory(), "/", ca::kKeyFile);
  auto pem = files::ReadFile(path);
  REQUIRE(pem.ok());
  pem->resize(pem->size() - 100);
  REQUIRE(files::WriteFile(path, *pem).ok());
  const absl::Status opened = ca::Authority::Open(town.directory()).status();
  CHECK(absl::IsInvalidArgument(opened));
  CHECK(absl::StrContains(opened.message(), "number 3 is malformed"));
}

}  // namespace
}  // namespace dovetail::net
