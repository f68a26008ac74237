// Runs a call that may block for long and cannot be cancelled, such as a DNS
// lookup or a read from a hung disk. Each call has its own thread, for which
// nothing waits: not other calls, and not the end of the loop or the process.
#ifndef DOVETAIL_NET_IO_BLOCKING_CALL_H_
#define DOVETAIL_NET_IO_BLOCKING_CALL_H_

#include <functional>
#include <memory>
#include <utility>

#include "absl/status/status.h"
#include "net/io/event_loop.h"

namespace dovetail::net {

// On the loop's thread. `work` must own all that it uses. `done` runs once, on
// the loop's thread and never inside the call; it is destroyed unrun if the
// loop is. It gets ResourceExhausted if no thread could be started.
void RunBlocking(EventLoop& loop, std::function<void()> work,
                 std::function<void(const absl::Status&)> done);

// The same for work that returns a Status or StatusOr, which `done` gets.
template <class Work, class Done>
void CallBlocking(EventLoop& loop, Work work, Done done) {
  using Result = decltype(work());
  const auto result = std::make_shared<Result>();
  RunBlocking(
      loop, [result, work = std::move(work)] { *result = work(); },
      [result, done = std::move(done)](const absl::Status& started) {
        done(started.ok() ? std::move(*result) : Result(started));
      });
}

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_IO_BLOCKING_CALL_H_
