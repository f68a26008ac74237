// Random schedules of three nodes and some devices: lost calls and answers,
// cuts, power failures on both sides, restored images, clones, wrong guesses of
// the partitions. Each addition is a power of four of its own, so the sums show
// how often each one counts.
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tests/edge/till.h"
#include "tests/replica/random_operation.h"

namespace dovetail::replica {
namespace {

constexpr uint32_t kNodes = 3;
constexpr uint32_t kPartitions = 4;
constexpr size_t kCounters = 8;
constexpr size_t kAdditionsMax = 30 * kCounters;

class Schedule {
 public:
  explicit Schedule(uint64_t seed) : rng_(seed) { AddSeat(); }

  void Run() {
    for (int step = 0; step < 600; ++step) {
      Seat& seat = seats_[rng_.Below(seats_.size())];
      const uint32_t what = rng_.Below(100);
      if (what < 30) {
        Write(seat);
      } else if (what < 60) {
        Talk(seat, rng_.OneIn(10));
      } else if (what < 92) {
        Carry();
      } else if (what < 96) {
        HurtDevice(seat);
      } else {
        HurtCluster();
      }
    }
    Heal();
    Judge();
  }

 private:
  // Additions by their numbers: those on a disk, and those fsynced there.
  struct Additions {
    std::set<size_t> written;
    std::set<size_t> synced;
  };
  struct Call {
    std::vector<RequestId> requests;
    std::vector<absl::Status> results;
  };
  struct Seat {
    explicit Seat(uint64_t& actors) : till(actors) {}
    Till till;
    Additions has;
    std::unique_ptr<sim::Disk> image;
    Additions in_image;
    std::optional<uint32_t> gateway;
    std::map<uint64_t, Call> calls;
  };

  static std::string KeyOf(size_t addition) {
    return absl::StrCat("sum", addition % kCounters);
  }
  static size_t ShiftOf(size_t addition) { return addition / kCounters * 2; }

  Seat& AddSeat() {
    Seat& seat = seats_.emplace_back(actors_);
    seat.till.options.partitions_guess = 1u << rng_.Below(6);
    seat.till.upload.gateways = kNodes;
    seat.till.upload.call_operations_max = 1 + rng_.Below(8);
    seat.till.Restart();
    return seat;
  }

