// A shard serves what it can while the disk is busy with reads, compactions or
// an fsync.
#include <doctest/doctest.h>

#include <atomic>
#include <chrono>
#include <future>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "net/host/host.h"
#include "net/host/ordered_waits.h"
#include "replica/splitmix.h"
#include "tests/net/support.h"
#include "tests/wait.h"

namespace dovetail::net {
namespace {

// The first read of a row takes a while. Those of "stuck" keys, and fsyncs,
// wait until the test lets them go.
class SluggishStorage final : public replica::ForwardingStorage {
 public:
  using ForwardingStorage::ForwardingStorage;
  using Value = absl::StatusOr<std::optional<std::string>>;

  Value Get(replica::Family family, absl::string_view key) override {
    if (family == replica::Family::kRows && !IsCached(key)) {
      if (absl::StrContains(key, "stuck")) {
        ++stuck_reads;
        released.wait(false);
      }
      std::this_thread::sleep_for(std::chrono::microseconds(200));
      ++file_reads_;
      const std::lock_guard lock(mutex_);
      cached_.emplace(key);
    }
    return inner().Get(family, key);
  }
  absl::Status Sync() override {
    released.wait(false);
    return inner().Sync();
  }
  std::unique_ptr<Storage> View(replica::ReadMode mode) override {
    if (mode != replica::ReadMode::kCachedOnly) return Storage::View(mode);
    return std::make_unique<Cached>(*this);
  }
  uint64_t FileBytesReadByThread() const override { return file_reads_; }
  double WritePressure() const override { return pressure; }
  void Release() {
    released = true;
    released.notify_all();
  }

  std::atomic<bool> released = false;
  std::atomic<int> stuck_reads = 0;
  std::atomic<double> pressure = 0;

 private:
  struct Cached final : ForwardingStorage {
    explicit Cached(SluggishStorage& storage)
        : ForwardingStorage(storage), of(storage) {}
    Value Get(replica::Family family, absl::string_view key) override {
      return of.IsCached(key) ? of.Get(family, key)
                              : absl::UnavailableError("");
    }
    SluggishStorage& of;
  };
  bool IsCached(absl::string_view key) {
    const std::lock_guard lock(mutex_);
    return cached_.contains(std::string(key));
  }

  static inline thread_local uint64_t file_reads_ = 0;
  std::mutex mutex_;
  std::set<std::string> cached_;
};

class HostOnSlowDisk {
 public:
  HostOnSlowDisk() {
    host = Host::Start(
               {{}, {}, replica::Placement(1, 1), {}, {}, crdt::ActorId{7}},
               storage,
               [this](HostOutput output) {
                 const std::lock_guard lock(mutex_);
                 for (auto& reply : output.replies)
                   replies_.emplace(reply.id, std::move(reply));
               },
               [](const absl::Status& why) { FAIL_CHECK(why.ToString()); })
               .value();
    for (int i = 0; i < 8; ++i) Wait(Add({absl::StrCat("hot", i)}));
  }
  ~HostOnSlowDisk() {
    storage.Release();
    host.reset();
  }

  replica::RequestId Add(
      const std::vector<std::string>& keys,
      replica::Durability durability = replica::Durability::kWal) {
    replica::WriteRequest write;
    for (const std::string& key : keys) {
      write.operations.emplace_back().object = {"b", key, crdt::Type::kCounter};
      write.operations.back().amount = 1;
    }
    replica::ClientRequest request{{}, {}, write};
    request.options.durability = durability;
    return Submit(request);
  }
  replica::RequestId Read(const std::string& key) {
    replica::ReadRequest read;
    read.spec.object = {"b", key, crdt::Type::kCounter};
    return Submit({{}, {}, read});
  }
  bool IsAnswered(replica::RequestId id) {
    const std::lock_guard lock(mutex_);
    return replies_.contains(id);
  }
  // Returns the value of a read.
  int64_t Wait(replica::RequestId id) {
    Await([&] { return IsAnswered(id); });
    const std::lock_guard lock(mutex_);
    const auto* read =
        std::get_if<replica::ReadReply>(&replies_.at(id).body.value());
    return read == nullptr ? 0 : read->result.view.number;
  }

