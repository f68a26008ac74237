#include "src/forms/json_line.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "crdt/text.h"

namespace dovetail::forms {
namespace {

constexpr absl::string_view kBlank = " \t\r\n";
// Of a line that is quoted in a message.
constexpr size_t kQuotedBytesMax = 24;

// --- What is wrong with a line that is no JSON -------------------------------

// As editors count: characters, the first is 1.
size_t ColumnOf(absl::string_view line, size_t offset) {
  const absl::string_view before = line.substr(0, offset);
  return 1 + static_cast<size_t>(
                 std::count_if(before.begin(), before.end(), [](char c) {
                   return (static_cast<uint8_t>(c) & 0xc0) != 0x80;
                 }));
}

// JSON has no zero bytes, and every other byte of plain text is one there.
bool LooksLikeUtf16(absl::string_view line) {
  return absl::StartsWith(line, "\xff\xfe") ||
         absl::StartsWith(line, "\xfe\xff") ||
         absl::StrContains(line, absl::string_view("\0", 1));
}

// Where the first byte is that belongs to no character. Requires: there is one.
size_t FirstWrongByte(absl::string_view line) {
  size_t at = 0;
  while (at < line.size()) {
    const auto lead = static_cast<uint8_t>(line[at]);
    const size_t length = lead < 0x80   ? 1
                          : lead < 0xe0 ? 2
                          : lead < 0xf0 ? 3
                                        : 4;
    if (!crdt::IsUtf8(line.substr(at, length))) break;
    at += length;
  }
  return at;
}

// What the library says of its place in the grammar, without its prefix and
// without what it read, which may be a megabyte.
absl::string_view GrammarOf(absl::string_view what) {
  const size_t dash = what.find(" - ");
  if (dash != absl::string_view::npos) what.remove_prefix(dash + 3);
  return what.substr(0, what.find("; last read"));
}

// What people mostly did who see this; empty: nobody knows.
absl::string_view HintFor(absl::string_view line, size_t offset,
                          absl::string_view grammar) {
  const char at = offset < line.size() ? line[offset] : '\0';
  const size_t before = line.substr(0, offset).find_last_not_of(kBlank);
  if ((at == '}' || at == ']') && before != absl::string_view::npos &&
      line[before] == ',') {
    return "; remove the comma before it";
  }
  if (absl::StrContains(grammar, "; expected end of input")) {
    return "; each line must contain exactly one operation";
  }
  if (absl::StrContains(grammar, "end of input") ||
      absl::StrContains(grammar, "missing closing quote")) {
    return "; an operation must be on one line (use jq -c)";
  }
  const absl::string_view rest = line.substr(std::min(offset, line.size()));
  if (at == '\'' || absl::StartsWith(rest, "\xe2\x80")) {
    return "; put strings in straight double quotes";
  }
  return "";
}

// As the library tells it.
struct SyntaxError {
  size_t position = 0;  // behind what was not expected
  size_t token_bytes = 0;
  std::string what;
};

// Where that begins which was not expected. The library has the whole text of
// strings and numbers alone; all else that it trips over is one character.
size_t OffsetOf(const SyntaxError& error, absl::string_view grammar) {
  for (const char* token : {"unexpected string", "unexpected number",
                            "invalid string", "invalid number"}) {
    if (absl::StartsWith(grammar, token)) {
      return error.position - std::min(error.position, error.token_bytes);
    }
  }
  return error.position - std::min<size_t>(error.position, 1);
}

absl::Status NoJson(absl::string_view line, const SyntaxError& error) {
  if (LooksLikeUtf16(line)) {
    return absl::InvalidArgumentError(
        "not JSON: this looks like UTF-16; convert it to UTF-8 first, for "
        "example with iconv -f UTF-16 -t UTF-8");
  }
  if (!crdt::IsUtf8(line)) {
    const size_t wrong = FirstWrongByte(line);
    return absl::InvalidArgumentError(absl::StrFormat(
        "not JSON: the byte 0x%02x at column %d is not UTF-8; convert the text "
        "to UTF-8 first, for example with iconv -f LATIN1 -t UTF-8, or write "
        "bytes as {\"base64\":\"...\"}",
        static_cast<uint8_t>(line[wrong]), ColumnOf(line, wrong)));
  }
  const size_t first = line.find_first_not_of(kBlank);
  if (first != absl::string_view::npos && line[first] != '{' &&
      line[first] != '[') {
    absl::string_view start = line.substr(first, kQuotedBytesMax);
    while (!crdt::IsUtf8(start)) start.remove_suffix(1);
    return absl::InvalidArgumentError(absl::StrCat(
        "not JSON: an operation is an object, {\"type\":...}, but at column ",
        ColumnOf(line, first), " the line begins with ",
        crdt::QuoteJson(start)));
  }
  const absl::string_view grammar = GrammarOf(error.what);
  const size_t offset = OffsetOf(error, grammar);
  return absl::InvalidArgumentError(
      absl::StrCat("not JSON: at column ", ColumnOf(line, offset), ": ",
                   grammar, HintFor(line, offset, grammar)));
}

// --- The tree ----------------------------------------------------------------

// Makes the tree of what the library reads, until something is refused.
class TreeMaker final : public Json::json_sax_t {
 public:
  explicit TreeMaker(size_t values_max) : values_max_(values_max) {}

