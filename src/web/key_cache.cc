#include "src/web/key_cache.h"

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"
#include "crdt/check.h"
#include "net/io/blocking_call.h"
#include "net/io/steady_now.h"
#include "src/files/files.h"

namespace dovetail::web {
namespace {

constexpr absl::Duration kCacheWriteTimeout = absl::Seconds(3);

absl::StatusOr<absl::Duration> AgeOfFile(const std::string& path) {
  std::error_code error;
  const auto written = std::filesystem::last_write_time(path, error);
  if (error) return files::FailedTo("examine", path, error.value());
  const auto age = std::chrono::duration_cast<std::chrono::milliseconds>(
      std::filesystem::file_time_type::clock::now() - written);
  return std::max(absl::FromChrono(age), absl::ZeroDuration());
}

absl::Status RemoveCacheFile(const std::string& path) {
  DOVETAIL_RETURN_IF_ERROR(files::RemoveAll(path));
  const std::string directory =
      std::filesystem::path(path).parent_path().string();
  return files::SyncDirectory(directory.empty() ? "." : directory);
}

// The old set goes first, which works on a full disk too: after a failed or
// interrupted write, a restart would bring its withdrawn keys back.
absl::Status ReplaceCacheFile(const std::string& path,
                              const std::string& text) {
  const absl::Status removed = RemoveCacheFile(path);
  absl::Status written = files::WriteFile(path, text);
  if (written.ok() || removed.ok()) return written;
  return absl::Status(
      written.code(),
      absl::StrCat("withdrawn keys may return after a restart: ",
                   removed.message(), "; ", written.message()));
}

}  // namespace

KeyCache::KeyCache(net::EventLoop& loop, std::string path,
                   const std::string& source, Warn warn)
    : loop_(loop),
      path_(std::move(path)),
      first_line_(source + "\n"),
      warn_(std::move(warn)) {}

absl::StatusOr<std::optional<FetchedKeys>> KeyCache::Load() {
  DOVETAIL_ASSIGN_OR_RETURN(const std::optional<std::string> text,
                            files::ReadFileIfAny(path_));
  stored_ = text.value_or("");
  absl::string_view json = stored_;
  if (!absl::ConsumePrefix(&json, first_line_)) {
    // Nothing keeps it current, so a later return to its source must not use
    // it.
    if (text) DOVETAIL_RETURN_IF_ERROR(RemoveCacheFile(path_));
    return std::optional<FetchedKeys>();
  }
  DOVETAIL_ASSIGN_OR_RETURN(KeySet keys, KeySet::Parse(json));
  DOVETAIL_ASSIGN_OR_RETURN(const absl::Duration age, AgeOfFile(path_));
  return std::optional<FetchedKeys>(
      FetchedKeys{std::move(keys), net::SteadyNow() - age});
}

void KeyCache::Save(const std::string& json) {
  next_ = first_line_ + json;
  WriteNext();
}

// A write cannot be cancelled, so only one runs at a time.
void KeyCache::WriteNext() {
  if (is_writing_ || !next_) return;
  is_writing_ = true;
  const std::string text = *std::exchange(next_, std::nullopt);
  const bool is_new = text != stored_;
  if (is_new) stored_.clear();
  const auto has_ended = std::make_shared<bool>(false);
  loop_.After(kCacheWriteTimeout, [weak = weak_from_this(), has_ended] {
    const auto self = weak.lock();
    if (self == nullptr || *has_ended) return;
    self->Report(absl::UnavailableError(
        absl::StrCat("writing ", self->path_, " has timed out")));
  });
  net::CallBlocking(
      loop_,
      [path = path_, text, is_new] {
        return is_new ? ReplaceCacheFile(path, text)
                      : files::WriteFile(path, text);
      },
      [weak = weak_from_this(), text, has_ended](const absl::Status& written) {
        *has_ended = true;
        const auto self = weak.lock();
        if (self == nullptr) return;
        self->is_writing_ = false;
        if (written.ok()) self->stored_ = text;
        self->Report(written);
        self->WriteNext();
      });
}

void KeyCache::Report(const absl::Status& outcome) {
  if (std::exchange(trouble_, outcome) != outcome && !outcome.ok())
    warn_(absl::StrCat("cannot cache the token keys: ", outcome.message()));
}

}  // namespace dovetail::web
