// How handles submit their operations, and answer in the way of their mode.
#ifndef DOVETAIL_SRC_CLIENT_OPERATIONS_HANDLE_CALLS_H_
#define DOVETAIL_SRC_CLIENT_OPERATIONS_HANDLE_CALLS_H_

#include <concepts>
#include <future>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/client/connection/awaited.h"
#include "src/client/handles.h"
#include "src/client/operations/answers.h"

namespace dovetail::internal {

// `start` gets a callback for its Result, which `convert` turns into what the
// verb promises.
template <Reads M, class T, class Start, class Convert>
typename M::template Answer<T> Answer(const Place& place, Start start,
                                      Convert convert) {
  if constexpr (std::same_as<M, Blocking>) {
    place.submitter->CheckMayBlock();
    Awaited<Result> answer;
    start([&](Result it) { answer.Set(std::move(it)); });
    return convert(answer.Take());
  } else {
    std::promise<absl::StatusOr<T>> promise;
    auto future = promise.get_future();
    start([promise = std::move(promise),
           convert = std::move(convert)](Result result) mutable {
      promise.set_value(convert(std::move(result)));
    });
    return future;
  }
}

// The same where `start` gets a callback for the answer itself. For any mode,
// like Fetch below.
template <Mode M, class T, class Start>
typename M::template Answer<T> Await(const Place& place, Start start) {
  if constexpr (Reads<M>) {
    if constexpr (std::same_as<M, Blocking>) place.submitter->CheckMayBlock();
    std::promise<absl::StatusOr<T>> promise;
    auto future = promise.get_future();
    start([promise = std::move(promise)](absl::StatusOr<T> answer) mutable {
      promise.set_value(std::move(answer));
    });
    if constexpr (std::same_as<M, Blocking>) {
      return future.get();
    } else {
      return future;
    }
  }
}

template <Reads M, class T, class Convert>
typename M::template Answer<T> Run(const Place& place, Operation operation,
                                   const CallOptions& options,
                                   Convert convert) {
  const auto start = [&](absl::AnyInvocable<void(Result)> done) {
    place.submitter->Submit(std::move(operation), options, std::move(done));
  };
  return Answer<M, T>(place, start, std::move(convert));
}

inline Mutation NewMutation(const Place& place, crdt::Verb verb) {
  Mutation out;
  out.object = place.object;
  out.fields = place.fields;
  out.verb = verb;
  return out;
}

inline replica::WriteRequest NewWrite(Mutation mutation,
                                      const WriteOptions& options) {
  replica::WriteRequest request;
  request.operations.push_back(std::move(mutation));
  AppendExpiries(options.ttl, request.operations);
  return request;
}

template <Mode M>
typename M::template Answer<Written> Mutate(
    const Place& place, Mutation mutation,
    const typename M::MutationOptions& options) {
  mutation.observed = options.token;
  if constexpr (std::same_as<M, Batched>) {
    place.batch->Add(std::move(mutation));
  } else {
    return Run<M, Written>(place, NewWrite(std::move(mutation), options),
                           AsCallOptions(options), &ToWritten);
  }
}

// For a mutation that cannot be made.
template <Mode M>
typename M::template Answer<Written> Refuse(const Place& place,
                                            const absl::Status& why) {
  if constexpr (std::same_as<M, Batched>) {
    place.batch->Fail(why);
  } else {
    return Answer<M, Written>(
        place, [&why](auto done) { done(why); }, &ToWritten);
  }
}

inline replica::ReadRequest NewRead(const Place& place,
                                    const ReadOptions& options) {
  replica::ReadRequest out;
  out.spec.object = place.object;
  out.spec.fields = place.fields;
  out.spec.want_token = options.want_token;
  return out;
}

// For any mode: clang 14 instantiates the reads of a batch's handles with their
// class, though their constraint lets nobody call them.
template <Mode M, class T, class Convert>
typename M::template Answer<Reading<T>> Fetch(const Place& place,
                                              replica::ReadRequest request,
                                              const ReadOptions& options,
                                              Convert convert) {
  if constexpr (Reads<M>) {
    return Run<M, Reading<T>>(place, std::move(request), AsCallOptions(options),
                              std::move(convert));
  }
}
template <Mode M, class T>
typename M::template Answer<Reading<T>> Fetch(
    const Place& place, replica::ReadRequest request,
    const ReadOptions& options, absl::StatusOr<Reading<T>> (*convert)(Result)) {
  return Fetch<M, T, decltype(convert)>(place, std::move(request), options,
                                        convert);
}

template <class T, class U>
Reading<T> WithValue(Reading<U> read, T value) {
  return {std::move(value), read.present,          read.more,
          read.expires,     std::move(read.token), std::move(read.receipt),
          read.consistent};
}

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_CLIENT_OPERATIONS_HANDLE_CALLS_H_
