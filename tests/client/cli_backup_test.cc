// `dovetail backup restore`: what is wrong before a node is started.
#include <doctest/doctest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <string>

#include "absl/strings/match.h"
#include "src/cli/admin/backup_restore.h"

namespace dovetail::cli {
namespace {

namespace fs = std::filesystem;

TEST_CASE("dovetail backup restore: members have to reach the node it starts") {
  ClusterView view;
  view.members.resize(2);
  view.members[0].in_ring = true;
  view.members[0].name = "a";
  view.members[0].peer_address = "127.0.0.1:7201";
  CHECK(CheckMembersReach(view, "127.0.0.1:0").ok());
  // Of who is no member nothing is needed.
  view.members[1].name = "b";
  view.members[1].peer_address = "b.example:7201";
  CHECK(CheckMembersReach(view, "127.0.0.1:0").ok());
  view.members[1].in_ring = true;
  const absl::Status status = CheckMembersReach(view, "127.0.0.1:0");
  CHECK(absl::IsFailedPrecondition(status));
  CHECK(absl::StrContains(status.message(),
                          "member b at b.example:7201 cannot reach"));
  CHECK(absl::StrContains(status.message(), "--peer-listen HOST:PORT"));
  CHECK(CheckMembersReach(view, "c.example:7299").ok());
  CHECK(absl::IsInvalidArgument(CheckMembersReach(view, "7299")));
}

TEST_CASE("Backup commands: a backup that is read-only needs --data-dir") {
  const fs::path root = fs::temp_directory_path() /
                        ("dovetail-place-" + std::to_string(::getpid()));
  fs::create_directory(root);
  // For root a read-only directory is none; this fails for everybody.
  const std::string backup = root / "backup";
  std::ofstream(backup) << "no directory";
  const absl::Status refused = PlaceForCopy(backup, "", "a").status();
  CHECK(absl::IsFailedPrecondition(refused));
  CHECK(absl::StrContains(refused.message(), "--data-dir DIR"));
  const auto place = PlaceForCopy(backup, root / "data", "a");
  REQUIRE(place.ok());
  CHECK(*place == root / "data" / "a");
  CHECK(fs::is_directory(*place));
  CHECK(PlaceForCopy(backup, root / "data", "a").ok());  // goes on there
  fs::remove_all(root);
}

}  // namespace
}  // namespace dovetail::cli
