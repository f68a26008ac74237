#include "replica/partition/session_shares.h"

namespace dovetail::replica {

void SessionShares::Count(AuthorId author) {
  if (author == AuthorId::kTrusted) return;
  if (!before_turn_) before_turn_ = taken_;
  ++taken_[author];
  if (taken_.size() <= kAuthorsMax) return;
  for (auto& [other, count] : taken_) --count;
  std::erase_if(taken_, [](const auto& it) { return it.second == 0; });
}

void SessionShares::TakeBackTurn() {
  if (before_turn_) taken_ = *before_turn_;
}

size_t SessionShares::TakenBy(AuthorId author) const {
  const auto it = taken_.find(author);
  return it == taken_.end() ? 0 : it->second;
}

void SessionShares::Scale(size_t after, size_t before) {
  if (after >= before) return;
  if (!before_turn_) before_turn_ = taken_;
  for (auto& [author, count] : taken_) count = count * after / before;
  std::erase_if(taken_, [](const auto& it) { return it.second == 0; });
}

}  // namespace dovetail::replica
