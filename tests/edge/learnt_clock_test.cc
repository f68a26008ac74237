// The time on a device, whatever its clock has done since the last contact.
#include "replica/edge/learnt_clock.h"

#include <doctest/doctest.h>

#include <cstdint>
#include <memory>
#include <optional>

#include "crdt/limits.h"
#include "tests/sim/disks/disk.h"

namespace dovetail::replica {
namespace {

constexpr int64_t kSecondMs = 1000;
constexpr int64_t kHourMs = 3600 * kSecondMs;
constexpr int64_t kDayMs = 24 * kHourMs;
constexpr int64_t kTenYearsMs = 3650 * kDayMs;
constexpr int64_t kContactMs = 1'700'000'000'000;

// All times count from the contact.
struct Clocked {
  Clocked() { Restart(); }
  void Restart() {
    clock.reset();
    storage.reset();
    storage = disk.Open().value();
    REQUIRE(clock.emplace(*storage).Open().ok());
  }
  void Hears(int64_t time, int64_t wall, absl::Duration took = {}) {
    REQUIRE(clock
                ->Learn(static_cast<uint64_t>(kContactMs + time), took,
                        static_cast<uint64_t>(kContactMs + wall))
                .ok());
  }
  int64_t At(int64_t wall) {
    return static_cast<int64_t>(
               clock->TimeAt(static_cast<uint64_t>(kContactMs + wall))) -
           kContactMs;
  }

  sim::MemoryDisk disk;
  std::unique_ptr<Storage> storage;
  std::optional<LearntClock> clock;
};

TEST_CASE("LearntClock: a clock that stays wrong is corrected, over restarts") {
  for (const int64_t off : {5 * kSecondMs, kHourMs, 29 * kDayMs, kTenYearsMs}) {
    for (const int64_t ahead : {off, -off}) {
      INFO("ahead by ", ahead);
      Clocked device;
      CHECK(device.At(ahead) == ahead);
      device.Hears(0, ahead);
      for (const int64_t later : {int64_t{0}, kHourMs, 400 * kDayMs}) {
        CHECK(device.At(ahead + later) == later);
        device.Restart();
        CHECK(device.At(ahead + later) == later);
      }
    }
  }
}

TEST_CASE("LearntClock: one that was far off and is put right counts again") {
  for (const int64_t ahead : {kTenYearsMs, -kTenYearsMs}) {
    Clocked device;
    device.Hears(0, ahead);
    CHECK(device.At(60 * kDayMs) == 60 * kDayMs);
  }
}

TEST_CASE("LearntClock: one that is set back goes on from the last contact") {
  for (const int64_t ahead : {int64_t{0}, kTenYearsMs, -kTenYearsMs}) {
    INFO("ahead by ", ahead);
    Clocked device;
    device.Hears(0, ahead);
    device.Restart();
    const int64_t boot = kSecondMs - kContactMs;
    CHECK(device.At(boot) == 0);
    CHECK(device.At(boot + kHourMs) == kHourMs);
    CHECK(device.At(2 * kDayMs) == 2 * kDayMs);  // it is put right
  }
  Clocked device;
  device.Hears(0, kTenYearsMs);
  CHECK(device.At(kTenYearsMs - kDayMs) == 0);
}

TEST_CASE("LearntClock: each contact replaces the one before") {
  Clocked device;
  device.Hears(kTenYearsMs, 0);
  device.Hears(kHourMs, kHourMs + 300);
  CHECK(device.At(kDayMs) == kDayMs);
  device.Hears(kDayMs, kDayMs + 5 * kSecondMs, absl::Milliseconds(200));
  CHECK(device.At(2 * kDayMs + 5 * kSecondMs) == 2 * kDayMs + 100);
}

TEST_CASE("LearntClock: a slow answer spoils nothing, nor does nonsense") {
  for (const int64_t ahead : {int64_t{0}, 5 * kSecondMs, kDayMs}) {
    Clocked device;
    device.Hears(0, ahead);
    device.Hears(kHourMs, kHourMs + ahead, absl::Seconds(40));
    for (const uint64_t said :
         {uint64_t{0}, crdt::kExpiresMsMax + 1, UINT64_MAX}) {
      CHECK(device.clock->Learn(said, {}, 1).ok());
    }
    CHECK(device.At(kDayMs + ahead) == kDayMs);
  }
}

TEST_CASE("LearntClock: on a full disk it learns all the same") {
  Clocked device;
  device.disk.disk().FailCommit(1, absl::ResourceExhaustedError("full"));
  CHECK(absl::IsResourceExhausted(
      device.clock->Learn(kContactMs, {}, kContactMs + kDayMs)));
  CHECK(device.At(kDayMs + kHourMs) == kHourMs);
}

}  // namespace
}  // namespace dovetail::replica
