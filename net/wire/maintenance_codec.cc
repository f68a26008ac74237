#include "net/wire/maintenance_codec.h"

#include <cmath>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/limits.h"
#include "net/wire/client_codec.h"
#include "net/wire/guarded.h"
#include "net/wire/wire_data.h"
#include "replica/dispatch.h"
#include "replica/hash.h"

namespace dovetail::net {
namespace {

using WireEvents = capnp::List<wire::PartitionEvents>;

void EncodeEventsByPartition(const EventsByPartition& events,
                             WireEvents::Builder out) {
  auto next = events.begin();
  for (auto to : out) {
    to.setPartition(static_cast<uint16_t>(next->first));
    to.setEvents(AsData(next++->second));
  }
}

EventsByPartition DecodeEventsByPartition(WireEvents::Reader in) {
  EventsByPartition events;
  for (const auto one : in)
    events[replica::PartitionId{one.getPartition()}] =
        AsString(one.getEvents());
  return events;
}

absl::StatusOr<std::string> DecodeBucketName(capnp::Data::Reader in) {
  if (in.size() > 0 && in.size() <= crdt::kBucketBytesMax) return AsString(in);
  return absl::InvalidArgumentError(absl::StrCat(
      "a bucket name must have 1 to ", crdt::kBucketBytesMax, " bytes"));
}

absl::StatusOr<std::string> DecodeKeyOrPrefix(capnp::Data::Reader in) {
  if (in.size() <= crdt::kKeyBytesMax) return AsString(in);
  return absl::InvalidArgumentError(absl::StrCat(
      "a key or prefix can have at most ", crdt::kKeyBytesMax, " bytes"));
}

void EncodeHidden(const crdt::ObjectId& object,
                  wire::HiddenObject::Builder out) {
  out.setBucket(AsData(object.bucket));
  out.setKey(AsData(object.key));
  out.setType(static_cast<uint8_t>(object.type));
}

absl::StatusOr<crdt::ObjectId> DecodeHidden(wire::HiddenObject::Reader in) {
  const std::optional<crdt::Type> type = crdt::TypeFromByte(in.getType());
  if (!type) return absl::InvalidArgumentError("an object has an unknown type");
  crdt::ObjectId object{"", "", *type};
  DOVETAIL_ASSIGN_OR_RETURN(object.bucket, DecodeBucketName(in.getBucket()));
  DOVETAIL_ASSIGN_OR_RETURN(object.key, DecodeKeyOrPrefix(in.getKey()));
  return object;
}

absl::StatusOr<MaintenanceRequest> DecodeListHidden(
    wire::MaintenanceRequest::Hidden::Reader in) {
  ListHidden list;
  DOVETAIL_ASSIGN_OR_RETURN(list.bucket, DecodeBucketName(in.getBucket()));
  DOVETAIL_ASSIGN_OR_RETURN(list.prefix, DecodeKeyOrPrefix(in.getPrefix()));
  if (in.hasAfter()) {
    DOVETAIL_ASSIGN_OR_RETURN(list.after, DecodeHidden(in.getAfter()));
  }
  return list;
}

absl::StatusOr<MaintenanceRequest> DecodeBulkChange(
    wire::MaintenanceRequest::BulkChange::Reader in) {
  using Kind = NoteBulkChange::Kind;
  if (in.getKind() > static_cast<uint8_t>(Kind::kRollBack))
    return absl::InvalidArgumentError("unknown kind of bulk change");
  NoteBulkChange note{static_cast<Kind>(in.getKind()), ""};
  DOVETAIL_ASSIGN_OR_RETURN(note.bucket, DecodeBucketName(in.getBucket()));
  DOVETAIL_ASSIGN_OR_RETURN(note.prefix, DecodeKeyOrPrefix(in.getPrefix()));
  if (in.getFinished()) note.objects = in.getObjects();
  return note;
}

absl::Status DecodeLists(wire::MaintenanceReply::Reader in,
                         MaintenanceReply& reply) {
  using replica::TrafficRow;
  if (in.getHidden().size() > kHiddenPerCall ||
      in.getTraffic().size() > TrafficRow::kKinds * replica::kTrafficRowsMax)
    return absl::InvalidArgumentError("the reply has too many rows");
  for (const auto one : in.getHidden()) {
    DOVETAIL_ASSIGN_OR_RETURN(reply.hidden.emplace_back(), DecodeHidden(one));
  }
  for (const auto one : in.getTraffic()) {
    if (one.getKind() >= TrafficRow::kKinds) continue;  // of a later release
    if (!std::isfinite(one.getReads() + one.getWrites()))
      return absl::InvalidArgumentError("a request rate is not a number");
    reply.traffic.push_back({static_cast<TrafficRow::Kind>(one.getKind()),
                             AsString(one.getName()), AsString(one.getKey()),
                             one.getReads(), one.getWrites()});
  }
  return absl::OkStatus();
}

absl::StatusOr<MaintenanceRequest> DecodeAskBucketSizes(
    wire::MaintenanceRequest::BucketSizes::Reader request) {
  const auto in = request.getBuckets();
  if (in.size() > kBucketSizesPerCall)
    return absl::InvalidArgumentError(absl::StrCat("the call names ", in.size(),
                                                   " buckets; the limit is ",
                                                   kBucketSizesPerCall));
  AskBucketSizes ask{{}, request.getAgeMsMax()};
  for (const auto name : in) {
    DOVETAIL_ASSIGN_OR_RETURN(ask.buckets.emplace_back(),
                              DecodeBucketName(name));
  }
  return ask;
}

}  // namespace

void EncodeBucketSize(const replica::BucketSize& size,
                      wire::BucketSize::Builder out) {
  out.setObjects(size.objects);
  out.setBytes(size.bytes);
  out.setPartitions(size.partitions);
}

replica::BucketSize DecodeBucketSize(wire::BucketSize::Reader in) {
  return {in.getObjects(), in.getBytes(), in.getPartitions()};
}

void EncodeMaintenanceRequest(const MaintenanceRequest& request,
                              wire::MaintenanceRequest::Builder out) {
  replica::DispatchOn(
      request,
      [&](const AskCopies& ask) {
        auto to = out.initCopies();
        to.setEventsFrom(ask.events_from);
        EncodeEventsByPartition(ask.wanted,
                                to.initWanted(Size(ask.wanted.size())));
      },
      [&](const TakeSnapshot& take) { out.setTakeSnapshot(AsText(take.id)); },
      [&](const ReadSnapshot& read) {
        auto to = out.initReadSnapshot();
        to.setId(AsText(read.id));
        to.setFile(AsText(read.file));
        to.setOffset(read.offset);
      },
      [&](const ReleaseSnapshot& release) {
        out.setReleaseSnapshot(AsText(release.id));
      },
      [&](const NoteBackup& note) { out.setNoteBackup(note.began_ms_ago); },
      [&](const Compact& compact) { out.setCompact(compact.start); },
      [&](const AskBucketSizes& ask) {
        auto sizes = out.initBucketSizes();
        sizes.setAgeMsMax(ask.age_ms_max);
        auto to = sizes.initBuckets(Size(ask.buckets.size()));
        for (unsigned i = 0; i < to.size(); ++i)
          to.set(i, AsData(ask.buckets[i]));
      },
      [&](const ListHidden& list) {
        auto to = out.initHidden();
        to.setBucket(AsData(list.bucket));
        to.setPrefix(AsData(list.prefix));
        if (list.after) EncodeHidden(*list.after, to.initAfter());
      },
      [&](const NoteBulkChange& note) {
        auto to = out.initBulkChange();
        to.setKind(static_cast<uint8_t>(note.kind));
        to.setBucket(AsData(note.bucket));
        to.setPrefix(AsData(note.prefix));
        to.setFinished(note.objects.has_value());
        to.setObjects(note.objects.value_or(0));
      },
      [&](const AskTraffic&) { out.setTraffic(); });
}

absl::StatusOr<MaintenanceRequest> DecodeMaintenanceRequest(
    wire::MaintenanceRequest::Reader in) {
  return Guarded([&]() -> absl::StatusOr<MaintenanceRequest> {
    using Wire = wire::MaintenanceRequest;
    switch (in.which()) {
      case Wire::UNKNOWN:
        break;
      case Wire::COPIES:
        return AskCopies{in.getCopies().getEventsFrom(),
                         DecodeEventsByPartition(in.getCopies().getWanted())};
      case Wire::TAKE_SNAPSHOT:
        return TakeSnapshot{AsString(in.getTakeSnapshot())};
      case Wire::READ_SNAPSHOT: {
        const auto read = in.getReadSnapshot();
        return ReadSnapshot{AsString(read.getId()), AsString(read.getFile()),
                            read.getOffset()};
      }
      case Wire::RELEASE_SNAPSHOT:
        return ReleaseSnapshot{AsString(in.getReleaseSnapshot())};
      case Wire::NOTE_BACKUP:
        return NoteBackup{in.getNoteBackup()};
      case Wire::COMPACT:
        return Compact{in.getCompact()};
      case Wire::BUCKET_SIZES:
        return DecodeAskBucketSizes(in.getBucketSizes());
      case Wire::HIDDEN:
        return DecodeListHidden(in.getHidden());
      case Wire::BULK_CHANGE:
        return DecodeBulkChange(in.getBulkChange());
      case Wire::TRAFFIC:
        return AskTraffic();
    }
    return absl::InvalidArgumentError("unknown maintenance request");
  });
}

void EncodeMaintenanceReply(const absl::StatusOr<MaintenanceReply>& reply,
                            wire::MaintenanceReply::Builder out) {
  if (!reply.ok()) return EncodeError(reply.status(), out.initError());
  auto copies = out.initCopies();
  copies.setProcess(crdt::ActorBits(reply->copies.process));
  copies.setEpoch(reply->copies.epoch);
  copies.setMoving(reply->copies.moving);
  copies.setStates(AsData(reply->copies.states));
  EncodeEventsByPartition(reply->copies.events,
                          copies.initEvents(Size(reply->copies.events.size())));
  copies.setEventsEnd(reply->copies.events_end);
  out.setData(AsData(reply->data));
  out.setDataHash(replica::HashBytes(reply->data).low);
  auto compaction = out.initCompaction();
  compaction.setRunning(reply->compaction.running);
  compaction.setStep(AsText(reply->compaction.step));
  compaction.setBytesBefore(reply->compaction.bytes_before);
  compaction.setBytesAfter(reply->compaction.bytes_after);
  compaction.setFailure(AsText(reply->compaction.error));
  auto next = reply->bucket_sizes.begin();
  for (auto to : out.initBucketSizes(Size(reply->bucket_sizes.size()))) {
    if (next->size) EncodeBucketSize(*next->size, to.initSize());
    to.setFresh(next++->fresh);
  }
  auto hidden = reply->hidden.begin();
  for (auto to : out.initHidden(Size(reply->hidden.size())))
    EncodeHidden(*hidden++, to);
  auto row = reply->traffic.begin();
  for (auto to : out.initTraffic(Size(reply->traffic.size()))) {
    to.setKind(static_cast<uint8_t>(row->kind));
    to.setName(AsData(row->name));
    to.setKey(AsData(row->key));
    to.setReads(row->reads);
    to.setWrites(row++->writes);
  }
}

absl::StatusOr<MaintenanceReply> DecodeMaintenanceReply(
    wire::MaintenanceReply::Reader in) {
  return Guarded([&]() -> absl::StatusOr<MaintenanceReply> {
    if (in.hasError()) return DecodeError(in.getError());
    const auto copies = in.getCopies();
    const auto compaction = in.getCompaction();
    MaintenanceReply reply{
        {crdt::ActorId{copies.getProcess()}, copies.getEpoch(),
         copies.getMoving(), AsString(copies.getStates()),
         DecodeEventsByPartition(copies.getEvents()), copies.getEventsEnd()},
        AsString(in.getData()),
        {compaction.getRunning(), AsString(compaction.getStep()),
         compaction.getBytesBefore(), compaction.getBytesAfter(),
         AsString(compaction.getFailure())}};
    if (replica::HashBytes(reply.data).low != in.getDataHash())
      return absl::InvalidArgumentError("the data was corrupted in transit");
    if (in.getBucketSizes().size() > kBucketSizesPerCall)
      return absl::InvalidArgumentError("the reply lists too many buckets");
    for (const auto one : in.getBucketSizes()) {
      MeasuredBucket& bucket = reply.bucket_sizes.emplace_back();
      if (one.hasSize())
        bucket = {DecodeBucketSize(one.getSize()), one.getFresh()};
    }
    DOVETAIL_RETURN_IF_ERROR(DecodeLists(in, reply));
    return reply;
  });
}

}  // namespace dovetail::net
