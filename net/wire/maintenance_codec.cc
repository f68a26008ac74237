#include "net/wire/maintenance_codec.h"

#include <cstdint>

#include "absl/strings/str_cat.h"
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

absl::StatusOr<MaintenanceRequest> DecodeAskBucketSizes(
    wire::MaintenanceRequest::BucketSizes::Reader request) {
  const auto in = request.getBuckets();
  if (in.size() > kBucketSizesPerCall)
    return absl::InvalidArgumentError(absl::StrCat("the call names ", in.size(),
                                                   " buckets; the limit is ",
                                                   kBucketSizesPerCall));
  AskBucketSizes ask{{}, request.getAgeMsMax()};
  for (const auto name : in) {
    if (name.size() == 0 || name.size() > crdt::kBucketBytesMax)
      return absl::InvalidArgumentError(absl::StrCat(
          "a bucket name must have 1 to ", crdt::kBucketBytesMax, " bytes"));
    ask.buckets.push_back(AsString(name));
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
      });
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
    return reply;
  });
}

}  // namespace dovetail::net
