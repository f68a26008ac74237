// When the tasks of a client run, with the clock in the test's hand.
#include "src/redis/loop_share.h"

#include <doctest/doctest.h>

#include <functional>
#include <memory>
#include <string>
#include <utility>

namespace dovetail::redis {
namespace {

struct Loop {
  void Run(char name, absl::Duration takes) {
    share->Run([this, name, takes] {
      ran += name;
      now += takes;
    });
  }
  void EndRest() { std::exchange(after_rest, nullptr)(); }

  absl::Duration now;
  absl::Duration rest = absl::InfiniteDuration();
  std::function<void()> after_rest;
  std::string ran;
  std::shared_ptr<LoopShare> share = std::make_shared<LoopShare>(
      LoopShare::Ways{[this](absl::Duration pause, std::function<void()> task) {
                        rest = pause;
                        after_rest = std::move(task);
                      },
                      [this] { return now; }});
};

TEST_CASE("LoopShare: cheap tasks give way after a slice, and lose no time") {
  Loop loop;
  for (const char name : std::string("abcde"))
    loop.Run(name, LoopShare::kSlice / 2);
  CHECK(loop.ran == "ab");
  CHECK(loop.rest == absl::ZeroDuration());
  loop.EndRest();
  loop.Run('f', {});
  CHECK(loop.ran == "abcd");
  loop.EndRest();
  CHECK(loop.ran == "abcdef");
}

TEST_CASE("LoopShare: a client rests for what it has overrun, up to a limit") {
  Loop loop;
  loop.Run('a', 4 * LoopShare::kSlice);
  loop.Run('b', absl::Hours(1));
  CHECK(loop.rest == 3 * LoopShare::kSlice);
  loop.EndRest();
  CHECK(loop.rest == LoopShare::kRestMax);
}

TEST_CASE("LoopShare: only the time of its tasks counts") {
  Loop loop;
  loop.Run('a', LoopShare::kSlice / 2);
  loop.now += absl::Hours(1);
  loop.share->Run([&] {
    CHECK_FALSE(loop.share->IsSpent());
    loop.now += LoopShare::kSlice / 2;
    CHECK(loop.share->IsSpent());
    loop.share.reset();  // as when its last connection ends
  });
  CHECK(loop.rest == absl::ZeroDuration());
  loop.EndRest();
}

}  // namespace
}  // namespace dovetail::redis
