// Sets, in which an add wins over a concurrent remove. What combines several is
// in set_algebra.h.
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "crdt/check.h"
#include "crdt/path.h"
#include "src/redis/commands/call.h"
#include "src/redis/commands/collection.h"
#include "src/redis/commands/command_table.h"

namespace dovetail::redis {
namespace {

absl::StatusOr<Object> FindSet(Call& call, size_t word = 1) {
  return call.Find(call[word], crdt::Type::kSet);
}

absl::StatusOr<bool> Has(Call& call, const Object& set,
                         const std::string& member) {
  if (set.size == 0) return false;
  DOVETAIL_ASSIGN_OR_RETURN(
      const crdt::Leaf leaf,
      call.objects().Get(set.id, crdt::Path().Element(member)));
  return !leaf.empty();
}

std::set<std::string> MembersNamed(const Call& call) {
  return {call.words().begin() + 2, call.words().end()};
}

std::string NamesAnswer(Shape shape, const Members& members,
                        Protocol protocol) {
  std::string answer = Header(shape, members.size(), protocol);
  for (const Member& member : members) AppendBulk(answer, member.name);
  return answer;
}

// One that is there is written too, so that it outlasts a concurrent removal.
Answer SAdd(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const Object set, FindSet(call));
  Members members;
  size_t added = 0;
  for (const std::string& name : MembersNamed(call)) {
    DOVETAIL_ASSIGN_OR_RETURN(const bool there, Has(call, set, name));
    added += there ? 0 : 1;
    members.push_back({name, ""});
  }
  AddMembers(call, set.id, std::move(members));
  return Count(added);
}

Answer SRem(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const Object set, FindSet(call));
  Members members;
  for (const std::string& name : MembersNamed(call)) {
    DOVETAIL_ASSIGN_OR_RETURN(const bool there, Has(call, set, name));
    if (there) members.push_back({name, ""});
  }
  const size_t removed = members.size();
  RemoveMembers(call, set, std::move(members));
  return Count(removed);
}

// SISMEMBER and SMISMEMBER.
Answer SIsMember(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const Object set, FindSet(call));
  std::string answer =
      call[0] == "smismember" ? ArrayHeader(call.size() - 2) : "";
  for (size_t i = 2; i < call.size(); ++i) {
    DOVETAIL_ASSIGN_OR_RETURN(const bool there, Has(call, set, call[i]));
    answer += Count(there ? 1 : 0);
  }
  return answer;
}

Answer SCard(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const Object set, FindSet(call));
  return Count(set.size);
}

Answer SPop(Call& call) {
  if (call.size() > 3) return SyntaxError();
  DOVETAIL_ASSIGN_OR_RETURN(const int64_t count,
                            ParseCountToPop(call.size() == 3 ? call[2] : "1"));
  DOVETAIL_ASSIGN_OR_RETURN(const Object set, FindSet(call));
  DOVETAIL_ASSIGN_OR_RETURN(Members drawn, DrawAsAsked(call, set, count));
  std::string answer = call.size() == 3
                           ? NamesAnswer(Shape::kSet, drawn, call.protocol())
                       : drawn.empty() ? Nil(call.protocol())
                                       : Bulk(drawn.front().name);
  RemoveMembers(call, set, std::move(drawn));
  return answer;
}

Answer SRandMember(Call& call) {
  if (call.size() > 3) return SyntaxError();
  int64_t count = 1;
  if (call.size() == 3) {
    DOVETAIL_ASSIGN_OR_RETURN(count, ParseCountToDraw(call[2]));
  }
  DOVETAIL_ASSIGN_OR_RETURN(const Object set, FindSet(call));
  DOVETAIL_ASSIGN_OR_RETURN(const Members drawn, DrawAsAsked(call, set, count));
  if (call.size() == 3)
    return NamesAnswer(Shape::kArray, drawn, call.protocol());
  return drawn.empty() ? Nil(call.protocol()) : Bulk(drawn.front().name);
}

Answer SMove(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const std::vector<Object> any,
                            call.FindAll(call[1]));
  if (any.empty()) return Count(0);
  DOVETAIL_ASSIGN_OR_RETURN(const Object from, FindSet(call, 1));
  DOVETAIL_ASSIGN_OR_RETURN(const Object to, FindSet(call, 2));
  DOVETAIL_ASSIGN_OR_RETURN(const bool there, Has(call, from, call[3]));
  if (there && call[1] != call[2]) {
    RemoveMembers(call, from, {{call[3], ""}});
    AddMembers(call, to.id, {{call[3], ""}});
  }
  return Count(there ? 1 : 0);
}

constexpr CommandRow kSetRows[] = {
    {"sadd", -3, Effect::kAnnounces, SAdd},
    {"scard", 2, Effect::kReads, SCard},
    {"sismember", 3, Effect::kReads, SIsMember},
    {"smembers", 2, Effect::kReads, ReadAll},
    {"smismember", -3, Effect::kReads, SIsMember},
    {"smove", 4, Effect::kAnnounces, SMove, {1, 2, 1}},
    {"spop", -2, Effect::kWrites, SPop},
    {"srandmember", -2, Effect::kReads, SRandMember},
    {"srem", -3, Effect::kWrites, SRem},
};

}  // namespace

absl::Span<const CommandRow> SetCommands() { return kSetRows; }

}  // namespace dovetail::redis
