#include "src/client/dispatch/write_order.h"

#include <algorithm>
#include <string>
#include <utility>

namespace dovetail::internal {

size_t HashOfKey(const crdt::ObjectId& object) {
  const std::hash<std::string> hash;
  return 31 * hash(object.bucket) + hash(object.key);
}

bool WriteOrder::IsWriting(const crdt::ObjectId& object) const {
  return latest_->contains(HashOfKey(object));
}

WriteOrder::Ticket::Ticket(std::shared_ptr<Latest> latest,
                           const replica::WriteRequest& write, uint64_t number)
    : latest_(std::move(latest)), number_(number) {
  for (const crdt::Operation& one : write.operations) {
    objects_.push_back(HashOfKey(one.object));
    (*latest_)[objects_.back()] = number_;
  }
}

WriteOrder::Ticket::~Ticket() {
  for (const size_t object : objects_) {
    if (IsLatestOf(object)) latest_->erase(object);
  }
}

bool WriteOrder::Ticket::IsLatest() const {
  return std::ranges::all_of(
      objects_, [this](size_t object) { return IsLatestOf(object); });
}

bool WriteOrder::Ticket::IsLatestOf(size_t object) const {
  const auto found = latest_->find(object);
  return found != latest_->end() && found->second == number_;
}

}  // namespace dovetail::internal
