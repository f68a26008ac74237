#include "src/redis/multistep/move_commands.h"

#include <memory>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "crdt/check.h"
#include "src/redis/commands/call.h"
#include "src/redis/commands/key_commands.h"
#include "src/redis/commands/parcels.h"
#include "src/redis/commands/pop_commands.h"

namespace dovetail::redis {
namespace {

using Then = std::function<void(std::string)>;

struct Move {
  Words take;  // without its parcel
  // Makes the command that delivers what was taken.
  std::function<Words(std::string)> delivery;
  bool zero_refuses = false;  // as an answer to that
  // It is done. `delivered`: false if the destination has refused it, and it is
  // back. Without anything to take, `taken` is the answer to that.
  std::function<void(const std::string& taken, bool delivered)> on_end;
  Then on_error;
};

// The command needs the same rights as with keys of one partition.
absl::Status CheckBothKeys(MultiStepCommand& multi) {
  for (const size_t key : {size_t{1}, size_t{2}}) {
    Words alone = multi.words();
    alone[3 - key] = alone[key];
    DOVETAIL_RETURN_IF_ERROR(multi.Prepare(std::move(alone)).status());
  }
  return absl::OkStatus();
}

// Of a parcel that could not be ended. `why`: an error, or the answer 0.
std::string InDoubt(absl::string_view what, absl::string_view why) {
  absl::ConsumeSuffix(&why, "\r\n");
  return Error(absl::StrCat(
      "ERR maybe: ", what, ": ",
      IsError(why) ? why.substr(1)
                   : "the source key's leaseholder aborted the move"));
}

void EndParcel(MultiStepCommand& multi, const std::shared_ptr<Move>& move,
               const std::string& taken, const std::string& delivery) {
  const bool delivered =
      !IsError(delivery) && !(move->zero_refuses && NumberIn(delivery) == 0);
  multi.Try(
      {std::string(delivered ? kDropParcel : kPutBack), move->take[1],
       move->take[2]},
      [&multi, move, taken, delivery, delivered](const std::string& ended) {
        if (IsError(ended) || NumberIn(ended) == 0) {
          multi.writes().sender = 0;
          return move->on_error(
              InDoubt(delivered ? "the data was moved, but may also be "
                                  "restored to the source key"
                                : "the data was removed from the source key "
                                  "and will be restored to it",
                      ended));
        }
        IsError(delivery) ? move->on_error(delivery)
                          : move->on_end(taken, delivered);
      });
}

void Carry(MultiStepCommand& multi, Move plan) {
  uint64_t& sender = multi.writes().sender;
  while (sender == 0) sender = multi.backend().Draw();
  plan.take.insert(plan.take.begin() + 2, ParcelKey(plan.take[1], sender));
  const auto move = std::make_shared<Move>(std::move(plan));
  multi.Try(move->take, [&multi, move](const std::string& answer) {
    if (IsError(answer)) {
      if (!answer.starts_with("-WRONGTYPE")) multi.writes().sender = 0;
      return move->on_error(answer);
    }
    if (NumberIn(answer) < 1) return move->on_end(answer, false);
    const std::string taken(BulksIn(answer).front());
    multi.Hold({taken});
    multi.Try(move->delivery(taken),
              [&multi, move, taken](const std::string& delivery) {
                EndParcel(multi, move, taken, delivery);
              });
  });
}

Then Ending(MultiStepCommand& multi) {
  return [&multi](std::string answer) { multi.End(std::move(answer)); };
}

// From where, and by which command to where.
absl::StatusOr<std::pair<std::string, std::string>> ParseEnds(
    const Words& words) {
  std::string from = "right";
  std::string to = "left";
  if (words[0].ends_with("lmove")) {
    from = absl::AsciiStrToLower(words[3]);
    to = absl::AsciiStrToLower(words[4]);
  }
  for (const std::string& end : {from, to}) {
    if (end != "left" && end != "right") return SyntaxError();
  }
  if (words[0].front() == 'b') {
    DOVETAIL_RETURN_IF_ERROR(ParseTimeout(words.back()).status());
  }
  return std::pair(from, to.substr(0, 1) + "push");
}

absl::Status MoveOneItem(MultiStepCommand& multi) {
  MoveItem(multi, Ending(multi));
  return absl::OkStatus();
}

absl::Status MoveMember(MultiStepCommand& multi) {
  DOVETAIL_RETURN_IF_ERROR(CheckBothKeys(multi));
  const Words& words = multi.words();
  const auto on_end = [&multi](const std::string& taken, bool delivered) {
    if (delivered || IsNil(taken)) return multi.End(Count(delivered ? 1 : 0));
    // Redis minds the type of the destination even if nothing is to go there.
    multi.Ask({{"scard", multi.words()[2]}},
              [&multi](const auto& /*size*/) { multi.End(Count(0)); });
  };
  Carry(multi, {{std::string(kTakeMember), words[1], words[3]},
                [&words](std::string member) {
                  return Words{"sadd", words[2], std::move(member)};
                },
                false,
                on_end,
                Ending(multi)});
  return absl::OkStatus();
}

Words PutOf(const std::string& key, std::string contents, bool replaces) {
  return {std::string(kPutContents), key, std::move(contents),
          replaces ? "replace" : ""};
}

void MoveKey(MultiStepCommand& multi, bool replaces) {
  const Words& words = multi.words();
  const auto on_end = [&multi, replaces](const std::string& taken,
                                         bool delivered) {
    multi.End(!delivered && IsNil(taken) ? Error("ERR no such key")
              : replaces                 ? kOk
                                         : Count(delivered ? 1 : 0));
  };
  Carry(multi, {{std::string(kTakeKey), words[1]},
                [&words, replaces](std::string contents) {
                  return PutOf(words[2], std::move(contents), replaces);
                },
                true,
                on_end,
                Ending(multi)});
}

// RENAME and RENAMENX. The source is left alone where it can be seen that
// nothing is to be done.
absl::Status RenameApart(MultiStepCommand& multi) {
  DOVETAIL_RETURN_IF_ERROR(CheckBothKeys(multi));
  const Words& words = multi.words();
  if (words[0] == "rename") {
    MoveKey(multi, /*replaces=*/true);
    return absl::OkStatus();
  }
  multi.Ask({{"exists", words[1]}, {"exists", words[2]}},
            [&multi](const std::vector<std::string>& there) {
              NumberIn(there[0]) > 0 && NumberIn(there[1]) > 0
                  ? multi.End(Count(0))
                  : MoveKey(multi, /*replaces=*/false);
            });
  return absl::OkStatus();
}

absl::Status CopyApart(MultiStepCommand& multi) {
  DOVETAIL_RETURN_IF_ERROR(CheckBothKeys(multi));
  DOVETAIL_ASSIGN_OR_RETURN(const bool replaces,
                            ParseCopyOptions(multi.words()));
  multi.Ask({{std::string(kReadContents), multi.words()[1]}},
            [&multi, replaces](const std::vector<std::string>& read) {
              if (IsNil(read.front())) return multi.End(Count(0));
              multi.Try(
                  PutOf(multi.words()[2],
                        std::string(BulksIn(read.front()).front()), replaces),
                  Ending(multi));
            });
  return absl::OkStatus();
}

constexpr MultiStepRow kMoveRows[] = {
    {"copy", -3, CopyApart, true},       {"lmove", 5, MoveOneItem, true},
    {"rename", 3, RenameApart, true},    {"renamenx", 3, RenameApart, true},
    {"rpoplpush", 3, MoveOneItem, true}, {"smove", 4, MoveMember, true},
};

}  // namespace

void MoveItem(MultiStepCommand& multi,
              const std::function<void(std::string)>& done) {
  const Words& words = multi.words();
  const absl::Status allowed = CheckBothKeys(multi);
  const auto ends = ParseEnds(words);
  if (!allowed.ok()) return done(AnswerOf(allowed));
  if (!ends.ok()) return done(AnswerOf(ends.status()));
  Carry(multi, {{std::string(kTakeItem), words[1], ends->first},
                [&words, push = ends->second](std::string item) {
                  return Words{push, words[2], std::move(item)};
                },
                false,
                [&multi, done](const std::string& item, bool delivered) {
                  done(delivered ? Bulk(item) : Nil(multi.protocol()));
                },
                done});
}

absl::Span<const MultiStepRow> MoveMultiStepRows() { return kMoveRows; }

}  // namespace dovetail::redis
