// What a backup leaves to the file system: names that mean "complete", also
// after a power failure; nothing for others to read; nothing written by who
// only looks. fsync() and rename() are called by way of the dynamic linker, so
// those defined here take their place.
#include "src/files/files.h"

#include <doctest/doctest.h>
#include <fcntl.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <filesystem>
#include <map>
#include <set>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "replica/store/rocks_storage.h"
#include "src/backup/backup.h"
#include "tests/sim/disks/rocks_disk.h"

namespace {

namespace fs = std::filesystem;

ino_t NodeOf(const fs::path& path) {
  struct stat found{};
  return ::stat(path.c_str(), &found) == 0 ? found.st_ino : 0;
}

// While it lives: what was fsynced since it began, and what was not when it got
// another name.
class SyncProbe {
 public:
  SyncProbe() { active = this; }
  ~SyncProbe() { active = nullptr; }

  void OnSync(int fd) {
    struct stat found{};
    if (::fstat(fd, &found) != 0) return;
    const absl::MutexLock lock(&mutex_);
    synced_.insert(found.st_ino);
  }
  void OnRename(const fs::path& from, const fs::path& to) {
    const absl::MutexLock lock(&mutex_);
    std::set<std::string>& unsynced = renamed_[to.filename().string()];
    if (!synced_.contains(NodeOf(from))) unsynced.insert(from.string());
    if (fs::is_directory(from)) {
      for (const auto& entry : fs::recursive_directory_iterator(from)) {
        if (!synced_.contains(NodeOf(entry.path()))) {
          unsynced.insert(entry.path().string());
        }
      }
    }
    // From now on the name has to be synced.
    synced_.erase(NodeOf(to.parent_path()));
  }
  bool synced(const fs::path& path) {
    const absl::MutexLock lock(&mutex_);
    return synced_.contains(NodeOf(path));
  }
  // By the new name, without its directory.
  std::map<std::string, std::set<std::string>> renamed() {
    const absl::MutexLock lock(&mutex_);
    return renamed_;
  }

  static std::atomic<SyncProbe*> active;

 private:
  absl::Mutex mutex_;
  std::set<ino_t> synced_ ABSL_GUARDED_BY(mutex_);
  std::map<std::string, std::set<std::string>> renamed_ ABSL_GUARDED_BY(mutex_);
};

std::atomic<SyncProbe*> SyncProbe::active = nullptr;

}  // namespace

extern "C" int fsync(int fd) {
  if (SyncProbe* const probe = SyncProbe::active) probe->OnSync(fd);
  return static_cast<int>(::syscall(SYS_fsync, fd));
}

extern "C" int rename(const char* from, const char* to) noexcept {
  if (SyncProbe* const probe = SyncProbe::active) probe->OnRename(from, to);
  return static_cast<int>(
      ::syscall(SYS_renameat2, AT_FDCWD, from, AT_FDCWD, to, 0));
}

namespace dovetail::backup {
namespace {

using sim::TemporaryDirectory;

// A backup of one row, in a folder whose parent is missing.
struct Made {
  TemporaryDirectory root;
  std::string backup = root.path() + "/backups/first";

  Made() {
    auto storage = replica::RocksStorage::Open(root.path() + "/data", {});
    REQUIRE_MESSAGE(storage.ok(), storage.status().ToString());
    replica::WriteBatch batch;
    batch.Put(replica::Family::kIndex, "key", "value");
    REQUIRE((*storage)->Commit(batch, replica::CommitMode::kSynced).ok());
    const auto made =
        Create(**storage, backup, {"demo", "n1", 4, 1'700'000'000'000});
    REQUIRE_MESSAGE(made.ok(), made.status().ToString());
  }
};

TEST_CASE("Backup: a copy has its name once all of it is on the disk") {
  const Made made;
  const std::string target = made.root.path() + "/restored/db";
  fs::create_directory(made.root.path() + "/restored");
  SyncProbe probe;
  REQUIRE(CopyDatabase(made.backup, target).ok());
  const auto renamed = probe.renamed();
  REQUIRE(renamed.contains("db"));
  CHECK(renamed.at("db") == std::set<std::string>());
  CHECK(probe.synced(made.root.path() + "/restored"));
}

TEST_CASE("Backup: one that was cut short is not taken for a damaged one") {
  const TemporaryDirectory root;
  SyncProbe probe;
  REQUIRE(files::WriteFile(root.path() + "/BACKUP", "content").ok());
  const auto renamed = probe.renamed();
  REQUIRE(renamed.contains("BACKUP"));
  CHECK(renamed.at("BACKUP").empty());
  CHECK(probe.synced(root.path()));
}

TEST_CASE("Backup: the names above it last, too") {
  const TemporaryDirectory root;
  SyncProbe probe;
  REQUIRE(files::MakeDirectory(root.path() + "/a/b/c").ok());
  for (const char* parent : {"", "/a", "/a/b"}) {
    CHECK(probe.synced(root.path() + parent));
  }
  CHECK(
      absl::IsFailedPrecondition(files::MakeDirectory(root.path() + "/a/b/c")));
}

// Of everything below `path`, and of `path`.
void CheckOwnersAlone(const fs::path& path) {
  CAPTURE(path.string());
  struct stat found{};
  REQUIRE(::stat(path.c_str(), &found) == 0);
  CHECK((found.st_mode & (S_IRWXG | S_IRWXO)) == 0);
  if (!fs::is_directory(path)) return;
  for (const auto& entry : fs::directory_iterator(path)) {
    CheckOwnersAlone(entry.path());
  }
}

TEST_CASE("Backup: nobody but its owner can read it, nor the data") {
  const mode_t before = ::umask(0);
  const Made made;
  const std::string target = made.root.path() + "/restored";
  CHECK(CopyDatabase(made.backup, target).ok());
  ::umask(before);
  CheckOwnersAlone(made.root.path() + "/data");
  CheckOwnersAlone(made.root.path() + "/backups");
  CheckOwnersAlone(target);
}

TEST_CASE("Backup: who verifies it writes nothing there") {
  const Made made;
  const int watch = ::inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
  REQUIRE(watch >= 0);
  constexpr uint32_t kChanges = IN_CREATE | IN_DELETE | IN_MODIFY | IN_ATTRIB |
                                IN_MOVED_FROM | IN_MOVED_TO | IN_CLOSE_WRITE;
  for (const std::string& directory :
       {made.backup, absl::StrCat(made.backup, "/", kDatabase)}) {
    REQUIRE(::inotify_add_watch(watch, directory.c_str(), kChanges) >= 0);
  }
  const auto contents = Verify(made.backup);
  CHECK_MESSAGE(contents.ok(), contents.status().ToString());
  char events[4096];
  CHECK(::read(watch, events, sizeof events) == -1);
  CHECK(errno == EAGAIN);
  ::close(watch);
}

}  // namespace
}  // namespace dovetail::backup
