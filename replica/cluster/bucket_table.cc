#include "replica/cluster/bucket_table.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/limits.h"
#include "crdt/text.h"

namespace dovetail::replica {
namespace {

absl::Status CheckName(const std::string& bucket) {
  if (bucket.empty()) {
    return absl::InvalidArgumentError("the bucket name is empty");
  }
  if (bucket.size() > crdt::kBucketBytesMax) {
    return absl::ResourceExhaustedError(absl::StrCat(
        "the bucket name is ", bucket.size(), " bytes; the limit is ",
        crdt::kBucketBytesMax, " (bucket_bytes_max)"));
  }
  return absl::OkStatus();
}

void JoinRecord(BucketTable::Record& into, const BucketTable::Record& from) {
  for (const auto& [property, written] : from) {
    const auto [at, is_new] = into.emplace(property, written);
    if (!is_new && at->second.written < written.written) at->second = written;
  }
}

// Where it was written. Its key may name a process; properties name nodes.
NodeId NodeOf(const BucketTable::Key& key, const BucketTable::Record& record) {
  Stamp last{0, key.second.node};
  for (const auto& [property, its] : record) last = std::max(last, its.written);
  return last.node;
}

}  // namespace

bool BucketTable::Has(const std::string& bucket) const {
  const auto at = records_.lower_bound({bucket, {}});
  return at != records_.end() && at->first.first == bucket;
}

size_t BucketTable::size() const {
  size_t count = 0;
  const std::string* last = nullptr;
  for (const auto& [key, record] : records_) {
    if (last == nullptr || *last != key.first) ++count;
    last = &key.first;
  }
  return count;
}

BucketTable::Record BucketTable::Joined(const std::string& bucket) const {
  Record joined;
  for (auto at = records_.lower_bound({bucket, {}});
       at != records_.end() && at->first.first == bucket; ++at) {
    JoinRecord(joined, at->second);
  }
  return joined;
}

std::map<std::string, BucketInfo> BucketTable::All() const {
  std::map<std::string, Record> joined;
  std::map<std::string, BucketInfo> all;
  for (const auto& [key, record] : records_) {
    JoinRecord(joined[key.first], record);
    Stamp& changed = all[key.first].changed;
    changed = std::max(changed, {key.second.counter, NodeOf(key, record)});
  }
  for (const auto& [bucket, record] : joined) {
    for (const auto& [property, written] : record) {
      if (written.value == 0) continue;
      all[bucket].settings.emplace(property, written.value);
    }
  }
  return all;
}

void BucketTable::Erase(const std::string& bucket) {
  std::erase_if(records_, [&](const auto& record) {
    return record.first.first == bucket;
  });
}

absl::Status BucketTable::Create(StampAuthor author, uint64_t wall_ms,
                                 const std::string& bucket,
                                 const BucketSettings& settings) {
  DOVETAIL_RETURN_IF_ERROR(CheckName(bucket));
  if (Has(bucket)) {
    return absl::FailedPreconditionError(
        absl::StrCat("bucket ", crdt::QuoteJson(bucket),
                     " already has properties; use update to change them"));
  }
  if (size() >= kBucketsMax) {
    return absl::ResourceExhaustedError(absl::StrCat(
        kBucketsMax,
        " buckets have properties, which is the limit (buckets_max)"));
  }
  return Put(author, wall_ms, bucket, settings);
}

absl::Status BucketTable::Update(StampAuthor author, uint64_t wall_ms,
                                 const std::string& bucket,
                                 const BucketSettings& settings) {
  DOVETAIL_RETURN_IF_ERROR(CheckName(bucket));
  if (!Has(bucket)) {
    return absl::FailedPreconditionError(
        absl::StrCat("bucket ", crdt::QuoteJson(bucket),
                     " has no properties; use create to set them"));
  }
  if (settings.empty()) {
    return absl::InvalidArgumentError(
        "an update must name at least one property");
  }
  return Put(author, wall_ms, bucket, settings);
}

absl::Status BucketTable::Delete(const std::string& bucket) {
  DOVETAIL_RETURN_IF_ERROR(CheckName(bucket));
  if (!Has(bucket)) {
    return absl::FailedPreconditionError(
        absl::StrCat("bucket ", crdt::QuoteJson(bucket), " has no properties"));
  }
  Erase(bucket);
  return absl::OkStatus();
}

absl::Status BucketTable::Put(StampAuthor author, uint64_t wall_ms,
                              const std::string& bucket,
                              const BucketSettings& settings) {
  for (const auto& [property, value] : settings) {
    if (!IsSetting(property, value)) {
      return absl::InvalidArgumentError(absl::StrCat("bucket property ",
                                                     static_cast<int>(property),
                                                     " cannot be ", value));
    }
  }
  DOVETAIL_ASSIGN_OR_RETURN(const Stamp stamp, seen_.Next(author.id, wall_ms));
  Record record = Joined(bucket);
  for (const auto& [property, value] : settings) {
    record[property] = {value, {stamp.counter, author.node}};
  }
  if (record.empty() && author.id != author.node) {
    // For NodeOf. It says nothing, and loses against all that do.
    record[BucketProperty::kRead] = {0, {1, author.node}};
  }
  Erase(bucket);
  seen_.Add(stamp);
  records_.emplace(Key{bucket, stamp}, std::move(record));
  return absl::OkStatus();
}

size_t BucketTable::Merge(const BucketTable& theirs) {
  seen_.Merge(
      records_, theirs.records_, theirs.seen_,
      [](Record& mine, const Record& other) { mine = std::max(mine, other); });
  size_t dropped = 0;
  while (records_.size() > kBucketRecordsMax) {
    records_.erase(--records_.end());
    ++dropped;
  }
  return dropped;
}

// --- Bytes ------------------------------------------------------------------

namespace {

// A property, its value, its stamp.
constexpr size_t kRegisterBytesMin = 1 + 1 + 1 + 8;

BucketTable::Record ReadRecord(crdt::Reader& in, const Stamp& written) {
  BucketTable::Record record;
  const size_t count = in.Count(kRegisterBytesMin);
  for (size_t i = 0; i < count && in.ok(); ++i) {
    const uint8_t number = in.Byte();
    const auto property = static_cast<BucketProperty>(number);
    BucketTable::Register value;
    value.value = in.Varint();
    value.written = ReadStamp(in);
    if (!in.ok()) break;
    if (!IsSetting(property, value.value)) {
      in.Fail(absl::StrCat("invalid bucket property: ", number, " = ",
                           value.value));
    }
    if (i > 0 && property <= record.rbegin()->first) {
      in.Fail("bucket properties out of order");
    }
    if (value.written.counter == 0 || written < value.written) {
      in.Fail("bucket property is newer than its record");
    }
    record.emplace(property, value);
  }
  return record;
}

}  // namespace

void AppendBuckets(crdt::Writer& out, const BucketTable& table) {
  out.Varint(table.records_.size());
  for (const auto& [key, record] : table.records_) {
    out.Bytes(key.first);
    AppendStamp(out, key.second);
    out.Varint(record.size());
    for (const auto& [property, value] : record) {
      out.Byte(static_cast<uint8_t>(property));
      out.Varint(value.value);
      AppendStamp(out, value.written);
    }
  }
  AppendSeen(out, table.seen_);
}

BucketTable ReadBuckets(crdt::Reader& in) {
  BucketTable table;
  const size_t records = in.Count(1 + 1 + 1 + 8 + 1);
  if (records > kBucketRecordsMax) in.Fail("too many buckets");
  for (size_t i = 0; i < records && in.ok(); ++i) {
    BucketTable::Key key;
    key.first = std::string(in.Bytes(crdt::kBucketBytesMax));
    if (in.ok() && key.first.empty()) in.Fail("empty bucket name");
    key.second = ReadStamp(in);
    if (i > 0 && key <= table.records_.rbegin()->first) {
      in.Fail("buckets out of order");
    }
    table.records_.emplace(key, ReadRecord(in, key.second));
  }
  table.seen_ = ReadSeen(in);
  CheckSeen(in, table.seen_, table.records_);
  return table;
}

}  // namespace dovetail::replica
