// PFCOUNT and PFMERGE with keys of several partitions: the sketches are read,
// and united here.
#include <algorithm>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "src/redis/commands/hll_commands.h"
#include "src/redis/multistep/errands.h"

namespace dovetail::redis {
namespace {

// Of one round: a megabyte at the most, and some milliseconds of the loop.
constexpr size_t kSketchesAtOnce = 64;

void UniteFrom(Errand& errand, size_t first,
               const std::shared_ptr<crdt::Sketch>& all) {
  const Words& words = errand.words();
  if (first == words.size()) {
    if (words[0] == "pfcount") return errand.End(Integer(all->Count()));
    return errand.Ask({{std::string(kUniteSketch), words[1], all->Encode()}},
                      [&errand](const auto& /*ok*/) { errand.End(kOk); });
  }
  const size_t end = std::min(words.size(), first + kSketchesAtOnce);
  std::vector<Words> reads;
  for (size_t i = first; i < end; ++i) {
    reads.push_back({std::string(kReadSketch), words[i]});
  }
  errand.Ask(std::move(reads), [&errand, end,
                                all](const std::vector<std::string>& answers) {
    for (const std::string& answer : answers) {
      const std::vector<absl::string_view> word = BulksIn(answer);
      const auto one =
          word.empty() ? std::nullopt : crdt::Sketch::Decode(word[0]);
      if (!one)
        return errand.End(
            Error("ERR a leaseholder returned an invalid HyperLogLog sketch"));
      all->Unite(*one);
    }
    UniteFrom(errand, end, all);
  });
}

absl::Status UniteApart(Errand& errand) {
  UniteFrom(errand, 1, std::make_shared<crdt::Sketch>());
  return absl::OkStatus();
}

constexpr ErrandRow kHllErrandRows[] = {
    {"pfcount", -2, UniteApart, true},
    {"pfmerge", -2, UniteApart, true},
};

}  // namespace

absl::Span<const ErrandRow> HllErrands() { return kHllErrandRows; }

}  // namespace dovetail::redis
