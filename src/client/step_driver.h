// Sends the listings and reads that a query asks for.
#ifndef DOVETAIL_SRC_CLIENT_STEP_DRIVER_H_
#define DOVETAIL_SRC_CLIENT_STEP_DRIVER_H_

#include <atomic>
#include <cstddef>
#include <memory>
#include <mutex>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "replica/query/query_run.h"
#include "src/client/answers.h"
#include "src/client/whole_read.h"

namespace dovetail::internal {

// Answers the steps of a run such as replica::QueryRun. A submitter may call
// back at once, so whoever takes the last answer of a step goes on in a loop.
template <class Run>
class StepDriver : public std::enable_shared_from_this<StepDriver<Run>> {
 public:
  using Done = absl::AnyInvocable<void(Run)>;
  static void Start(Submitter& submitter, Run run, const CallOptions& options,
                    Done done) {
    std::make_shared<StepDriver>(submitter, std::move(run), options,
                                 std::move(done))
        ->Continue();
  }
  StepDriver(Submitter& submitter, Run run, const CallOptions& options,
             Done done)
      : submitter_(submitter),
        run_(std::move(run)),
        options_(options),
        done_(std::move(done)) {}

 private:
  void Continue() {
    do {
      replica::QueryStep step = run_.Next();
      if (step.empty()) return done_(std::move(run_));
      unanswered_ = 1 + (step.list ? 1 : 0) + step.reads.size();
      if (step.list) List(*std::move(step.list));
      for (ObjectId& object : step.reads) Read(std::move(object));
    } while (--unanswered_ == 0);
  }

  void List(replica::ListRequest request) {
    submitter_.lister().SubmitList(
        std::move(request), options_,
        [self = this->shared_from_this()](auto page) {
          self->run_.OnPage(std::move(page));
          if (--self->unanswered_ == 0) self->Continue();
        });
  }

  void Read(ObjectId object) {
    crdt::ReadSpec spec;
    spec.object = object;
    ReadWhole(submitter_, std::move(spec), options_,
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
  std::mutex mutex_;  // for the reads of one step
  std::atomic<size_t> unanswered_ = 0;
};

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_CLIENT_STEP_DRIVER_H_