  sim::SimDisk disk;
  LockedStorage locked{disk};
  SluggishStorage storage{locked};
  std::unique_ptr<Host> host;

 private:
  replica::RequestId Submit(replica::ClientRequest request) {
    request.id = replica::RequestId{++last_id_};
    request.options.timeout = absl::Minutes(1);
    REQUIRE(host->Submit({request}).empty());
    return request.id;
  }

  uint64_t last_id_ = 0;
  std::mutex mutex_;
  std::map<replica::RequestId, replica::ClientReply> replies_;
};

TEST_CASE("Slow disk: reads overlap, and hold up only their own keys") {
  HostOnSlowDisk it;
  const auto write = it.Add({"stuck", "hot0"});
  const auto behind = it.Read("hot0");
  for (int i = 0; i < 9; ++i) it.Read(absl::StrCat("stuck", i));
  Await([&] { return it.storage.stuck_reads == 10; });
  it.Wait(it.Add({"hot1"}));
  CHECK(it.Wait(it.Read("hot1")) == 2);
  CHECK(it.Wait(it.Read("cold")) == 0);
  CHECK_FALSE(it.IsAnswered(write));
  it.storage.Release();
  SUBCASE("it goes on") {}
  SUBCASE("it stops") { CHECK(it.host->Stop().ok()); }
  CHECK(it.Wait(behind) == 2);
}

TEST_CASE("Slow disk: an fsync holds up only the write that asked for it") {
  HostOnSlowDisk it;
  const auto synced = it.Add({"hot0"}, replica::Durability::kFsync);
  it.Wait(it.Add({"hot1"}));
  CHECK(it.Wait(it.Read("hot1")) == 2);
  CHECK_FALSE(it.IsAnswered(synced));
  it.storage.Release();
  SUBCASE("it goes on") {}
  SUBCASE("it stops") { CHECK(it.host->Stop().ok()); }
  it.Wait(synced);
}

TEST_CASE("Slow disk: backpressure delays writes, and reads pass them") {
  HostOnSlowDisk it;
  it.storage.pressure = 1;
  int64_t writes = 1;
  Await([&] {  // on a busy machine the delay may run out first
    const auto write = it.Add({"hot0"});
    const auto behind = it.Read("hot0");
    CHECK(it.Wait(it.Read("hot1")) == 1);
    const bool passed = !it.IsAnswered(write);
    CHECK(it.Wait(behind) == ++writes);
    return passed;
  });
}

TEST_CASE("Ordered waits: each item leaves once, in order for each key") {
  replica::SplitMix random(1);
  OrderedWaits<size_t> waits;
  std::vector<OrderKeys> keys;
  std::vector<uint64_t> events;
  std::map<size_t, size_t> next_of_key;
  size_t released = 0;
  const auto release = [&](size_t item) {
    for (const size_t key : keys[item])
      REQUIRE(std::exchange(next_of_key[key], item + 1) <= item);
    ++released;
  };
  while (keys.size() < 2'000 || !events.empty()) {
    if (keys.size() < 2'000 && random.Below(2) == 0) {
      keys.push_back({random.Below(20), 20 + random.Below(20)});
      events.push_back(waits.Add(keys.size() - 1, keys.back(), 1));
    } else if (!waits.empty() && random.Below(50) == 0) {
      waits.ReleaseOldest(release);
    } else if (!events.empty()) {
      std::swap(events[random.Below(events.size())], events.back());
      waits.Signal(events.back(), release);
      events.pop_back();
    }
  }
  CHECK(released == 2'000);
  CHECK(waits.empty());
}

}  // namespace
}  // namespace dovetail::net
