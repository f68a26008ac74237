#include "net/rpc/read_window.h"

#include <doctest/doctest.h>

namespace dovetail::net {
namespace {

size_t BeginAll(ReadWindow& window, size_t wanted) {
  size_t begun = 0;
  for (; begun < wanted && window.HasRoom(); ++begun) window.Begin();
  return begun;
}

TEST_CASE("ReadWindow: what is expected to be small begins all at once") {
  ReadWindow window(3'000'000, 100);
  CHECK(BeginAll(window, 10'000) == 10'000);
}

TEST_CASE("ReadWindow: large ones begin as the reply has room") {
  ReadWindow window(3'000'000, 1'000'000);
  CHECK(BeginAll(window, 1000) == 3);
  CHECK(window.Keep(900'000));
  CHECK(BeginAll(window, 1000) == 0);
  CHECK(window.Keep(900'000));
  CHECK(window.Keep(900'000));
  CHECK(BeginAll(window, 1000) == 0);  // full
}

TEST_CASE("ReadWindow: it learns, and one read always begins") {
  ReadWindow window(3'000'000, 2'000'000);
  CHECK(BeginAll(window, 1000) == 1);
  CHECK(window.Keep(100));
  CHECK(BeginAll(window, 1000) == 2);  // one small answer proves little
  ReadWindow next(3'000'000, 50'000);
  CHECK(BeginAll(next, 1000) == 60);
  for (int i = 0; i < 59; ++i) CHECK(next.Keep(100));
  CHECK(BeginAll(next, 10'000) > 1000);
}

TEST_CASE("ReadWindow: what does not fit ends the reply, failures do not") {
  ReadWindow window(3'000'000, 1'000'000);
  CHECK(BeginAll(window, 1000) == 3);
  window.Leave();
  CHECK(BeginAll(window, 1000) == 1);
  CHECK(window.Keep(2'000'000));
  CHECK_FALSE(window.Keep(2'000'000));
  CHECK_FALSE(window.Keep(100));
  CHECK_FALSE(window.HasRoom());
}

TEST_CASE("ReadWindow: slow ones let others pass") {
  ReadWindow window(3'000'000, 1'000'000);
  CHECK(BeginAll(window, 1000) == 3);
  window.Overtake();
  CHECK(BeginAll(window, 1000) == 3);
  for (int i = 0; i < 3; ++i) CHECK(window.Keep(10));
  CHECK(BeginAll(window, 1000) > 3);
}

}  // namespace
}  // namespace dovetail::net
