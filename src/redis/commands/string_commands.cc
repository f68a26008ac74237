// GET, SET, INCR and their kin.
#include <algorithm>
#include <limits>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/limits.h"
#include "src/redis/commands/call.h"
#include "src/redis/commands/command_table.h"

namespace dovetail::redis {
namespace {

using crdt::Type;

// What follows SET and GETEX.
struct Options {
  bool if_absent = false;
  bool if_there = false;
  bool get = false;
  absl::string_view time;  // "ex", "keepttl" and so on; empty: none is said
  size_t amount_at = 0;    // the word with its number, if it has one
};

absl::StatusOr<Options> ParseOptions(const Call& call, size_t first, bool set) {
  Options options;
  for (size_t i = first; i < call.size(); ++i) {
    if (set && call.Is(i, "nx") && !options.if_there) {
      options.if_absent = true;
    } else if (set && call.Is(i, "xx") && !options.if_absent) {
      options.if_there = true;
    } else if (set && call.Is(i, "get")) {
      options.get = true;
    } else {
      const absl::string_view times[] = {set ? "keepttl" : "persist", "ex",
                                         "px", "exat", "pxat"};
      const auto* const time = std::ranges::find_if(
          times, [&](absl::string_view name) { return call.Is(i, name); });
      if (time == std::end(times) ||
          (!options.time.empty() && options.time != *time)) {
        return SyntaxError();
      }
      options.time = *time;
      if (time != std::begin(times)) options.amount_at = ++i;
      if (i == call.size()) return SyntaxError();
    }
  }
  return options;
}

// In milliseconds since 1970. Requires: the options have an amount.
absl::StatusOr<int64_t> TimeOf(const Call& call, const Options& options) {
  DOVETAIL_ASSIGN_OR_RETURN(const int64_t amount,
                            ParseInteger(call[options.amount_at]));
  const int64_t unit = options.time.front() == 'e' ? 1000 : 1;
  const auto from =
      static_cast<int64_t>(options.time.size() == 2 ? call.now_ms() : 0);
  int64_t at_ms = 0;
  if (amount <= 0 || __builtin_mul_overflow(amount, unit, &at_ms) ||
      __builtin_add_overflow(at_ms, from, &at_ms)) {
    return Refusal(
        absl::StrCat("ERR invalid expire time in '", call[0], "' command"));
  }
  return at_ms;
}

Answer Store(Call& call, const std::string& value, const Options& options) {
  const std::string& key = call[1];
  uint64_t expires_ms = 0;
  if (options.amount_at > 0) {
    DOVETAIL_ASSIGN_OR_RETURN(const int64_t at_ms, TimeOf(call, options));
    expires_ms = StoredTime(at_ms);
  }
  std::string answer = kOk;
  if (options.get) {
    DOVETAIL_ASSIGN_OR_RETURN(const Cell old, call.FindString(key));
    answer = BulkOrNil(old.value, call.protocol());
  }
  if (options.if_absent || options.if_there || options.time == "keepttl") {
    DOVETAIL_ASSIGN_OR_RETURN(const std::vector<Object> all, call.FindAll(key));
    if (all.empty() ? options.if_there : options.if_absent) {
      return options.get ? answer : Nil(call.protocol());
    }
    if (options.time == "keepttl" && !all.empty()) {
      expires_ms = all.front().kept_ms;
    }
  }
  DOVETAIL_RETURN_IF_ERROR(call.Replace(key, value, expires_ms));
  return answer;
}

Answer Set(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const Options options,
                            ParseOptions(call, 3, /*set=*/true));
  return Store(call, call[2], options);
}

Answer SetEx(Call& call) {
  return Store(call, call[3],
               {.time = call[0] == "setex" ? "ex" : "px", .amount_at = 2});
}

Answer SetNx(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(
      const std::string answer,
      Store(call, call[2], {.if_absent = true, .time = ""}));
  return Count(answer == kOk ? 1 : 0);
}

Answer GetSet(Call& call) {
  return Store(call, call[2], {.get = true, .time = ""});
}

Answer MSet(Call& call) {
  for (size_t i = 1; i < call.size(); i += 2) {
    DOVETAIL_RETURN_IF_ERROR(call.Replace(call[i], call[i + 1], 0));
  }
  return kOk;
}

Answer MSetNx(Call& call) {
  for (size_t i = 1; i < call.size(); i += 2) {
    DOVETAIL_ASSIGN_OR_RETURN(const std::vector<Object> all,
                              call.FindAll(call[i]));
    if (!all.empty()) return Count(0);
  }
  DOVETAIL_RETURN_IF_ERROR(MSet(call).status());
  return Count(1);
}

Answer Get(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const Cell cell, call.FindString(call[1]));
  return BulkOrNil(cell.value, call.protocol());
}

// Of its first key: the door asks for each by itself, and makes the array.
Answer MGet(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const Object string,
                            call.Look(call[1], Type::kString));
  DOVETAIL_ASSIGN_OR_RETURN(const Cell cell, call.Read(string));
  return BulkOrNil(cell.value, call.protocol());
}

Answer GetDel(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const Cell cell, call.FindString(call[1]));
  if (cell.value) call.Do(cell.object, crdt::Verb::kDelete);
  return BulkOrNil(cell.value, call.protocol());
}

