// PFCOUNT and PFMERGE with keys of several partitions: the sketches are read,
// and united here.
#include "src/redis/commands/hll_commands.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "src/redis/multistep/multi_step_command.h"

namespace dovetail::redis {
namespace {

// Of one round: a megabyte at the most, and some milliseconds of the loop.
constexpr size_t kSketchesAtOnce = 64;

void UniteFrom(MultiStepCommand& multi, size_t first,
               const std::shared_ptr<crdt::Sketch>& all) {
  const Words& words = multi.words();
  if (first == words.size()) {
    if (words[0] == "pfcount") return multi.End(Integer(all->Count()));
    return multi.Ask({{std::string(kUniteSketch), words[1], all->Encode()}},
                     [&multi](const auto& /*ok*/) { multi.End(kOk); });
  }
  const size_t end = std::min(words.size(), first + kSketchesAtOnce);
  std::vector<Words> reads;
  for (size_t i = first; i < end; ++i) {
    reads.push_back({std::string(kReadSketch), words[i]});
  }
  multi.Ask(std::move(reads), [&multi, end,
                               all](const std::vector<std::string>& answers) {
    for (const std::string& answer : answers) {
      const std::vector<absl::string_view> word = BulksIn(answer);
      const auto one =
          word.empty() ? std::nullopt : crdt::Sketch::Decode(word[0]);
      if (!one)
        return multi.End(
            Error("ERR a leaseholder returned an invalid HyperLogLog sketch"));
      all->Unite(*one);
    }
    UniteFrom(multi, end, all);
  });
}

absl::Status UniteApart(MultiStepCommand& multi) {
  UniteFrom(multi, 1, std::make_shared<crdt::Sketch>());
  return absl::OkStatus();
}

constexpr MultiStepRow kHllMultiStepRows[] = {
    {"pfcount", -2, UniteApart, true},
    {"pfmerge", -2, UniteApart, true},
};

}  // namespace

absl::Span<const MultiStepRow> HllMultiStepRows() { return kHllMultiStepRows; }

}  // namespace dovetail::redis
