// What concerns a key whatever its type: all objects under it together.
#include "src/redis/commands/key_commands.h"

#include <algorithm>
#include <limits>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/expiry.h"
#include "src/redis/commands/call.h"
#include "src/redis/commands/collection.h"
#include "src/redis/commands/contents.h"

namespace dovetail::redis {
namespace {

using Objects = std::vector<Object>;

constexpr int64_t kNever = std::numeric_limits<int64_t>::max();

// When the last of them expires.
int64_t EndOf(const Objects& all) {
  int64_t end = 0;
  for (const Object& object : all) {
    if (object.expires_ms == 0) return kNever;
    end = std::max(end, static_cast<int64_t>(object.expires_ms));
  }
  return end;
}

Answer Del(Call& call) {
  uint64_t count = 0;
  for (const std::string& key :
       std::set(call.words().begin() + 1, call.words().end())) {
    DOVETAIL_ASSIGN_OR_RETURN(const bool was_there, call.Delete(key));
    count += was_there ? 1 : 0;
  }
  return Count(count);
}

Answer Exists(Call& call) {
  uint64_t count = 0;
  for (size_t i = 1; i < call.size(); ++i) {
    DOVETAIL_ASSIGN_OR_RETURN(const Objects all, call.FindAll(call[i]));
    count += all.empty() ? 0 : 1;
  }
  return Count(count);
}

Answer TypeOfKey(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const Objects all, call.FindAll(call[1]));
  return absl::StrCat(
      "+", all.empty() ? "none" : NameOfType(all.front().id.type), "\r\n");
}

struct Conditions {
  bool nx = false;
  bool xx = false;
  bool gt = false;
  bool lt = false;

  bool Allow(int64_t from, int64_t to) const {
    if (from == kNever) return !xx && !gt;
    return !nx && (!gt || to > from) && (!lt || to < from);
  }
};

absl::StatusOr<Conditions> ParseConditions(const Call& call) {
  Conditions when;
  for (size_t i = 3; i < call.size(); ++i) {
    bool* const flag = call.Is(i, "nx")   ? &when.nx
                       : call.Is(i, "xx") ? &when.xx
                       : call.Is(i, "gt") ? &when.gt
                       : call.Is(i, "lt") ? &when.lt
                                          : nullptr;
    if (flag == nullptr) {
      return Refusal(absl::StrCat("ERR Unsupported option ", call[i]));
    }
    *flag = true;
  }
  if (when.nx && (when.xx || when.gt || when.lt)) {
    return Refusal(
        "ERR NX and XX, GT or LT options at the same time are not compatible");
  }
  if (when.gt && when.lt) {
    return Refusal("ERR GT and LT options at the same time are not compatible");
  }
  return when;
}

// As EndOf, but without the bucket's default TTL, which Redis would not have.
absl::StatusOr<int64_t> RequestedEndOf(Call& call, Objects all) {
  for (Object& object : all) {
    DOVETAIL_ASSIGN_OR_RETURN(
        const crdt::Leaf settings,
        call.objects().Get(object.id, crdt::Path::OfExpiry()));
    if (!settings.empty() &&
        crdt::ProvisionalDots(settings).size() == settings.size())
      object.expires_ms = 0;
  }
  return EndOf(all);
}

// EXPIRE and EXPIREAT; with a P in milliseconds.
Answer Expire(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const Conditions when, ParseConditions(call));
  DOVETAIL_ASSIGN_OR_RETURN(int64_t at_ms, ParseInteger(call[2]));
  const int64_t unit = call[0].front() == 'p' ? 1 : 1000;
  const auto from =
      static_cast<int64_t>(call[0].ends_with("at") ? 0 : call.now_ms());
  if (__builtin_mul_overflow(at_ms, unit, &at_ms) ||
      __builtin_add_overflow(at_ms, from, &at_ms)) {
    return Refusal(
        absl::StrCat("ERR invalid expire time in '", call[0], "' command"));
  }
  DOVETAIL_ASSIGN_OR_RETURN(const Objects all, call.FindAll(call[1]));
  if (all.empty()) return Count(0);
  if (call.size() > 3) {
    DOVETAIL_ASSIGN_OR_RETURN(const int64_t end, RequestedEndOf(call, all));
    if (!when.Allow(end, at_ms)) return Count(0);
  }
  for (const Object& object : all) call.Expire(object, at_ms);
  return Count(1);
}

// TTL and EXPIRETIME; with a P in milliseconds.
Answer Ttl(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const Objects all, call.FindAll(call[1]));
  if (all.empty()) return Integer(-2);
  int64_t ms = EndOf(all);
  if (ms == kNever) return Integer(-1);
  if (call[0].ends_with("ttl")) ms -= static_cast<int64_t>(call.now_ms());
  return Integer(call[0].front() == 'p' ? ms : (ms + 500) / 1000);
}

