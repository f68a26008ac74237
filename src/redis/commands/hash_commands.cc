// Hashes: maps whose fields are strings.
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "crdt/check.h"
#include "crdt/types/string_value.h"
#include "src/redis/commands/call.h"
#include "src/redis/commands/collection.h"
#include "src/redis/commands/command_table.h"

namespace dovetail::redis {
namespace {

absl::StatusOr<Object> FindHash(Call& call) {
  return call.Find(call[1], crdt::Type::kMap);
}

absl::StatusOr<Cell> FindField(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const Object hash, FindHash(call));
  return call.Read(hash, call[2]);
}

// HSET and HMSET.
Answer HSet(Call& call) {
  if (call.size() % 2 != 0) return WrongArity(call[0]);
  DOVETAIL_ASSIGN_OR_RETURN(const Object hash, FindHash(call));
  std::set<absl::string_view> added;
  for (size_t i = 2; i < call.size(); i += 2) {
    DOVETAIL_ASSIGN_OR_RETURN(const Cell cell, call.Read(hash, call[i]));
    if (!cell.value) added.insert(call[i]);
    call.Write(cell, call[i + 1]);
  }
  return call[0] == "hset" ? Count(added.size()) : kOk;
}

Answer HSetNx(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const Cell cell, FindField(call));
  if (!cell.value) call.Write(cell, call[3]);
  return Count(cell.value ? 0 : 1);
}

Answer HGet(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const Cell cell, FindField(call));
  return BulkOrNil(cell.value, call.protocol());
}

Answer HMGet(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const Object hash, FindHash(call));
  std::string answer = ArrayHeader(call.size() - 2);
  for (size_t i = 2; i < call.size(); ++i) {
    if (answer.size() > kMemberBytesAtOnceMax) return TooMuchAtOnce();
    DOVETAIL_ASSIGN_OR_RETURN(const Cell cell, call.Read(hash, call[i]));
    answer += BulkOrNil(cell.value, call.protocol());
  }
  return answer;
}

Answer HDel(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const Object hash, FindHash(call));
  Members there;
  for (const std::string& field :
       std::set(call.words().begin() + 2, call.words().end())) {
    DOVETAIL_ASSIGN_OR_RETURN(const Cell cell, call.Read(hash, field));
    if (cell.value) there.push_back({field, ""});
  }
  const size_t count = there.size();
  RemoveMembers(call, hash, std::move(there));
  return Count(count);
}

Answer HExists(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const Cell cell, FindField(call));
  return Count(cell.value ? 1 : 0);
}

Answer HLen(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const Object hash, FindHash(call));
  return Count(hash.size);
}

Answer HStrLen(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const Cell cell, FindField(call));
  return Count(cell.value ? cell.value->size() : 0);
}

Answer HIncrBy(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const int64_t amount, ParseInteger(call[3]));
  DOVETAIL_ASSIGN_OR_RETURN(const Cell cell, FindField(call));
  const std::optional<int64_t> before =
      crdt::IntegerOf(cell.value.value_or("0"));
  if (!before) return Refusal("ERR hash value is not an integer");
  DOVETAIL_ASSIGN_OR_RETURN(const int64_t sum, AddIntegers(*before, amount));
  call.Add(cell, amount, sum);
  return Integer(sum);
}

Answer HIncrByFloat(Call& call) {
  const std::optional<long double> amount = DecimalOf(call[3]);
  if (!amount) return Refusal("ERR value is not a valid float");
  if (!AddDecimals(0, *amount).ok()) {
    return Refusal("ERR value is NaN or Infinity");
  }
  DOVETAIL_ASSIGN_OR_RETURN(const Cell cell, FindField(call));
  const std::optional<long double> before = DecimalOf(cell.value.value_or("0"));
  if (!before) return Refusal("ERR hash value is not a float");
  DOVETAIL_ASSIGN_OR_RETURN(const std::string sum,
                            AddDecimals(*before, *amount));
  call.Write(cell, sum);
  return Bulk(sum);
}

Answer HRandField(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const ToDraw draw, ParseToDraw(call, "withvalues"));
  const bool values = draw.with_values;
  DOVETAIL_ASSIGN_OR_RETURN(const Object hash, FindHash(call));
  DOVETAIL_ASSIGN_OR_RETURN(const Members drawn,
                            DrawAsAsked(call, hash, draw.count));
  if (call.size() == 2) {
    return drawn.empty() ? Nil(call.protocol()) : Bulk(drawn.front().name);
  }
  const bool pairs = values && call.protocol() == Protocol::kResp3;
  std::string answer = ArrayHeader(drawn.size() * (values && !pairs ? 2 : 1));
  for (const Member& member : drawn) {
    if (pairs) answer += ArrayHeader(2);
    AppendBulk(answer, member.name);
    if (values) AppendBulk(answer, member.value);
  }
  return answer;
}

constexpr CommandRow kHashRows[] = {
    {"hdel", -3, Effect::kWrites, HDel},
    {"hexists", 3, Effect::kReads, HExists},
    {"hget", 3, Effect::kReads, HGet},
    {"hgetall", 2, Effect::kReads, ReadAll},
    {"hincrby", 4, Effect::kWrites, HIncrBy},
    {"hincrbyfloat", 4, Effect::kWrites, HIncrByFloat},
    {"hkeys", 2, Effect::kReads, ReadAll},
    {"hlen", 2, Effect::kReads, HLen},
    {"hmget", -3, Effect::kReads, HMGet},
    {"hmset", -4, Effect::kWrites, HSet},
    {"hrandfield", -2, Effect::kReads, HRandField},
    {"hset", -4, Effect::kWrites, HSet},
    {"hsetnx", 4, Effect::kWrites, HSetNx},
    {"hstrlen", 3, Effect::kReads, HStrLen},
    {"hvals", 2, Effect::kReads, ReadAll},
};

}  // namespace

absl::Span<const CommandRow> HashCommands() { return kHashRows; }

}  // namespace dovetail::redis
