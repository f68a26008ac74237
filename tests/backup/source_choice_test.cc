// Which nodes a backup of the cluster needs.
#include "src/backup/source_choice.h"

#include <doctest/doctest.h>

#include <cstdint>
#include <string>
#include <vector>

namespace dovetail::backup {
namespace {

using replica::CopyState;
using replica::NodeId;

// Nodes are letters. In `answers`, a capital has a complete copy.
bool HasBackupQuorum(const std::string& owners, const std::string& before,
                     const std::string& answers) {
  const auto id = [](char letter) { return static_cast<NodeId>(letter & 31); };
  std::vector<replica::Placement::Member> members;
  for (const char letter : owners + before)
    members.push_back({id(letter), {letter}, "", ""});
  replica::Placement::Row row{{}, 3, {}, static_cast<uint32_t>(before.size())};
  for (const char letter : owners) row.nodes.push_back(id(letter));
  for (const char letter : before) row.before.push_back(id(letter));
  CopiesByNode nodes;
  for (const char letter : answers)
    nodes[id(letter)] = {letter < 'a' ? CopyState::kComplete
                                      : CopyState::kNone};
  return PartitionsWithoutQuorum({2, members, {row}, before.empty() ? 0u : 1u},
                                 nodes)
      .empty();
}

TEST_CASE("Backup sources: the answers must meet every majority") {
  CHECK(HasBackupQuorum("abc", "", "AB"));
  CHECK(HasBackupQuorum("abc", "", "Abc"));
  CHECK_FALSE(HasBackupQuorum("abc", "", "A"));
  CHECK_FALSE(HasBackupQuorum("abc", "", "Ab"));
  CHECK(HasBackupQuorum("def", "abc", "ABdef"));
  CHECK(HasBackupQuorum("def", "abc", "DE"));
  CHECK_FALSE(HasBackupQuorum("def", "abc", "ABCd"));
  CHECK_FALSE(HasBackupQuorum("ade", "abc", "Ade"));
}

TEST_CASE("Backup sources: few nodes, and those of the last backup") {
  const NodeId a{1}, b{2}, c{3};
  const std::vector<replica::PartitionCopies> copies = {
      {{a, b}}, {{b, c}}, {{b, c}}};
  CHECK((ChooseSources(copies, {}) == std::vector{b, b, b}));
  CHECK((ChooseSources(copies, {a, c}) == std::vector{a, c, c}));
}

}  // namespace
}  // namespace dovetail::backup
