#include "net/admin/backup_runner.h"

#include <utility>

#include "absl/status/status.h"
#include "net/client_types.h"

namespace dovetail::net {

BackupRunner::BackupRunner(EventLoop& loop, Make make)
    : loop_(loop), make_(std::move(make)) {}

BackupRunner::~BackupRunner() {
  *waiting_ = nullptr;
  if (thread_.joinable()) thread_.join();
}

void BackupRunner::Run(const std::string& name, Done done) {
  if (!make_) {
    return done(
        absl::FailedPreconditionError("backups are not enabled on this node"));
  }
  if (abandoned_) {
    return done(absl::UnavailableError("the node is stopping"));
  }
  if (*waiting_) {
    return done(
        absl::FailedPreconditionError("a backup is already in progress on this "
                                      "node; try again when it is complete"));
  }
  if (thread_.joinable()) thread_.join();  // it has ended
  *waiting_ = std::move(done);
  name_ = name;
  is_running_ = true;
  thread_ = std::thread([this, name, weak = std::weak_ptr<Done>(waiting_)] {
    const auto made = std::make_shared<absl::StatusOr<BackupMade>>(make_(name));
    is_running_ = false;
    loop_.Post([weak, made] {
      const std::shared_ptr<Done> waiting = weak.lock();
      if (waiting == nullptr || !*waiting) return;  // stopped
      std::exchange(*waiting, nullptr)(*made);
    });
  });
}

void BackupRunner::Abandon() {
  abandoned_ = true;
  if (!*waiting_) return;
  // No other node can take it over, and what there is of it stays.
  std::exchange(*waiting_, nullptr)(MarkMaybe(absl::UnavailableError(
      "the backup is incomplete because the node is stopping")));
}

std::string BackupRunner::running() const { return is_running_ ? name_ : ""; }

}  // namespace dovetail::net
