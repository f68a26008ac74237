// Builds the requests that are not operations on objects.
#ifndef DOVETAIL_SRC_CLIENT_DISPATCH_MAKE_LOOKUP_H_
#define DOVETAIL_SRC_CLIENT_DISPATCH_MAKE_LOOKUP_H_

#include <functional>
#include <memory>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/client/connection/session.h"
#include "src/client/dispatch/dispatcher.h"

namespace dovetail::internal {

// Statuses share what they hold by counting references. One failure may be
// that of many operations, so each caller gets a copy of its own: whatever it
// does with it then stays on its thread.
inline absl::Status Unshared(const absl::Status& status) {
  absl::Status out(status.code(), status.message());
  status.ForEachPayload([&out](absl::string_view type, const absl::Cord& data) {
    out.SetPayload(type, data);
  });
  return out;
}

// A lookup whose answer comes in one piece: `ask` sends it, `done` gets it.
template <class T>
Lookup MakeTimedLookup(
    std::function<void(Session&, absl::Duration timeout_max,
                       std::function<void(absl::StatusOr<T>)>)>
        ask,
    absl::AnyInvocable<void(absl::StatusOr<T>)> done, absl::Duration deadline) {
  auto shared = std::make_shared<absl::AnyInvocable<void(absl::StatusOr<T>)>>(
      std::move(done));
  Lookup lookup;
  lookup.deadline = deadline;
  lookup.ask = [shared, ask = std::move(ask)](Session& session,
                                              absl::Duration timeout_max,
                                              Lookup::Answered answered) {
    ask(session, timeout_max,
        [shared, answered = std::move(answered)](absl::StatusOr<T> answer) {
          if (!answered(answer.status())) (*shared)(std::move(answer));
        });
  };
  lookup.fail = [shared](const absl::Status& why) { (*shared)(Unshared(why)); };
  return lookup;
}

// The same for a request that has no timeout on the node.
template <class T>
Lookup MakeLookup(
    std::function<void(Session&, std::function<void(absl::StatusOr<T>)>)> ask,
    absl::AnyInvocable<void(absl::StatusOr<T>)> done, absl::Duration deadline) {
  return MakeTimedLookup<T>(
      [ask = std::move(ask)](Session& session, absl::Duration, auto then) {
        ask(session, std::move(then));
      },
      std::move(done), deadline);
}

Lookup ListLookup(
    replica::ListRequest request, const CallOptions& options,
    absl::AnyInvocable<void(absl::StatusOr<replica::ListReply>)> done,
    absl::Duration deadline);
Lookup IndexLookup(replica::IndexRequest request,
                   absl::AnyInvocable<void(
                       absl::StatusOr<std::vector<replica::IndexDefinition>>)>
                       done,
                   absl::Duration deadline);
Lookup FollowLookup(std::string ask,
                    absl::AnyInvocable<void(absl::StatusOr<std::string>)> done,
                    absl::Duration deadline, uint8_t watch = 0);

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_CLIENT_DISPATCH_MAKE_LOOKUP_H_
