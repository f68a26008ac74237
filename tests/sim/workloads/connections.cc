#include "tests/sim/workloads/connections.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "tests/sim/workloads/doors.h"

namespace dovetail::sim {
namespace {

// Of two partitions: "{b}" and "{a}" are in the first and the second.
constexpr char kSource[] = "{b}from";
constexpr char kDestination[] = "{a}to";

class ConnectionWorkload final : public Workload {
 public:
  explicit ConnectionWorkload(Driver& world) : world_(world), clients_(8) {}

 private:
  struct Client {
    std::shared_ptr<Connection> connection;
    std::string own;  // the last member that it was answered for
  };
  // Of the items of lists, the members of sets, or the keys that are renamed.
  struct Ledger {
    std::set<std::string> put_in;
    std::set<std::string> moved;
    size_t moved_again = 0;
    size_t in_doubt = 0;
  };

  size_t Below(size_t n) { return world_.random().Below(n); }

  void Require(bool holds, const std::string& otherwise) {
    if (!holds) world_.Violate(otherwise);
  }

  void SendOne(size_t node) override {
    Client& client = clients_[Below(clients_.size())];
    if (client.connection == nullptr || !client.connection->is_open()) {
      client = {std::make_shared<Connection>(world_, node), ""};
      if (Below(3) == 0) client.connection->batches_left = 1 + Below(40);
    }
    if (client.connection->is_busy()) return;
    const size_t choice = Below(10);
    if (choice == 0) return Count(client);
    if (choice < 3) return UseOwn(client);
    const char* const what = choice < 7 ? "list" : choice < 9 ? "set" : "key";
    Below(2) == 0 ? PutIn(client, what) : Move(client, what);
  }

  // Errors of the user's there are none.
  void Say(Client& client, const std::string& command,
           std::function<void(const std::string&)> done) {
    client.connection->Say(command, [this, &client, done](std::string said) {
      if (absl::StrContains(
              said, "is missing an earlier write from this connection")) {
        Require(
            !world_.Requires(Guarantee::kRedisOrder, ExcuseForDisorder(world_)),
            said);
        client.own.clear();
      }
      Require(!absl::StartsWith(said, "-WRONGTYPE"), said);
      done(said);
    });
  }

  void UseOwn(Client& client) {
    if (client.own.empty() || Below(2) == 0) {
      const std::string name = absl::StrCat("o", next_name_++);
      return Say(client, "sadd own " + name, [&client, name](const auto& said) {
        if (said == ":1") client.own = name;
      });
    }
    Say(client, "sismember own " + client.own, [this](const auto& said) {
      Require(said != ":0", "a connection does not see its write");
    });
  }

  void Count(Client& client) {
    const std::string name = absl::StrCat(" c", next_name_++);
    Say(client, "pfadd visitors" + name, [this, name](const auto& said) {
      if (said == ":1") counted_ += name;
    });
  }

  void PutIn(Client& client, const std::string& what) {
    const std::string name = absl::StrCat("v", next_name_++);
    const std::string command =
        what == "list"  ? absl::StrCat("rpush ", kSource, what, " ", name)
        : what == "set" ? absl::StrCat("sadd ", kSource, what, " ", name)
                        : absl::StrCat("sadd ", kSource, name, " ", name);
    Say(client, command, [this, what, name](const std::string& said) {
      if (said.front() != ':') return;
      ledgers_[what].put_in.insert(name);
      latest_[what] = name;
    });
  }

