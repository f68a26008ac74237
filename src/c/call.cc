#include "src/c/call.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <new>
#include <string>
#include <thread>
#include <tuple>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "absl/strings/string_view.h"
#include "src/edge/c/conversions.h"

struct dovetail_call
    : dovetail::c_interface::OpaqueHandle<dovetail::c_interface::Call> {};
struct dovetail_queue : dovetail::c_interface::OpaqueHandle<
                            dovetail::c_interface::CompletionQueue> {};

namespace dovetail::c_interface {
namespace {

// Owns what the members of its base point to.
class OwnedReply : public dovetail_reply {
 public:
  explicit OwnedReply(Outcome outcome)
      : dovetail_reply{},
        outcome_(std::move(outcome)),
        message_(outcome_.status.message()),
        not_observed_(outcome_.not_observed.begin(),
                      outcome_.not_observed.end()) {
    const Reading<View>& read = outcome_.read;
    code = static_cast<int>(outcome_.status.code());
    message = message_.c_str();
    may_have_taken_effect =
        outcome_.is_write && MayHaveTakenEffect(outcome_.status);
    value = lent_.Lend(read.value);
    more = read.more;
    held = HeldOf(read.held());
    if (read.expires)
      expires_ms = static_cast<uint64_t>(absl::ToUnixMillis(*read.expires));
    token_ = read.token ? read.token->Encode() : std::move(outcome_.draft);
    token = Lend(token_);
    changed = outcome_.changed;
    not_observed = not_observed_.data();
    not_observed_count = not_observed_.size();
    replicas = static_cast<uint32_t>(read.receipt.nodes.size());
    fallback_nodes = static_cast<uint32_t>(read.receipt.stand_ins.size());
    fsynced = read.receipt.durability == Durability::kFsync;
    session = Lend(outcome_.changes.session);
    cursor = Lend(outcome_.changes.cursor);
    missed = outcome_.changes.missed;
    caught_up = outcome_.changes.caught_up;
    inconsistent = !read.consistent;
    condition_failed = IsConditionFailed(outcome_.status);
    const auto index = FailedConditionOf(outcome_.status);
    condition_index = index ? static_cast<int32_t>(*index) : -1;
    unreadable = lent_.Lend(outcome_.unreadable);
    candidates = outcome_.candidates;
    db = outcome_.db.release();
    watch = outcome_.watch.release();
  }

