#include "src/cli/admin/backup_fetch.h"

#include <algorithm>
#include <cstddef>
#include <filesystem>
#include <map>
#include <mutex>
#include <optional>
#include <ostream>
#include <set>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "crdt/check.h"
#include "net/io/steady_now.h"
#include "src/backup/backup_set.h"
#include "src/backup/snapshots.h"
#include "src/cli/admin/backup_create.h"
#include "src/cli/admin/backup_sources.h"
#include "src/cli/forms.h"
#include "src/cli/patiently.h"
#include "src/cli/progress.h"
#include "src/console/phrases.h"
#include "src/files/files.h"

namespace dovetail::cli {
namespace {

using backup::Repository;
using console::MemberClient;

// A snapshot flushes the memtables and links every file.
constexpr absl::Duration kSnapshotTimeout = absl::Minutes(10);

// Copies the snapshots of several nodes at once, under one rate limit.
// Thread-safe.
class SnapshotFetcher {
 public:
  SnapshotFetcher(const Repository& repository, uint32_t mb_per_second,
                  std::ostream& progress)
      : repository_(repository),
        mb_per_second_(mb_per_second),
        progress_(progress) {}

  // After an error, the other calls end early too, and failure() has the first
  // one.
  backup::Manifest Fetch(const MemberClient& node,
                         const BackupSources& sources) {
    absl::StatusOr<backup::Manifest> fetched = TakeAndCopy(node, sources);
    if (!fetched.ok()) {
      const std::lock_guard lock(mutex_);
      failure_.Update(
          {fetched.status().code(),
           absl::StrCat(
               "cannot copy the data of ", node.member.name, ": ",
               fetched.status().message(),
               "; no backup was made. Run the command again to resume")});
    }
    // If this fails, the snapshot expires.
    node.Maintain(net::ReleaseSnapshot{repository_.id()}).IgnoreError();
    return std::move(fetched).value_or(backup::Manifest());
  }

  // Once all calls have returned.
  const absl::Status& failure() const { return failure_; }
  uint64_t copied() const { return copied_; }

 private:
  absl::StatusOr<backup::Manifest> TakeAndCopy(const MemberClient& node,
                                               const BackupSources& sources) {
    ClientOptions patient;
    patient.name = "dovetail backup";
    patient.timeout = kSnapshotTimeout;
    DOVETAIL_ASSIGN_OR_RETURN(const auto client,
                              console::ConnectToMember(node.member, patient));
    const auto take = [&] {
      return client->Maintain(net::TakeSnapshot{repository_.id()});
    };
    DOVETAIL_RETURN_IF_ERROR(Patiently(take(), take).status());
    DOVETAIL_RETURN_IF_ERROR(sources.CheckSameProcess(node));
    DOVETAIL_ASSIGN_OR_RETURN(backup::Manifest manifest, ReadListing(node));
    for (const backup::File& file : ClaimMissing(manifest))
      DOVETAIL_RETURN_IF_ERROR(Copy(node, file));
    return manifest;
  }

  absl::StatusOr<std::string> ReadChunk(const MemberClient& node,
                                        const std::string& file,
                                        uint64_t offset) {
    const auto read = [&] {
      return node.Maintain(net::ReadSnapshot{repository_.id(), file, offset});
    };
    const auto retry = [&] {
      {
        const std::lock_guard lock(mutex_);
        progress_ << node.member.name << " does not answer; retrying"
                  << std::endl;
      }
      return read();
    };
    DOVETAIL_ASSIGN_OR_RETURN(auto reply, Patiently(read(), retry));
    return std::move(reply.data);
  }

  absl::StatusOr<backup::Manifest> ReadListing(const MemberClient& node) {
    std::string text;
    for (bool more = true; more && text.size() < files::kSmallFileBytesMax;) {
      DOVETAIL_ASSIGN_OR_RETURN(
          const std::string chunk,
          ReadChunk(node, backup::kSnapshotListing, text.size()));
      text += chunk;
      more = chunk.size() == net::kSnapshotChunkBytes;
    }
    const std::optional<backup::Manifest> manifest = backup::Decode(text);
    if (manifest && HasFileIds(*manifest)) return *manifest;
    return absl::DataLossError(
        "its list of files is corrupt or from a newer version");
  }

