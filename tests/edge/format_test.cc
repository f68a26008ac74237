// A device may bring a write that it made years ago, to two nodes of different
// versions. So its bytes on disk, and the delta that it stands for, never
// change.
#include <doctest/doctest.h>

#include <filesystem>
#include <fstream>
#include <set>
#include <string>
#include <utility>

#include "absl/strings/escaping.h"
#include "crdt/text.h"
#include "replica/edge/pending.h"

namespace dovetail::replica {
namespace {

TEST_CASE("Edge format: a stored write makes the delta that it always made") {
  // Lines of a write and its delta, in hex.
  std::ifstream golden(
      std::filesystem::path(__FILE__).replace_filename("golden.txt"));
  std::set<std::pair<crdt::Type, crdt::Verb>> kinds;
  for (std::string stored, delta; golden >> stored >> delta;) {
    INFO(stored);
    const std::string bytes = crdt::FromHex(stored).value();
    const auto write = PendingWrite::Decode(bytes);
    REQUIRE(write.ok());
    CHECK(write->Encode() == bytes);
    CHECK_FALSE(PendingWrite::Decode(bytes.substr(0, bytes.size() - 1)).ok());
    const auto built = crdt::BuildSessionDelta(
        write->operations, write->id,
        [&](crdt::Timestamp) { return write->id.stamp; });
    REQUIRE(built.ok());
    CHECK(absl::BytesToHexString(built->delta.value().Encode()) == delta);
    for (const crdt::Operation& one : write->operations) {
      kinds.emplace(one.target_type(), one.verb);
    }
  }
  CHECK(kinds.size() == 53);  // pairs of type and verb
}

}  // namespace
}  // namespace dovetail::replica
