#include "tests/sim/workloads/single_store.h"

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace dovetail::sim {

using crdt::Type;
using crdt::Verb;

bool SingleStore::ChangeValue(const Write& write) {
  switch (write.verb) {
    case Verb::kWrite:
      values_ = {write.text};
      members_ = {{"v", write.number}};
      if (type_ == Type::kString && !is_field_) ttl_hours_ = 0;
      return true;
    case Verb::kPatch:
      members_["p"] = write.number;
      return is_present();
    case Verb::kAdd:
    case Verb::kWriteBlind:
      if (write.number == 0) {
        values_.insert(write.text);
      } else if (int64_t sum = 0;
                 !is_present() || absl::SimpleAtoi(*values_.begin(), &sum)) {
        values_ = {absl::StrCat(sum + write.number)};
      } else {
        return false;
      }
      return true;
    case Verb::kRemove:
      values_.erase(write.text);
      return true;
    case Verb::kEnable:
    case Verb::kDisable:
      // A flag is stored only while it differs from its default.
      values_.clear();
      if ((write.verb == Verb::kEnable) == (type_ == Type::kEnableFlag))
        values_ = {"set"};
      return true;
    case Verb::kPersist:
      ttl_hours_ = 0;
      return true;
    case Verb::kExpireIn:
      return true;
    default:
      values_.clear();
      if (!is_field_ || write.verb == Verb::kDelete) ttl_hours_ = 0;
      return true;
  }
}

bool SingleStore::Apply(const Write& write) {
  if (!ChangeValue(write)) return false;
  if (write.ttl_hours > 0 && is_present()) ttl_hours_ = write.ttl_hours;
  return true;
}

std::string SingleStore::Show() const {
  if (!is_present()) return "absent";
  std::string shown = absl::StrJoin(values_, " ");
  if (type_ == Type::kHll) shown = absl::StrCat(values_.size());
  if (type_ == Type::kJson) {
    shown = absl::StrCat(
        "{\"", absl::StrJoin(members_, ",\"", absl::PairFormatter("\":")), "}");
  }
  return ttl_hours_ == 0 ? shown
                         : absl::StrCat(shown, " for ", ttl_hours_, " h");
}

}  // namespace dovetail::sim
