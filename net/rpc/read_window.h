// How many reads of one call may be under way? Their answers share one reply,
// which has a limit, and what does not fit is read again later: so as many as
// will fit by what such answers have taken until now, and one always.
//
// Small ones thus all begin at once, and of 1,000 reads of 1 MiB three. One
// that waits for a replica that is slow must not hold up those behind it, so
// after a while others take its place.
#ifndef DOVETAIL_NET_RPC_READ_WINDOW_H_
#define DOVETAIL_NET_RPC_READ_WINDOW_H_

#include <cstddef>
#include <utility>

namespace dovetail::net {

class ReadWindow {
 public:
  // `bytes_expected`: of an answer, as expected() of the call before.
  ReadWindow(size_t reply_bytes_max, size_t bytes_expected)
      : reply_bytes_max_(reply_bytes_max), bytes_expected_(bytes_expected) {}

  // Whether one more may begin now. If not, and none is under way, the reply is
  // full.
  bool HasRoom() const {
    if (full_) return false;
    if (under_way_ == 0 && kept_ == 0) return true;
    return kept_ + (under_way_ + 1) * expected() <= reply_bytes_max_;
  }
  void Begin() { ++under_way_; }

  // One of them has ended without an answer that takes room. Which one it was
  // makes no difference.
  void Leave() { --(overtaken_ > 0 ? overtaken_ : under_way_); }
  // One of them was answered with so many bytes. False: there is no room for
  // them; then there is none for others either.
  bool Keep(size_t bytes) {
    Leave();
    ++answered_;
    answered_bytes_ += bytes;
    if (kept_ > 0 && kept_ + bytes > reply_bytes_max_) full_ = true;
    if (full_) return false;
    kept_ += bytes;
    return true;
  }

  // Those under way have taken long: others need not wait for them.
  void Overtake() { overtaken_ += std::exchange(under_way_, 0); }

  // The mean, in which what was expected counts as one answer.
  size_t expected() const {
    return (bytes_expected_ + answered_bytes_) / (1 + answered_);
  }

 private:
  const size_t reply_bytes_max_;
  const size_t bytes_expected_;
  size_t under_way_ = 0;  // without those that were overtaken
  size_t overtaken_ = 0;
  size_t answered_ = 0;
  size_t answered_bytes_ = 0;  // of all, also those that were not kept
  size_t kept_ = 0;            // in bytes
  bool full_ = false;
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_RPC_READ_WINDOW_H_