  // Nodes have some small files in common, which only one thread may write.
  std::vector<backup::File> ClaimMissing(const backup::Manifest& manifest) {
    std::vector<backup::File> missing;
    for (const backup::File& file : manifest.files) {
      if (repository_.Has(file)) continue;
      const std::lock_guard lock(mutex_);
      if (!claimed_.insert(file.hash).second) continue;
      missing.push_back(file);
      to_copy_ += file.bytes;
    }
    return missing;
  }

  absl::Status Copy(const MemberClient& node, const backup::File& file) {
    uint64_t offset = 0;
    std::string chunk;
    return files::WriteFileInParts(
        repository_.PathOf(file), [&]() -> absl::StatusOr<absl::string_view> {
          if (offset == file.bytes) return absl::string_view();
          DOVETAIL_ASSIGN_OR_RETURN(chunk, ReadChunk(node, file.name, offset));
          offset += chunk.size();
          if (chunk.empty() || offset > file.bytes)
            return absl::DataLossError(
                absl::StrCat("the size of ", file.name, " has changed"));
          DOVETAIL_ASSIGN_OR_RETURN(const absl::Duration pause,
                                    Count(chunk.size()));
          absl::SleepFor(pause);
          return absl::string_view(chunk);
        });
  }

  // Returns how long to wait for the rate limit.
  absl::StatusOr<absl::Duration> Count(size_t bytes) {
    constexpr absl::Duration kBurst = absl::Milliseconds(100);
    const std::lock_guard lock(mutex_);
    DOVETAIL_RETURN_IF_ERROR(failure_);
    copied_ += bytes;
    const absl::Duration now = net::SteadyNow();
    if (log_.IsDue()) {
      const absl::Duration left =
          (now - began_) * (static_cast<double>(to_copy_ - copied_) /
                            static_cast<double>(copied_));
      progress_ << "copied " << console::BytesText(copied_) << " of "
                << console::BytesText(to_copy_) << " ("
                << 100 * copied_ / to_copy_ << "%), about "
                << console::DurationText(left) << " left" << std::endl;
    }
    if (mb_per_second_ == 0) return absl::ZeroDuration();
    paid_until_ = std::max(paid_until_, now - kBurst) +
                  absl::Seconds(bytes) / (int64_t{mb_per_second_} << 20);
    return paid_until_ - now;
  }

  const Repository& repository_;
  const uint32_t mb_per_second_;
  std::ostream& progress_;
  const absl::Duration began_ = net::SteadyNow();

