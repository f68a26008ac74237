// What waits for a key: commands that block (waiters.h), and WATCH. LMPOP and
// ZMPOP with keys of several partitions are here too, as commands that do not
// wait.
#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "src/redis/commands/call.h"
#include "src/redis/commands/pop_commands.h"
#include "src/redis/commands/watch_commands.h"
#include "src/redis/multistep/move_commands.h"
#include "src/redis/multistep/multi_step_command.h"

namespace dovetail::redis {
namespace {

// Each is asked by itself.
constexpr size_t kPoppedKeysMax = 1'000;

// The words [first, end) are the keys that it takes from.
struct Sources {
  size_t first = 1;
  size_t end = 2;
  bool counted = false;  // by the word before them
};

Sources PoppedKeysOf(const Words& words) {
  const KeyPlaces& places = FindCommand(words[0])->keys;
  if (places.count_at == 0) return {1, places.last < 0 ? words.size() - 1 : 2};
  const size_t first = static_cast<size_t>(places.count_at) + 1;
  return {first, first + Commands().KeysOf(words).size(), true};
}

// The same command with only the key that is word `key`.
Words OnOneKey(const Words& words, size_t key) {
  const Sources sources = PoppedKeysOf(words);
  Words one(words.begin(),
            words.begin() + static_cast<ptrdiff_t>(sources.first));
  if (sources.counted) one.back() = "1";
  one.push_back(words[key]);
  one.insert(one.end(), words.begin() + static_cast<ptrdiff_t>(sources.end),
             words.end());
  return one;
}

// With all keys in one partition the home looks at all of them, in their order.
bool IsTriedWhole(MultiStepCommand& multi) {
  return !AreApart(Commands().KeysOf(multi.words()), multi.backend());
}

bool IsBlockingMove(const Words& words) {
  return words[0] == "blmove" || words[0] == "brpoplpush";
}

absl::string_view AwaitedType(const Words& words) {
  return NameOfType(words[0][1] == 'z' ? crdt::Type::kSortedSet
                                       : crdt::Type::kList);
}

// Gives `done` the first key before word `end` that exists, or else `end`. The
// keys before a hit are read again: what was pushed to them earlier than to the
// hit may have arrived after the first look.
void FindFirstKey(MultiStepCommand& multi, size_t end,
                  const std::function<void(size_t)>& done) {
  const size_t first = PoppedKeysOf(multi.words()).first;
  if (end == first || IsTriedWhole(multi)) return done(end);
  std::vector<Words> reads;
  for (size_t key = first; key < end; ++key)
    reads.push_back({"type", multi.words()[key]});
  multi.TryAll(std::move(reads), [&multi, first, end,
                                  done](const std::vector<std::string>& types) {
    // Once it is blocked, it ignores other types and unavailable keys.
    const auto hit = std::ranges::find_if(types, [&](const std::string& type) {
      return multi.waits()
                 ? type == absl::StrCat("+", AwaitedType(multi.words()), "\r\n")
                 : !type.starts_with("+none");
    });
    if (hit == types.end()) return done(end);
    FindFirstKey(multi, first + static_cast<size_t>(hit - types.begin()), done);
  });
}

void TryKey(MultiStepCommand& multi, size_t key,
            std::function<void(std::string)> done) {
  const Words& words = multi.words();
  if (IsTriedWhole(multi)) return multi.AskAsClient(words, std::move(done));
  if (IsBlockingMove(words)) {
    return MoveItem(multi, done);
  }
  multi.AskAsClient(OnOneKey(words, key), std::move(done));
}

void TakeTurn(MultiStepCommand& multi, size_t key) {
  FindFirstKey(multi, key, [&multi](size_t first) {
    if (multi.client_leaves()) return multi.place()->Missed();
    TryKey(multi, first, [&multi](std::string answer) {
      if (IsNil(answer)) return multi.place()->Missed();
      if (IsBlockingMove(multi.words()))
        multi.place()->Pushed(multi.words()[2]);
      multi.End(std::move(answer));
    });
  });
  multi.backend().Wake();
}

absl::Status Block(MultiStepCommand& multi) {
  const Words& words = multi.words();
  const Sources sources = PoppedKeysOf(words);
  DOVETAIL_ASSIGN_OR_RETURN(
      const absl::Duration timeout,
      ParseTimeout(sources.counted ? words[1] : words.back()));
  const std::string type(AwaitedType(words));
  std::vector<Waiters::Question> questions;
  for (size_t key = sources.first; key < sources.end; ++key) {
    DOVETAIL_ASSIGN_OR_RETURN(
        Pieces pieces,
        multi.Prepare({std::string(kAwaitMembers), words[key], type}));
    questions.push_back(
        {pieces.each.front().partition, std::move(pieces.each.front().call)});
    multi.Hold({words[key], words[key]});
  }
  const auto on_turn = [&multi, first = sources.first](size_t i) {
    TakeTurn(multi, first + i);
  };
  const auto on_timeout = [&multi] {
    multi.End(NilArray(multi.protocol()));
    multi.backend().Wake();
  };
  DOVETAIL_ASSIGN_OR_RETURN(
      multi.place(), multi.backend().commons().waiters->Join(
                         std::move(questions), timeout, {on_turn, on_timeout}));
  return absl::OkStatus();
}

void OnNothingToPop(MultiStepCommand& multi) {
  if (multi.words()[0].front() != 'b')
    return multi.End(NilArray(multi.protocol()));
  if (const absl::Status blocks = Block(multi); !blocks.ok())
    multi.Fail(blocks);
}

void TryInTurn(MultiStepCommand& multi, size_t key) {
  TryKey(multi, key, [&multi](std::string answer) {
    if (!IsNil(answer)) return multi.End(std::move(answer));
    if (IsBlockingMove(multi.words())) return OnNothingToPop(multi);
    const size_t end = PoppedKeysOf(multi.words()).end;
    FindFirstKey(multi, end, [&multi, end](size_t first) {
      first == end ? OnNothingToPop(multi) : TryInTurn(multi, first);
    });
  });
}

absl::Status PopFirstThere(MultiStepCommand& multi) {
  const Words& words = multi.words();
  const Sources sources = PoppedKeysOf(words);
  if (sources.end - sources.first > kPoppedKeysMax) {
    return Refusal(absl::StrCat("ERR too many keys; the limit is ",
                                kPoppedKeysMax, " (kPoppedKeysMax)"));
  }
  // It may take from all of them, or from none.
  for (size_t key = sources.first; key < sources.end; ++key) {
    DOVETAIL_RETURN_IF_ERROR(multi.Prepare({"lpop", words[key]}).status());
  }
  TryInTurn(multi, sources.first);
  return absl::OkStatus();
}

absl::Status Watch(MultiStepCommand& multi) {
  const Words& words = multi.words();
  if (multi.watched().states.size() + words.size() - 1 > kWatchedKeysMax) {
    return Refusal(absl::StrCat("ERR too many keys are watched; the limit is ",
                                kWatchedKeysMax, " (kWatchedKeysMax)"));
  }
  std::vector<Words> questions;
  for (size_t key = 1; key < words.size(); ++key)
    questions.push_back({std::string(kWatchKey), words[key]});
  multi.Ask(
      std::move(questions), [&multi](const std::vector<std::string>& answers) {
        Watched& watched = multi.watched();
        for (size_t i = 0; i < answers.size(); ++i) {
          const std::vector<absl::string_view> state = BulksIn(answers[i]);
          const std::string& key = multi.words()[i + 1];
          if (watched.states
                  .try_emplace({multi.bucket(), key},
                               state.empty() ? "" : state.front())
                  .second) {
            watched.bytes += key.size() + 4 * answers[i].size();
          }
        }
        multi.End(kOk);
      });
  return absl::OkStatus();
}

constexpr MultiStepRow kBlockingRows[] = {
    {"blmove", 6, PopFirstThere},       {"blmpop", -5, PopFirstThere},
    {"blpop", -3, PopFirstThere},       {"brpop", -3, PopFirstThere},
    {"brpoplpush", 4, PopFirstThere},   {"bzmpop", -5, PopFirstThere},
    {"bzpopmax", -3, PopFirstThere},    {"bzpopmin", -3, PopFirstThere},
    {"lmpop", -4, PopFirstThere, true}, {"watch", -2, Watch, false, {1, -1, 1}},
    {"zmpop", -4, PopFirstThere, true},
};

}  // namespace

absl::Span<const MultiStepRow> BlockingMultiStepRows() { return kBlockingRows; }

}  // namespace dovetail::redis
