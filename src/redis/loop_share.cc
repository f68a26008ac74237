#include "src/redis/loop_share.h"

#include <algorithm>

namespace dovetail::redis {

void LoopShare::RunNow(absl::FunctionRef<void()> task) {
  // The task may end the last connection of the client.
  const std::shared_ptr<LoopShare> self = shared_from_this();
  began_ = ways_.now();
  task();
  used_ += ways_.now() - began_;
  if (!rests()) return;
  ways_.after(std::min(used_ - kSlice, kRestMax), [self] { self->EndRest(); });
}

void LoopShare::EndRest() {
  used_ = absl::ZeroDuration();
  while (!rests() && !waiting_.empty()) {
    const std::function<void()> task = std::move(waiting_.front());
    waiting_.pop_front();
    RunNow(task);
  }
}

}  // namespace dovetail::redis