  std::mutex mutex_;
  ProgressLog log_;
  absl::Status failure_;
  std::set<std::string> claimed_;
  uint64_t to_copy_ = 0;
  uint64_t copied_ = 0;
  absl::Duration paid_until_ = began_;
};

// Checks the stored files themselves, not what the nodes have said of them.
absl::Status CheckFetched(const Repository& repository, const std::string& name,
                          const backup::ClusterManifest& manifest) {
  backup::BackupSet set;
  DOVETAIL_RETURN_IF_ERROR(set.Add(repository, name, manifest));
  const auto coverage = CoverageOf(set.sources());
  if (!coverage.ok()) return set.Explain(coverage.status());
  if (coverage->missing.empty() && coverage->best == manifest.sources)
    return absl::OkStatus();
  return absl::AbortedError(
      "no backup was made: partitions moved while it began; try again");
}

// The sources of that cluster's last backup.
std::set<replica::NodeId> LastSources(
    const std::vector<Repository::Entry>& entries, const std::string& cluster) {
  std::set<replica::NodeId> sources;
  for (const Repository::Entry& entry : entries) {
    if (entry.cluster != cluster) continue;
    sources.clear();
    for (const std::string& node : entry.nodes)
      sources.insert(replica::NodeIdOf(cluster, node));
  }
  return sources;
}

// Adds to `copied`. Errors: Aborted if another attempt may succeed at once.
absl::StatusOr<backup::ClusterManifest> FetchBackup(Client& client,
                                                    const FetchOptions& options,
                                                    const Output& output,
                                                    uint64_t& copied) {
  const absl::Duration began = net::SteadyNow();
  DOVETAIL_RETURN_IF_ERROR(backup::CheckName(options.name));
  DOVETAIL_ASSIGN_OR_RETURN(const console::Survey cluster,
                            console::FetchSurvey(client));
  const bool is_new = !Repository::IsAt(options.repository);
  DOVETAIL_ASSIGN_OR_RETURN(
      const auto repository,
      Repository::Open(options.repository, Repository::Access::kAdd));
  if (is_new) {
    output.error << "dovetail: note: created a new repository at "
                 << std::filesystem::absolute(options.repository).string()
                 << "\n";
  }
  DOVETAIL_ASSIGN_OR_RETURN(const auto entries, repository->List());
  if (std::ranges::count(entries, options.name, &Repository::Entry::name) > 0)
    return absl::FailedPreconditionError(
        absl::StrCat("a backup named ", options.name, " already exists in ",
                     options.repository, "; use another name"));
  backup::ClusterManifest manifest{
      entries.empty() ? 1 : entries.back().sequence + 1, net::WallMs(), {}, {}};
  if (cluster.view.origin)
    manifest.origin = replica::OriginName(cluster.view.origin->ids);

  ClientOptions connection;
  connection.name = "dovetail backup";
  connection.timeout = absl::Seconds(15);
  const std::vector<MemberClient> nodes =
      console::ConnectToAll(cluster.view, connection);
  BackupSources sources(cluster, nodes, output.error);
  DOVETAIL_ASSIGN_OR_RETURN(
      const auto by_partition,
      sources.Choose(LastSources(entries, cluster.view.cluster)));
  std::vector<const MemberClient*> chosen;
  std::map<replica::NodeId, size_t> index;
  for (const MemberClient& node : nodes) {
    index[node.member.id] = chosen.size();
    if (std::ranges::count(by_partition, node.member.id) > 0)
      chosen.push_back(&node);
  }
  for (const replica::NodeId id : by_partition)
    manifest.sources.push_back(index.at(id));

  // All at once, so that the snapshots are close in time and none expires.
  SnapshotFetcher fetcher(*repository, options.mb_per_second, output.error);
  manifest.nodes.resize(chosen.size());
  console::InParallel(
      chosen.size(),
      [&](size_t i) { manifest.nodes[i] = fetcher.Fetch(*chosen[i], sources); },
      chosen.size());
  copied += fetcher.copied();
  DOVETAIL_RETURN_IF_ERROR(fetcher.failure());
  const absl::Status whole = CheckFetched(*repository, options.name, manifest);
  if (absl::IsDataLoss(whole))
    DOVETAIL_RETURN_IF_ERROR(repository->Distrust(manifest));
  DOVETAIL_RETURN_IF_ERROR(whole);
  DOVETAIL_RETURN_IF_ERROR(repository->Add(options.name, manifest));
  output.NoteEffect();
  NoteBackup(nodes, began, output);
  return manifest;
}

}  // namespace

Exit RunBackupFetch(Client& client, const FetchOptions& options,
                    const Output& output) {
  constexpr int kAttemptsMax = 3;
  uint64_t copied = 0;
  auto made = FetchBackup(client, options, output, copied);
  for (int attempts = 1;
       attempts < kAttemptsMax && absl::IsAborted(made.status()); ++attempts) {
    absl::SleepFor(absl::Seconds(1));
    made = FetchBackup(client, options, output, copied);
  }
  if (!made.ok()) return Fail(output, OperationKind::kRead, made.status());
  std::vector<std::string> nodes;
  size_t files = 0;
  for (const backup::Manifest& node : made->nodes) {
    nodes.push_back(node.origin.node);
    files += node.files.size();
  }
  if (output.json) {
    output.out << Dump({{"backup", options.name},
                        {"nodes", nodes},
                        {"files", files},
                        {"bytes", made->bytes()},
                        {"copied_bytes", copied}})
               << "\n";
  } else {
    output.out << options.name << ": "
               << console::Counted(made->sources.size(), "partition")
               << " from " << console::ShortList(nodes) << ", "
               << console::BytesText(made->bytes()) << ", of which "
               << console::BytesText(copied) << " had to be copied\n";
  }
  return Exit::kOk;
}

}  // namespace dovetail::cli
