#include "replica/partition/token_shares.h"

namespace dovetail::replica {

bool TokenShares::TryCharge(AuthorId author, PartitionId partition,
                            const std::vector<Pair>& pairs, const Room& left) {
  if (author == AuthorId::kTrusted) return true;
  std::vector<Charges::iterator> added;
  for (const Pair& pair : pairs) {
    // A write that waits for an expired object to be removed asks twice.
    const auto [charge, is_new] =
        charges_.try_emplace({partition, pair.dot, pair.row_key}, author);
    if (!is_new) continue;
    added.push_back(charge);
    Account& account = accounts_[author];
    Size& here = account.partitions[partition];
    ++here.pairs;
    here.key_bytes += pair.row_key.size();
    account.bytes += MemoryOf(1, pair.row_key.size());
    if (here.pairs * kTokenShare > left.partition.pairs ||
        here.key_bytes * kTokenShare > left.partition.key_bytes ||
        account.bytes * kTokenShare > left.shard_bytes) {
      for (const Charges::iterator undone : added) Refund(undone);
      return false;
    }
  }
  return true;
}

void TokenShares::Release(PartitionId partition, const crdt::DotRun& events) {
  auto it = charges_.lower_bound({partition, {events.actor, events.first}, ""});
  while (it != charges_.end() &&
         std::get<PartitionId>(it->first) == partition &&
         events.Contains(std::get<crdt::Dot>(it->first)))
    it = Refund(it);
}

void TokenShares::ReleaseAll(PartitionId partition) {
  auto it = charges_.lower_bound({partition, {}, ""});
  while (it != charges_.end() && std::get<PartitionId>(it->first) == partition)
    it = Refund(it);
}

TokenShares::Charges::iterator TokenShares::Refund(Charges::iterator charge) {
  const auto& [partition, dot, row_key] = charge->first;
  Account& account = accounts_.at(charge->second);
  Size& here = account.partitions.at(partition);
  here.key_bytes -= row_key.size();
  account.bytes -= MemoryOf(1, row_key.size());
  if (--here.pairs == 0) account.partitions.erase(partition);
  if (account.bytes == 0) accounts_.erase(charge->second);
  return charges_.erase(charge);
}

}  // namespace dovetail::replica
