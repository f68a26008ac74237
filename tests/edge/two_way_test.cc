// Random schedules in which nodes and devices edit the same objects of all
// types. After each step of a device its rows must be, leaf by leaf, what the
// twin makes of the events it was shown and of its own writes.
#include <deque>
#include <optional>
#include <set>
#include <vector>

#include "replica/hash.h"
#include "replica/store/log_entry.h"
#include "tests/edge/link.h"
#include "tests/edge/twin.h"
#include "tests/known_defect.h"
#include "tests/replica/random_operation.h"

namespace dovetail::replica {
namespace {

bool ShowsAny(const crdt::ObjectId& object, const Twin::Leaves& leaves) {
  return std::any_of(leaves.begin(), leaves.end(), [&](const auto& it) {
    return crdt::IsVisible(crdt::LeafTypeOf(object.type, it.first.bytes()),
                           it.second);
  });
}

ShardOptions DrawShardOptions(Rng& rng) {
  ShardOptions options;
  if (rng.OneIn(3)) options.journal_bytes_max = size_t{2048} << rng.Below(3);
  options.background_fsync = rng.OneIn(2);
  options.expiry_grace = absl::Seconds(1 + rng.Below(20));
  if (rng.OneIn(2)) options.inline_leaves_max = 1;
  return options;
}

class TwoWay {
 public:
  explicit TwoWay(uint64_t seed)
      : rng_(seed), cluster_(3, 1u << rng_.Below(3), DrawShardOptions(rng_)) {
    for (int i = 0; i < 3; ++i) AddSeat();
  }

  void Run() {
    for (int step = 0; step < 1200; ++step) {
      Seat& seat = seats_[rng_.Below(seats_.size())];
      const uint32_t what = rng_.Below(200);
      if (what < 20) {
        WriteAtDevice(seat);
      } else if (what < 40) {
        cluster_.Begin(rng_.Below(3), {RandomOperation(rng_)});
      } else if (what < 140) {
        Talk(seat);
      } else if (what < 190) {
        Carry();
      } else if (what < 196) {
        HurtDevice(seat);
      } else {
        HurtCluster();
      }
      LearnLogs();
      Judge(seat);
    }
    Heal();
  }

 private:
  struct Seat {
    Seat(Cluster& cluster, uint64_t& actors)
        : till(actors), link(cluster, till) {}
    Till till;
    TillLink link;
    std::unique_ptr<sim::Disk> image;
    bool steady = false;  // subscribes to everything, all the time
    uint32_t uploads_in = 1;
  };

  void AddSeat() {
    Seat& seat = seats_.emplace_back(cluster_, actors_);
    seat.steady = seats_.size() < 3;
    seat.uploads_in = 1 + rng_.Below(8);
    seat.till.upload.call_operations_max = 1 + rng_.Below(8);
    DownloadOptions& download = seat.till.download;
    download.page_bytes_min = download.page_bytes_max = 1u << rng_.Below(14);
    seat.till.Restart();
    REQUIRE(seat.till.mirror->Subscribe({"b", seat.steady ? "" : "k1"}).ok());
  }

  void WriteAtDevice(Seat& seat) {
    const crdt::Operation operation = RandomOperation(rng_);
    const uint64_t wall_ms = cluster_.now().wall_ms + rng_.Below(4000) - 3000;
    const crdt::ObjectId& object = operation.object;
    if (seat.till.Read(object.type, object.key, wall_ms).expired) {
      dropped_.insert(object);
    }
    const uint64_t end = seat.till.mirror->pending().end();
    seat.till.Try(operation, wall_ms);
    const auto learn = [&](LoggedWrite&& logged) {
      twin_.Learn(DeltaOf(logged.write).value());
      return true;
    };
    REQUIRE(seat.till.mirror->pending().Scan(end, learn).ok());
  }

  void LearnLogs() {
    for (uint32_t node = 0; node < 3; ++node) {
      for (const auto& [key, value] : cluster_.disk(node).keys(Family::kLog)) {
        if (!learnt_.insert(key).second) continue;
        twin_.Learn(
            crdt::Delta::Decode(DecodeLogEntry(key, value)->delta).value());
      }
    }
  }

  void Talk(Seat& seat) {
    if (!seat.link.gateway() || rng_.OneIn(60)) {
      return rng_.OneIn(4) ? seat.link.Connect(rng_.Below(3))
                           : seat.link.HangUp();
    }
    if (rng_.OneIn(seat.uploads_in)) seat.link.Upload();
    seat.link.Download();
    for (uint32_t left = rng_.Below(5); left > 0; --left) {
      seat.till.downloader->Work(cluster_.now());
    }
  }

