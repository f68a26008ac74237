#include "src/edge/group_commit.h"

#include <variant>

#include "absl/strings/str_cat.h"
#include "replica/maybe.h"
#include "src/edge/core/edge_core.h"

namespace dovetail::internal {
namespace {

Result AfterFsync(Result result, const absl::Status& fsync) {
  if (!fsync.ok()) {
    return replica::MarkMaybe(absl::Status(
        fsync.code(),
        absl::StrCat(fsync.message(), "; the write may still take effect")));
  }
  std::get<replica::WriteReply>(*result).receipt.durability =
      Durability::kFsync;
  return result;
}

}  // namespace

GroupCommit::~GroupCommit() {
  {
    const std::lock_guard lock(mutex_);
    is_stopping_ = true;
  }
  wake_.notify_one();
  if (thread_.joinable()) thread_.join();
}

Result GroupCommit::Apply(Operation operation, CallOptions options,
                          bool& needs_fsync) {
  needs_fsync = std::holds_alternative<replica::WriteRequest>(operation) &&
                options.durability.value_or(core_.state().options.durability) ==
                    Durability::kFsync;
  options.durability = Durability::kWal;
  Result result = core_.Execute(std::move(operation), options);
  needs_fsync &= result.ok();
  return result;
}

absl::Status GroupCommit::Fsync() {
  const uint64_t mine = ++fsyncs_wanted_;
  const std::lock_guard lock(fsync_mutex_);
  if (fsyncs_covered_ >= mine) return absl::OkStatus();
  const uint64_t covered = fsyncs_wanted_;
  absl::Status synced = core_.state().storage.SyncLog();
  if (synced.ok()) fsyncs_covered_ = covered;
  return synced;
}

Result GroupCommit::Execute(Operation operation, const CallOptions& options) {
  bool needs_fsync = false;
  Result result = Apply(std::move(operation), options, needs_fsync);
  return needs_fsync ? AfterFsync(std::move(result), Fsync()) : result;
}

void GroupCommit::Submit(Operation operation, const CallOptions& options,
                         Done done) {
  bool needs_fsync = false;
  Result result = Apply(std::move(operation), options, needs_fsync);
  if (!needs_fsync) return done(std::move(result));
  {
    const std::lock_guard lock(mutex_);
    waiting_.emplace_back(std::move(result), std::move(done));
    if (!thread_.joinable())
      thread_ = std::thread([this] { DeliverUntilStopped(); });
  }
  wake_.notify_one();
}

void GroupCommit::DeliverUntilStopped() {
  while (true) {
    std::unique_lock lock(mutex_);
    wake_.wait(lock, [this] { return is_stopping_ || !waiting_.empty(); });
    auto group = std::exchange(waiting_, {});
    lock.unlock();
    if (group.empty()) return;
    const absl::Status fsync = Fsync();
    for (auto& [result, done] : group)
      done(AfterFsync(std::move(result), fsync));
  }
}

}  // namespace dovetail::internal
