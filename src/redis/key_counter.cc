#include "src/redis/key_counter.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "crdt/expiry.h"
#include "net/io/steady_now.h"
#include "replica/hash.h"
#include "replica/store/keys.h"
#include "src/redis/commands/call.h"

namespace dovetail::redis {
namespace {

constexpr size_t kCountedPerSlice = 4096;
constexpr int kRestPerSlice = 10;
constexpr int kRestPerPass = 100;

}  // namespace

KeyCounts KeyCounter::Estimate(bool own_slots) {
  const auto& ring = node_.cluster().cluster().ring();
  uint64_t owned = 0;
  for (uint32_t i = 0; i < ring.partitions(); ++i) {
    owned +=
        ring.Owns(options_.node, static_cast<replica::PartitionId>(i)) ? 1 : 0;
  }
  if (owned == 0 || options_.storage == nullptr) return {};
  if (!pass_ && net::SteadyNow() >= next_pass_) {
    pass_ = Pass();
    CountSlice();
  }
  KeyCounts counts = counted_.value_or(pass_ ? pass_->counts : KeyCounts());
  for (auto& [database, count] : counts) {
    for (uint64_t* const number : {&count.keys, &count.expiring}) {
      *number = own_slots ? *number / ring.replicas()
                          : *number * ring.partitions() / owned;
    }
  }
  return counts;
}

void KeyCounter::CountSlice() {
  const absl::Duration began = net::SteadyNow();
  absl::Status status;
  size_t budget = kCountedPerSlice;
  while (status.ok() && budget > 0 &&
         pass_->database < replica::kRedisDatabases) {
    status = CountSome(*pass_, budget);
  }
  const absl::Duration now = net::SteadyNow();
  pass_->work += now - began;
  if (!status.ok()) {
    options_.log(
        absl::StrCat("cannot count keys for INFO: ", status.message()));
    next_pass_ = now + absl::Minutes(1);
  } else if (budget == 0) {
    loop_.After(kRestPerSlice * (now - began),
                [this, alive = std::weak_ptr(alive_)] {
                  if (!alive.expired()) CountSlice();
                });
    return;
  } else {
    counted_ = std::move(pass_->counts);
    next_pass_ = now + kRestPerPass * pass_->work;
  }
  pass_.reset();
}

absl::Status KeyCounter::CountSome(Pass& pass, size_t& budget) {
  const replica::KeyRange range =
      replica::IndexRange(replica::RedisBucket(pass.database), "");
  const std::string begin =
      std::max(range.begin, std::exchange(pass.next_key, {}));
  const uint64_t now_ms = net::WallMs();
  absl::Status status;
  const auto count_one = [&](absl::string_view key, absl::string_view value) {
    if (--budget == 0) pass.next_key = std::string(key);
    const absl::StatusOr<crdt::ObjectId> object = replica::ParseIndexKey(key);
    status = object.status();
    if (budget == 0 || !status.ok()) return false;
    const uint64_t expires_ms = replica::ExpiresOfIndexValue(value);
    if (NameOfType(object->type).empty() || replica::IsParcel(object->key) ||
        crdt::HasExpired(expires_ms, now_ms))
      return true;
    KeyCount& count = pass.counts[pass.database];
    ++count.keys;
    if (expires_ms == 0) return true;
    count.mean_ttl_ms +=
        (static_cast<double>(expires_ms - now_ms) - count.mean_ttl_ms) /
        static_cast<double>(++count.expiring);
    return true;
  };
  status.Update(options_.storage->Scan(replica::Family::kIndex, begin,
                                       range.end, count_one));
  if (budget > 0) ++pass.database;
  return status;
}

}  // namespace dovetail::redis
