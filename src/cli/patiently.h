// Retries for long commands, which should outlast the restart of a node, and
// slow down when a node is overloaded or limits their rate.
#ifndef DOVETAIL_SRC_CLI_PATIENTLY_H_
#define DOVETAIL_SRC_CLI_PATIENTLY_H_

#include <algorithm>

#include "absl/status/status.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "net/io/steady_now.h"
#include "replica/retry_after.h"
#include "src/client/operations/transient.h"

namespace dovetail::cli {

// The only error after which a write without an operation ID can be repeated.
inline bool IsRefusedForNow(const absl::Status& error) {
  return replica::RetryAfterOf(error).has_value();
}

// `answer`, or what `ask` answers later if that may help.
template <class Answer, class Ask>
Answer Patiently(
    Answer answer, const Ask& ask,
    bool (*may_repeat)(const absl::Status&) = internal::IsTransient) {
  constexpr absl::Duration kPauseMax = absl::Seconds(4);
  // Or a dead node would cost a full timeout for every retry.
  const absl::Duration last_retry = net::SteadyNow() + absl::Seconds(15);
  // The first retry is immediate: the answer may be an old one, of a batch in
  // which many have failed, and a pause for each of them would add up.
  if (may_repeat(answer.status())) answer = ask();
  for (absl::Duration pause = absl::Milliseconds(200);
       pause < kPauseMax && net::SteadyNow() < last_retry &&
       may_repeat(answer.status());
       pause *= 2) {
    absl::SleepFor(std::max(
        pause, replica::RetryAfterOf(answer.status()).value_or(pause)));
    answer = ask();
  }
  return answer;
}

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_PATIENTLY_H_
