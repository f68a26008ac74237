// What runs beside an open database.
#ifndef DOVETAIL_REPLICA_STORE_ROCKS_MAINTENANCE_H_
#define DOVETAIL_REPLICA_STORE_ROCKS_MAINTENANCE_H_

#include <utility>

#include "replica/store/rocks_blob_damage.h"
#include "replica/store/rocks_blob_gc.h"
#include "replica/store/rocks_database.h"
#include "replica/store/rocks_gauges.h"
#include "replica/store/rocks_reclaimer.h"
#include "replica/store/rocks_tombstones.h"
#include "replica/store/rocks_type_filter.h"
#include "rocksdb/convenience.h"

namespace dovetail::replica {

struct RocksMaintenance {
  RocksMaintenance(RocksDatabase opened, DiskSpace& space)
      : database(std::move(opened)),
        headroom(space.headroom()),
        reclaimer(database, space) {}

  void OnFilesChanged() {
    gauges.UpdateWritePressure();
    UpdateSizes();
    blob_collector.Adjust();
  }
  void UpdateSizes() {
    gauges.UpdateSizes();
    if (!database.IsUniversal(Family::kRows)) return;
    headroom.set_table_bytes(database.Property(
        Family::kRows, rocksdb::DB::Properties::kLiveSstFilesSize));
  }
  // Afterwards no other thread uses it, RocksDB's listeners included.
  void Stop() {
    types.Stop();
    tombstones.Stop();
    reclaimer.Stop();
    damaged_blobs.Stop();
    blob_collector.Stop();
    rocksdb::CancelAllBackgroundWork(&database.db, /*wait=*/true);
  }

  const RocksDatabase database;
  CompactionHeadroom& headroom;
  RocksGauges gauges{database};
  BlobCollector blob_collector{database};
  DamagedBlobs damaged_blobs{database};
  TombstoneCompactor tombstones{database, gauges};
  TypeFilter types{database};
  SpaceReclaimer reclaimer;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_STORE_ROCKS_MAINTENANCE_H_
