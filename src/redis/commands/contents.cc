#include "src/redis/commands/contents.h"

#include <algorithm>
#include <utility>

#include "crdt/check.h"
#include "crdt/codec.h"
#include "crdt/limits.h"
#include "src/redis/commands/hll_commands.h"

namespace dovetail::redis {
namespace {

bool HasOneValue(crdt::Type type) {
  return type == crdt::Type::kString || type == crdt::Type::kHll;
}

absl::StatusOr<Members> MembersOf(Call& call, const Object& object) {
  if (!HasOneValue(object.id.type)) return ReadWhole(call, object);
  if (object.id.type == crdt::Type::kHll) {
    DOVETAIL_ASSIGN_OR_RETURN(const crdt::Sketch all, ReadSketch(call, object));
    return Members{{"", all.Encode()}};
  }
  DOVETAIL_ASSIGN_OR_RETURN(const Cell cell, call.Read(object));
  return Members{{"", cell.value.value_or("")}};
}

}  // namespace

absl::StatusOr<Contents> ReadContents(Call& call,
                                      const std::vector<Object>& objects) {
  Contents contents;
  for (const Object& object : objects) {
    DOVETAIL_ASSIGN_OR_RETURN(Members members, MembersOf(call, object));
    if (members.empty()) continue;  // it has fields that Redis does not see
    contents.push_back({object.id.type, object.kept_ms, std::move(members)});
  }
  return contents;
}

void AddContent(Call& call, const std::string& key, Content content) {
  const crdt::ObjectId object{call.bucket(), key, content.type};
  if (content.type == crdt::Type::kString) {
    return call.Write({object, {}, std::nullopt, content.expires_ms},
                      std::move(content.members.front().value));
  }
  if (content.type == crdt::Type::kHll) {
    call.Do(object, crdt::Verb::kWrite).value =
        std::move(content.members.front().value);
  } else {
    AddMembers(call, object, std::move(content.members));
  }
  if (content.expires_ms == crdt::kExpiresMsMax) {
    call.Persist({object});
  } else if (content.expires_ms > 0) {
    call.Expire({object}, static_cast<int64_t>(content.expires_ms));
  }
}

absl::Status ReplaceWith(Call& call, const std::string& key,
                         Contents contents) {
  DOVETAIL_RETURN_IF_ERROR(call.Delete(key).status());
  for (Content& content : contents) AddContent(call, key, std::move(content));
  return absl::OkStatus();
}

std::string Encode(const Contents& contents) {
  std::string bytes;
  crdt::Writer out(&bytes);
  for (const Content& content : contents) {
    out.Byte(static_cast<uint8_t>(content.type));
    out.Varint(content.expires_ms);
    out.Varint(content.members.size());
    for (const Member& member : content.members) {
      out.Bytes(member.name);
      out.Bytes(member.value);
    }
  }
  return bytes;
}

absl::StatusOr<Contents> DecodeContents(absl::string_view bytes) {
  Contents contents;
  crdt::Reader in(bytes);
  while (in.ok() && in.remaining() > 0) {
    Content& content = contents.emplace_back();
    content.type = static_cast<crdt::Type>(in.Byte());
    content.expires_ms = std::min(in.Varint(), crdt::kExpiresMsMax);
    const size_t count = in.Count(2);
    if (NameOfType(content.type).empty() || count == 0 ||
        count > kMembersAtOnceMax || contents.size() > std::size(kKeyTypes)) {
      in.Fail("invalid key contents");
    }
    for (size_t i = 0; i < count && in.ok(); ++i) {
      content.members.push_back({std::string(in.Bytes(crdt::kElementBytesMax)),
                                 std::string(in.Bytes(crdt::kValueBytesMax))});
    }
  }
  if (!in.ok()) return SyntaxError();
  return contents;
}

}  // namespace dovetail::redis
