#include "src/server/data/node_file.h"

#include <filesystem>
#include <sstream>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "src/files/files.h"

namespace dovetail::server {
namespace {

namespace fs = std::filesystem;

std::string Content(const NodeIdentity& identity) {
  return absl::StrCat("dovetail node, layout 2\ncluster ", identity.cluster,
                      "\nnode ", identity.node, "\npartitions ",
                      identity.partitions, "\n");
}

std::optional<NodeIdentity> Parse(const std::string& content) {
  std::istringstream in(content);
  std::string layout, word, line;
  if (!std::getline(in, layout)) return std::nullopt;
  const bool numbered = layout == "dovetail node, layout 1";
  if (!numbered && layout != "dovetail node, layout 2") return std::nullopt;
  NodeIdentity identity;
  uint64_t number = 0;
  if (!(in >> word >> identity.cluster) || word != "cluster") {
    return std::nullopt;
  }
  if (!(in >> word >> identity.node) || word != "node") return std::nullopt;
  if (numbered && !(in >> number)) return std::nullopt;
  if (!(in >> word >> identity.partitions) || word != "partitions") {
    return std::nullopt;
  }
  return identity;
}

// For people.
std::string LineOf(const NodeIdentity& identity) {
  return absl::StrCat("cluster ", identity.cluster, ", node ", identity.node,
                      ", partitions ", identity.partitions);
}

}  // namespace

absl::StatusOr<std::optional<NodeIdentity>> ReadNodeFile(
    const std::string& data_dir) {
  const std::string path = absl::StrCat(data_dir, "/", kNodeFile);
  DOVETAIL_ASSIGN_OR_RETURN(const std::optional<std::string> content,
                            files::ReadFileIfAny(path));
  if (!content.has_value()) return std::nullopt;
  std::optional<NodeIdentity> identity = Parse(*content);
  if (!identity.has_value()) {
    return absl::FailedPreconditionError(
        absl::StrCat("data_dir: ", path,
                     " has a format that this version does not support"));
  }
  return identity;
}

absl::Status WriteNodeFile(const std::string& data_dir,
                           const NodeIdentity& identity) {
  return files::WriteFile(absl::StrCat(data_dir, "/", kNodeFile),
                          Content(identity));
}

absl::Status ClaimDataDirectory(const std::string& data_dir,
                                const NodeIdentity& identity) {
  DOVETAIL_RETURN_IF_ERROR(files::CheckNotUrl(data_dir));
  std::error_code error;
  const bool is_new = fs::create_directories(data_dir, error);
  if (is_new && !error) {
    fs::permissions(data_dir, fs::perms::owner_all, error);
  }
  if (error) {
    return absl::FailedPreconditionError(absl::StrCat(
        "data_dir: cannot create ", data_dir, ": ", error.message()));
  }
  DOVETAIL_ASSIGN_OR_RETURN(const std::optional<NodeIdentity> found,
                            ReadNodeFile(data_dir));
  if (!found.has_value()) {
    if (fs::exists(fs::path(data_dir) / kDatabaseDirectory, error)) {
      return absl::FailedPreconditionError(
          absl::StrCat("data_dir: ", data_dir, " has a database but no file ",
                       kNodeFile, " to identify its node"));
    }
    return WriteNodeFile(data_dir, identity);
  }
  if (*found == identity) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "data_dir: ", data_dir, " belongs to another node: it has ",
      LineOf(*found), ", but the configuration has ", LineOf(identity)));
}

absl::Status CloseToOthers(const std::string& data_dir) {
  std::error_code error;
  const fs::perms modes = fs::status(data_dir, error).permissions();
  if (!error && (modes & fs::perms::others_all) != fs::perms::none) {
    fs::permissions(data_dir, fs::perms::others_all, fs::perm_options::remove,
                    error);
  }
  if (!error) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("data_dir: other users of this machine can read ", data_dir,
                   ": ", error.message()));
}

}  // namespace dovetail::server
