// Sends the listings and reads that a query asks for.
#ifndef DOVETAIL_SRC_CLIENT_OPERATIONS_STEP_DRIVER_H_
#define DOVETAIL_SRC_CLIENT_OPERATIONS_STEP_DRIVER_H_

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <memory>
#include <mutex>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "replica/query/query_run.h"
#include "src/client/connection/steady_clock.h"
#include "src/client/operations/answers.h"
#include "src/client/operations/whole_read.h"

namespace dovetail::internal {

// Answers the steps of a run such as replica::QueryRun. A submitter may call
// back at once, so whoever takes the last answer of a step goes on in a loop.
template <class Run>
class StepDriver : public std::enable_shared_from_this<StepDriver<Run>> {
 public:
  using Done = absl::AnyInvocable<void(Run)>;
  // No request waits beyond `deadline`, which is a steady time.
  static void Start(Submitter& submitter, Run run, const CallOptions& options,
                    Done done,
                    absl::Duration deadline = absl::InfiniteDuration()) {
    std::make_shared<StepDriver>(submitter, std::move(run), options,
                                 std::move(done), deadline)
        ->Continue();
  }
  StepDriver(Submitter& submitter, Run run, const CallOptions& options,
             Done done, absl::Duration deadline)
      : submitter_(submitter),
        run_(std::move(run)),
        options_(options),
        done_(std::move(done)),
        deadline_(deadline) {}

 private:
  void Continue() {
    do {
      replica::QueryStep step = run_.Next();
      if (step.empty()) return done_(std::move(run_));
      unanswered_ = 1 + (step.list ? 1 : 0) + step.reads.size();
      const CallOptions options = OptionsOfStep();
      if (step.list) List(*std::move(step.list), options);
      for (ObjectId& object : step.reads) {
        crdt::ReadSpec spec;
        spec.object = std::move(object);
        spec.want_token = step.want_tokens;
        Read(std::move(spec), options);
      }
    } while (--unanswered_ == 0);
  }

  CallOptions OptionsOfStep() const {
    constexpr absl::Duration kUsualTimeout = absl::Seconds(5);
    CallOptions options = options_;
    const absl::Duration left =
        absl::Ceil(deadline_ - SteadyNow(), absl::Milliseconds(1));
    if (left < (options.timeout == absl::ZeroDuration() ? kUsualTimeout
                                                        : options.timeout))
      options.timeout = std::max(left, absl::Milliseconds(1));
    return options;
  }

  void List(replica::ListRequest request, const CallOptions& options) {
    submitter_.lister().SubmitList(
        std::move(request), options,
        [self = this->shared_from_this()](auto page) {
          self->run_.OnPage(std::move(page));
          if (--self->unanswered_ == 0) self->Continue();
        });
  }

  void Read(crdt::ReadSpec spec, const CallOptions& options) {
    ObjectId object = spec.object;
    ReadWhole(submitter_, std::move(spec), options,
              [self = this->shared_from_this(),
               object = std::move(object)](Result result) {
                {
                  const std::lock_guard lock(self->mutex_);
                  self->run_.OnRead(object, ToReadReply(std::move(result)));
                }
                if (--self->unanswered_ == 0) self->Continue();
              });
  }

  Submitter& submitter_;
  Run run_;
  const CallOptions options_;
  Done done_;
  const absl::Duration deadline_;
  std::mutex mutex_;  // for the reads of one step
  std::atomic<size_t> unanswered_ = 0;
};

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_CLIENT_OPERATIONS_STEP_DRIVER_H_
