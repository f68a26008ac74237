#include "src/cli/omissions.h"

#include <string>

#include "replica/query/cannot_read.h"
#include "replica/query/result_set.h"
#include "src/console/phrases.h"

namespace dovetail::cli {

void Omissions::Add(const std::vector<UnreadableObject>& objects) {
  for (const auto& [object, why] : objects) {
    if (!named_.insert(object).second) continue;
    errors_ << "dovetail: " << replica::CannotRead(object, why) << "\n";
  }
}

bool Omissions::TryAdd(const ObjectId& object, const absl::Status& why) {
  // A map with a large field is read in parts.
  if (!replica::IsLeftOutOfPartialResult(why) || crdt::OversizeFieldOf(why) ||
      named_.size() >= replica::kUnreadableMax)
    return false;
  Add({{object, std::string(why.message())}});
  return true;
}

Exit Omissions::Finish() const {
  if (named_.empty()) return Exit::kOk;
  errors_ << "dovetail: the output is incomplete: it lacks "
          << console::Counted(named_.size(), "object") << "\n";
  return Exit::kFailed;
}

}  // namespace dovetail::cli