  void Carry() {
    auto& network = cluster_.network();
    for (uint32_t left = rng_.Below(30); left > 0 && !network.empty(); --left) {
      const uint32_t index = rng_.Below(network.size());
      if (rng_.OneIn(6)) {
        network.erase(network.begin() + index);
      } else {
        cluster_.Deliver(index);
      }
    }
    cluster_.Advance(absl::Milliseconds(rng_.Below(60)));
  }

  void HurtDevice(Seat& seat) {
    if (!seat.steady && !rng_.OneIn(3)) {
      const Subscription one{"b", std::string("k1", rng_.Below(3))};
      Mirror& mirror = *seat.till.mirror;
      const bool has = mirror.subscriptions().all().contains(one);
      REQUIRE((has ? mirror.Unsubscribe(one) : mirror.Subscribe(one)).ok());
      return;
    }
    seat.till.Stop();
    seat.link.HangUp();
    const uint32_t what = rng_.Below(4);
    if (what == 0) seat.till.disk->CrashLosingDeltas(rng_.Below(5));
    if (what == 1 && seat.image != nullptr) seat.till.disk = seat.image->Copy();
    if (what == 2) seat.image = seat.till.disk->Copy();
    if (what == 3 && seat.steady) seat.till.disk = seats_[0].till.disk->Copy();
    REQUIRE(seat.till.Start().ok());
  }

  void Restart(uint32_t node, const sim::SimDisk* disk) {
    for (Seat& seat : seats_) {
      if (seat.link.gateway() == node) seat.link.HangUp();
    }
    std::erase_if(cluster_.network(), [node](const Cluster::InFlight& it) {
      return it.from == NodeId{node} || it.to == NodeId{node};
    });
    cluster_.Crash(node, sim::kAllBatches);
    if (disk != nullptr) cluster_.disk(node) = *disk;
  }

  void HurtCluster() {
    const uint32_t node = rng_.Below(3);
    const uint32_t what = rng_.Below(10);
    if (what < 2) return cluster_.Part(node, (node + 1) % 3);
    if (what < 4) return cluster_.Meet(node, (node + 1) % 3);
    if (what < 6) {
      for (uint32_t each = 0; each < 3; ++each) cluster_.ForgetLog(each);
      return;
    }
    if (what < 9) {
      Restart(node, nullptr);
      REQUIRE(cluster_.Start(node).ok());
      return;
    }
    if (backup_.empty()) {
      backup_ = {cluster_.disk(0), cluster_.disk(1), cluster_.disk(2)};
      return;
    }
    restored_ = true;
    for (uint32_t each = 0; each < 3; ++each) Restart(each, &backup_[each]);
    for (uint32_t each = 0; each < 3; ++each)
      REQUIRE(cluster_.Start(each).ok());
  }

  // Of the writes that are laid over, by partition.
  std::map<PartitionId, crdt::EventSet> OwnEvents(Seat& seat, bool all_saved) {
    std::map<PartitionId, crdt::EventSet> own;
    const auto add = [&](LoggedWrite&& logged) {
      own[Home(logged.write.operations[0].object)].InsertRun(
          DeltaOf(logged.write).value().events);
      return true;
    };
    PendingLog& log = seat.till.mirror->pending();
    REQUIRE(log.Scan(0, add).ok());
    // A steady one must show each write that it ever made.
    REQUIRE(log.ScanSaved(all_saved ? 0 : log.saved().shown_until, add).ok());
    return own;
  }

  PartitionId Home(const crdt::ObjectId& object) const {
    return PartitionOf(object.bucket, object.key,
                       cluster_.placement().partitions());
  }

  static Twin::Leaves RowsOf(Seat& seat, const crdt::ObjectId& object) {
    Twin::Leaves rows;
    const auto add = [&](const crdt::Path& path, const crdt::Leaf& leaf) {
      return rows.emplace(path, leaf).second;
    };
    REQUIRE(seat.till.mirror->rows().objects().Scan(object, {}, {}, add).ok());
    return rows;
  }

