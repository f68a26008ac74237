#include "src/server/system/cores.h"

#include <doctest/doctest.h>
#include <sched.h>
#include <sys/resource.h>

#include <algorithm>
#include <thread>

namespace dovetail::server {
namespace {

TEST_CASE("Cores: a quota is rounded up, and none is no limit") {
  CHECK(CoresOfQuota("400000 100000\n").value_or(0) == 4);
  CHECK(CoresOfQuota("150000 100000\n").value_or(0) == 2);
  CHECK(CoresOfQuota("1000 100000\n").value_or(0) == 1);
  for (const char* text : {"max 100000\n", "", "5", "5 0", "-1 100000"}) {
    CHECK_FALSE(CoresOfQuota(text).has_value());
  }
}

TEST_CASE("Cores: only those count that the process may run on") {
  std::jthread([] {
    cpu_set_t one;
    CPU_ZERO(&one);
    CPU_SET(static_cast<size_t>(::sched_getcpu()), &one);
    CHECK(::sched_setaffinity(0, sizeof one, &one) == 0);
    CHECK(CoresOfMachine() == 1);
  }).join();
}

TEST_CASE("Cores: shards follow them, within bounds") {
  CHECK(ShardsDefault(0) == 2);
  CHECK(ShardsDefault(4) == 2);
  CHECK(ShardsDefault(12) == 6);
  CHECK(ShardsDefault(192) == 8);
  CHECK(IoThreadsDefault(4) == 0);
  CHECK(IoThreadsDefault(8) == 2);
  CHECK(IoThreadsDefault(192) == 8);
}

TEST_CASE("Cores: a thread gives way, once and alone") {
  const int before = ::getpriority(PRIO_PROCESS, 0);
  std::jthread([before] {
    CHECK(LetThisThreadGiveWay());
    CHECK(LetThisThreadGiveWay());
    CHECK(::getpriority(PRIO_PROCESS, 0) == std::min(before + 5, 19));
  }).join();
  CHECK(::getpriority(PRIO_PROCESS, 0) == before);
}

}  // namespace
}  // namespace dovetail::server
