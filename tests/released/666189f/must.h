// Assertions for the programs in this folder.
#ifndef DOVETAIL_TESTS_RELEASED_666189F_MUST_H_
#define DOVETAIL_TESTS_RELEASED_666189F_MUST_H_

#include <cstdlib>
#include <iostream>
#include <utility>

#include "absl/status/statusor.h"

#define MUST_BE_OK(result) MustBeOk((result), __LINE__)
#define MUST(condition) \
  MUST_BE_OK((condition) ? absl::OkStatus() : absl::InternalError(#condition))

inline void MustBeOk(const absl::Status& status, int line) {
  if (status.ok()) return;
  std::cerr << "line " << line << ": " << status << "\n";
  std::_Exit(1);
}

template <class T>
T MustBeOk(absl::StatusOr<T> result, int line) {
  MustBeOk(result.status(), line);
  return *std::move(result);
}

#endif  // DOVETAIL_TESTS_RELEASED_666189F_MUST_H_
