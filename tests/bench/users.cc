// dovetail-users URL CA_DIRECTORY COUNT: so many end users on one thread, for
// tests/bindings/users_bench.py. Each runs the real edge core on a disk in
// memory, follows its own {tag} and three lists that other users share with it,
// and writes one key.
//
// Each second, it prints how many are connected and up to date, and how
// many objects they have received.
#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "crdt/check.h"
#include "src/ca/token_issuer.h"
#include "src/client/connection/socket_platform.h"
#include "src/edge/core/edge_core.h"
#include "src/edge/core/edge_status.h"
#include "src/edge/random_writer.h"
#include "tests/sim/disks/sim_disk.h"

namespace dovetail {
namespace {

struct Site {
  net::EventLoop loop;
  internal::SocketPlatform platform{loop, {}};
  const std::shared_ptr<const net::TlsContext> tls =
      net::TlsContext::ForWebClient().value();
};

class UserDevice final : private internal::EdgeHost {
 public:
  UserDevice(Site& site, const std::string& url, const std::string& subject,
             std::string token)
      : site_(site),
        login_(site.platform,
               [token = std::move(token)](const auto& done) { done(token); }) {
    DOVETAIL_CHECK(core_
                       .Open([&](const internal::EdgeSettings&) {
                         return internal::EdgeSettings{
                             net::UserWithSubject(subject).value(), "", {url}};
                       })
                       .ok());
    core_.Start();
    Mutation write;
    write.object = {"users", absl::StrCat("{u:", subject, "}"),
                    Type::kRegister};
    write.verb = crdt::Verb::kWrite;
    write.value = std::string(100, 'x');
    DOVETAIL_CHECK(
        core_.Subscribe({write.object.bucket, write.object.key}).ok());
    DOVETAIL_CHECK(core_.Execute(replica::WriteRequest{{write}}, {}).ok());
  }

  void Invite(const std::string& tag, const std::string& subject,
              UserDevice& guest) {
    Mutation invite;
    invite.object = {"lists", tag + "editors", Type::kRemoveSet};
    invite.verb = crdt::Verb::kAdd;
    invite.elements = {subject};
    DOVETAIL_CHECK(core_.Execute(replica::WriteRequest{{invite}}, {}).ok());
    guest.invitations_.push_back(tag);
  }

  // Returns whether there were any.
  bool AcceptInvitations() {
    for (const std::string& tag : invitations_)
      DOVETAIL_CHECK(core_.Subscribe({"lists", tag}).ok());
    return !std::exchange(invitations_, {}).empty();
  }

  EdgeStatus status() { return internal::StatusOf(core_.state()); }

 private:
  replica::Now Now() override { return site_.platform.Now(); }
  void After(absl::Duration delay, std::function<void()> task) override {
    site_.loop.After(delay, std::move(task));
  }
  void Dial(const net::Endpoint& node, absl::Duration timeout,
            OnDialed done) override {
    internal::DialWebPort(site_.loop, node, site_.tls, timeout,
                          login_.Before(std::move(done)));
  }
  replica::EdgeWriter DrawWriter(const net::IdentityName& who) override {
    return internal::RandomWriter(who);
  }
  uint32_t DrawSeed() override { return internal::RandomSeed(); }
  bool is_watched() const override { return false; }
  void OnChanged(const ObjectId& /*object*/) override {}
  void OnDownloaded() override {}
  void OnProgress() override {}

  Site& site_;
  internal::Login login_;
  std::vector<std::string> invitations_;
  sim::SimDisk disk_;
  sim::SimStorage storage_{disk_};
  internal::EdgeCore core_{*this, storage_, {}};
};

void ReportUsers(Site& site,
                 const std::vector<std::unique_ptr<UserDevice>>& devices) {
  uint64_t ready = 0;
  uint64_t received = 0;
  for (const auto& device : devices) {
    const EdgeStatus status = device->status();
    const bool is_ready =
        !status.connected_to.empty() && status.trouble.ok() &&
        status.pending() + status.partitions_behind == 0 &&
        std::ranges::all_of(status.subscriptions, [](const auto& it) {
          return it.held == Held::kWhole;
        });
    ready += is_ready ? 1 : 0;
    received += status.received_objects;
  }
  // Not earlier: the first users connect minutes before the last, and would
  // pause as long after a refusal.
  if (ready == devices.size()) {
    for (const auto& device : devices)
      ready -= device->AcceptInvitations() ? 1 : 0;
  }
  absl::PrintF("%d %d\n", ready, received);
  std::fflush(stdout);
  site.loop.After(absl::Seconds(1), [&] { ReportUsers(site, devices); });
}

}  // namespace
}  // namespace dovetail

int main(int argc, char** argv) {
  uint32_t count = 0;
  if (argc != 4 || !absl::SimpleAtoi(argv[3], &count)) {
    std::fputs("usage: dovetail-users URL CA_DIRECTORY COUNT\n", stderr);
    return 2;
  }
  dovetail::Site site;
  std::vector<std::unique_ptr<dovetail::UserDevice>> devices;
  for (uint32_t i = 0; i < count; ++i) {
    const std::string subject = absl::StrCat("user", i);
    devices.push_back(std::make_unique<dovetail::UserDevice>(
        site, argv[1], subject,
        dovetail::ca::SignToken(argv[2], {subject}).value()));
  }
  for (uint32_t i = 0; i < count; ++i) {
    for (uint32_t list = 1; list <= 3; ++list) {
      const uint32_t guest = (i + list) % count;
      devices[i]->Invite(absl::StrCat("{l:user", i, ":", list, "}"),
                         absl::StrCat("user", guest), *devices[guest]);
    }
  }
  dovetail::ReportUsers(site, devices);
  site.loop.Run();
}
