#include "src/cli/caller.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <future>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "src/cli/input.h"
#include "src/cli/json_tree.h"
#include "src/edge/edge.h"

namespace dovetail::cli {
namespace {

// A token for each of as many partitions as there may be.
constexpr BytesLimit kSessionFileLimit{"kSessionFileLimit", size_t{1} << 30};

// Of one command at a time that puts a session file into this directory: while
// it lives, the lock is held.
class DirectoryLock {
 public:
  explicit DirectoryLock(const std::string& directory)
      : fd_(open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)) {
    while (fd_ >= 0 && flock(fd_, LOCK_EX) != 0 && errno == EINTR) {
    }
  }
  ~DirectoryLock() {
    if (fd_ >= 0) close(fd_);
  }
  DirectoryLock(const DirectoryLock&) = delete;
  DirectoryLock& operator=(const DirectoryLock&) = delete;
  bool held() const { return fd_ >= 0; }

 private:
  const int fd_;
};

absl::Status Failed(const std::string& file) {
  return absl::UnavailableError(absl::StrCat("cannot write the session to ",
                                             file, ": ", strerror(errno)));
}

}  // namespace

Client& Caller::client() {
  DOVETAIL_CHECK(has_client());
  return *client_;
}

absl::Status Caller::AddFile() {
  std::error_code error;
  if (!std::filesystem::exists(file_, error) && !error) return {};
  DOVETAIL_ASSIGN_OR_RETURN(const auto in, OpenInput(file_));
  DOVETAIL_ASSIGN_OR_RETURN(const std::string saved,
                            ReadToEnd(*in, file_, kSessionFileLimit));
  // Added again, it would bring back what seals have replaced since.
  if (saved.empty() || saved == added_) return {};
  const absl::Status status = session_->Restore(saved);
  if (status.ok()) {
    added_ = saved;
    return status;
  }
  return absl::InvalidArgumentError(
      absl::StrCat(file_, " is not a session file: ", status.message()));
}

absl::Status Caller::OpenSession(const std::string& file) {
  file_ = file;
  session_ = std::make_unique<CausalSession>(client().NewSession());
  return AddFile();
}

absl::Status Caller::SaveSession() {
  if (session_ == nullptr) return absl::OkStatus();
  const std::string directory =
      std::filesystem::absolute(file_).parent_path().string();
  const DirectoryLock lock(directory);
  if (!lock.held()) return Failed(file_);
  absl::Status merged = AddFile();
  if (!merged.ok()) return absl::UnavailableError(merged.message());
  const std::string bytes = session_->Save();
  const std::string aside = absl::StrCat(file_, ".", getpid(), ".new");
  const int fd =
      open(aside.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
  if (fd < 0) return Failed(file_);
  size_t done = 0;
  while (done < bytes.size()) {
    const ssize_t n = write(fd, bytes.data() + done, bytes.size() - done);
    if (n < 0 && errno == EINTR) continue;
    if (n < 0) break;
    done += static_cast<size_t>(n);
  }
  const bool written = done == bytes.size() && fsync(fd) == 0;
  const bool closed = close(fd) == 0;
  if (written && closed && rename(aside.c_str(), file_.c_str()) == 0) return {};
  const absl::Status failed = Failed(file_);
  unlink(aside.c_str());
  return failed;
}

void Caller::Submit(Operation operation, const CallOptions& options,
                    absl::AnyInvocable<void(Result)> done) {
  if (edge_ != nullptr) {
    Result result = edge_->Execute(std::move(operation), options);
    const auto* const read =
        result.ok() ? std::get_if<replica::ReadReply>(&*result) : nullptr;
    if (read != nullptr)
      least_held_ = std::max(least_held_, read->receipt.held);
    return done(std::move(result));
  }
  if (session_ == nullptr) {
    return client().Submit(std::move(operation), options, std::move(done));
  }
  session_->Submit(std::move(operation), options, std::move(done));
}

absl::StatusOr<Listing> Caller::List(const std::string& bucket,
                                     const std::string& prefix,
                                     const std::optional<ObjectId>& after,
                                     uint32_t limit,
                                     const CallOptions& options) {
  if (edge_ != nullptr) {
    least_held_ = std::max(least_held_, edge_->Holds(bucket, prefix));
    return edge_->List(bucket, prefix, after, limit);
  }
  if (session_ == nullptr) {
    return client().List(bucket, prefix, after, limit, options);
  }
  return session_->List(bucket, prefix, after, limit, options);
}

Result Caller::Run(Operation operation, const CallOptions& options) {
  std::promise<Result> promise;
  auto future = promise.get_future();
  Submit(std::move(operation), options,
         [promise = std::move(promise)](Result result) mutable {
           promise.set_value(std::move(result));
         });
  return future.get();
}

std::string Caller::NameOf(replica::NodeId id) {
  if (!names_.contains(id) && !nameless_) {
    const auto view = client().Cluster();
    // Its id names a node as well: no reason to fail, nor to wait again.
    nameless_ = !view.ok();
    if (view.ok()) {
      for (const auto& member : view->members) names_[member.id] = member.name;
    }
  }
  return names_.emplace(id, IdText(id)).first->second;
}

}  // namespace dovetail::cli