  // A member or key is asked for again and again, so that movers meet.
  void Move(Client& client, const std::string& what) {
    const std::string name = latest_[what];
    if (name.empty()) return;
    const std::string& suffix = what == "key" ? name : what;
    const std::string keys =
        absl::StrCat(kSource, suffix, " ", kDestination, suffix);
    const std::string command =
        what == "set"   ? absl::StrCat("smove ", keys, " ", name)
        : what == "key" ? "rename " + keys
        : Below(3) == 0 ? absl::StrCat("blmove ", keys, " left right 0.2")
                        : absl::StrCat("lmove ", keys, " left right");
    Ledger& ledger = ledgers_[what];
    ++ledger.in_doubt;
    Say(client, command, [&ledger, name](const std::string& said) {
      ledger.in_doubt -= absl::StartsWith(said, "-ERR maybe") ? 0 : 1;
      const bool item = said.front() == '$' && said != "$-1";
      if (!item && said != ":1" && said != "+OK") return;
      const std::string moved = item ? said.substr(said.find(' ') + 1) : name;
      ledger.moved_again += ledger.moved.insert(moved).second ? 0 : 1;
    });
  }

  void WaitForAllCopies() {
    const auto client = std::make_shared<Connection>(world_, 0);
    Require(client->Do("mset {a}copied 1 {b}copied 1") == "+OK",
            "MSET fails after the last fault");
    // The leaseholders never rest meanwhile.
    for (int i = 0; i < 300; ++i)
      world_.After(world_.Between(0, 3'000),
                   [this] { SendOne(Below(world_.size())); });
    const uint32_t others = world_.sim().placement().replicas({}) - 1;
    Require(client->Do(absl::StrCat("wait ", others, " 10000")) ==
                absl::StrCat(":", others),
            "WAIT does not count all owners");
  }

  std::multiset<std::string> Read(Connection& reader, const std::string& what,
                                  const std::string& place) {
    const std::string all =
        reader.Do(what == "list"  ? "lrange " + place + "list 0 -1"
                  : what == "set" ? "smembers " + place + "set"
                                  : "keys " + place + "v*");
    if (all.front() != '*') {
      world_.Violate(all);
      return {};
    }
    std::multiset<std::string> names;
    for (absl::string_view word : absl::StrSplit(all, ' ')) {
      if (word.front() == '*' || word.front() == '$') continue;
      names.emplace(word.substr(word.find('v')));
    }
    return names;
  }

  void Finish() override {
    WaitForAllCopies();
    world_.RunFor(absl::Seconds(60));
    for (const Client& client : clients_) {
      Require(!client.connection || !client.connection->is_open() ||
                  !client.connection->is_busy(),
              "a connection is never answered");
    }
    if (!world_.Requires(Guarantee::kRedisWrites, ExcuseForLoss(world_)))
      return;
    Require(sweeps_.CountParcels() == 0, "the intent record of a move is left");
    const auto reader = std::make_shared<Connection>(world_, 0);
    Require(counted_.empty() || reader->Do("pfadd visitors" + counted_) == ":0",
            "the hll has lost an element");
    for (const auto& [what, ledger] : ledgers_) LookAt(*reader, what, ledger);
  }

  void LookAt(Connection& reader, const std::string& what,
              const Ledger& ledger) {
    Require(!ledger.moved.empty() || world_.sim().options().single_faults == 0,
            "no move of a " + what + " succeeded");
    std::multiset<std::string> all = Read(reader, what, kDestination);
    for (const std::string& name : ledger.moved) {
      Require(all.contains(name), name + " has not arrived");
    }
    all.merge(Read(reader, what, kSource));
    for (const std::string& name : ledger.put_in) {
      Require(all.contains(name), name + " is lost");
    }
    if (!world_.Requires(Guarantee::kRedisOrder, ExcuseForDisorder(world_)))
      return;
    const size_t twice = all.size() - std::set(all.begin(), all.end()).size();
    Require(std::max(twice, ledger.moved_again) <= ledger.in_doubt,
            "a move of a " + what + " has duplicated it");
  }

  Driver& world_;
  Sweeps sweeps_{world_};
  std::vector<Client> clients_;
  std::map<std::string, Ledger> ledgers_;
  std::map<std::string, std::string> latest_;
  std::string counted_;
  uint64_t next_name_ = 1;
};

}  // namespace

std::unique_ptr<Workload> NewConnectionWorkload(Driver& world) {
  return std::make_unique<ConnectionWorkload>(world);
}

}  // namespace dovetail::sim
