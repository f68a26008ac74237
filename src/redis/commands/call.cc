#include "src/redis/commands/call.h"

#include <algorithm>
#include <cerrno>
#include <cmath>
#include <cstdio>
#include <cstdlib>
#include <variant>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/expiry.h"
#include "crdt/limits.h"
#include "crdt/types/string_value.h"

namespace dovetail::redis {
namespace {

using crdt::Type;
using crdt::Verb;

// Of the greatest long double, with its 17 decimals.
constexpr size_t kDecimalBytesMax = 5 << 10;
// A tally below it takes any amount below it.
constexpr uint64_t kOrdinaryAmount = crdt::kTallyMax / 2;

// No other key can be there, and none is written: that says why.
bool CanBeKey(const std::string& key) {
  return !key.empty() && key.size() <= crdt::kKeyBytesMax;
}

template <class Number>
std::optional<Number> NumberOf(const std::string& word,
                               Number (*read)(const char*, char**)) {
  if (word.empty() || word.size() >= kDecimalBytesMax ||
      absl::ascii_isspace(static_cast<unsigned char>(word.front()))) {
    return std::nullopt;
  }
  char* end = nullptr;
  errno = 0;
  const Number number = read(word.c_str(), &end);
  const bool out_of_range =
      errno == ERANGE &&
      (std::isinf(number) || std::fpclassify(number) == FP_ZERO);
  if (end != word.c_str() + word.size() || out_of_range || std::isnan(number)) {
    return std::nullopt;
  }
  return number;
}

}  // namespace

absl::Status Refusal(absl::string_view text) {
  return absl::AbortedError(text);
}

bool IsRefusal(const absl::Status& status) { return absl::IsAborted(status); }

absl::Status SyntaxError() { return Refusal("ERR syntax error"); }

absl::Status WrongArity(absl::string_view name) {
  return Refusal(
      absl::StrCat("ERR wrong number of arguments for '", name, "' command"));
}

absl::StatusOr<int64_t> ParseInteger(absl::string_view word) {
  if (const std::optional<int64_t> number = crdt::IntegerOf(word)) {
    return *number;
  }
  return Refusal("ERR value is not an integer or out of range");
}

absl::StatusOr<int64_t> AddIntegers(int64_t a, int64_t b) {
  int64_t sum = 0;
  if (!__builtin_add_overflow(a, b, &sum)) return sum;
  return Refusal("ERR increment or decrement would overflow");
}

absl::StatusOr<int64_t> ParseAtLeast(absl::string_view word, int64_t least,
                                     absl::string_view otherwise) {
  const std::optional<int64_t> number = crdt::IntegerOf(word);
  if (!number || *number < least) return Refusal(otherwise);
  return *number;
}

absl::StatusOr<int64_t> ParseCountToPop(absl::string_view word) {
  return ParseAtLeast(word, 0, "ERR value is out of range, must be positive");
}

std::optional<double> DoubleOf(const std::string& word) {
  return NumberOf(word, std::strtod);
}

std::optional<long double> DecimalOf(const std::string& word) {
  return NumberOf(word, std::strtold);
}

Answer AddDecimals(long double a, long double b) {
  const long double sum = a + b;
  if (!std::isfinite(sum)) {
    return Refusal("ERR increment would produce NaN or Infinity");
  }
  std::string text(kDecimalBytesMax, '\0');
  const int bytes = std::snprintf(text.data(), text.size(), "%.17Lf", sum);
  DOVETAIL_CHECK(bytes > 0 && static_cast<size_t>(bytes) < text.size());
  text.resize(static_cast<size_t>(bytes));
  text.resize(text.find_last_not_of('0') + 1);
  if (text.back() == '.') text.pop_back();
  return text == "-0" ? "0" : text;
}

absl::string_view NameOfType(Type type) {
  if (type == Type::kMap) return "hash";
  if (type == Type::kHll) return "string";  // which it is in Redis
  return std::ranges::count(kKeyTypes, type) > 0 ? crdt::TypeName(type) : "";
}

absl::StatusOr<Type> ParseTypeName(absl::string_view name) {
  for (const Type type : kKeyTypes) {
    if (NameOfType(type) == name) return type;
  }
  return SyntaxError();
}

bool HasRoom(const crdt::Leaf& leaf) {
  return std::ranges::all_of(leaf.entries(), [](const auto& entry) {
    const auto* const tally = std::get_if<crdt::Tally>(&entry.second);
    return tally == nullptr ||
           std::max(tally->added, tally->subtracted) < kOrdinaryAmount;
  });
}

uint64_t StoredTime(int64_t at_ms) {
  return std::min(static_cast<uint64_t>(at_ms), crdt::kExpiresMsMax - 1);
}

bool Call::Is(size_t i, absl::string_view option) const {
  return absl::EqualsIgnoreCase(words()[i], option);
}

absl::StatusOr<Object> Call::Look(const std::string& key, Type type) {
  Object object{{command_.bucket, key, type}};
  if (!CanBeKey(key)) return object;
  DOVETAIL_ASSIGN_OR_RETURN(const crdt::Objects::Outline outline,
                            objects_.OutlineOf(object.id));
  if (outline.size == 0 || crdt::HasExpired(outline.expires_ms, now_ms())) {
    return object;
  }
  object.size = outline.size;
  object.expires_ms = object.kept_ms = outline.expires_ms;
  if (object.kept_ms == 0 && outline.has_default_ttl)
    object.kept_ms = crdt::kExpiresMsMax;
  return object;
}

absl::StatusOr<Object> Call::Find(const std::string& key, Type type) {
  DOVETAIL_ASSIGN_OR_RETURN(Object object, Look(key, type));
  if (object.size > 0) return object;
  DOVETAIL_ASSIGN_OR_RETURN(const std::vector<Object> others,
                            FindAllBut(key, crdt::BitOf(type)));
  if (others.empty()) return object;
  return Refusal(
      "WRONGTYPE Operation against a key holding the wrong kind of value");
}

absl::StatusOr<std::vector<Object>> Call::FindAll(const std::string& key) {
  return FindAllBut(key, 0);
}

absl::StatusOr<std::vector<Object>> Call::FindAllBut(const std::string& key,
                                                     crdt::TypeBits but) {
  std::vector<Object> all;
  if (!CanBeKey(key)) return all;
  crdt::TypeBits types = 0;
  for (const Type type : kKeyTypes) types |= crdt::BitOf(type);
  DOVETAIL_ASSIGN_OR_RETURN(
      types, objects_.TypesUnder(command_.bucket, key, types & ~but));
  for (const Type type : kKeyTypes) {
    if ((types & crdt::BitOf(type)) == 0) continue;
    DOVETAIL_ASSIGN_OR_RETURN(Object object, Look(key, type));
    if (object.size > 0) all.push_back(std::move(object));
  }
  return all;
}

absl::StatusOr<Cell> Call::Read(const Object& object,
                                std::vector<crdt::Field> fields) {
  Cell cell{object.id, std::move(fields), std::nullopt};
  if (object.size == 0) return cell;
  if (cell.fields.empty()) cell.expires_ms = object.kept_ms;
  DOVETAIL_ASSIGN_OR_RETURN(
      const crdt::Leaf leaf,
      objects_.Get(object.id, crdt::Path::OfFields(cell.fields)));
  cell.value = crdt::StringValue(leaf);
  cell.has_room = HasRoom(leaf);
  return cell;
}

absl::StatusOr<Cell> Call::Read(const Object& string) {
  return Read(string, std::vector<crdt::Field>());
}

absl::StatusOr<Cell> Call::Read(const Object& hash, const std::string& field) {
  return Read(hash, std::vector<crdt::Field>{{field, Type::kString}});
}

absl::StatusOr<Cell> Call::FindString(const std::string& key) {
  DOVETAIL_ASSIGN_OR_RETURN(const Object string, Find(key, Type::kString));
  return Read(string);
}

crdt::Operation& Call::Do(const crdt::ObjectId& object, Verb verb) {
  crdt::Operation& operation = plan_.operations.emplace_back();
  operation.object = object;
  operation.verb = verb;
  return operation;
}

absl::Status Call::DoAtOnce(crdt::Operation operation) {
  plan_.supposed = true;
  return objects_.Suppose(plan_.operations.emplace_back(std::move(operation)));
}

void Call::Write(const Cell& cell, std::string value) {
  crdt::Operation& write = Do(cell.object, Verb::kWrite);
  write.fields = cell.fields;
  write.value = std::move(value);
  write.amount = static_cast<int64_t>(cell.expires_ms);
}

void Call::Add(const Cell& cell, int64_t amount, int64_t sum) {
  constexpr auto kMost = static_cast<int64_t>(kOrdinaryAmount);
  if (amount == 0 && cell.value) return;
  // What no entry can take is written: exact here, though not beside a cut.
  if (amount == 0 || !cell.has_room || amount >= kMost || amount <= -kMost) {
    return Write(cell, absl::StrCat(sum));
  }
  crdt::Operation& add = Do(cell.object, Verb::kAdd);
  add.fields = cell.fields;
  add.amount = amount;
}

absl::Status Call::Replace(const std::string& key, std::string value,
                           uint64_t expires_ms) {
  // A text that has expired would take along what a transaction adds to it.
  const bool over = crdt::HasExpired(expires_ms, now_ms());
  DOVETAIL_ASSIGN_OR_RETURN(
      const std::vector<Object> others,
      FindAllBut(key, over ? 0 : crdt::BitOf(Type::kString)));
  for (const Object& other : others) Do(other.id, Verb::kDelete);
  if (over) return absl::OkStatus();
  Write({{command_.bucket, key, Type::kString}, {}, std::nullopt, expires_ms},
        std::move(value));
  return absl::OkStatus();
}

absl::StatusOr<bool> Call::Delete(const std::string& key) {
  DOVETAIL_ASSIGN_OR_RETURN(const std::vector<Object> all, FindAll(key));
  for (const Object& object : all) Do(object.id, Verb::kDelete);
  return !all.empty();
}

void Call::Expire(const Object& object, int64_t at_ms) {
  if (at_ms <= static_cast<int64_t>(now_ms())) {
    Do(object.id, Verb::kDelete);
    return;
  }
  Do(object.id, Verb::kExpireAt).amount =
      static_cast<int64_t>(StoredTime(at_ms));
}

// The last time there is: it wins over a concurrent EXPIRE.
void Call::Persist(const Object& object) {
  Do(object.id, Verb::kExpireAt).amount =
      static_cast<int64_t>(crdt::kExpiresMsMax);
}

}  // namespace dovetail::redis
