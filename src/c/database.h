// What stands behind a dovetail_db and a dovetail_watch. A method that takes a
// call either arranges for it to complete or returns an error. None blocks.
#ifndef DOVETAIL_SRC_C_DATABASE_H_
#define DOVETAIL_SRC_C_DATABASE_H_

#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "replica/protocol/subscription.h"
#include "src/c/call.h"
#include "src/client/handles.h"

namespace dovetail::c_interface {

class Watch : public Resource {
 public:
  absl::Status Next(const CallPtr& call) {
    const std::lock_guard lock(mutex_);
    if (closed()) return ClosedError();
    if (last_ != nullptr && last_->abandoned())
      return absl::FailedPreconditionError(
          "a call for this watch was abandoned, so it could miss changes; open "
          "the watch again");
    if (next_ != nullptr)
      return absl::FailedPreconditionError(
          "another call is already waiting for this watch");
    last_ = next_ = call;
    absl::Status status = OnNext();
    if (!status.ok()) next_ = nullptr;
    return status;
  }

  // The reply has the text; empty: none.
  virtual absl::Status Trouble(const CallPtr& call) = 0;

 protected:
  static Outcome TroubleOutcome(const absl::Status& trouble) {
    View text;
    text.present = !trouble.ok();
    text.values.emplace_back(trouble.message());
    return OutcomeOf(std::move(text));
  }

  // Both require `mutex_`.
  virtual absl::Status OnNext() = 0;
  void Deliver(Outcome outcome) {
    if (next_ != nullptr)
      std::exchange(next_, nullptr)->Complete(std::move(outcome));
  }

  CallPtr next_;

 private:
  CallPtr last_;  // also after it has completed
};

class Database : public Resource,
                 public internal::Submitter,
                 public internal::Lister {
 public:
  void CheckMayBlock() const final {}
  Lister& lister() final { return *this; }

  virtual absl::Status OpenLive(const std::string& bucket,
                                const DocumentQuery& query,
                                const ReadOptions& options,
                                const CallPtr& call) = 0;
  virtual absl::Status OpenWatch(const replica::Subscription& keys,
                                 const std::string& cursor,
                                 const CallPtr& call) = 0;
  virtual absl::Status OpenSession(const std::string& saved,
                                   absl::Duration timeout,
                                   const CallPtr& call) = 0;
  virtual absl::Status SaveSession(const CallPtr& call) = 0;
  virtual absl::Status OpenExactlyOnce(const CallPtr& call) = 0;
  virtual absl::Status Resolve(absl::Duration timeout, const CallPtr& call) = 0;
};

}  // namespace dovetail::c_interface

struct dovetail_db
    : dovetail::c_interface::OpaqueHandle<dovetail::c_interface::Database> {};
struct dovetail_watch
    : dovetail::c_interface::OpaqueHandle<dovetail::c_interface::Watch> {};

namespace dovetail::c_interface {

inline Outcome OutcomeOf(std::shared_ptr<Database> db) {
  Outcome outcome;
  outcome.db = {new dovetail_db{{std::move(db)}}, dovetail_db_free};
  return outcome;
}

inline Outcome OutcomeOf(std::shared_ptr<Watch> watch) {
  Outcome outcome;
  outcome.watch = {new dovetail_watch{{std::move(watch)}}, dovetail_watch_free};
  return outcome;
}

}  // namespace dovetail::c_interface

#endif  // DOVETAIL_SRC_C_DATABASE_H_
