#include "src/cli/admin/backup_catalog.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "src/backup/backup_set.h"
#include "src/cli/forms.h"
#include "src/console/phrases.h"

namespace dovetail::cli {
namespace {

using backup::Repository;

std::string BackupTime(uint64_t time_ms) {
  return absl::FormatTime(absl::RFC3339_sec,
                          absl::FromUnixMillis(static_cast<int64_t>(time_ms)),
                          absl::UTCTimeZone());
}

// Returns found.ok().
bool PrintVerdict(const std::string& label,
                  const absl::StatusOr<backup::Contents>& found,
                  const Output& output) {
  if (!found.ok()) {
    const std::string why(found.status().message());
    const bool checked = !backup::IsFaultOfChecker(found.status());
    output.out << (output.json
                       ? Dump({{"backup", label},
                               {"ok", false},
                               {"checked", checked},
                               {"error", why}})
                       : absl::StrCat(
                             label,
                             checked ? ": BAD: " : ": could not be checked: ",
                             why))
               << std::endl;
    return false;
  }
  const backup::Origin& origin = found->manifest.origin;
  if (output.json) {
    output.out << Dump({{"backup", label},
                        {"ok", true},
                        {"cluster", origin.cluster},
                        {"node", origin.node},
                        {"time_ms", origin.time_ms},
                        {"bytes", found->manifest.bytes()},
                        {"partitions", found->partitions_used},
                        {"events", found->events},
                        {"values", found->values}});
  } else {
    output.out << label << ": good; node " << origin.node << " of cluster "
               << origin.cluster << " at " << BackupTime(origin.time_ms) << ", "
               << found->partitions_used << " partitions with " << found->events
               << " events, " << found->values << " values, "
               << found->manifest.bytes() << " bytes";
  }
  output.out << std::endl;
  return true;
}

bool VerifyInRepository(Repository& repository, const std::string& name,
                        bool partial, const Output& output) {
  const auto manifest = repository.Read(name);
  if (!manifest.ok()) return PrintVerdict(name, manifest.status(), output);
  backup::BackupSet set;
  const auto reject = [&](const absl::Status& why) {
    if (absl::IsDataLoss(why) && !backup::IsFaultOfChecker(why)) {
      const absl::Status marked = repository.Distrust(*manifest);
      output.error << "dovetail: note: "
                   << (marked.ok()
                           ? "the next backup will copy its files again"
                           : absl::StrCat(
                                 "later backups may share its corrupt files: ",
                                 marked.message()))
                   << "\n";
    }
    return PrintVerdict(name, set.Explain(why), output);
  };
  if (const absl::Status added = set.Add(repository, name, *manifest);
      !added.ok())
    return reject(added);
  for (const backup::Source& source : set.sources()) {
    const auto found =
        VerifyWithProgress(source.directory, source.label, output);
    if (!found.ok()) return reject(found.status());
    PrintVerdict(name, found, output);
  }
  const absl::Status covered =
      CheckCoverage(set.sources(), partial, output).status();
  return covered.ok() || reject(covered);
}

absl::StatusOr<bool> VerifyRepository(const std::string& path,
                                      const CatalogOptions& options,
                                      const Output& output) {
  std::vector<std::string> names = options.names;
  DOVETAIL_ASSIGN_OR_RETURN(const auto repository,
                            Repository::Open(path, Repository::Access::kRead));
  if (names.empty()) {
    DOVETAIL_ASSIGN_OR_RETURN(const auto entries, repository->List());
    for (const Repository::Entry& entry : entries) names.push_back(entry.name);
  }
  if (names.empty())
    return absl::FailedPreconditionError("it has no finished backup");
  bool good = true;
  for (const std::string& name : names)
    good &= VerifyInRepository(*repository, name, options.partial, output);
  return good;
}

// Appends the good ones to `sources`.
absl::StatusOr<bool> VerifyNodeBackups(const std::string& path,
                                       const Output& output,
                                       std::vector<backup::Source>& sources) {
  DOVETAIL_ASSIGN_OR_RETURN(const auto directories, backup::FindBackups(path));
  bool good = true;
  for (const std::string& directory : directories) {
    if (PrintVerdict(directory,
                     VerifyWithProgress(directory, directory, output),
                     output)) {
      DOVETAIL_ASSIGN_OR_RETURN(backup::Source source,
                                backup::ReadSource(directory));
      sources.push_back(std::move(source));
    } else {
      good = false;
    }
  }
  return good;
}

}  // namespace

absl::StatusOr<backup::Contents> VerifyWithProgress(
    const std::string& directory, const std::string& label,
    const Output& output) {
  return backup::Verify(directory, [&](uint32_t percent) {
    output.error << label << ": " << percent << "% verified" << std::endl;
  });
}

absl::StatusOr<std::vector<CoveredCluster>> CheckCoverage(
    const std::vector<backup::Source>& sources, bool partial,
    const Output& output) {
  std::vector<CoveredCluster> clusters;
  for (const backup::Source& source : sources) {
    const auto same = std::ranges::find_if(clusters, [&](const auto& it) {
      return AreOfOneCluster(it.sources.front(), source) &&
             it.sources.front().origin.partitions == source.origin.partitions;
    });
    (same == clusters.end() ? clusters.emplace_back() : *same)
        .sources.push_back(source);
  }
  for (auto& [its, coverage] : clusters) {
    DOVETAIL_ASSIGN_OR_RETURN(coverage, CoverageOf(its));
    if (coverage.missing.empty()) continue;
    const std::string lack = absl::StrCat(
        "these backups of cluster ", its.front().origin.cluster,
        " have no complete copy of ", PartitionsText(coverage.missing));
    if (!partial) {
      return absl::FailedPreconditionError(
          lack + "; add those of other nodes, or pass --partial");
    }
    output.error << "dovetail: warning: " << lack
                 << "; after a total loss, you need those of other nodes too\n";
  }
  return clusters;
}

Exit RunBackupVerify(const CatalogOptions& options, const Output& output) {
  bool good = true;
  std::vector<backup::Source> sources;
  for (const std::string& path : options.directories) {
    const absl::StatusOr<bool> verified =
        Repository::IsAt(path) || !options.names.empty()
            ? VerifyRepository(path, options, output)
            : VerifyNodeBackups(path, output, sources);
    good &= verified.ok() ? *verified
                          : PrintVerdict(path, verified.status(), output);
  }
  const absl::Status covered =
      CheckCoverage(sources, options.partial, output).status();
  if (!covered.ok()) return Fail(output, OperationKind::kRead, covered);
  return good ? Exit::kOk : Exit::kFailed;
}

Exit RunBackupList(const CatalogOptions& options, const Output& output) {
  const auto repository =
      Repository::Open(options.repository, Repository::Access::kRead);
  const auto entries =
      repository.ok() ? (*repository)->List() : repository.status();
  if (!entries.ok())
    return Fail(output, OperationKind::kRead, entries.status());
  bool good = true;
  for (const Repository::Entry& it : *entries) {
    if (!it.status.ok()) {
      good = PrintVerdict(it.name, it.status, output);
    } else if (output.json) {
      output.out << Dump({{"backup", it.name},
                          {"cluster", it.cluster},
                          {"origin", it.origin},
                          {"time_ms", it.time_ms},
                          {"bytes", it.bytes},
                          {"nodes", it.nodes}})
                 << "\n";
    } else {
      output.out << it.name << "  " << BackupTime(it.time_ms) << "  cluster "
                 << it.cluster << " (origin " << it.origin << "), "
                 << console::BytesText(it.bytes) << " from "
                 << console::ShortList(it.nodes) << "\n";
    }
  }
  return good ? Exit::kOk : Exit::kFailed;
}

Exit RunBackupPrune(const CatalogOptions& options, const Output& output) {
  const auto repository =
      Repository::Open(options.repository, Repository::Access::kPrune);
  const auto entries =
      repository.ok() ? (*repository)->List() : repository.status();
  if (!entries.ok())
    return Fail(output, OperationKind::kRead, entries.status());
  std::set<std::string> removed(options.names.begin(), options.names.end());
  std::map<std::pair<std::string, std::string>, size_t> kept_by_cluster;
  for (auto it = entries->rbegin(); it != entries->rend(); ++it) {
    if (!it->status.ok() || removed.contains(it->name)) continue;
    size_t& kept = kept_by_cluster[{it->cluster, it->origin}];
    if (kept == options.keep) {
      removed.insert(it->name);
    } else if ((*repository)->LooksIntact(it->name)) {
      ++kept;
    } else {
      output.error << "dovetail: warning: " << it->name
                   << " may be corrupt, so it does not count toward --keep; "
                      "see `dovetail backup verify`\n";
    }
  }
  const absl::StatusOr<uint64_t> freed = (*repository)->Prune(removed);
  if (!freed.ok())
    return Fail(output, OperationKind::kMutation, freed.status());
  output.NoteEffect();
  if (output.json) {
    output.out << Dump({{"removed", removed}, {"freed_bytes", *freed}}) << "\n";
  } else {
    for (const std::string& name : removed)
      output.out << "removed " << name << "\n";
    output.out << "freed " << console::BytesText(*freed) << "\n";
  }
  return Exit::kOk;
}

}  // namespace dovetail::cli
