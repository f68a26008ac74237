// A world in which a test says what happens, one command after the other.
#ifndef DOVETAIL_TESTS_HOMES_STORY_H_
#define DOVETAIL_TESTS_HOMES_STORY_H_

#include <doctest/doctest.h>

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "replica/commands/intent.h"
#include "src/redis/resp/resp.h"
#include "tests/homes/fixture.h"

namespace dovetail::homes {

class Story : public World {
 public:
  explicit Story(const Setup& setup) : World(setup) {
    RunFor(absl::Seconds(3));
  }
  Story() : Story(Setup()) {}

  // Answers on one line: "$1 a", ":7".
  std::shared_ptr<std::string> Begin(size_t node, replica::CommandBatch batch) {
    auto said = std::make_shared<std::string>();
    Send(node, std::move(batch),
         [said](const std::optional<replica::CommandAnswers>& answers) {
           REQUIRE(answers.has_value());
           for (const auto& answer : *answers) {
             *said += answer.ok() ? *answer : redis::ErrorOf(answer.status());
           }
           *said = absl::StrReplaceAll(*said, {{"\r\n", " "}});
           said->pop_back();
         });
    return said;
  }
  std::string Wait(const std::shared_ptr<std::string>& said) {
    while (said->empty()) RunFor(absl::Milliseconds(1));
    return *said;
  }
  // Commands with "; " between them.
  static replica::CommandBatch Batch(const std::string& text) {
    replica::CommandBatch batch;
    for (const absl::string_view command : absl::StrSplit(text, "; ")) {
      batch.commands.push_back(absl::StrSplit(command, ' '));
    }
    return batch;
  }
  std::string Do(size_t node, const std::string& text) {
    return Wait(Begin(node, Batch(text)));
  }
  std::string Transact(size_t node, const std::string& text) {
    replica::CommandBatch batch = Batch(text);
    batch.transaction = true;
    return Wait(Begin(node, std::move(batch)));
  }
  void Fill(const std::string& set, int members) {
    replica::CommandBatch batch = Batch("sadd " + set);
    for (int i = 0; i < members; ++i) {
      batch.commands.front().push_back(absl::StrCat("m", i));
    }
    REQUIRE(Wait(Begin(0, std::move(batch))) == absl::StrCat(":", members));
  }

  // Node 0 from the others.
  void SetCut(bool cut) {
    RunFor(absl::Milliseconds(100));
    for (const size_t peer : {size_t{1}, size_t{2}})
      World::SetCut(0, peer, cut);
    RunFor(absl::Seconds(4));
  }
  uint64_t Deltas() { return shard(1).stats().deltas_applied; }
  // Without the intent records.
  size_t Rows() {
    size_t rows = 0;
    for (uint32_t i = 0; i < partitions(); ++i) {
      const auto p = static_cast<uint16_t>(i);
      const std::string record = crdt::ToString(
          replica::IntentObjectOf(replica::PartitionId{p}, partitions()));
      for (const std::string& row :
           shard(0).DumpRows(replica::PartitionId{p}).value())
        rows += row.starts_with(record) ? 0 : 1;
    }
    return rows;
  }
};

}  // namespace dovetail::homes

#endif  // DOVETAIL_TESTS_HOMES_STORY_H_