  bool null() override { return Put(nullptr); }
  bool boolean(bool value) override { return Put(value); }
  bool number_integer(number_integer_t value) override { return Put(value); }
  bool number_unsigned(number_unsigned_t value) override { return Put(value); }
  bool number_float(number_float_t value, const string_t&) override {
    return Put(value);
  }
  bool string(string_t& value) override { return Put(std::move(value)); }
  bool binary(binary_t&) override { return false; }  // of no text

  bool start_object(size_t) override {
    Json::object_t members;
    // They are copied when it grows, since their names are const.
    if (open_.empty()) members.reserve(8);
    return Open(std::move(members));
  }
  bool key(string_t& name) override {
    const Json& object = *open_.back();
    if (object.contains(name)) {
      return Refuse(absl::StrCat("\"", name, "\" appears twice"));
    }
    if (object.size() == kJsonMembersMax) {
      return Refuse(absl::StrCat("an object has more than ", kJsonMembersMax,
                                 " members"));
    }
    name_ = std::move(name);
    return true;
  }
  bool end_object() override { return Close(); }
  bool start_array(size_t) override { return Open(Json::array()); }
  bool end_array() override { return Close(); }

  bool parse_error(size_t position, const std::string& last_token,
                   const nlohmann::detail::exception& error) override {
    syntax_error_ = {position, last_token.size(), error.what()};
    return false;
  }

  Json& tree() { return tree_; }
  const absl::Status& refused() const { return refused_; }
  const SyntaxError& syntax_error() const { return syntax_error_; }

 private:
  Json* Add(Json value) {
    if (open_.empty()) {
      tree_ = std::move(value);
      return &tree_;
    }
    Json& parent = *open_.back();
    if (parent.is_array()) {
      parent.push_back(std::move(value));
      return &parent.back();
    }
    return &(parent[name_] = std::move(value));
  }
  bool Put(Json value) {
    Add(std::move(value));
    return Count();
  }
  bool Count() {
    if (++values_ <= values_max_) return true;
    refused_ = absl::ResourceExhaustedError(
        absl::StrCat("the JSON has more than ", values_max_, " values"));
    return false;
  }
  bool Open(Json container) {
    if (open_.size() == kJsonDepthMax) {
      return Refuse(absl::StrCat("JSON is nested more than ", kJsonDepthMax,
                                 " levels deep"));
    }
    open_.push_back(Add(std::move(container)));
    return Count();
  }
  bool Close() {
    open_.pop_back();
    return true;
  }
  bool Refuse(const std::string& why) {
    refused_ = absl::InvalidArgumentError(why);
    return false;
  }

  const size_t values_max_;
  size_t values_ = 0;
  Json tree_;
  // From the root to where values go now. None of them moves meanwhile: only
  // the last one grows.
  std::vector<Json*> open_;
  std::string name_;  // of the next member
  absl::Status refused_;
  SyntaxError syntax_error_;
};

}  // namespace

absl::StatusOr<Json> ParseJsonLine(absl::string_view line, size_t values_max) {
  TreeMaker maker(values_max);
  if (Json::sax_parse(line.begin(), line.end(), &maker)) {
    return std::move(maker.tree());
  }
  if (!maker.refused().ok()) return maker.refused();
  return NoJson(line, maker.syntax_error());
}

}  // namespace dovetail::forms
