// cmsgpack.pack, unpack, unpack_one and unpack_limit.
#include <bit>
#include <cfloat>
#include <cmath>
#include <cstdint>
#include <lua.hpp>
#include <string>

#include "src/redis/commands/lua_libraries.h"
#include "src/redis/commands/lua_sandbox.h"
#include "src/redis/commands/lua_values.h"

extern "C" {
#include <mpack.h>
}
#undef bool  // defined there, for C89

namespace dovetail::redis {
namespace {

// As in Redis, deeper tables are packed as nil.
constexpr int kPackedDepthMax = 16;

// Type bytes of the MessagePack specification. Each wider form of a type has
// the next byte.
enum PackedType : uint8_t {
  kFixMap = 0x80,
  kFixArray = 0x90,
  kFixString = 0xa0,
  kPackedNil = 0xc0,
  kPackedFalse = 0xc2,
  kPackedTrue = 0xc3,
  kFloat32 = 0xca,
  kFloat64 = 0xcb,
  kUint8 = 0xcc,
  kInt8 = 0xd0,
  kString8 = 0xd9,
  kArray16 = 0xdc,
  kMap16 = 0xde,
};

class Packer {
 public:
  explicit Packer(lua_State* lua) : lua_(lua) {}

  // Pops the value.
  void Add(int depth) {
    LuaSandbox::CheckRoom(lua_, out_.size());
    const int type = lua_type(lua_, -1);
    if (type == LUA_TSTRING) {
      const absl::string_view text = LuaSandbox::TextAt(lua_, -1);
      const size_t size = text.size();
      size < 32 ? Put(kFixString + size) : PutShortest(kString8, 8, size, size);
      out_.append(text.data(), size);
    } else if (type == LUA_TNUMBER) {
      AddNumber(lua_tonumber(lua_, -1));
    } else if (type == LUA_TBOOLEAN) {
      Put(lua_toboolean(lua_, -1) != 0 ? kPackedTrue : kPackedFalse);
    } else if (type == LUA_TTABLE && depth < kPackedDepthMax) {
      AddTable(depth + 1);
    } else {
      Put(kPackedNil);
    }
    lua_pop(lua_, 1);
  }
  const std::string& bytes() const { return out_; }

 private:
  void Put(uint64_t type, int bits = 0, uint64_t value = 0) {
    out_ += static_cast<char>(type);
    while ((bits -= 8) >= 0) out_ += static_cast<char>(value >> bits);
  }
  // In the first form, from `type` on, that has room for `magnitude`.
  void PutShortest(uint64_t type, int bits, uint64_t value,
                   uint64_t magnitude) {
    for (; bits < 64 && magnitude >> bits != 0; bits *= 2) ++type;
    Put(type, bits, value);
  }

  void AddNumber(double number) {
    if (number >= -0x1p63 && number < 0x1p63 && std::floor(number) == number) {
      const auto bits = static_cast<uint64_t>(static_cast<int64_t>(number));
      if (number >= -32 && number < 128) return Put(bits);
      return number < 0 ? PutShortest(kInt8, 8, bits, ~bits << 1)
                        : PutShortest(kUint8, 8, bits, bits);
    }
    if (std::isinf(number) ||
        (std::abs(number) <= FLT_MAX && static_cast<float>(number) == number)) {
      return Put(kFloat32, 32,
                 std::bit_cast<uint32_t>(static_cast<float>(number)));
    }
    Put(kFloat64, 64, std::bit_cast<uint64_t>(number));
  }

  void AddTable(int depth) {
    const TableKeys keys = KeysOfTable(lua_);
    const auto size = static_cast<uint64_t>(keys.count);
    if (keys.all_indexes && keys.greatest == keys.count) {
      size < 16 ? Put(kFixArray + size) : PutShortest(kArray16, 16, size, size);
      for (int i = 1; i <= keys.count; ++i) {
        lua_rawgeti(lua_, -1, i);
        Add(depth);
      }
      return;
    }
    size < 16 ? Put(kFixMap + size) : PutShortest(kMap16, 16, size, size);
    for (lua_pushnil(lua_); lua_next(lua_, -2) != 0;) {
      lua_pushvalue(lua_, -2);
      Add(depth);
      Add(depth);
    }
  }

