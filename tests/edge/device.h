// An edge on a simulated disk, with its link in the hand of the test.
#ifndef DOVETAIL_TESTS_EDGE_DEVICE_H_
#define DOVETAIL_TESTS_EDGE_DEVICE_H_

#include <cstdint>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "replica/edge/downloader.h"
#include "replica/edge/mirror.h"
#include "replica/edge/uploader.h"
#include "tests/sim/disks/disk.h"

namespace dovetail::sim {

struct Device {
  // `actors` counts those of all devices, and must outlive them.
  Device(std::unique_ptr<Disk> its_disk, uint64_t& actors)
      : disk(std::move(its_disk)) {
    options.draw_writer = [&actors] {
      const uint64_t bits = ++actors * 0x9E3779B97F4A7C15u;
      return replica::EdgeWriter{
          crdt::MakeActorId(crdt::ActorKind::kSession, bits),
          absl::StrCat("secret ", actors)};
    };
  }

  absl::Status Start() {
    DOVETAIL_ASSIGN_OR_RETURN(storage, disk->Open());
    mirror = std::make_unique<replica::Mirror>(*storage, options);
    uploader = std::make_unique<replica::Uploader>(mirror->pending(), upload);
    DOVETAIL_RETURN_IF_ERROR(mirror->Open());
    downloader = std::make_unique<replica::Downloader>(*mirror, download);
    return absl::OkStatus();
  }
  void Stop() {
    downloader.reset();
    uploader.reset();
    mirror.reset();
    storage.reset();
  }
  absl::Status Connect(uint32_t partitions, absl::Duration now) {
    DOVETAIL_RETURN_IF_ERROR(mirror->LearnPartitions(partitions));
    uploader->OnConnected(partitions, now);
    return absl::OkStatus();
  }

  absl::StatusOr<replica::WriteReply> Write(
      std::vector<crdt::Operation> operations, uint64_t wall_ms,
      replica::Durability durability = replica::Durability::kWal) {
    replica::LocalWrite write{std::move(operations), durability};
    while (!write.done) DOVETAIL_RETURN_IF_ERROR(mirror->Step(write, wall_ms));
    return write.reply;
  }
  // All that needs no network; returns the objects that it changed.
  std::set<crdt::ObjectId> WorkOff(replica::Now now) {
    std::set<crdt::ObjectId> changed;
    while (downloader->NextWork() <= now.steady) {
      changed.merge(downloader->Work(now));
    }
    return changed;
  }
  // From the place `from` on, as they are sent.
  std::vector<replica::WriteRequest> Pending(uint64_t from = 0) {
    std::vector<replica::WriteRequest> writes;
    const auto take = [&](replica::LoggedWrite&& logged) {
      writes.push_back({std::move(logged.write.operations), logged.write.id});
      return true;
    };
    DOVETAIL_CHECK(mirror->pending().Scan(from, take).ok());
    return writes;
  }
  replica::PendingCounts counts() const { return mirror->pending().counts(); }

  replica::MirrorOptions options;
  replica::UploadOptions upload;
  replica::DownloadOptions download;
  int64_t clock_offset_ms = 0;
  std::unique_ptr<Disk> disk;
  // Null while it is stopped.
  std::unique_ptr<replica::Storage> storage;
  std::unique_ptr<replica::Mirror> mirror;
  std::unique_ptr<replica::Uploader> uploader;
  std::unique_ptr<replica::Downloader> downloader;
};

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_EDGE_DEVICE_H_
