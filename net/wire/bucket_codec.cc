// The part of client_codec.h that is about the properties of buckets.
#include <string>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/limits.h"
#include "net/wire/client_codec.h"
#include "net/wire/guarded.h"
#include "net/wire/index_codec.h"
#include "net/wire/schema_codec.h"
#include "net/wire/wire_data.h"

namespace dovetail::net {
namespace {

using replica::BucketChange;
using replica::BucketProperty;
using replica::IndexChange;
using replica::SchemaChange;

absl::StatusOr<std::string> DecodeName(capnp::Data::Reader in) {
  if (in.size() > crdt::kBucketBytesMax) {
    return absl::ResourceExhaustedError(
        absl::StrCat("bucket: ", in.size(),
                     " exceeds bucket_bytes_max = ", crdt::kBucketBytesMax));
  }
  return std::string(reinterpret_cast<const char*>(in.begin()), in.size());
}

void EncodeSetting(BucketProperty property, uint64_t value,
                   wire::BucketSetting::Builder out) {
  const auto small = static_cast<uint32_t>(value);
  switch (property) {
    case BucketProperty::kRead:
      return EncodeLevel(replica::LevelOfNumber(value), out.initR());
    case BucketProperty::kWrite:
      return EncodeLevel(replica::LevelOfNumber(value), out.initW());
    case BucketProperty::kQuorums:
      return out.setQuorums(AsWire(static_cast<replica::Quorums>(value)));
    case BucketProperty::kDurability:
      if (value == 0) return out.setNoDurability();
      return out.setDurability(
          AsWire(static_cast<replica::Durability>(value - 1)));
    case BucketProperty::kTimeout:
      return out.setTimeoutMs(small);
    case BucketProperty::kValueBytesMax:
      return out.setValueBytesMax(small);
    case BucketProperty::kTtl:
      return out.setTtlMs(value);
    case BucketProperty::kQuota:
      return out.setQuotaBytes(value);
    case BucketProperty::kAudit:
      return out.setAudit(static_cast<uint8_t>(value));
  }
}

absl::StatusOr<std::pair<BucketProperty, uint64_t>> DecodeSetting(
    wire::BucketSetting::Reader in) {
  switch (in.which()) {
    case wire::BucketSetting::UNKNOWN:
      break;
    case wire::BucketSetting::R: {
      DOVETAIL_ASSIGN_OR_RETURN(const auto level, DecodeLevel(in.getR()));
      return {{BucketProperty::kRead, replica::LevelNumber(level)}};
    }
    case wire::BucketSetting::W: {
      DOVETAIL_ASSIGN_OR_RETURN(const auto level, DecodeLevel(in.getW()));
      return {{BucketProperty::kWrite, replica::LevelNumber(level)}};
    }
    case wire::BucketSetting::QUORUMS: {
      DOVETAIL_ASSIGN_OR_RETURN(const auto quorums,
                                DecodeQuorums(in.getQuorums()));
      return {{BucketProperty::kQuorums, static_cast<uint64_t>(quorums)}};
    }
    case wire::BucketSetting::DURABILITY: {
      DOVETAIL_ASSIGN_OR_RETURN(const auto durability,
                                DecodeDurability(in.getDurability()));
      return {
          {BucketProperty::kDurability, 1 + static_cast<uint64_t>(durability)}};
    }
    case wire::BucketSetting::NO_DURABILITY:
      return {{BucketProperty::kDurability, 0}};
    case wire::BucketSetting::TIMEOUT_MS:
      return {{BucketProperty::kTimeout, in.getTimeoutMs()}};
    case wire::BucketSetting::VALUE_BYTES_MAX:
      return {{BucketProperty::kValueBytesMax, in.getValueBytesMax()}};
    case wire::BucketSetting::TTL_MS:
      return {{BucketProperty::kTtl, in.getTtlMs()}};
    case wire::BucketSetting::QUOTA_BYTES:
      return {{BucketProperty::kQuota, in.getQuotaBytes()}};
    case wire::BucketSetting::AUDIT:
      return {{BucketProperty::kAudit, in.getAudit()}};
  }
  return absl::InvalidArgumentError(
      absl::StrCat("unknown bucket property ",
                   static_cast<uint16_t>(in.which()), " (a newer version?)"));
}

void EncodeSettings(const replica::BucketSettings& settings,
                    capnp::List<wire::BucketSetting>::Builder out) {
  unsigned i = 0;
  for (const auto& [property, value] : settings) {
    EncodeSetting(property, value, out[i++]);
  }
}

void EncodeChange(const BucketChange& change, wire::BucketChange::Builder out) {
  out.setBucket(AsData(change.bucket));
  EncodeSettings(change.settings,
                 out.initSettings(Size(change.settings.size())));
}

absl::StatusOr<BucketChange> DecodeChange(BucketChange::Kind kind,
                                          wire::BucketChange::Reader in) {
  BucketChange change{kind, {}, {}};
  DOVETAIL_ASSIGN_OR_RETURN(change.bucket, DecodeName(in.getBucket()));
  for (const auto item : in.getSettings()) {
    DOVETAIL_ASSIGN_OR_RETURN(const auto setting, DecodeSetting(item));
    if (!change.settings.insert(setting).second) {
      return absl::InvalidArgumentError("a bucket property appears twice");
    }
  }
  return change;
}

// What a newer node may say and this one does not know is left out.
absl::StatusOr<BucketView> DecodeView(wire::BucketView::Reader in) {
  BucketView view;
  DOVETAIL_ASSIGN_OR_RETURN(view.bucket, DecodeName(in.getBucket()));
  view.configured = in.getConfigured();
  for (const auto item : in.getSettings()) {
    const auto setting = DecodeSetting(item);
    if (setting.ok() && replica::IsSetting(setting->first, setting->second)) {
      view.settings.insert(*setting);
    }
  }
  view.changed_ms = in.getChangedMs();
  view.changed_at = replica::NodeId{in.getChangedAt()};
  return view;
}

absl::StatusOr<BucketRequest> DecodeSchemaRequest(
    SchemaChange change, replica::SchemaDefinition schema) {
  if (change != SchemaChange::kNone || !schema.bucket.empty())
    DOVETAIL_RETURN_IF_ERROR(DecodeName(AsData(schema.bucket)).status());
  if (schema.prefix.size() > replica::kSchemaPrefixBytesMax) {
    return absl::ResourceExhaustedError(
        "the prefix of the schema is too long (kSchemaPrefixBytesMax)");
  }
  return replica::SchemaRequest{change, std::move(schema)};
}

}  // namespace

void EncodeBucketRequest(const BucketRequest& request,
                         wire::BucketRequest::Builder out) {
  if (const auto* list = std::get_if<ListBuckets>(&request)) {
    auto to = out.initList();
    if (list->after.has_value()) to.setAfter(AsData(*list->after));
    to.setInUse(list->in_use);
  } else if (const auto* describe = std::get_if<DescribeBucket>(&request)) {
    out.setDescribe(AsData(describe->bucket));
  } else if (const auto* change = std::get_if<BucketChange>(&request)) {
    DOVETAIL_CHECK(change->kind != BucketChange::Kind::kDelete);
    EncodeChange(*change, change->kind == BucketChange::Kind::kCreate
                              ? out.initCreate()
                              : out.initUpdate());
  } else if (const auto* it = std::get_if<replica::IndexRequest>(&request)) {
    if (it->change == IndexChange::kNone)
      return out.setListIndexes(AsData(it->index.bucket));
    EncodeIndex(it->index, it->change == IndexChange::kCreate
                               ? out.initCreateIndex()
                               : out.initDropIndex());
  } else if (const auto* one = std::get_if<replica::SchemaRequest>(&request)) {
    if (one->change == SchemaChange::kNone)
      return out.setListSchemas(AsData(one->schema.bucket));
    EncodeSchema(one->schema, one->change == SchemaChange::kSet
                                  ? out.initSetSchema()
                                  : out.initDropSchema());
  } else {
    const auto& gone = std::get<DeleteBucket>(request);
    auto to = out.initDelete();
    to.setBucket(AsData(gone.bucket));
    to.setKeepObjects(gone.keep_objects);
  }
}

absl::StatusOr<BucketRequest> DecodeBucketRequest(
    wire::BucketRequest::Reader in) {
  return Guarded([&]() -> absl::StatusOr<BucketRequest> {
    switch (in.which()) {
      case wire::BucketRequest::LIST: {
        ListBuckets list;
        if (in.getList().hasAfter()) {
          DOVETAIL_ASSIGN_OR_RETURN(list.after,
                                    DecodeName(in.getList().getAfter()));
        }
        list.in_use = in.getList().getInUse();
        return list;
      }
      case wire::BucketRequest::DESCRIBE: {
        DescribeBucket describe;
        DOVETAIL_ASSIGN_OR_RETURN(describe.bucket,
                                  DecodeName(in.getDescribe()));
        return describe;
      }
      case wire::BucketRequest::CREATE:
        return DecodeChange(BucketChange::Kind::kCreate, in.getCreate());
      case wire::BucketRequest::UPDATE:
        return DecodeChange(BucketChange::Kind::kUpdate, in.getUpdate());
      case wire::BucketRequest::DELETE: {
        DeleteBucket gone;
        DOVETAIL_ASSIGN_OR_RETURN(gone.bucket,
                                  DecodeName(in.getDelete().getBucket()));
        gone.keep_objects = in.getDelete().getKeepObjects();
        return gone;
      }
      case wire::BucketRequest::LIST_INDEXES: {
        replica::IndexRequest list;
        DOVETAIL_ASSIGN_OR_RETURN(list.index.bucket,
                                  DecodeName(in.getListIndexes()));
        return list;
      }
      case wire::BucketRequest::CREATE_INDEX: {
        DOVETAIL_ASSIGN_OR_RETURN(auto index, DecodeIndex(in.getCreateIndex()));
        return replica::IndexRequest{IndexChange::kCreate, std::move(index)};
      }
      case wire::BucketRequest::DROP_INDEX: {
        DOVETAIL_ASSIGN_OR_RETURN(auto index, DecodeIndex(in.getDropIndex()));
        return replica::IndexRequest{IndexChange::kDrop, std::move(index)};
      }
      case wire::BucketRequest::LIST_SCHEMAS:
        return DecodeSchemaRequest(SchemaChange::kNone,
                                   {AsString(in.getListSchemas())});
      case wire::BucketRequest::SET_SCHEMA:
        return DecodeSchemaRequest(SchemaChange::kSet,
                                   DecodeSchema(in.getSetSchema()));
      case wire::BucketRequest::DROP_SCHEMA:
        return DecodeSchemaRequest(SchemaChange::kDrop,
                                   DecodeSchema(in.getDropSchema()));
    }
    return absl::InvalidArgumentError("unknown bucket request");
  });
}

void EncodeBucketReply(const absl::StatusOr<BucketPage>& reply,
                       wire::BucketReply::Builder out) {
  if (!reply.ok()) return EncodeError(reply.status(), out.initError());
  size_t fits = 0;
  size_t bytes = 0;
  for (; fits < reply->buckets.size(); ++fits) {
    const BucketView& view = reply->buckets[fits];
    bytes += view.bucket.size() + 64 + 64 * view.settings.size();
    if (bytes > kReplyWireBytesMax) break;
  }
  auto page = out.initPage();
  auto buckets = page.initBuckets(Size(fits));
  for (unsigned i = 0; i < buckets.size(); ++i) {
    const BucketView& view = reply->buckets[i];
    buckets[i].setBucket(AsData(view.bucket));
    buckets[i].setConfigured(view.configured);
    EncodeSettings(view.settings,
                   buckets[i].initSettings(Size(view.settings.size())));
    buckets[i].setChangedMs(view.changed_ms);
    buckets[i].setChangedAt(replica::Index(view.changed_at));
  }
  page.setMore(reply->more || fits < reply->buckets.size());
  if (!reply->schemas.empty())
    EncodeSchemas(reply->schemas,
                  page.initSchemas(Size(reply->schemas.size())));
  if (reply->indexes.empty()) return;
  auto indexes = page.initIndexes(Size(reply->indexes.size()));
  for (unsigned i = 0; i < indexes.size(); ++i)
    EncodeIndex(reply->indexes[i], indexes[i]);
}

absl::StatusOr<BucketPage> DecodeBucketReply(wire::BucketReply::Reader in) {
  return Guarded([&]() -> absl::StatusOr<BucketPage> {
    if (in.isError()) return DecodeError(in.getError());
    if (!in.isPage()) {
      return absl::InvalidArgumentError("reply of an unknown kind");
    }
    BucketPage page;
    for (const auto item : in.getPage().getBuckets()) {
      DOVETAIL_ASSIGN_OR_RETURN(BucketView view, DecodeView(item));
      page.buckets.push_back(std::move(view));
    }
    page.more = in.getPage().getMore();
    page.schemas = DecodeSchemas(in.getPage().getSchemas());
    for (const auto item : in.getPage().getIndexes()) {
      DOVETAIL_ASSIGN_OR_RETURN(page.indexes.emplace_back(), DecodeIndex(item));
    }
    return page;
  });
}

}  // namespace dovetail::net
