#include "src/backup/backup_set.h"

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <initializer_list>
#include <system_error>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/string_view.h"
#include "crdt/check.h"
#include "crdt/text.h"
#include "src/files/files.h"

namespace dovetail::backup {
namespace {

constexpr char kTemporaryPlace[] = "the temporary directory ($TMPDIR or /tmp)";

absl::StatusOr<std::string> SelectBackup(const Repository& repository,
                                         const std::string& name) {
  DOVETAIL_ASSIGN_OR_RETURN(const auto entries, repository.List());
  const auto refuse = [&](absl::string_view why) {
    return absl::FailedPreconditionError(absl::StrCat(
        repository.directory(), why, "; see `dovetail backup list`"));
  };
  if (!name.empty()) {
    if (std::ranges::count(entries, name, &Repository::Entry::name) > 0)
      return name;
    return refuse(" has no backup named " + crdt::Word(name));
  }
  if (entries.empty()) return refuse(" has no finished backup");
  for (const Repository::Entry& entry : entries) {
    if (!entry.status.ok())
      return refuse(
          " has an unreadable backup, which may be the newest, so choose one "
          "with --name");
    if (entry.cluster != entries.back().cluster ||
        entry.origin != entries.back().origin)
      return refuse(
          " has backups of several clusters, so choose one with --name");
  }
  return entries.back().name;
}

}  // namespace

bool IsFaultOfChecker(const absl::Status& error) {
  // RocksDB, too, reports these only as text.
  for (const char* const cause : std::initializer_list<const char*>{
           kTemporaryPlace, "is locked by another", std::strerror(EACCES),
           std::strerror(EMFILE), std::strerror(ENFILE), std::strerror(ENOMEM),
           std::strerror(ENOSPC)}) {
    if (absl::StrContains(error.message(), cause)) return true;
  }
  return false;
}

BackupSet::~BackupSet() {
  // They hold only links, so one that stays does no harm.
  for (const std::string& directory : link_directories_)
    files::RemoveAll(directory).IgnoreError();
}

absl::Status BackupSet::Add(const std::string& path, const std::string& name) {
  if (name.empty() && !Repository::IsAt(path)) {
    DOVETAIL_ASSIGN_OR_RETURN(const auto found, FindSources({path}));
    sources_.insert(sources_.end(), found.begin(), found.end());
    return absl::OkStatus();
  }
  DOVETAIL_ASSIGN_OR_RETURN(repositories_.emplace_back(),
                            Repository::Open(path, Repository::Access::kRead));
  const Repository& repository = *repositories_.back();
  DOVETAIL_ASSIGN_OR_RETURN(const std::string selected,
                            SelectBackup(repository, name));
  DOVETAIL_ASSIGN_OR_RETURN(const ClusterManifest manifest,
                            repository.Read(selected));
  return Add(repository, selected, manifest);
}

absl::Status BackupSet::Add(const Repository& repository,
                            const std::string& name,
                            const ClusterManifest& manifest) {
  for (size_t i = 0; i < manifest.nodes.size(); ++i) {
    DOVETAIL_ASSIGN_OR_RETURN(const std::string directory,
                              Link(repository, manifest.nodes[i]));
    absl::StatusOr<Source> source = ReadSource(directory);
    if (!source.ok()) return Explain(source.status());
    source->label = absl::StrCat(name, " (node ", source->origin.node, ")");
    source->repository = repository.directory();
    source->unique_name = absl::StrCat(name, "-", manifest.time_ms);
    for (size_t p = 0; p < manifest.sources.size(); ++p) {
      if (manifest.sources[p] == i)
        source->caught_up.insert(static_cast<replica::PartitionId>(p));
    }
    sources_.push_back(*std::move(source));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string> BackupSet::Link(const Repository& repository,
                                            Manifest node) {
  std::error_code error;
  std::string directory =
      std::filesystem::temp_directory_path(error) / "dovetail-backup-XXXXXX";
  if (error || ::mkdtemp(directory.data()) == nullptr)
    return files::FailedTo("write to", kTemporaryPlace,
                           error ? error.value() : errno);
  link_directories_.push_back(directory);
  const std::string database = absl::StrCat(directory, "/", kDatabase);
  DOVETAIL_RETURN_IF_ERROR(files::MakeDirectory(database));
  for (File& file : node.files) {
    const std::string link = absl::StrCat(database, "/", file.name);
    const auto stored =
        std::filesystem::absolute(repository.PathOf(file), error);
    if (!error) std::filesystem::create_symlink(stored, link, error);
    if (error) return files::FailedTo("create", link, error.value());
    if (IsTable(file.name)) file.hash = '-';
  }
  DOVETAIL_RETURN_IF_ERROR(WriteManifest(directory, node));
  return directory;
}

absl::Status BackupSet::Explain(const absl::Status& error) const {
  const std::string text(error.message());
  for (const std::string& directory : link_directories_) {
    const size_t begin =
        text.find(absl::StrCat(directory, "/", kDatabase, "/"));
    if (begin == text.npos) continue;
    const std::string link = text.substr(
        begin, text.find_first_of(" :,;", begin + directory.size()) - begin);
    std::error_code no_link;
    const std::string stored = std::filesystem::read_symlink(link, no_link);
    if (!no_link)
      return {error.code(), absl::StrReplaceAll(text, {{link, stored}})};
  }
  return error;
}

}  // namespace dovetail::backup
