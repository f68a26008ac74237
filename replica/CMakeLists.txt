# What clients share with nodes: requests and their options, session tokens, the
# ring and who owns what. Everything that a client program compiles of replica/.
add_library(dovetail_replica_common STATIC
  ${edge_core_requests}
  access/rule_checks.cc
  cluster/autopilot_config.cc
  cluster/bucket_table.cc
  cluster/cluster_config.cc
  cluster/committed_ring.cc
  cluster/config_fields.cc
  cluster/index_table.cc
  cluster/placement_of.cc
  cluster/rights_table.cc
  cluster/ring.cc
  cluster/ring_place.cc
  cluster/schema_table.cc
  cluster/seen_stamps.cc
  cluster/restore_table.cc
  cluster/transfer_switch.cc
  cluster/voted_ring.cc
  commands/lease_quorum.cc
  measure/node_load.cc
  measure/peer_times.cc
)
batch_by_folder(dovetail_replica_common)
target_link_libraries(dovetail_replica_common
  PUBLIC dovetail_crdt absl::flat_hash_map absl::time
  PRIVATE $<BUILD_INTERFACE:dovetail_flags>)
if(DOVETAIL_CLIENT_ONLY)
  return()
endif()

# One node as a deterministic state machine. RocksDB stays in its own library,
# so that nothing else in replica/ can reach it.
add_library(dovetail_replica STATIC ${edge_core_rows} ${edge_core_pieces})
set(only_for_nodes
  cluster/admission.cc
  cluster/announcements.cc
  cluster/autopilot.cc
  cluster/autopilot_plan.cc
  cluster/autopilot_survey.cc
  cluster/awaited_owners.cc
  cluster/broadcast_queue.cc
  cluster/cluster.cc
  cluster/cluster_events.cc
  cluster/cluster_snapshot.cc
  cluster/cluster_stage.cc
  cluster/control_plane.cc
  cluster/gap_survey.cc
  cluster/rendezvous.cc
  cluster/gossip_codec.cc
  cluster/member_table.cc
  cluster/membership.cc
  cluster/membership_exchange.cc
  cluster/membership_probe.cc
  cluster/plan_estimate.cc
  cluster/ring_balance.cc
  cluster/ring_plan.cc
  cluster/ring_proposal.cc
  cluster/ring_vote.cc
  cluster/round_trip_meter.cc
  cluster/vote_message.cc
  cluster/voting.cc
  commands/peer_lag.cc
  commands/command_message.cc
  commands/command_router.cc
  commands/command_runner.cc
  commands/command_writes.cc
  commands/doubts.cc
  commands/grants.cc
  commands/homes.cc
  commands/intent.cc
  commands/intent_queues.cc
  commands/lease_times.cc
  commands/working_state.cc
  conditions/batch_planner.cc
  conditions/conditional_writes.cc
  conditions/intent_proposer.cc
  conditions/member_guard.cc
  measure/peer_clocks.cc
  measure/request_stats.cc
  measure/request_window.cc
  measure/traffic_sample.cc
  measure/transfer_pace.cc
  measure/transfer_rates.cc
  partition/coverage.cc
  partition/document_context.cc
  partition/fold_table.cc
  partition/journal.cc
  partition/source_rows.cc
  partition/log_blocks.cc
  partition/partition.cc
  partition/partition_context.cc
  partition/partition_disk.cc
  partition/partition_empty.cc
  partition/partition_expiry.cc
  partition/partition_log.cc
  partition/partition_once.cc
  partition/partition_pieces.cc
  partition/partition_range.cc
  partition/partition_repair.cc
  partition/partition_retire.cc
  partition/partition_rows.cc
  partition/partition_scrub.cc
  partition/partition_state.cc
  partition/range_progress.cc
  partition/range_question.cc
  partition/schema_guard.cc
  partition/session_shares.cc
  partition/token_shares.cc
  partition/write_times.cc
  protocol/range_message.cc
  repair/filling.cc
  repair/folder.cc
  repair/hints.cc
  repair/index_builder.cc
  repair/index_rebuild.cc
  repair/log_reader.cc
  repair/log_truncator.cc
  repair/lost_tables.cc
  repair/misplaced.cc
  repair/range_source.cc
  repair/range_sync.cc
  repair/range_sync_take.cc
  repair/reaper.cc
  repair/repair_diary.cc
  repair/retire.cc
  repair/reused_numbers.cc
  repair/roll_call.cc
  repair/roll_caller.cc
  repair/row_slices.cc
  repair/scrub.cc
  repair/scrub_pace.cc
  repair/scrub_reader.cc
  repair/source_choice.cc
  repair/remote_summaries.cc
  repair/summary_budget.cc
  repair/sync.cc
  requests/bucket_defaults.cc
  requests/deferred_acks.cc
  requests/conflicts.cc
  requests/corrections.cc
  requests/digest_read.cc
  requests/event_search.cc
  requests/expiry_check.cc
  requests/follow_page.cc
  requests/page_join.cc
  requests/follows.cc
  requests/forwarder.cc
  requests/held_follows.cc
  requests/index_pager.cc
  requests/list_coordinator.cc
  requests/list_cover.cc
  requests/list_quorum.cc
  requests/list_session.cc
  requests/offline_write.cc
  requests/no_op_check.cc
  requests/read_coordinator.cc
  requests/read_first.cc
  requests/read_moving.cc
  requests/read_pages.cc
  requests/redis_buckets.cc
  requests/request_checks.cc
  requests/relay.cc
  requests/removal_wait.cc
  requests/replica_set.cc
  requests/sealer.cc
  requests/session_wait.cc
  requests/stop_notices.cc
  requests/stuck_follows.cc
  requests/token_wait.cc
  requests/upload_expiry.cc
  requests/write_coordinator.cc
  requests/write_intake.cc
  requests/write_job.cc
  shard/abridger.cc
  shard/dry_run.cc
  shard/prefetch_planner.cc
  shard/shard.cc
  shard/disk_room.cc
  shard/peers.cc
  shard/quorum_rules.cc
  shard/shard_core.cc
  shard/shard_inspect.cc
  shard/shard_turn.cc
  store/log_entry.cc
  store/bucket_size.cc
)
if(NOT DOVETAIL_LIBRARIES_ONLY)
  set(with_re2 schema/pattern_syntax.cc schema/schema_patterns.cc)
  target_sources(dovetail_replica PRIVATE ${only_for_nodes} ${with_re2})
  # In no batch, so that the edge's libraries do not need RE2.
  set_source_files_properties(${with_re2} PROPERTIES
    SKIP_UNITY_BUILD_INCLUSION ON)
  find_package(PkgConfig REQUIRED)
  pkg_check_modules(RE2 REQUIRED re2)
  # Not its compiler flags: they differ from those of the precompiled header.
  target_include_directories(dovetail_replica SYSTEM PRIVATE ${RE2_INCLUDE_DIRS})
  target_link_libraries(dovetail_replica
    PRIVATE "$<BUILD_INTERFACE:${RE2_LINK_LIBRARIES}>")