Answer Persist(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(Objects all, call.FindAll(call[1]));
  std::erase_if(all, [](const Object& one) { return one.expires_ms == 0; });
  for (const Object& object : all) call.Persist(object);
  return Count(all.empty() ? 0 : 1);
}

// To the second key of the command, in the place of what is there.
absl::Status CopyAll(Call& call, const Objects& all) {
  DOVETAIL_ASSIGN_OR_RETURN(Contents contents, ReadContents(call, all));
  return ReplaceWith(call, call[2], std::move(contents));
}

// RENAME and RENAMENX.
Answer Rename(Call& call) {
  const bool if_absent = call[0] == "renamenx";
  DOVETAIL_ASSIGN_OR_RETURN(const Objects all, call.FindAll(call[1]));
  if (all.empty()) return Refusal("ERR no such key");
  DOVETAIL_ASSIGN_OR_RETURN(const Objects there, call.FindAll(call[2]));
  if (if_absent && !there.empty()) return Count(0);
  if (call[1] != call[2]) {
    DOVETAIL_RETURN_IF_ERROR(CopyAll(call, all));
    for (const Object& object : all) call.Do(object.id, crdt::Verb::kDelete);
  }
  return if_absent ? Count(1) : kOk;
}

Answer Copy(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const bool replaces,
                            ParseCopyOptions(call.words()));
  if (call[1] == call[2]) {
    return Refusal("ERR source and destination objects are the same");
  }
  DOVETAIL_ASSIGN_OR_RETURN(const Objects all, call.FindAll(call[1]));
  DOVETAIL_ASSIGN_OR_RETURN(const Objects there, call.FindAll(call[2]));
  if (all.empty() || (!there.empty() && !replaces)) return Count(0);
  DOVETAIL_RETURN_IF_ERROR(CopyAll(call, all));
  return Count(1);
}

// MEMORY USAGE: about the bytes of its rows, by some of its members.
Answer Usage(Call& call) {
  constexpr uint64_t kSamples = 5;
  constexpr uint64_t kLeafBytes = 32;
  if (!call.Is(1, "usage")) return SyntaxError();
  DOVETAIL_ASSIGN_OR_RETURN(const Objects all, call.FindAll(call[2]));
  uint64_t bytes = call[2].size();
  for (const Object& object : all) {
    bytes += object.size * kLeafBytes;
    if (object.id.type == crdt::Type::kString ||
        object.id.type == crdt::Type::kHll) {
      DOVETAIL_ASSIGN_OR_RETURN(const Contents one,
                                ReadContents(call, {object}));
      bytes += one.front().members.front().value.size();
      continue;
    }
    DOVETAIL_ASSIGN_OR_RETURN(const Members some,
                              ReadSome(call, object, kSamples));
    for (const Member& one : some) {
      bytes += (one.name.size() + one.value.size()) * object.size / some.size();
    }
  }
  return all.empty() ? Nil(call.protocol()) : Count(bytes);
}

constexpr KeyPlaces kAll = {1, -1, 1};
constexpr KeyPlaces kTwo = {1, 2, 1};

constexpr CommandRow kKeyRows[] = {
    {"copy", -3, Effect::kMoves, Copy, kTwo},
    {"del", -2, Effect::kDeletes, Del, kAll, Across::kSum},
    {"exists", -2, Effect::kReads, Exists, kAll, Across::kSum},
    {"expire", -3, Effect::kDeletes, Expire},
    {"expireat", -3, Effect::kDeletes, Expire},
    {"expiretime", 2, Effect::kReads, Ttl},
    {"memory", -3, Effect::kReads, Usage, {2, 2, 1}},
    {"persist", 2, Effect::kDeletes, Persist},
    {"pexpire", -3, Effect::kDeletes, Expire},
    {"pexpireat", -3, Effect::kDeletes, Expire},
    {"pexpiretime", 2, Effect::kReads, Ttl},
    {"pttl", 2, Effect::kReads, Ttl},
    {"rename", 3, Effect::kMoves, Rename, kTwo},
    {"renamenx", 3, Effect::kMoves, Rename, kTwo},
    {"touch", -2, Effect::kReads, Exists, kAll, Across::kSum},
    {"ttl", 2, Effect::kReads, Ttl},
    {"type", 2, Effect::kReads, TypeOfKey},
    {"unlink", -2, Effect::kDeletes, Del, kAll, Across::kSum},
};

}  // namespace

absl::StatusOr<bool> ParseCopyOptions(const Words& words) {
  for (size_t i = 3; i < words.size(); ++i) {
    if (absl::EqualsIgnoreCase(words[i], "db") && i + 1 < words.size()) {
      return absl::InvalidArgumentError(
          "COPY to another database is not available here: copy the key by "
          "reading and writing it");
    }
    if (!absl::EqualsIgnoreCase(words[i], "replace")) return SyntaxError();
  }
  return words.size() > 3;
}

absl::Span<const CommandRow> KeyCommands() { return kKeyRows; }

}  // namespace dovetail::redis
