# Backups of a node's data. Not part of the client library: it opens databases.
add_library(dovetail_backup STATIC
  backup.cc backup_reader.cc backup_set.cc divergence.cc manifest.cc
  repository.cc restore_plan.cc restore_ttls.cc snapshots.cc source_choice.cc
  timed_objects.cc)
target_link_libraries(dovetail_backup
  PUBLIC dovetail_client dovetail_replica
  PRIVATE dovetail_files dovetail_replica_rocks absl::cleanup dovetail_flags)
