// Retries for long commands, which should outlast the restart of a node.
#ifndef DOVETAIL_SRC_CLI_PATIENTLY_H_
#define DOVETAIL_SRC_CLI_PATIENTLY_H_

#include "absl/status/status.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "net/io/steady_now.h"

namespace dovetail::cli {

// `answer`, or what `ask` answers later if that may help.
template <class Answer, class Ask>
Answer Patiently(Answer answer, const Ask& ask) {
  constexpr absl::Duration kPauseMax = absl::Seconds(4);
  // Or a dead node would cost a full timeout for every retry.
  const absl::Duration last_retry = net::SteadyNow() + absl::Seconds(15);
  for (absl::Duration pause = absl::Milliseconds(200);
       pause < kPauseMax && net::SteadyNow() < last_retry &&
       (absl::IsUnavailable(answer.status()) ||
        absl::IsDeadlineExceeded(answer.status()));
       pause *= 2) {
    absl::SleepFor(pause);
    answer = ask();
  }
  return answer;
}

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_PATIENTLY_H_