  lua_State* const lua_;
  std::string out_;
};

mpack_token_t TakeToken(lua_State* lua, absl::string_view& in) {
  mpack_tokbuf_t reader;
  mpack_tokbuf_init(&reader);
  mpack_token_t token{};
  const char* rest = in.data();
  size_t left = in.size();
  const int read =
      in.empty() ? MPACK_EOF : mpack_read(&reader, &rest, &left, &token);
  if (read == MPACK_EOF ||
      (token.type == MPACK_TOKEN_STR && token.length > left)) {
    luaL_error(lua, "Missing bytes in input.");
  }
  if (read != MPACK_OK) luaL_error(lua, "Bad data format in input.");
  in = {rest, left};
  return token;
}

// Lua's stack limits the depth.
void PushUnpacked(lua_State* lua, absl::string_view& in) {
  luaL_checkstack(lua, 2, "in cmsgpack.unpack");
  LuaSandbox::CheckLimits(lua);
  const mpack_token_t token = TakeToken(lua, in);
  switch (token.type) {
    case MPACK_TOKEN_NIL:
      return lua_pushnil(lua);
    case MPACK_TOKEN_BOOLEAN:
      return lua_pushboolean(lua, mpack_unpack_boolean(token) ? 1 : 0);
    case MPACK_TOKEN_UINT:  // wraps above 2^63, as in Redis
      return lua_pushinteger(
          lua, static_cast<lua_Integer>(mpack_unpack_uint(token)));
    case MPACK_TOKEN_SINT:
      return lua_pushinteger(lua, mpack_unpack_sint(token));
    case MPACK_TOKEN_FLOAT:
      return lua_pushnumber(lua, mpack_unpack_float(token));
    case MPACK_TOKEN_STR:
      LuaSandbox::PushText(lua, in.substr(0, token.length));
      return in.remove_prefix(token.length);
    case MPACK_TOKEN_ARRAY:
    case MPACK_TOKEN_MAP:
      lua_newtable(lua);
      for (lua_Integer i = 1; i <= token.length; ++i) {
        token.type == MPACK_TOKEN_MAP ? PushUnpacked(lua, in)
                                      : lua_pushinteger(lua, i);
        PushUnpacked(lua, in);
        lua_rawset(lua, -3);
      }
      return;
    case MPACK_TOKEN_BIN:
    case MPACK_TOKEN_CHUNK:
    case MPACK_TOKEN_EXT:
      luaL_error(lua, "Bad data format in input.");
  }
}

int PackValues(lua_State* lua) {
  luaL_argcheck(lua, lua_gettop(lua) > 0, 0, "MessagePack pack needs input.");
  Packer packer(lua);
  for (int i = 1; i <= lua_gettop(lua); ++i) {
    lua_pushvalue(lua, i);
    packer.Add(0);
  }
  LuaSandbox::PushText(lua, packer.bytes());
  return 1;
}

int UnpackAll(lua_State* lua) {
  absl::string_view in = LuaSandbox::TextAt(lua, 1);
  lua_settop(lua, 1);
  while (!in.empty()) PushUnpacked(lua, in);
  return lua_gettop(lua) - 1;
}

// Returns the next offset, or -1 at the end, and then the values.
int UnpackLimit(lua_State* lua) {
  const absl::string_view all = LuaSandbox::TextAt(lua, 1);
  lua_Integer left = luaL_checkinteger(lua, 2);
  const lua_Integer offset = luaL_optinteger(lua, 3, 0);
  if (left == 0 && offset == 0) return UnpackAll(lua);
  if (left < 0 || offset < 0 || offset > std::ssize(all)) {
    return luaL_error(lua, "the limit or the offset is out of range");
  }
  absl::string_view in = all.substr(static_cast<size_t>(offset));
  lua_settop(lua, 1);
  for (; left > 0 && !in.empty(); --left) PushUnpacked(lua, in);
  lua_pushinteger(lua, in.empty() ? -1 : in.data() - all.data());
  lua_insert(lua, 2);
  return lua_gettop(lua) - 1;
}

int UnpackOne(lua_State* lua) {
  lua_settop(lua, 2);
  lua_pushinteger(lua, 1);
  lua_insert(lua, 2);
  return UnpackLimit(lua);
}

}  // namespace

void AddMessagePackFunctions(lua_State* lua) {
  constexpr luaL_Reg kFunctions[] = {{"pack", PackValues},
                                     {"unpack", UnpackAll},
                                     {"unpack_limit", UnpackLimit},
                                     {"unpack_one", UnpackOne},
                                     {nullptr, nullptr}};
  luaL_register(lua, nullptr, kFunctions);
}

}  // namespace dovetail::redis
