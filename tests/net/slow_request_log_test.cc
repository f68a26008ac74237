#include "net/host/slow_request_log.h"

#include <string>
#include <vector>

#include "doctest/doctest.h"

namespace dovetail::net {
namespace {

struct SlowWrite {
  // Times are in milliseconds since it arrived. Node 0 is the one that logs.
  std::string Line(int began, int for_disk, int took,
                   const replica::ClientReply& reply) {
    const SlowRequestLog::Ended ended{
        absl::Milliseconds(took),
        {},
        replica::RequestKind::kWrite,
        {{}, absl::Milliseconds(began), absl::Milliseconds(for_disk)},
        "shop"};
    std::vector<std::string> lines;
    if (log.IsSlow(ended)) log.Add(ended, reply, lines);
    return lines.empty() ? "" : lines.front();
  }
  static replica::ClientReply AckedBy(const std::vector<uint64_t>& nodes) {
    replica::WriteReply reply;
    for (const uint64_t node : nodes)
      reply.receipt.nodes.push_back(replica::NodeId{node});
    return {{},
            std::variant<replica::WriteReply, replica::ReadReply,
                         replica::ListReply>(reply)};
  }

  SlowRequestLog log{absl::Milliseconds(500), replica::NodeId{0},
                     replica::Placement(3, 1)};
};

TEST_CASE_FIXTURE(SlowWrite, "Slow requests: a line says where the time went") {
  const std::string head = "slow request: a write in bucket shop took 700 ms: ";
  CHECK(Line(1, 0, 499, AckedBy({0, 2})).empty());
  CHECK(Line(1, 0, 700, AckedBy({0, 2})) ==
        head +
            "1 ms in the queue, 0 ms reading and writing here, 699 ms waiting "
            "for replica 2");
  CHECK(Line(690, 0, 700, AckedBy({0, 1})) ==
        head +
            "690 ms in the queue, 0 ms reading and writing here, 10 ms waiting "
            "for replica 1");
  log.OnTurnEnded(absl::Milliseconds(300), absl::Milliseconds(690));
  CHECK(Line(300, 290, 700, AckedBy({0, 1})) ==
        head +
            "10 ms in the queue, 680 ms reading and writing here, 10 ms "
            "waiting for replica 1");
  // The replica has answered at once, but this shard was busy.
  CHECK(Line(1, 0, 691, AckedBy({0, 1})).find("391 ms in the queue") !=
        std::string::npos);
}

TEST_CASE_FIXTURE(SlowWrite,
                  "Slow requests: lines are limited, and quote no key") {
  const replica::ClientReply refused{
      {}, absl::InvalidArgumentError("the key secret is bad")};
  CHECK(
      Line(0, 0, 600, refused).ends_with("; it failed with INVALID_ARGUMENT"));
  CHECK(Line(0, 0, 600, {{}, absl::DeadlineExceededError("shop/secret:rwset")})
            .ends_with("DEADLINE_EXCEEDED"));
  CHECK(Line(0, 0, 600, {{}, absl::DeadlineExceededError("no answer from c")})
            .ends_with("no answer from c"));
  int lines = 3;
  for (int i = 0; i < 99; ++i)
    lines += Line(0, 0, 600, refused).empty() ? 0 : 1;
  CHECK(lines == 5);
  CHECK(
      Line(0, 0, 1600, refused).ends_with("(97 more since the previous line)"));
}

}  // namespace
}  // namespace dovetail::net
