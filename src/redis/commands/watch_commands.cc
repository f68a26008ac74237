#include "src/redis/commands/watch_commands.h"

#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "src/redis/commands/call.h"
#include "src/redis/commands/command_table.h"

namespace dovetail::redis {
namespace {

// To expire changes no row, so it also says how many objects are there.
absl::StatusOr<std::string> StateOfKey(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const std::vector<Object> all,
                            call.FindAll(call[1]));
  return absl::StrCat(call.objects().Watch(call.bucket(), call[1]), "/",
                      all.size());
}

Answer WatchKey(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const std::string state, StateOfKey(call));
  return ArrayOf({state});
}

Answer CheckUnchanged(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const std::string state, StateOfKey(call));
  if (state != call[2]) call.Veto();
  return Count(state == call[2] ? 1 : 0);
}

Answer AwaitMembers(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const crdt::Type type, ParseTypeName(call[2]));
  DOVETAIL_ASSIGN_OR_RETURN(const Object object, call.Look(call[1], type));
  if (object.size == 0) call.Wait();
  return Count(object.size == 0 ? 0 : 1);
}

Answer CountCopies(Call& call) { return Count(call.objects().CountCopies()); }

constexpr CommandRow kWatchRows[] = {
    {kAwaitMembers, 3, Effect::kReads, AwaitMembers},
    {kCheckUnchanged, 3, Effect::kReads, CheckUnchanged},
    {kWatchKey, 2, Effect::kReads, WatchKey},
};
constexpr CommandRow kCopiesRows[] = {
    {kCountCopies, 2, Effect::kReads, CountCopies}};

}  // namespace

absl::Span<const CommandRow> WatchCommands() { return kWatchRows; }
absl::Span<const CommandRow> CopiesCommands() { return kCopiesRows; }

}  // namespace dovetail::redis
