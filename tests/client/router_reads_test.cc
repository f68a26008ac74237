// Majority reads share calls, and a client still reads its own writes.
#include <doctest/doctest.h>

#include <cstdint>
#include <future>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "src/client/routing/movable_reads.h"
#include "tests/client/fake_cluster.h"
#include "tests/client/submitting.h"

namespace dovetail {
namespace {

using internal::MovableReads;
using internal::Pending;

Pending PendingOf(Operation operation, replica::Level read = {}) {
  Pending pending;
  pending.operation = std::move(operation);
  pending.options.read = read;
  return pending;
}

template <class Reply>
Result ReplyOf(uint32_t required, const std::vector<NodeId>& stand_ins = {}) {
  Reply reply;
  reply.receipt.required = required;
  reply.receipt.stand_ins = stand_ins;
  return {std::move(reply)};
}

TEST_CASE("Movable reads: a bucket's default level is learned from receipts") {
  MovableReads reads;
  const Pending read = PendingOf(ReadCounter("k"));
  CHECK_FALSE(reads.MayMove(read, {}));
  reads.OnResult(PendingOf(ReadCounter("k"), replica::Level::All()),
                 ReplyOf<replica::ReadReply>(3), 3, {});
  CHECK_FALSE(reads.MayMove(read, {}));
  reads.OnResult(read, ReplyOf<replica::ReadReply>(2), 3, {});
  CHECK(reads.MayMove(read, {}));
  CHECK_FALSE(
      reads.MayMove(PendingOf(ReadCounter("k"), replica::Level::One()), {}));
  CHECK_FALSE(reads.MayMove(PendingOf(AddOne("k")), {}));
  reads.OnResult(read, ReplyOf<replica::ReadReply>(2), 4, {});
  CHECK_FALSE(reads.MayMove(read, {}));
}

TEST_CASE("Movable reads: none moves after a write without a majority") {
  const Pending read = PendingOf(ReadCounter("k"), replica::Level::Quorum());
  const std::vector<std::pair<Result, bool>> cases = {
      {ReplyOf<replica::WriteReply>(2), true},
      {absl::InvalidArgumentError("no effect"), true},
      {ReplyOf<replica::WriteReply>(1), false},
      {ReplyOf<replica::WriteReply>(2, {NodeId{4}}), false},
      {net::MarkMaybe(absl::DeadlineExceededError("late")), false}};
  for (const auto& [result, moves] : cases) {
    MovableReads reads;
    reads.OnResult(PendingOf(AddOne("k")), result, 3, {});
    CHECK(reads.MayMove(read, {}) == moves);
    CHECK(reads.MayMove(read, MovableReads::kPause));
  }
}

// Submits them on the client's thread, so that they are placed together.
void RunTogether(Client& client, std::vector<Operation> operations,
                 const CallOptions& options) {
  std::promise<std::vector<std::future<Result>>> started;
  auto futures = started.get_future();
  client.Submit(ReadCounter("other"), {},
                [&, started = std::move(started)](const Result&) mutable {
                  std::vector<std::future<Result>> all;
                  all.reserve(operations.size());
                  for (Operation& operation : operations)
                    all.push_back(Start(client, std::move(operation), options));
                  started.set_value(std::move(all));
                });
  for (std::future<Result>& result : futures.get()) CHECK(result.get().ok());
}

TEST_CASE("Movable reads: they join the call to another owner") {
  FakeCluster cluster(RingOf({Member(1), Member(2), Member(3)}, 3));
  const std::unique_ptr<Client> db = Open({cluster.address(1)});
  for (const uint64_t id : {1U, 2U, 3U})
    AwaitRoute(*db, cluster, id, cluster.KeyOf(id));
  const std::string first = cluster.KeyOf(1, 1);
  const std::string second = cluster.KeyOf(2, 1);
  CallOptions options;
  options.read = replica::Level::Quorum();

  SUBCASE("of a write") {
    RunTogether(*db, {ReadCounter(first), AddOne(second)}, options);
    CHECK(cluster.Asked(2, first) == 1);
  }
  SUBCASE("of a read") {
    RunTogether(*db, {ReadCounter(first), ReadCounter(second)}, options);
    CHECK(cluster.Asked(1, second) == 1);
  }
  SUBCASE("not at R = 1") {
    options.read = replica::Level::One();
    RunTogether(*db, {ReadCounter(first), AddOne(second)}, options);
    CHECK(cluster.Asked(1, first) == 1);
  }
  SUBCASE("not around a write to their key") {
    RunTogether(
        *db,
        {AddOne(second), ReadCounter(first), AddOne(first), ReadCounter(first)},
        options);
    CHECK(cluster.Asked(1, first) == 3);
  }
}

}  // namespace
}  // namespace dovetail
