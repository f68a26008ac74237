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
#include "src/redis/multistep/errands.h"
#include "src/redis/multistep/move_errands.h"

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
bool IsTriedWhole(Errand& errand) {
  return !AreApart(Commands().KeysOf(errand.words()), errand.backend());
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
void FindFirstKey(Errand& errand, size_t end,
                  const std::function<void(size_t)>& done) {
  const size_t first = PoppedKeysOf(errand.words()).first;
  if (end == first || IsTriedWhole(errand)) return done(end);
  std::vector<Words> reads;
  for (size_t key = first; key < end; ++key)
    reads.push_back({"type", errand.words()[key]});
  errand.TryAll(std::move(reads), [&errand, first, end, done](
                                      const std::vector<std::string>& types) {
    // Once it is blocked, it ignores other types and unavailable keys.
    const auto hit = std::ranges::find_if(types, [&](const std::string& type) {
      return errand.waits()
                 ? type ==
                       absl::StrCat("+", AwaitedType(errand.words()), "\r\n")
                 : !type.starts_with("+none");
    });
    if (hit == types.end()) return done(end);
    FindFirstKey(errand, first + static_cast<size_t>(hit - types.begin()),
                 done);
  });
}

void TryKey(Errand& errand, size_t key, std::function<void(std::string)> done) {
  const Words& words = errand.words();
  if (IsTriedWhole(errand)) return errand.AskAsClient(words, std::move(done));
  if (IsBlockingMove(words)) {
    return MoveItem(errand, done);
  }
  errand.AskAsClient(OnOneKey(words, key), std::move(done));
}

void TakeTurn(Errand& errand, size_t key) {
  FindFirstKey(errand, key, [&errand](size_t first) {
    if (errand.client_leaves()) return errand.place()->Missed();
    TryKey(errand, first, [&errand](std::string answer) {
      if (IsNil(answer)) return errand.place()->Missed();
      if (IsBlockingMove(errand.words()))
        errand.place()->Pushed(errand.words()[2]);
      errand.End(std::move(answer));
    });
  });
  errand.backend().Wake();
}

absl::Status Block(Errand& errand) {
  const Words& words = errand.words();
  const Sources sources = PoppedKeysOf(words);
  DOVETAIL_ASSIGN_OR_RETURN(
      const absl::Duration timeout,
      ParseTimeout(sources.counted ? words[1] : words.back()));
  const std::string type(AwaitedType(words));
  std::vector<Waiters::Question> questions;
  for (size_t key = sources.first; key < sources.end; ++key) {
    DOVETAIL_ASSIGN_OR_RETURN(
        Pieces pieces,
        errand.Prepare({std::string(kAwaitMembers), words[key], type}));
    questions.push_back(
        {pieces.each.front().partition, std::move(pieces.each.front().call)});
    errand.Hold({words[key], words[key]});
  }
  const auto on_turn = [&errand, first = sources.first](size_t i) {
    TakeTurn(errand, first + i);
  };
  const auto on_timeout = [&errand] {
    errand.End(NilArray(errand.protocol()));
    errand.backend().Wake();
  };
  DOVETAIL_ASSIGN_OR_RETURN(
      errand.place(),
      errand.backend().commons().waiters->Join(std::move(questions), timeout,
                                               {on_turn, on_timeout}));
  return absl::OkStatus();
}

void OnNothingToPop(Errand& errand) {
  if (errand.words()[0].front() != 'b')
    return errand.End(NilArray(errand.protocol()));
  if (const absl::Status blocks = Block(errand); !blocks.ok())
    errand.Fail(blocks);
}

void TryInTurn(Errand& errand, size_t key) {
  TryKey(errand, key, [&errand](std::string answer) {
    if (!IsNil(answer)) return errand.End(std::move(answer));
    if (IsBlockingMove(errand.words())) return OnNothingToPop(errand);
    const size_t end = PoppedKeysOf(errand.words()).end;
    FindFirstKey(errand, end, [&errand, end](size_t first) {
      first == end ? OnNothingToPop(errand) : TryInTurn(errand, first);
    });
  });
}

absl::Status PopFirstThere(Errand& errand) {
  const Words& words = errand.words();
  const Sources sources = PoppedKeysOf(words);
  if (sources.end - sources.first > kPoppedKeysMax) {
    return Refusal(absl::StrCat("ERR too many keys; the limit is ",
                                kPoppedKeysMax, " (kPoppedKeysMax)"));
  }
  // It may take from all of them, or from none.
  for (size_t key = sources.first; key < sources.end; ++key) {
    DOVETAIL_RETURN_IF_ERROR(errand.Prepare({"lpop", words[key]}).status());
  }
  TryInTurn(errand, sources.first);
  return absl::OkStatus();
}

absl::Status Watch(Errand& errand) {
  const Words& words = errand.words();
  if (errand.watched().states.size() + words.size() - 1 > kWatchedKeysMax) {
    return Refusal(absl::StrCat("ERR too many keys are watched; the limit is ",
                                kWatchedKeysMax, " (kWatchedKeysMax)"));
  }
  std::vector<Words> questions;
  for (size_t key = 1; key < words.size(); ++key)
    questions.push_back({std::string(kWatchKey), words[key]});
  errand.Ask(
      std::move(questions), [&errand](const std::vector<std::string>& answers) {
        Watched& watched = errand.watched();
        for (size_t i = 0; i < answers.size(); ++i) {
          const std::vector<absl::string_view> state = BulksIn(answers[i]);
          const std::string& key = errand.words()[i + 1];
          if (watched.states
                  .try_emplace({errand.bucket(), key},
                               state.empty() ? "" : state.front())
                  .second) {
            watched.bytes += key.size() + 4 * answers[i].size();
          }
        }
        errand.End(kOk);
      });
  return absl::OkStatus();
}

constexpr ErrandRow kBlockingRows[] = {
    {"blmove", 6, PopFirstThere},       {"blmpop", -5, PopFirstThere},
    {"blpop", -3, PopFirstThere},       {"brpop", -3, PopFirstThere},
    {"brpoplpush", 4, PopFirstThere},   {"bzmpop", -5, PopFirstThere},
    {"bzpopmax", -3, PopFirstThere},    {"bzpopmin", -3, PopFirstThere},
    {"lmpop", -4, PopFirstThere, true}, {"watch", -2, Watch, false, {1, -1, 1}},
    {"zmpop", -4, PopFirstThere, true},
};

}  // namespace

absl::Span<const ErrandRow> BlockingErrands() { return kBlockingRows; }

}  // namespace dovetail::redis