 private:
  Outcome outcome_;
  std::string message_;
  absl::InlinedVector<bool, 16> not_observed_;
  std::string token_;
  LentView lent_;
};

constexpr dovetail_reply UnknownOutcome(int code, const char* message) {
  dovetail_reply reply{};
  reply.code = code;
  reply.message = message;
  reply.may_have_taken_effect = true;
  return reply;
}
constexpr dovetail_reply kNoMemoryReply =
    UnknownOutcome(DOVETAIL_RESOURCE_EXHAUSTED, "out of memory");
constexpr dovetail_reply kInheritedReply =
    UnknownOutcome(DOVETAIL_FAILED_PRECONDITION, kInheritedMessage);

template <class T>
bool IsUsable(const OpaqueHandle<T>* handle) {
  return handle != nullptr && !handle->fork.inherited();
}

// Non-blocking, and closed on exec. A failure sets errno.
bool OpenPipe(int ends[2]) {
#ifdef __APPLE__  // it has no pipe2
  if (pipe(ends) != 0) return false;
  const auto configure = [](int end) {
    return fcntl(end, F_SETFD, FD_CLOEXEC) == 0 &&
           fcntl(end, F_SETFL, O_NONBLOCK) == 0;
  };
  if (configure(ends[0]) && configure(ends[1])) return true;
  close(ends[0]);
  close(ends[1]);
  return false;
#else
  return pipe2(ends, O_CLOEXEC | O_NONBLOCK) == 0;
#endif
}

}  // namespace

absl::Status CurrentException() {
  try {
    throw;
  } catch (const std::bad_alloc&) {
    return absl::ResourceExhaustedError("out of memory");
  } catch (const std::exception& error) {
    return absl::InternalError(error.what());
  } catch (...) {
    return absl::InternalError("a C++ exception was thrown");
  }
}

CompletionQueue::~CompletionQueue() {
  close(read_fd_);
  close(write_fd_);
}

void CompletionQueue::Add(uint64_t tag) {
  const std::lock_guard lock(mutex_);
  tags_.push_back(tag);
  if (tags_.size() == 1) std::ignore = write(write_fd_, "", 1);
}

size_t CompletionQueue::Take(absl::Span<uint64_t> tags) {
  const std::lock_guard lock(mutex_);
  size_t count = 0;
  for (; count < tags.size() && !tags_.empty(); tags_.pop_front())
    tags[count++] = tags_.front();
  char signal = 0;
  if (count > 0 && tags_.empty()) std::ignore = read(read_fd_, &signal, 1);
  return count;
}

void Call::Complete(Outcome outcome) {
  std::unique_lock lock(mutex_);
  outcome_ = std::move(outcome);
  const auto queue = std::move(queue_);
  const uint64_t tag = tag_;
  lock.unlock();
  completed_.notify_all();
  if (queue != nullptr) queue->Add(tag);
}

void Call::Notify(std::shared_ptr<CompletionQueue> queue, uint64_t tag) {
  const std::lock_guard lock(mutex_);
  if (outcome_) return queue->Add(tag);
  queue_ = std::move(queue);
  tag_ = tag;
}

bool Call::Wait(absl::Duration timeout) {
  std::unique_lock lock(mutex_);
  if (timeout == absl::ZeroDuration()) return outcome_.has_value();
  return completed_.wait_for(lock, absl::ToChronoMilliseconds(timeout),
                             [this] { return outcome_.has_value(); });
}

Outcome Call::Take() {
  std::unique_lock lock(mutex_);
  completed_.wait(lock, [this] { return outcome_.has_value(); });
  return *std::move(outcome_);
}

dovetail_call* StartCall(
    absl::FunctionRef<absl::Status(const CallPtr&)> start) noexcept {
  dovetail_call* call = nullptr;
  try {
    call = new dovetail_call{{std::make_shared<Call>()}};
    if (absl::Status started = start(call->target); !started.ok())
      call->target->Complete({std::move(started)});
  } catch (...) {
    if (call != nullptr) call->target->Complete({CurrentException()});
  }
  return call;
}

void CompleteWith(Call& call, absl::FunctionRef<Outcome()> work) {
  try {
    call.Complete(work());
  } catch (...) {
    call.Complete({CurrentException()});
  }
}

void CompleteOnThread(CallPtr call, std::function<Outcome()> work) {
  std::thread([call = std::move(call), work = std::move(work)]() mutable {
    // Its captures are released before the caller continues.
    CompleteWith(*call, [&] { return std::exchange(work, nullptr)(); });
  }).detach();
}

extern "C" {

bool dovetail_wait(dovetail_call* call, uint32_t timeout_ms) {
  return !IsUsable(call) || call->target->Wait(absl::Milliseconds(timeout_ms));
}

const dovetail_reply* dovetail_finish(dovetail_call* call) {
  if (call == nullptr) return &kNoMemoryReply;
  if (call->fork.inherited()) return &kInheritedReply;
  const std::unique_ptr<dovetail_call> owned(call);
  try {
    return new OwnedReply(call->target->Take());
  } catch (const std::bad_alloc&) {
    return &kNoMemoryReply;
  }
}

void dovetail_abandon(dovetail_call* call) {
  if (!IsUsable(call)) return;
  call->target->Abandon();
  delete call;
}

void dovetail_reply_free(const dovetail_reply* reply) {
  if (reply == &kNoMemoryReply || reply == &kInheritedReply) return;
  delete static_cast<const OwnedReply*>(reply);
}

const dovetail_value* dovetail_field(const dovetail_value* value,
                                     const char* name) {
  if (value == nullptr || name == nullptr) return nullptr;
  for (const auto& field : absl::MakeSpan(value->fields, value->field_count)) {
    const dovetail_bytes its = field.name.name;
    if (absl::string_view(its.data, its.size) == name) return &field;
  }
  return nullptr;
}

dovetail_queue* dovetail_queue_new() {
  int ends[2];
  if (!OpenPipe(ends)) return nullptr;
  try {
    return new dovetail_queue{
        {std::make_shared<CompletionQueue>(ends[0], ends[1])}};
  } catch (const std::bad_alloc&) {
    for (const int end : ends) close(end);
    errno = ENOMEM;
    return nullptr;
  }
}

void dovetail_queue_free(dovetail_queue* queue) {
  if (IsUsable(queue)) delete queue;
}

int dovetail_queue_fd(const dovetail_queue* queue) {
  return IsUsable(queue) ? queue->target->fd() : -1;
}

void dovetail_notify(dovetail_call* call, dovetail_queue* queue, uint64_t tag) {
  if (!IsUsable(queue)) return;
  IsUsable(call) ? call->target->Notify(queue->target, tag)
                 : queue->target->Add(tag);
}

size_t dovetail_queue_take(dovetail_queue* queue, uint64_t* tags,
                           size_t capacity) {
  return IsUsable(queue) && tags != nullptr
             ? queue->target->Take({tags, capacity})
             : 0;
}

}  // extern "C"
}  // namespace dovetail::c_interface
