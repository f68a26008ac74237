// Log lines about what others do: they decide how often it happens, and must
// not decide how long the log gets nor what stands in it.
//
// Of each reason a few lines a second are said at once; the rest of that second
// are counted, and at its end the last of them is said with their number. So
// the newest state is always in the log, a second late at the most.
#ifndef DOVETAIL_NET_IO_REPEATED_LOG_H_
#define DOVETAIL_NET_IO_REPEATED_LOG_H_

#include <cstddef>
#include <functional>
#include <memory>
#include <string>

#include "absl/strings/string_view.h"
#include "net/io/event_loop.h"

namespace dovetail::net {

// Text of others for a line of ours: as crdt::Word has it, and what is long is
// cut.
std::string Shown(absl::string_view text);

class RepeatedLog {
 public:
  using Log = std::function<void(absl::string_view)>;

  // `loop` must outlive it. `lines_at_once`: of one reason, in one second.
  RepeatedLog(EventLoop& loop, Log log, size_t lines_at_once = 1);
  // What was held back is not said any more.
  ~RepeatedLog();
  RepeatedLog(const RepeatedLog&) = delete;
  RepeatedLog& operator=(const RepeatedLog&) = delete;

  // `reason` groups lines. It is chosen by this node, from a bounded number:
  // never the text of a stranger.
  void Say(absl::string_view reason, std::string line);

 private:
  struct State;
  std::shared_ptr<State> state_;
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_IO_REPEATED_LOG_H_
