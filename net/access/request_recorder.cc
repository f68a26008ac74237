#include "net/access/request_recorder.h"

#include <algorithm>
#include <variant>

#include "absl/strings/str_cat.h"
#include "crdt/last_word.h"
#include "crdt/operation.h"
#include "crdt/text.h"

namespace dovetail::net {

using replica::Right;

void RequestRecords::SetBuckets(const replica::BucketDefaults& buckets) {
  audited.clear();
  for (const auto& [bucket, properties] : buckets) {
    if (properties.audit != replica::Audit::kNothing)
      audited[bucket] = properties.audit;
  }
}

Right RightNeededFor(const replica::WriteRequest& write,
                     const crdt::Operation& operation) {
  // The coordinator holds these to the bucket's default TTL.
  const auto is_default_ttl = [&](const replica::Lifetime& one) {
    return one.is_default && &write.operations[one.operation] == &operation;
  };
  if (write.offline &&
      std::ranges::any_of(write.offline->lifetimes, is_default_ttl))
    return Right::kWrite;
  if (crdt::IsCondition(operation.verb)) return Right::kRead;
  if (!operation.fields.empty()) return Right::kWrite;
  const bool removes = crdt::SetsExpiry(operation.verb) ||
                       crdt::TraitsOf(operation.verb).effect ==
                           crdt::VerbTraits::Effect::kRemovesAll;
  return removes ? Right::kDelete : Right::kWrite;
}

void RequestRecorder::OnOperation(absl::string_view who,
                                  const ClientOperation& operation) {
  if (records_ == nullptr) return;
  if (const auto* read = std::get_if<replica::ReadRequest>(&operation)) {
    const crdt::ObjectId& object = read->spec.object;
    if (records_->traffic.IsDue())
      AddSample(who, object.bucket, object.key, false);
    return;
  }
  const auto& write = std::get<replica::WriteRequest>(operation);
  const crdt::ObjectId* previous = nullptr;
  for (const crdt::Operation& one : write.operations) {
    const crdt::ObjectId& object = one.object;
    // A write and its TTL are one request for that key.
    const bool is_new = previous == nullptr || *previous != object;
    previous = &object;
    if (is_new && records_->traffic.IsDue())
      AddSample(who, object.bucket, object.key, true);
    if (records_->audited.empty()) continue;
    if (write.id && crdt::IsLastWord(write.id->first, one)) continue;
    const Right right = RightNeededFor(write, one);
    if (right == Right::kRead ||
        !IsAudited(object.bucket, right == Right::kDelete))
      continue;
    Log(who,
        absl::StrCat(crdt::TypeName(object.type), " ",
                     crdt::VerbName(one.verb)),
        object.bucket, object.key);
  }
}

void RequestRecorder::OnListing(absl::string_view who,
                                absl::string_view bucket) {
  if (records_ != nullptr && records_->traffic.IsDue())
    AddSample(who, bucket, "", false);
}

void RequestRecorder::OnCommand(absl::string_view who, absl::string_view bucket,
                                const crdt::Words& words,
                                replica::RightsMask needs,
                                const crdt::CommandSet& set) {
  if (records_ == nullptr) return;
  const bool deletes =
      (needs & static_cast<replica::RightsMask>(Right::kDelete)) != 0;
  const bool writes = needs != static_cast<replica::RightsMask>(Right::kRead);
  // Finding the keys costs too much for every command, so one stands for all.
  if (records_->traffic.IsDue()) {
    const auto keys = set.KeysOf(words);
    AddSample(who, bucket, keys.empty() ? "" : keys.front(), writes);
  }
  if (!writes || !IsAudited(bucket, deletes)) return;
  for (const absl::string_view key : set.KeysOf(words))
    Log(who, absl::StrCat("Redis ", words.front()), bucket, key);
}

void RequestRecorder::AddSample(absl::string_view who, absl::string_view bucket,
                                absl::string_view key, bool writes) {
  records_->traffic.Add(
      {who, bucket, key, records_->partition_of(bucket, key), writes},
      records_->clock());
}

bool RequestRecorder::IsAudited(absl::string_view bucket, bool deletes) const {
  if (records_->audited.empty()) return false;
  const auto found = records_->audited.find(bucket);
  return found != records_->audited.end() &&
         (deletes || found->second == replica::Audit::kWrites);
}

void RequestRecorder::Log(absl::string_view who, absl::string_view act,
                          absl::string_view bucket,
                          absl::string_view key) const {
  log_(absl::StrCat(who, ": ", act, " in bucket ", crdt::Word(bucket), ", key ",
                    crdt::Word(key)));
}

}  // namespace dovetail::net
