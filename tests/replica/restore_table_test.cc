#include "replica/cluster/restore_table.h"

#include <doctest/doctest.h>

#include <cstddef>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"

namespace dovetail::replica {
namespace {

using Names = std::vector<std::string>;

TEST_CASE("Restores: the last change holds, whatever the clocks say") {
  RestoreTable first;
  REQUIRE(first.Set("prod", true, NodeId{1}, 9'000).ok());
  RestoreTable second = first;
  REQUIRE(second.Set("prod", false, NodeId{2}, 1'000).ok());
  REQUIRE(first.Set("staging", true, NodeId{1}, 9'001).ok());
  first.Merge(second);
  second.Merge(first);
  CHECK(first == second);
  CHECK(first.Unfinished() == Names{"staging"});
}

TEST_CASE("Restores: a wrong name is refused") {
  RestoreTable table;
  CHECK(absl::IsInvalidArgument(table.Set("", true, NodeId{1}, 1)));
  CHECK(absl::IsFailedPrecondition(table.Set("prod", false, NodeId{1}, 1)));
  CHECK(table == RestoreTable());
}

TEST_CASE("Restores: a full table forgets finished ones, and decodes") {
  RestoreTable table;
  REQUIRE(table.Set("slow", true, NodeId{1}, 1).ok());
  for (size_t i = 0; i < 2 * RestoreTable::kClustersMax; ++i) {
    REQUIRE(table.Set(absl::StrCat("c", i), true, NodeId{1}, 10 + i).ok());
    REQUIRE(table.Set(absl::StrCat("c", i), false, NodeId{1}, 10 + i).ok());
  }
  CHECK(table.Unfinished() == Names{"slow"});
  std::string bytes;
  crdt::Writer out(&bytes);
  table.AppendTo(out);
  crdt::Reader in(bytes);
  CHECK(RestoreTable::ReadFrom(in) == table);
  CHECK(in.Finish().ok());
}

}  // namespace
}  // namespace dovetail::replica
