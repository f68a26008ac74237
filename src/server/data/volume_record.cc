#include "src/server/data/volume_record.h"

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "crdt/check.h"
#include "src/files/files.h"
#include "src/server/data/address_pin.h"
#include "src/server/data/file_identity.h"
#include "src/server/system/process.h"

namespace dovetail::server {
namespace {

// The lines of the file, which are compared as text.
enum VolumeLine : size_t {
  kHostLine,
  kAdvertiseLine,
  kAddressLine,
  kFileLine,
  kVolumeLines
};

std::string VolumePath(const Config& config) {
  return absl::StrCat(config.data_dir, "/", kVolumeFile);
}

absl::StatusOr<std::string> VolumeText(const Config& config,
                                       const ClusterState& state) {
  // Of the directory, because a copy can share its files through hard links.
  DOVETAIL_ASSIGN_OR_RETURN(const std::string file,
                            IdentityOfFile(config.data_dir));
  return absl::StrCat("host ", HostName(), "\nadvertise \"",
                      config.advertise.host, "\"\n",
                      AddressToPin(config, state), "\n", file);
}

}  // namespace

absl::Status CheckVolume(const Config& config, const ClusterState& state) {
  // A node that knows no other has no cluster that its copy could harm.
  if (config.take_over || config.pin_address == false ||
      !config.restore.empty() || state.peers.empty())
    return absl::OkStatus();
  DOVETAIL_ASSIGN_OR_RETURN(const std::optional<std::string> stored,
                            files::ReadFileIfAny(VolumePath(config)));
  if (!stored) return absl::OkStatus();
  DOVETAIL_ASSIGN_OR_RETURN(const std::string text, VolumeText(config, state));
  std::vector<std::string> then = absl::StrSplit(*stored, '\n');
  then.resize(kVolumeLines);
  const std::vector<std::string> now = absl::StrSplit(text, '\n');
  const bool is_copy = then[kFileLine] != now[kFileLine];
  for (const VolumeLine line : {kHostLine, kAdvertiseLine, kAddressLine}) {
    if (then[line] == now[line] || (line == kAddressLine && !is_copy)) continue;
    return absl::FailedPreconditionError(absl::StrCat(
        "data_dir: ", config.data_dir,
        is_copy ? " is a copy" : " may be a copy", " of a node that ran with (",
        then[line], "), and would now run with (", now[line],
        "), so its writes and deletes would reach that node's cluster. To run "
        "the copy by itself, start it with --new-cluster NAME. If the node has "
        "moved, and will never run in the old place again, start it once with "
        "--take-over"));
  }
  return absl::OkStatus();
}

absl::Status RecordVolume(const Config& config, const ClusterState& state) {
  if (!config.restore.empty()) return absl::OkStatus();
  DOVETAIL_ASSIGN_OR_RETURN(const std::string text, VolumeText(config, state));
  DOVETAIL_ASSIGN_OR_RETURN(const std::optional<std::string> stored,
                            files::ReadFileIfAny(VolumePath(config)));
  return stored == text ? absl::OkStatus()
                        : files::WriteFile(VolumePath(config), text);
}

}  // namespace dovetail::server