  void Write(Seat& seat) {
    if (additions_ == kAdditionsMax || rng_.OneIn(3)) {
      seat.till.Try(RandomOperation(rng_),
                    cluster_.now().wall_ms + rng_.Below(20'000) - 10'000);
      return;
    }
    const size_t number = additions_++;
    const bool fsync = rng_.OneIn(4);
    REQUIRE(seat.till
                .Write({Count(KeyOf(number), int64_t{1} << ShiftOf(number))},
                       kNowMs, fsync ? Durability::kFsync : Durability::kWal)
                .ok());
    seat.has.written.insert(number);
    if (fsync) seat.has.synced = seat.has.written;
  }

  void Talk(Seat& seat, bool drops) {
    const absl::Duration now = cluster_.now().steady;
    Uploader& uploader = *seat.till.uploader;
    if (!seat.gateway || drops || uploader.WantsOtherGateway(now)) {
      seat.gateway.reset();
      seat.calls.clear();
      if (!uploader.HasWork(now) || rng_.OneIn(2)) return;
      seat.gateway = rng_.Below(kNodes);
      REQUIRE(seat.till.Connect(kPartitions, now).ok());
    }
    for (auto it = seat.calls.begin(); it != seat.calls.end();) {
      auto& [requests, results] = it->second;
      while (results.size() < requests.size()) {
        const auto reply = cluster_.Take(requests[results.size()]);
        if (!reply) break;
        results.push_back(reply->body.status());
      }
      const bool arrives = results.size() == requests.size() && !rng_.OneIn(4);
      if (arrives) uploader.OnAnswer(it->first, results, now);
      it = arrives ? seat.calls.erase(it) : std::next(it);
    }
    REQUIRE(seat.till.counts().refused == 0);
    if (uploader.NextTurn(now) > now) return;
    const auto calls = uploader.Next(now);
    REQUIRE(calls.ok());
    for (const UploadCall& call : *calls) {
      for (const WriteRequest& write : call.writes) {
        seat.calls[call.id].requests.push_back(
            cluster_.Submit(*seat.gateway, write, call.options));
      }
    }
  }

  void Carry() {
    auto& network = cluster_.network();
    for (int left = 40; left > 0 && !network.empty(); --left) {
      const uint32_t index = rng_.Below(network.size());
      if (rng_.OneIn(10)) {
        network.erase(network.begin() + index);
      } else {
        cluster_.Deliver(index);
      }
    }
    cluster_.Advance(absl::Milliseconds(rng_.Below(100)));
  }

  void HurtDevice(Seat& seat) {
    const uint32_t what = rng_.Below(4);
    Seat& hurt = what == 0 && seats_.size() < 4 ? AddSeat() : seat;
    hurt.till.Stop();
    hurt.gateway.reset();
    if (&hurt != &seat) {
      hurt.till.disk = seat.till.disk->Copy();
      hurt.has = seat.has;
    } else if (what == 1) {
      seat.till.disk->CrashLosingDeltas(sim::kAllBatches);
      seat.has.written = seat.has.synced;
    } else if (what == 2 && seat.image != nullptr) {
      seat.till.disk = seat.image->Copy();
      seat.has = seat.in_image;
    } else {
      seat.image = seat.till.disk->Copy();
      seat.in_image = seat.has;
    }
    REQUIRE(hurt.till.Start().ok());
    hurt.has.synced = hurt.has.written;
  }

  void HurtCluster() {
    const uint32_t node = rng_.Below(kNodes);
    if (!rng_.OneIn(3)) return cluster_.Part(node, (node + 1) % kNodes);
    FailPower();
  }

  // Of all nodes at once.
  void FailPower() {
    cluster_.network().clear();
    for (uint32_t node = 0; node < kNodes; ++node) {
      cluster_.Crash(node, sim::kAllBatches);
    }
    for (uint32_t node = 0; node < kNodes; ++node) {
      REQUIRE(cluster_.Start(node).ok());
    }
    for (uint32_t node = 0; node < kNodes; ++node) {
      cluster_.Meet(node, (node + 1) % kNodes);
    }
    for (Seat& seat : seats_) seat.gateway.reset();
  }

  void Heal() {
    FailPower();
    for (Seat& seat : seats_) {
      for (int round = 0; seat.till.counts().writes() > 0; ++round) {
        REQUIRE_MESSAGE(round < 3000, seat.till.uploader->trouble().ToString());
        Talk(seat, false);
        cluster_.DeliverAll();
        cluster_.Advance(absl::Milliseconds(50));
      }
      REQUIRE(seat.till.counts() == PendingCounts());
    }
    FailPower();
    REQUIRE_MESSAGE(cluster_.Settle().has_value(), cluster_.Differences());
  }

  void Judge() {
    for (size_t number = 0; number < additions_; ++number) {
      crdt::ReadSpec spec;
      spec.object = {"b", KeyOf(number), crdt::Type::kCounter};
      const auto read = cluster_.Read(0, spec);
      REQUIRE(read.ok());
      const int64_t times = read->view.number >> ShiftOf(number) & 3;
      INFO("addition ", number);
      REQUIRE(times <= 1);
      for (const Seat& seat : seats_) {
        if (seat.has.written.contains(number)) REQUIRE(times == 1);
      }
    }
  }

  Rng rng_;
  Cluster cluster_{kNodes, kPartitions};
  uint64_t actors_ = 0;
  size_t additions_ = 0;
  std::deque<Seat> seats_;
};

TEST_CASE("Edge schedules: what a device has kept counts once in the cluster") {
  RunSeeds("Edge schedules*", 60, [](uint64_t seed) { Schedule(seed).Run(); });
}

}  // namespace
}  // namespace dovetail::replica
