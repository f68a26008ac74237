// Differences from Redis that a program may never notice, because it gets no
// error or its library swallows the error. They are counted and logged.
#ifndef DOVETAIL_SRC_REDIS_STATE_WARNINGS_H_
#define DOVETAIL_SRC_REDIS_STATE_WARNINGS_H_

#include <array>
#include <cstdint>
#include <functional>
#include <optional>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"

namespace dovetail::redis {

enum class Warning : uint8_t {
  kNotAtomic,
  kStoredInSteps,
  kOverLimit,
  kUnsupported,
  kFlushDisabled,
};

// Nullopt for an error that Redis has too, and for a temporary one.
std::optional<Warning> WarningOf(const absl::Status& error);

class Warnings {
 public:
  explicit Warnings(std::function<void(absl::string_view)> log)
      : log_(std::move(log)) {}

  // Logs each kind at most once in ten minutes.
  void Add(Warning warning, absl::string_view client, absl::Duration now);
  void ForEachCount(
      absl::FunctionRef<void(const char* kind, uint64_t)> visit) const;

 private:
  struct Seen {
    uint64_t count = 0;
    absl::Duration logged = -absl::InfiniteDuration();
  };
  const std::function<void(absl::string_view)> log_;
  std::array<Seen, 5> seen_;
};

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_STATE_WARNINGS_H_