endif()
batch_by_folder(dovetail_replica)
target_link_libraries(dovetail_replica
  PUBLIC dovetail_replica_common absl::btree absl::cleanup
  PRIVATE $<BUILD_INTERFACE:dovetail_flags>)

# A device, as deterministic as a node.
add_library(dovetail_replica_edge STATIC
  edge/mirror.cc
  edge/observe.cc
  edge/own_entries.cc
  edge/pending.cc
  edge/pending_codec.cc
  edge/upload_order.cc
  edge/uploader.cc
  edge/downloader.cc
  edge/downloader_intake.cc
  edge/mirror_rows.cc
  edge/overlay.cc
  edge/resend.cc
  edge/saved_review.cc
  edge/subscriptions.cc
  edge/discard.cc
  edge/learnt_clock.cc
  edge/expiry_chains.cc
  edge/known_cluster.cc
  edge/known_schemas.cc
  edge/undeleted_increments.cc
  edge/lifetimes.cc
  edge/local_indexes.cc
  edge/list_push.cc
  edge/later_removals.cc
  edge/lost_edits.cc
  edge/refusals.cc
)
target_link_libraries(dovetail_replica_edge
  PUBLIC dovetail_replica
  PRIVATE $<BUILD_INTERFACE:dovetail_flags>)

add_library(dovetail_replica_rocks STATIC
  store/data_directory.cc
  store/rocks_blob_damage.cc
  store/rocks_blob_gc.cc
  store/rocks_cache.cc
  store/rocks_errors.cc
  store/rocks_gauges.cc
  store/rocks_hooks.cc
  store/rocks_log.cc
  store/rocks_manifest.cc
  store/rocks_memtable.cc
  store/rocks_partitioner.cc
  store/rocks_patience.cc
  store/rocks_reader.cc
  store/rocks_settings.cc
  store/rocks_stand_ins.cc
  store/rocks_storage.cc
  store/rocks_tables.cc
  store/rocks_reclaimer.cc
  store/rocks_space.cc
  store/rocks_tombstones.cc
  store/rocks_type_filter.cc
)
# With its assertions Abseil's tree makes up to four comparisons of each one
# (checked_compare in its btree.h).
set_source_files_properties(store/rocks_memtable.cc PROPERTIES
  COMPILE_DEFINITIONS NDEBUG SKIP_UNITY_BUILD_INCLUSION ON
  SKIP_PRECOMPILE_HEADERS ON)
# Debian's librocksdb.a cannot be linked into a shared library.
set(into_shared "$<STREQUAL:$<TARGET_PROPERTY:TYPE>,SHARED_LIBRARY>")
set(rocksdb "$<IF:${into_shared},RocksDB::rocksdb-shared,RocksDB::rocksdb>")
target_include_directories(dovetail_replica_rocks SYSTEM INTERFACE
  $<BUILD_INTERFACE:$<TARGET_PROPERTY:RocksDB::rocksdb,INTERFACE_INCLUDE_DIRECTORIES>>)
target_link_libraries(dovetail_replica_rocks
  PUBLIC dovetail_replica
  PRIVATE $<BUILD_INTERFACE:dovetail_flags> ${rocksdb} absl::cleanup
          absl::synchronization)
