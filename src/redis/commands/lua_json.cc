// cjson.encode and cjson.decode, with the default settings of Lua CJSON 2.1.
#include <boost/json/basic_parser_impl.hpp>
#include <boost/json/src.hpp>
#include <cmath>
#include <cstdlib>
#include <lua.hpp>
#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "src/redis/commands/lua_libraries.h"
#include "src/redis/commands/lua_sandbox.h"
#include "src/redis/commands/lua_values.h"

namespace dovetail::redis {
namespace {

constexpr int kJsonDepthMax = 1'000;

// Programs hash and compare what it writes, so the bytes are CJSON's.
class JsonEncoder {
 public:
  explicit JsonEncoder(lua_State* lua) : lua_(lua) {}

  // Pops the value.
  void Add(int depth) {
    LuaSandbox::CheckRoom(lua_, out_.size());
    const int type = lua_type(lua_, -1);
    if (type == LUA_TSTRING) {
      AddString(LuaSandbox::TextAt(lua_, -1));
    } else if (type == LUA_TNUMBER) {
      out_ += NumberAt(-1);
    } else if (type == LUA_TBOOLEAN) {
      out_ += lua_toboolean(lua_, -1) != 0 ? "true" : "false";
    } else if (type == LUA_TTABLE) {
      AddTable(depth + 1);
    } else if (type == LUA_TNIL || type == LUA_TLIGHTUSERDATA) {
      out_ += "null";
    } else {
      Fail(-1, "type not supported");
    }
    lua_pop(lua_, 1);
  }
  const std::string& text() const { return out_; }

 private:
  void Fail(int index, const char* why) {
    luaL_error(lua_, "Cannot serialise %s: %s", luaL_typename(lua_, index),
               why);
  }

  std::string NumberAt(int index) {
    const double number = lua_tonumber(lua_, index);
    if (!std::isfinite(number)) Fail(index, "must not be NaN or Inf");
    return absl::StrFormat("%.14g", number);
  }

  void AddString(absl::string_view text) {
    constexpr absl::string_view kEscaped = "\"\\/\b\f\n\r\t";
    constexpr size_t kBytesPerCheck = 4 << 10;
    out_ += '"';
    for (size_t i = 0; i < text.size(); ++i) {
      if (i % kBytesPerCheck == 0) LuaSandbox::CheckRoom(lua_, out_.size());
      const auto byte = static_cast<unsigned char>(text[i]);
      if (const size_t at = kEscaped.find(text[i]); at < kEscaped.size()) {
        out_ += {'\\', "\"\\/bfnrt"[at]};
      } else if (absl::ascii_iscntrl(byte)) {
        absl::StrAppendFormat(&out_, "\\u%04x", byte);
      } else {
        out_ += text[i];
      }
    }
    out_ += '"';
  }

  void AddTable(int depth) {
    constexpr double kSparseLengthMax = 10;
    if (depth > kJsonDepthMax)
      luaL_error(lua_, "Cannot serialise, excessive nesting (%d)", depth);
    const TableKeys keys = KeysOfTable(lua_);
    if (!keys.all_indexes || keys.count == 0) return AddObject(depth);
    if (keys.greatest > kSparseLengthMax && keys.greatest > 2.0 * keys.count)
      Fail(-1, "excessively sparse array");
    for (int i = 1; i <= keys.greatest; ++i) {
      out_ += i == 1 ? '[' : ',';
      lua_rawgeti(lua_, -1, i);
      Add(depth);
    }
    out_ += ']';
  }

  void AddObject(int depth) {
    out_ += '{';
    lua_pushnil(lua_);
    for (bool first = true; lua_next(lua_, -2) != 0; first = false) {
      if (!first) out_ += ',';
      if (lua_type(lua_, -2) == LUA_TNUMBER) {
        AddString(NumberAt(-2));
      } else if (lua_type(lua_, -2) == LUA_TSTRING) {
        AddString(LuaSandbox::TextAt(lua_, -2));
      } else {
        Fail(-2, "table key must be a number or string");
      }
      out_ += ':';
      Add(depth);
    }
    out_ += '}';
  }

  lua_State* const lua_;
  std::string out_;
};

// A handler for boost::json::basic_parser that leaves the value on the stack.
class JsonDecoder {
 public:
  using Error = boost::json::error_code;
  using Text = boost::json::string_view;
  // The script's memory is the limit.
  static constexpr size_t max_array_size = SIZE_MAX;
  static constexpr size_t max_object_size = SIZE_MAX;
  static constexpr size_t max_string_size = SIZE_MAX;
  static constexpr size_t max_key_size = SIZE_MAX;

  explicit JsonDecoder(lua_State* lua) : lua_(lua) {}