Answer GetEx(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const Options options,
                            ParseOptions(call, 2, /*set=*/false));
  DOVETAIL_ASSIGN_OR_RETURN(const Cell cell, call.FindString(call[1]));
  if (!cell.value) return Nil(call.protocol());
  if (options.amount_at > 0) {
    DOVETAIL_ASSIGN_OR_RETURN(const int64_t at_ms, TimeOf(call, options));
    call.Expire({cell.object}, at_ms);
  } else if (!options.time.empty() && cell.expires_ms > 0 &&
             cell.expires_ms != crdt::kExpiresMsMax) {
    call.Persist({cell.object});
  }
  return Bulk(*cell.value);
}

Answer StrLen(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const Cell cell, call.FindString(call[1]));
  return Count(cell.value ? cell.value->size() : 0);
}

Answer GetRange(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(int64_t first, ParseInteger(call[2]));
  DOVETAIL_ASSIGN_OR_RETURN(int64_t last, ParseInteger(call[3]));
  DOVETAIL_ASSIGN_OR_RETURN(const Cell cell, call.FindString(call[1]));
  if (!cell.value || (first < 0 && last < 0 && first > last)) return Bulk("");
  const int64_t size = std::ssize(*cell.value);
  if (first < 0) first = std::max<int64_t>(0, first + size);
  if (last < 0) last = std::max<int64_t>(0, last + size);
  last = std::min(last, size - 1);
  if (first > last) return Bulk("");
  return Bulk(absl::string_view(*cell.value)
                  .substr(static_cast<size_t>(first),
                          static_cast<size_t>(last - first + 1)));
}

Answer Overwrite(Call& call, const Cell& cell, uint64_t at,
                 const std::string& bytes) {
  if (at + bytes.size() > crdt::kValueBytesMax) {
    return absl::ResourceExhaustedError(
        absl::StrCat("string exceeds maximum allowed size; the limit is ",
                     crdt::kValueBytesMax, " (kValueBytesMax)"));
  }
  std::string value = cell.value.value_or("");
  value.resize(std::max(value.size(), at + bytes.size()));
  value.replace(at, bytes.size(), bytes);
  const size_t size = value.size();
  call.Write(cell, std::move(value));
  return Count(size);
}

Answer SetRange(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const int64_t at, ParseInteger(call[2]));
  if (at < 0) return Refusal("ERR offset is out of range");
  DOVETAIL_ASSIGN_OR_RETURN(const Cell cell, call.FindString(call[1]));
  if (call[3].empty()) return Count(cell.value ? cell.value->size() : 0);
  return Overwrite(call, cell, static_cast<uint64_t>(at), call[3]);
}

Answer Append(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const Cell cell, call.FindString(call[1]));
  return Overwrite(call, cell, cell.value ? cell.value->size() : 0, call[2]);
}

// INCR, DECR, and both with BY.
Answer Increment(Call& call) {
  int64_t amount = 1;
  if (call.size() > 2) {
    DOVETAIL_ASSIGN_OR_RETURN(amount, ParseInteger(call[2]));
  }
  if (call[0].front() == 'd') {
    if (amount == std::numeric_limits<int64_t>::min()) {
      return Refusal("ERR decrement would overflow");
    }
    amount = -amount;
  }
  DOVETAIL_ASSIGN_OR_RETURN(const Cell cell, call.FindString(call[1]));
  DOVETAIL_ASSIGN_OR_RETURN(const int64_t before,
                            ParseInteger(cell.value.value_or("0")));
  DOVETAIL_ASSIGN_OR_RETURN(const int64_t sum, AddIntegers(before, amount));
  call.Add(cell, amount, sum);
  return Integer(sum);
}

Answer IncrByFloat(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const Cell cell, call.FindString(call[1]));
  const std::optional<long double> before = DecimalOf(cell.value.value_or("0"));
  const std::optional<long double> amount = DecimalOf(call[2]);
  if (!before || !amount) return Refusal("ERR value is not a valid float");
  DOVETAIL_ASSIGN_OR_RETURN(const std::string sum,
                            AddDecimals(*before, *amount));
  call.Write(cell, sum);
  return Bulk(sum);
}

constexpr CommandRow kStringRows[] = {
    {"append", 3, Effect::kWrites, Append},
    {"decr", 2, Effect::kWrites, Increment},
    {"decrby", 3, Effect::kWrites, Increment},
    {"get", 2, Effect::kReads, Get},
    {"getdel", 2, Effect::kDeletes, GetDel},
    {"getex", -2, Effect::kDeletes, GetEx},
    {"getrange", 4, Effect::kReads, GetRange},
    {"getset", 3, Effect::kWrites, GetSet},
    {"incr", 2, Effect::kWrites, Increment},
    {"incrby", 3, Effect::kWrites, Increment},
    {"incrbyfloat", 3, Effect::kWrites, IncrByFloat},
    {"mget", -2, Effect::kReads, MGet, {1, -1, 1}, Across::kEach},
    {"mset", -3, Effect::kWrites, MSet, {1, -1, 2}, Across::kAllOk},
    {"msetnx", -3, Effect::kWrites, MSetNx, {1, -1, 2}},
    {"psetex", 4, Effect::kWrites, SetEx},
    {"set", -3, Effect::kWrites, Set},
    {"setex", 4, Effect::kWrites, SetEx},
    {"setnx", 3, Effect::kWrites, SetNx},
    {"setrange", 4, Effect::kWrites, SetRange},
    {"strlen", 2, Effect::kReads, StrLen},
    {"substr", 4, Effect::kReads, GetRange},
};

}  // namespace

absl::Span<const CommandRow> StringCommands() { return kStringRows; }

}  // namespace dovetail::redis
