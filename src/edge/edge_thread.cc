#include "src/edge/edge_thread.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "net/io/steady_now.h"
#include "src/client/connection/socket_platform.h"
#include "src/edge/directory.h"

namespace dovetail::internal {

EdgeThread::~EdgeThread() {
  if (!thread_.joinable()) return;
  loop_->Stop();
  stop_returned_.set_value();
  thread_.join();
}

absl::Status EdgeThread::Start() {
  EdgeState& state = core_.state();
  state.disk_trouble = CompactStorage();
  DOVETAIL_RETURN_IF_ERROR(core_.Open([&state](EdgeSettings stored) {
    return WithOptions(std::move(stored), state.options);
  }));
  std::promise<void> running;
  const std::future<void> runs = running.get_future();
  thread_ = std::thread(&EdgeThread::Run, this, std::move(running));
  runs.wait();
  return absl::OkStatus();
}

void EdgeThread::Run(std::promise<void> running) {
  net::EventLoop loop;
  const std::future<void> stop_returned = stop_returned_.get_future();
  loop_ = &loop;
  const EdgeSettings& settings = core_.state().settings;
  SocketPlatform web(loop, {nullptr, "", settings.identity, settings.who});
  web_ = &web;
  core_.Start();
  ReclaimSpaceEachSecond();
  running.set_value();
  loop.Run();
  core_.Stop();
  stop_returned.wait();
}

void EdgeThread::ReclaimSpaceEachSecond() {
  After(absl::Seconds(1), [this] {
    storage_->ReclaimSpace();
    ReclaimSpaceEachSecond();
  });
}

absl::Status EdgeThread::Await(SyncWait&& wait) {
  if (watchers_.IsTellingOnThisThread()) {
    return absl::FailedPreconditionError(
        "waiting for a sync inside a watch callback would deadlock");
  }
  auto lock = core_.state().Lock();
  while (!wait.Poll()) {
    const absl::Duration left = wait.poll_at() - net::SteadyNow();
    progressed_.wait_for(
        lock, absl::ToChronoNanoseconds(std::min(left, absl::Hours(1))));
  }
  lock.unlock();
  return wait.Finish();
}

replica::Now EdgeThread::Now() { return {net::SteadyNow(), net::WallMs()}; }

void EdgeThread::After(absl::Duration delay, std::function<void()> task) {
  loop_->After(delay, std::move(task));
}

void EdgeThread::Post(std::function<void()> task) {
  loop_->Post(std::move(task));
}

void EdgeThread::lock() {
  const std::lock_guard next(turnstile_);
  mutex_.lock();
}

absl::StatusOr<std::shared_ptr<const net::TlsContext>>
EdgeThread::ReadIdentity() {
  const EdgeSettings& settings = core_.state().settings;
  if (settings.identity.empty()) return nullptr;
  DOVETAIL_ASSIGN_OR_RETURN(const auto trust,
                            net::Trust::Open(settings.identity));
  const net::IdentityName& name = trust->context()->name();
  if (name == settings.who) return trust->context();
  return absl::FailedPreconditionError(absl::StrCat(
      settings.identity, " contains the identity ", net::UriOf(name),
      ", but this edge is ", net::UriOf(settings.who)));
}

void EdgeThread::Dial(const net::Endpoint& node, absl::Duration timeout,
                      OnDialed done) {
  if (node.is_url()) return web_->Dial(node, timeout, std::move(done));
  auto context = ReadIdentity();
  if (!context.ok())
    return Post(std::bind_front(std::move(done), context.status()));
  DialNode(*loop_, node, *std::move(context), timeout, std::move(done));
}

}  // namespace dovetail::internal
