// Whole connections under the faults of a seed: what they move between
// partitions, and what they are shown of their own writes.
//
//   moves   what was put in is in the source or the destination at the end, and
//           no parcel is left. It is in both, or was handed out twice, only for
//           a move in doubt, or in a cut with sloppy quorums
//   writes  a connection is shown what it was answered for, or told that a home
//           lacks it; and that only in such a cut
//   hll     has all that was answered for, on whichever side of a cut
//   WAIT    counts all owners while all is well, also if the home never rests
#include <doctest/doctest.h>

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "tests/homes/doors.h"
#include "tests/homes/faults.h"
#include "tests/replica/random_operation.h"

namespace dovetail::homes {
namespace {

// Of two partitions: "{b}" and "{a}" are in the first and the second.
constexpr char kSource[] = "{b}from";
constexpr char kDestination[] = "{a}to";

class Clients {
 public:
  explicit Clients(uint64_t seed)
      : kind_(KindOf(seed)), world_(SetupOf(seed)), clients_(8) {}

  void Play() {
    Faults faults(world_, kind_, [this] { SendOne(); });
    for (int i = 0; i < 4; ++i) SendNext();
    world_.RunFor(kRecovery);
    WaitForAllCopies();
    faults.Play();
    CHECK(faults.finding() == "");
    world_.RunFor(kRecovery);
    WaitForAllCopies();
    sends_ = false;
    world_.RunFor(absl::Seconds(60));
    LookAtEnd();
  }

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

  static World::Setup SetupOf(uint64_t seed) {
    World::Setup setup = DrawSetup(seed, KindOf(seed));
    setup.trace = replica::FromEnvironment("DOVETAIL_TRACE", 0) != 0;
    return setup;
  }
  size_t Below(size_t n) { return world_.random().Below(n); }

  void SendNext() {
    if (!sends_) return;
    world_.After(world_.Between(0, 80), [this] { SendNext(); });
    SendOne();
  }

  void SendOne() {
    Client& client = clients_[Below(clients_.size())];
    if (client.connection == nullptr || !client.connection->is_open()) {
      const size_t node = Below(world_.size());
      if (!world_.runs(node)) return;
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
        REQUIRE_MESSAGE(kind_ == Kind::kCut, said);
        client.own.clear();
      }
      REQUIRE_FALSE(absl::StartsWith(said, "-WRONGTYPE"));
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
    Say(client, "sismember own " + client.own,
        [](const auto& said) { REQUIRE(said != ":0"); });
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
    // Messages are still lost now and then.
    int tries = 0;
    while (client->Do("mset {a}copied 1 {b}copied 1") != "+OK") {
      REQUIRE(++tries < 5);
    }
    REQUIRE(client->Do("wait 2 10000") == ":2");
  }

  std::multiset<std::string> Read(Connection& reader, const std::string& what,
                                  const std::string& place) {
    const std::string all =
        reader.Do(what == "list"  ? "lrange " + place + "list 0 -1"
                  : what == "set" ? "smembers " + place + "set"
                                  : "keys " + place + "v*");
    REQUIRE(all.front() == '*');
    std::multiset<std::string> names;
    for (absl::string_view word : absl::StrSplit(all, ' ')) {
      if (word.front() == '*' || word.front() == '$') continue;
      names.emplace(word.substr(word.find('v')));
    }
    return names;
  }

  void LookAtEnd() {
    for (const Client& client : clients_) {
      REQUIRE_FALSE((client.connection && client.connection->is_open() &&
                     client.connection->is_busy()));
    }
    REQUIRE(sweeps_.CountParcels() == 0);
    const auto reader = std::make_shared<Connection>(world_, 0);
    REQUIRE(reader->Do("pfadd visitors" + counted_) == ":0");
    for (const auto& [what, ledger] : ledgers_) LookAt(*reader, what, ledger);
  }

  void LookAt(Connection& reader, const std::string& what,
              const Ledger& ledger) {
    INFO(what);
    REQUIRE_FALSE(ledger.moved.empty());
    std::multiset<std::string> all = Read(reader, what, kDestination);
    for (const std::string& name : ledger.moved) {
      REQUIRE_MESSAGE(all.contains(name), name, " has not arrived");
    }
    all.merge(Read(reader, what, kSource));
    for (const std::string& name : ledger.put_in) {
      REQUIRE_MESSAGE(all.contains(name), name, " is lost");
    }
    if (kind_ == Kind::kCut) return;
    const size_t twice = all.size() - std::set(all.begin(), all.end()).size();
    REQUIRE(std::max(twice, ledger.moved_again) <= ledger.in_doubt);
  }

  const Kind kind_;
  World world_;
  Sweeps sweeps_{world_};
  std::vector<Client> clients_;
  std::map<std::string, Ledger> ledgers_;
  std::map<std::string, std::string> latest_;
  std::string counted_;
  uint64_t next_name_ = 1;
  bool sends_ = true;
};

TEST_CASE("Doors: moves lose nothing, and a connection sees its writes") {
  replica::RunSeeds("Doors: moves lose*", 9,
                    [](uint64_t seed) { Clients(seed).Play(); });
}

}  // namespace
}  // namespace dovetail::homes
