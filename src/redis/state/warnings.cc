#include "src/redis/state/warnings.h"

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "src/redis/resp/resp.h"

namespace dovetail::redis {
namespace {

constexpr absl::Duration kWarningInterval = absl::Minutes(10);

// In the order of Warning.
constexpr struct {
  const char* kind;
  const char* text;
} kWarningRows[] = {
    {"not_atomic",
     "ran a transaction or a multi-key write across partitions, where it is "
     "not atomic; give its keys the same {tag}"},
    {"stored_in_steps",
     "stored the result of a set operation in several steps, which is not "
     "atomic; use smaller sets"},
    {"over_limit",
     "exceeded a size or time limit, so old values remain, and its library may "
     "hide the error; use smaller values or batches (redis.md, Size limits)"},
    {"unsupported",
     "used an unsupported command, script function or combination of keys, and "
     "its library may hide the error; see redis.md, Differences from Redis"},
    {"flush_disabled",
     "was refused FLUSHDB or FLUSHALL, so old values remain, and its library "
     "may hide the error; set redis_flush = true"},
};

}  // namespace

std::optional<Warning> WarningOf(const absl::Status& error) {
  if (absl::IsInvalidArgument(error) ||
      absl::StartsWith(error.message(), "CROSSSLOT"))
    return Warning::kUnsupported;
  if (absl::IsResourceExhausted(error) && ErrorOf(error).starts_with("-ERR"))
    return Warning::kOverLimit;
  return std::nullopt;
}

void Warnings::Add(Warning warning, absl::string_view client,
                   absl::Duration now) {
  static_assert(std::size(kWarningRows) == std::tuple_size_v<decltype(seen_)>);
  const auto index = static_cast<size_t>(warning);
  Seen& seen = seen_.at(index);
  ++seen.count;
  if (now < seen.logged + kWarningInterval || !log_) return;
  seen.logged = now;
  log_(absl::StrCat("the Redis client at ", client, " ",
                    kWarningRows[index].text, " (", seen.count, " so far)"));
}

void Warnings::ForEachCount(
    absl::FunctionRef<void(const char* kind, uint64_t)> visit) const {
  for (size_t i = 0; i < seen_.size(); ++i)
    visit(kWarningRows[i].kind, seen_[i].count);
}

}  // namespace dovetail::redis
