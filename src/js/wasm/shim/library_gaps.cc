// Definitions that the module needs in place of the threaded or missing ones of
// libc++, Abseil and KJ.
#ifdef __wasm__

#include <kj/debug.h>
#include <kj/mutex.h>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <string>

#include "absl/strings/internal/cordz_info.h"
#include "absl/strings/str_format.h"
#include "absl/time/clock.h"
#include "src/js/wasm/shim/pthread.h"
#include "src/js/wasm/shim/single_thread.h"

// std::to_chars calls this for large whole numbers. The linker puts it in place
// of libc++'s, which has the same results but 100 kB of tables.
extern "C" std::to_chars_result __wrap__ZNSt3__220__d2fixed_buffered_nEPcS0_dj(
    char* first, char* last, double value, uint32_t precision) {
  const std::string text = absl::StrFormat("%.*f", precision, value);
  if (std::ssize(text) > last - first)
    return {last, std::errc::value_too_large};
  return {std::ranges::copy(text, first).out, std::errc()};
}

// The module never exits.
extern "C" int __cxa_thread_atexit(void (*)(void*), void*, void*) { return 0; }

// --- Abseil ---

absl::Time absl::Now() {
  return absl::FromChrono(std::chrono::system_clock::now());
}

// No cord is ever sampled.
namespace absl {
ABSL_NAMESPACE_BEGIN
namespace cord_internal {

#ifdef ABSL_INTERNAL_CORDZ_ENABLED  // newer versions sample only on Linux
ABSL_CONST_INIT thread_local int64_t cordz_next_sample = 0;
bool cordz_should_profile_slow() { return false; }
void CordzInfo::TrackCord(InlineData&, MethodIdentifier) { std::abort(); }
#endif
void CordzInfo::Untrack() { std::abort(); }
void CordzInfo::MaybeTrackCordImpl(InlineData&, const InlineData&,
                                   MethodIdentifier) {
  std::abort();
}

}  // namespace cord_internal
ABSL_NAMESPACE_END
}  // namespace absl

// --- KJ. Nothing can catch what it would throw, so the module traps ---

namespace kj {

Exception::~Exception() noexcept = default;
String getStackTrace() { return {}; }
void ThrowOverflow::operator()() const { std::abort(); }

namespace _ {

Mutex::Mutex() = default;
Mutex::~Mutex() = default;
bool Mutex::lock(Exclusivity, Maybe<Duration>, LockSourceLocationArg) {
  return true;
}
void Mutex::unlock(Exclusivity, Waiter*) {}

Maybe<Exception> runCatchingExceptions(Runnable& runnable) {
  runnable.run();
  return nullptr;
}

LogSeverity Debug::minSeverity = LogSeverity::FATAL;
void Debug::logInternal(const char*, int, LogSeverity, const char*,
                        ArrayPtr<String>) {}

void Debug::Fault::init(const char* file, int line, Exception::Type,
                        const char* condition, const char* words,
                        ArrayPtr<String>) {
  std::fprintf(stderr, "%s:%d: %s %s\n", file, line,
               condition == nullptr ? "" : condition, words);
  std::abort();
}
void Debug::Fault::init(const char* file, int line, int, const char* condition,
                        const char* words, ArrayPtr<String> values) {
  init(file, line, Exception::Type::FAILED, condition, words, values);
}
Debug::Fault::~Fault() noexcept(false) = default;
void Debug::Fault::fatal() { std::abort(); }

}  // namespace _
}  // namespace kj

#endif  // __wasm__
