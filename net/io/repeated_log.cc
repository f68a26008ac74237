#include "net/io/repeated_log.h"

#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "crdt/text.h"

namespace dovetail::net {
namespace {

constexpr absl::Duration kRepeatPeriod = absl::Seconds(1);
// Longer than any name, address or reason of ours is.
constexpr size_t kShownBytesMax = 256;

}  // namespace

std::string Shown(absl::string_view text) {
  const absl::string_view start = text.substr(0, kShownBytesMax);
  return absl::StrCat(crdt::Word(start),
                      start.size() < text.size() ? "..." : "");
}

struct RepeatedLog::State : std::enable_shared_from_this<RepeatedLog::State> {
  State(EventLoop& event_loop, Log to, size_t at_once)
      : loop(event_loop), log(std::move(to)), lines_at_once(at_once) {}

  // What was said of one reason in the second that runs.
  struct Second {
    size_t said = 0;
    size_t held_back = 0;
    std::string last;
  };

  void StartSecond(const std::string& reason) {
    loop.After(kRepeatPeriod, [weak = weak_from_this(), reason] {
      if (const auto self = weak.lock()) self->EndSecond(reason);
    });
  }

  void EndSecond(const std::string& reason) {
    const auto it = seconds.find(reason);
    const Second over = std::exchange(it->second, Second());
    if (over.held_back == 0) {
      seconds.erase(it);
      return;
    }
    it->second.said = 1;
    StartSecond(reason);
    log(over.held_back == 1
            ? over.last
            : absl::StrCat(over.last, " (and ", over.held_back - 1,
                           " more like it within a second)"));
  }

  EventLoop& loop;
  const Log log;
  const size_t lines_at_once;
  std::map<std::string, Second, std::less<>> seconds;
};

RepeatedLog::RepeatedLog(EventLoop& loop, Log log, size_t lines_at_once)
    : state_(std::make_shared<State>(loop, std::move(log), lines_at_once)) {}
RepeatedLog::~RepeatedLog() = default;

void RepeatedLog::Say(absl::string_view reason, std::string line) {
  const auto [it, first] =
      state_->seconds.try_emplace(std::string(reason), State::Second());
  if (first) state_->StartSecond(it->first);
  State::Second& second = it->second;
  if (second.said < state_->lines_at_once) {
    ++second.said;
    return state_->log(line);
  }
  ++second.held_back;
  second.last = std::move(line);
}

}  // namespace dovetail::net
