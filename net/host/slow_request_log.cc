#include "net/host/slow_request_log.h"

#include <algorithm>
#include <cstddef>
#include <variant>

#include "absl/strings/str_cat.h"
#include "net/io/repeated_log.h"

namespace dovetail::net {
namespace {

constexpr absl::Duration kLongTurn = absl::Milliseconds(2);
constexpr size_t kLongTurnsKept = 4096;
constexpr int kSlowLinesPerSecond = 5;

std::string InMs(absl::Duration time) {
  return absl::StrCat(
      absl::ToInt64Milliseconds(std::max(time, absl::ZeroDuration())), " ms");
}

}  // namespace

void SlowRequestLog::OnTurnEnded(absl::Duration began, absl::Duration ended) {
  if (ended - began < kLongTurn) return;
  if (long_turns_.size() == kLongTurnsKept) long_turns_.pop_front();
  long_turns_.push_back({began, ended});
}

std::string SlowRequestLog::Awaited(const replica::ClientReply& reply) const {
  const replica::Receipt* receipt = nullptr;
  if (reply.body.ok()) {
    if (const auto* write = std::get_if<replica::WriteReply>(&*reply.body))
      receipt = &write->receipt;
    if (const auto* read = std::get_if<replica::ReadReply>(&*reply.body))
      receipt = &read->receipt;
  }
  if (receipt == nullptr || receipt->nodes.empty()) return "replicas";
  const replica::NodeId last = receipt->nodes.back();
  const bool synced = receipt->durability == replica::Durability::kFsync;
  if (last == self_) return synced ? "this node's fsync" : "earlier writes";
  const replica::NodeId coordinator = receipt->nodes.front();
  return absl::StrCat(
      "replica ", placement_.NameOf(last), synced ? " and fsyncs" : "",
      coordinator == self_ || coordinator == last ||
              std::ranges::count(receipt->nodes, self_) > 0
          ? ""
          : absl::StrCat(" or coordinator ", placement_.NameOf(coordinator)));
}

void SlowRequestLog::Add(const Ended& request,
                         const replica::ClientReply& reply,
                         std::vector<std::string>& notices) {
  const absl::Status& status = reply.body.status();
  std::string outcome;
  if (!status.ok())
    outcome = absl::StrCat("; it failed with ",
                           absl::StatusCodeToString(status.code()));
  // A timeout names the replicas that have not answered. A message with a key
  // has it in quotes, or behind its bucket and a slash.
  if (absl::IsDeadlineExceeded(status) &&
      status.message().find_first_of("/\"") == absl::string_view::npos)
    absl::StrAppend(&outcome, ": ", status.message());
  AddLine(NameOf(request.kind), request, Awaited(reply), outcome, notices);
}

void SlowRequestLog::AddCommands(const Ended& request,
                                 std::vector<std::string>& notices) {
  AddLine("Redis command", request, "the leaseholder and replicas", "",
          notices);
}

void SlowRequestLog::AddLine(absl::string_view what, const Ended& request,
                             absl::string_view awaited,
                             absl::string_view outcome,
                             std::vector<std::string>& notices) {
  const replica::RequestWatch::Wait& wait = request.wait;
  const absl::Duration now = wait.arrived + request.took;
  if (now - second_began_ >= absl::Seconds(1)) {
    second_began_ = now;
    lines_ = 0;
  }
  if (lines_ == kSlowLinesPerSecond) {
    ++omitted_;
    return;
  }
  ++lines_;
  absl::Duration disk = wait.for_disk;
  absl::Duration queue = wait.began - wait.arrived - wait.for_disk;
  // If a long turn has only just ended, the answer of a replica has waited for
  // it.
  for (const Turn& turn : long_turns_) {
    if (turn.began == wait.began) disk += turn.ended - turn.began;
    if (turn.began > wait.began && turn.ended <= now &&
        now - turn.ended < 2 * kLongTurn)
      queue += turn.ended - turn.began;
  }
  notices.push_back(absl::StrCat(
      "slow request: a ", what, " in bucket ", Shown(request.bucket), " took ",
      InMs(request.took), ": ", InMs(queue), " in the queue, ", InMs(disk),
      " reading and writing here, ", InMs(request.took - queue - disk),
      " waiting for ", awaited, outcome,
      omitted_ == 0
          ? ""
          : absl::StrCat(" (", omitted_, " more since the previous line)")));
  omitted_ = 0;
}

}  // namespace dovetail::net