  static bool on_document_begin(Error&) { return true; }
  static bool on_document_end(Error&) { return true; }
  static bool on_comment_part(Text, Error&) { return true; }
  static bool on_comment(Text, Error&) { return true; }
  bool on_array_begin(Error&) { return Open(1); }
  bool on_array_end(size_t, Error&) { return Close(); }
  bool on_object_begin(Error&) { return Open(kInObject); }
  bool on_object_end(size_t, Error&) { return Close(); }
  bool on_key_part(Text part, size_t, Error&) { return Gather(part); }
  bool on_key(Text last, size_t, Error&) { return PushString(last); }
  bool on_string_part(Text part, size_t, Error&) { return Gather(part); }
  bool on_string(Text last, size_t, Error&) {
    return PushString(last) && Attach();
  }
  bool on_number_part(Text part, Error&) { return Gather(part); }
  bool on_int64(int64_t, Text last, Error&) { return AddNumber(last); }
  bool on_uint64(uint64_t, Text last, Error&) { return AddNumber(last); }
  bool on_double(double, Text last, Error&) { return AddNumber(last); }
  bool on_bool(bool value, Error&) {
    lua_pushboolean(lua_, value ? 1 : 0);
    return Attach();
  }
  bool on_null(Error&) {
    lua_pushlightuserdata(lua_, nullptr);
    return Attach();
  }

 private:
  static constexpr int kInObject = 0;

  bool Open(int next_index) {
    luaL_checkstack(lua_, 3, "in cjson.decode");
    lua_newtable(lua_);
    next_indexes_.push_back(next_index);
    return true;
  }
  bool Close() {
    next_indexes_.pop_back();
    return Attach();
  }
  bool Gather(Text part) {
    token_.append(part.data(), part.size());
    return true;
  }
  bool PushString(Text last) {
    Gather(last);
    LuaSandbox::PushText(lua_, token_);
    token_.clear();
    return true;
  }
  // The parser's own conversion is not correctly rounded.
  bool AddNumber(Text last) {
    Gather(last);
    lua_pushnumber(lua_, std::strtod(token_.c_str(), nullptr));
    token_.clear();
    return Attach();
  }
  bool Attach() {
    LuaSandbox::CheckLimits(lua_);
    if (next_indexes_.empty()) return true;
    int& next = next_indexes_.back();
    next == kInObject ? lua_rawset(lua_, -3) : lua_rawseti(lua_, -2, next++);
    return true;
  }

  lua_State* const lua_;
  std::vector<int> next_indexes_;  // of the open tables
  std::string token_;
};

// Whether CJSON may accept the syntax error at `at`: it allows control
// characters in strings, and all numbers that strtod reads.
bool IsCjsonExtension(absl::string_view json, size_t at) {
  bool in_string = false;
  for (size_t i = 0; i < at; ++i) {
    if (json[i] == '"') in_string = !in_string;
    if (json[i] == '\\') ++i;
  }
  if (in_string)
    return at < json.size() && static_cast<unsigned char>(json[at]) < ' ';
  constexpr absl::string_view kSeparators = " \t\r\n[]{},:";
  json.remove_prefix(json.substr(0, at).find_last_of(kSeparators) + 1);
  const std::string token(json.substr(0, json.find_first_of(kSeparators)));
  char* end = nullptr;
  std::strtod(token.c_str(), &end);
  if (end == token.c_str() || *end != '\0') return false;
  boost::json::error_code invalid;
  boost::json::parse(token, invalid);
  return invalid.failed();
}

int EncodeJson(lua_State* lua) {
  luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
  JsonEncoder encoder(lua);
  encoder.Add(0);
  LuaSandbox::PushText(lua, encoder.text());
  return 1;
}

int DecodeJson(lua_State* lua) {
  luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
  const absl::string_view json = LuaSandbox::TextAt(lua, 1);
  boost::json::parse_options options;
  options.max_depth = kJsonDepthMax;
  options.allow_invalid_utf8 = true;
  boost::json::basic_parser<JsonDecoder> parser(options, lua);
  boost::json::error_code error;
  const size_t used =
      parser.write_some(/*more=*/false, json.data(), json.size(), error);
  if (!error && used == json.size()) return 1;
  const std::string why =
      absl::StrCat("invalid JSON at character ", used + 1, ": ",
                   error ? error.message() : "extra data");
  if (IsCjsonExtension(json, used)) LuaSandbox::Abort(lua, why);
  return luaL_error(lua, "%s", why.c_str());
}

}  // namespace

void AddJsonFunctions(lua_State* lua) {
  constexpr luaL_Reg kFunctions[] = {
      {"decode", DecodeJson}, {"encode", EncodeJson}, {nullptr, nullptr}};
  luaL_register(lua, nullptr, kFunctions);
  lua_pushlightuserdata(lua, nullptr);
  lua_setfield(lua, -2, "null");
  for (const char* setting :
       {"decode_invalid_numbers", "decode_max_depth", "encode_invalid_numbers",
        "encode_keep_buffer", "encode_max_depth", "encode_number_precision",
        "encode_sparse_array", "new"}) {
    AddUnsupported(lua, setting);
  }
}

}  // namespace dovetail::redis