  void Judge(Seat& seat) {
    if (!restored_) REQUIRE(seat.till.downloader->Counts().anew == 0);
    if (!rng_.OneIn(4)) return;
    const Subscriptions& book = seat.till.mirror->subscriptions();
    auto own = OwnEvents(seat, seat.steady);
    for (const crdt::ObjectId& object : twin_.Objects()) {
      const FollowCursor& cursor = book.CursorOf(Home(object));
      if (book.HeldOf("b", object.key) != Held::kWhole || cursor.compares ||
          !cursor.unseen.empty()) {
        continue;
      }
      crdt::EventSet events = own[Home(object)];
      events.UnionWith(cursor.shown);
      const Twin::Leaves base = twin_.After(object, cursor.shown);
      const Twin::Leaves expected = twin_.After(object, events);
      const Twin::Leaves rows = RowsOf(seat, object);
      // A comparison passes by what shows nothing; and own values that the
      // device has dropped return only when a node has them.
      const bool passed_by = !base.empty() && !ShowsAny(object, base);
      const bool laid = !own[Home(object)].IsSubsetOf(cursor.shown);
      if (laid && (passed_by || !seat.steady || dropped_.contains(object))) {
        continue;
      }
      // So does one that it saw removed, if a restore has lost it and the
      // removal.
      if (restored_ && twin_.AnySuperseded(object, expected, cursor.shown))
        continue;
      // A comparison says nothing about an object that has no rows, so nor that
      // a value which a restore has lost was removed. Its writer shows it until
      // the cluster has it again.
      if (restored_ && laid && base.empty() &&
          twin_.AnySuperseded(object, rows, cursor.shown))
        continue;
      INFO(crdt::ToString(object), " has ", rows.size(), " leaves for ",
           expected.size());
      REQUIRE(std::all_of(rows.begin(), rows.end(), [&](const auto& row) {
        return expected.contains(row.first) &&
               expected.at(row.first) == row.second;
      }));
      if (!passed_by) REQUIRE(rows.size() == expected.size());
    }
  }

  void Heal() {
    for (uint32_t node = 0; node < 3; ++node)
      cluster_.Meet(node, (node + 1) % 3);
    for (int round = 0; round < 3; ++round) {
      // Until the nodes remove a cancelled time, edges go by it (see below).
      for (int second = 0; round == 2 && second < 30; ++second) {
        cluster_.Advance(absl::Seconds(1));
        cluster_.DeliverAll();
        LearnLogs();
      }
      for (Seat& seat : seats_) {
        seat.link.Connect(rng_.Below(3));
        seat.till.downloader->DoubtSaved();
        seat.link.Run(absl::Seconds(1));
        LearnLogs();
        REQUIRE_MESSAGE(seat.link.Fetch(absl::Seconds(200)),
                        seat.till.downloader->trouble().ToString());
        for (int left = 100; seat.till.counts().writes() > 0; --left) {
          REQUIRE(left > 0);
          seat.link.Run(absl::Seconds(1));
        }
      }
      REQUIRE_MESSAGE(cluster_.Settle().has_value(), cluster_.Differences());
    }
    for (Seat& seat : seats_) {
      if (!seat.steady) continue;
      for (const auto& [partition, events] : OwnEvents(seat, true)) {
        REQUIRE(events.IsSubsetOf(cluster_.at(0).ContextOf(partition).applied));
      }
      REQUIRE(seat.link.Fetch());
      for (const crdt::ObjectId& object : twin_.Objects()) {
        const uint64_t now = cluster_.now().wall_ms;
        REQUIRE(seat.till.Show(object.type, object.key, now) ==
                cluster_.Show(0, object.type, object.key));
      }
    }
  }

  Rng rng_;
  Cluster cluster_;
  uint64_t actors_ = 0;
  std::deque<Seat> seats_;
  Twin twin_;
  std::set<std::string> learnt_;  // keys of logs
  std::set<crdt::ObjectId> dropped_;
  std::vector<sim::SimDisk> backup_;
  bool restored_ = false;
};

TEST_CASE("Two ways: a mirror is what it was shown, and its own writes") {
  RunSeeds("Two ways*", 40, [](uint64_t seed) { TwoWay(seed).Run(); });
}

TEST_CASE(
    "Two ways: an edge shows an object whose time a write has cancelled") {
  ShardOptions options;
  options.expiry_grace = absl::Hours(1);
  Cluster cluster(2, 1, options);
  REQUIRE(cluster.Write(0, AddTo("k", {"old"})).ok());
  cluster.DeliverAll();
  cluster.Part(0, 1);
  crdt::Operation expire = Op(crdt::Type::kSet, crdt::Verb::kExpireIn, "k");
  expire.amount = 2'000;
  REQUIRE(cluster.Write(0, expire).ok());
  cluster.Advance(absl::Seconds(5));
  REQUIRE(cluster.Write(1, AddTo("k", {"new"})).ok());
  cluster.Meet(0, 1);
  REQUIRE(cluster.Settle().has_value());
  REQUIRE(cluster.Show(0, crdt::Type::kSet, "k") == "{new, old}");

  uint64_t actors = 0;
  Till till(actors);
  TillLink link(cluster, till);
  REQUIRE(till.mirror->Subscribe({"b", ""}).ok());
  link.Connect(0);
  REQUIRE(link.Fetch());
  // Edges do not download write times.
  KNOWN_DEFECT(till.Show(crdt::Type::kSet, "k", cluster.now().wall_ms) ==
               "{new, old}");
}

}  // namespace
}  // namespace dovetail::replica
