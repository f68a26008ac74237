#include "replica/commands/intent.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "crdt/check.h"
#include "crdt/codec.h"
#include "crdt/delta.h"
#include "crdt/limits.h"
#include "replica/hash.h"
#include "replica/maybe.h"

namespace dovetail::replica {

static_assert(kIntentDeltaBytesMax + kIntentEventBytesMax + (8 << 10) <=
              crdt::kValueBytesMax);

std::string Intent::Encode() const {
  std::string bytes;
  crdt::Writer out(&bytes);
  out.Byte(crdt::kCodecVersion);
  out.Varint(ballot.epoch);
  AppendTerm(out, ballot.term);
  out.Varint(ballot.sequence);
  events.AppendTo(out);
  out.Varint(deltas.size());
  for (const std::string& delta : deltas) out.Bytes(delta);
  return bytes;
}

absl::StatusOr<Intent> Intent::Decode(absl::string_view bytes) {
  crdt::Reader in(bytes);
  in.ExpectVersion();
  Intent intent{{in.Varint(), ReadTerm(in), in.Varint()}};
  // A failure stays in the reader.
  intent.events = crdt::EventSet::ReadFrom(in).value_or(crdt::EventSet());
  for (size_t left = in.Count(1); left > 0 && in.ok(); --left)
    intent.deltas.emplace_back(in.Bytes(kIntentDeltaBytesMax));
  const absl::Status read = in.Finish();
  if (read.ok()) return intent;
  return absl::DataLossError(
      absl::StrCat("an intent record is corrupt: ", read.message()));
}

crdt::ObjectId IntentObjectOf(PartitionId partition, uint32_t partitions) {
  for (uint64_t number = 0;; ++number) {
    std::string key = absl::StrCat(number);
    if (PartitionOf(kIntentBucket, key, partitions) == partition)
      return {std::string(kIntentBucket), std::move(key),
              crdt::Type::kMultiValue};
  }
}

absl::StatusOr<std::vector<StoredIntent>> ReadIntents(
    crdt::StateView& state, const crdt::ObjectId& object) {
  DOVETAIL_ASSIGN_OR_RETURN(const crdt::Leaf leaf, state.Get(object, {}));
  std::vector<StoredIntent> stored;
  for (const auto& [dot, payload] : leaf.entries()) {
    DOVETAIL_ASSIGN_OR_RETURN(
        Intent intent, Intent::Decode(std::get<crdt::Value>(payload).bytes));
    stored.push_back({dot, std::move(intent)});
  }
  std::ranges::stable_sort(
      stored, {}, [](const StoredIntent& it) { return it.intent.ballot; });
  return stored;
}

absl::StatusOr<std::set<crdt::ObjectId>> PendingObjects(
    const std::vector<StoredIntent>& stored, const Coverage& applied) {
  std::set<crdt::ObjectId> objects;
  for (const StoredIntent& one : stored) {
    for (const std::string& encoded : one.intent.deltas) {
      DOVETAIL_ASSIGN_OR_RETURN(const crdt::Delta delta,
                                crdt::Delta::Decode(encoded));
      if (applied.Covers(delta.events)) continue;
      for (const crdt::DeltaLeaf& leaf : delta.leaves)
        objects.insert(leaf.object);
    }
  }
  return objects;
}

crdt::Operation WriteOfIntent(const crdt::ObjectId& object,
                              const Intent& intent,
                              std::vector<crdt::Dot> replaced) {
  crdt::Operation write;
  write.object = object;
  write.verb = crdt::Verb::kWrite;
  write.value = intent.Encode();
  write.observed = {object, {}, {}};
  if (!replaced.empty()) write.observed->leaves[{}].dots = std::move(replaced);
  return write;
}

absl::Status IntentError(const absl::Status& why, bool may_take_effect) {
  absl::string_view cause = why.message();
  absl::ConsumeSuffix(&cause, "; nothing was written");
  const absl::Status error(
      why.code(),
      absl::StrCat(cause, may_take_effect ? "; the write may still take effect"
                                          : "; nothing was written"));
  return may_take_effect ? MarkMaybe(error) : error;
}

}  // namespace dovetail::replica
