# What clients share with nodes: requests and their options, session tokens, the
# ring and who owns what. Everything that a client program compiles of replica/.
add_library(dovetail_replica_common STATIC
  bucket_properties.cc
  cluster/bucket_table.cc
  cluster/cluster_config.cc
  cluster/rights_table.cc
  cluster/seen_stamps.cc
  cluster/transfer_switch.cc
  cluster/ring.cc
  cluster/ring_place.cc
  features.cc
  hash.cc
  maybe.cc
  measure/node_load.cc
  measure/peer_times.cc
  request.cc
  retry_after.cc
  rights.cc
  session_token.cc
  protocol/follow_message.cc
  follow/follower.cc
  follow/name_watch.cc
  subscription.cc
  seal.cc
)
target_link_libraries(dovetail_replica_common
  PUBLIC dovetail_crdt absl::flat_hash_map absl::time
  PRIVATE $<BUILD_INTERFACE:dovetail_flags>)
if(DOVETAIL_CLIENT_ONLY)
  return()
endif()

# One node as a deterministic state machine. RocksDB stays in its own library,
# so that nothing else in replica/ can reach it.
add_library(dovetail_replica STATIC
  shard/bent_output.cc
  cluster/announcements.cc
  cluster/cluster.cc
  cluster/cluster_holdings.cc
  cluster/cluster_stage.cc
  cluster/broadcast_queue.cc
  requests/bucket_defaults.cc
  store/digest.cc
  requests/forwarder.cc
  cluster/gossip_codec.cc
  repair/filling.cc
  repair/hints.cc
  store/key_ranges.cc
  store/keys.cc
  requests/list_coordinator.cc
  requests/list_cover.cc
  requests/list_session.cc
  store/log_entry.cc
  repair/lost_tables.cc
  cluster/member_table.cc
  cluster/membership.cc
  cluster/membership_exchange.cc
  cluster/membership_probe.cc
  partition/key_watches.cc
  partition/object_rows.cc
  partition/object_rows_walk.cc
  partition/order_tree.cc
  partition/stored_order.cc
  partition/partition.cc
  partition/partition_context.cc
  partition/partition_disk.cc
  partition/partition_empty.cc
  partition/partition_expiry.cc
  partition/partition_once.cc
  partition/partition_pieces.cc
  partition/partition_range.cc
  partition/partition_repair.cc
  partition/log_blocks.cc
  partition/partition_log.cc
  partition/partition_retire.cc
  partition/partition_rows.cc
  partition/partition_scrub.cc
  partition/partition_state.cc
  measure/peer_clocks.cc
  partition/pieces.cc
  cluster/placement_of.cc
  cluster/plan_estimate.cc
  protocol/range_message.cc
  partition/range_question.cc
  partition/range_progress.cc
  repair/range_source.cc
  repair/range_sync.cc
  repair/repair_diary.cc
  requests/read_coordinator.cc
  requests/read_moving.cc
  requests/read_pages.cc
  requests/read_session.cc
  repair/reaper.cc
  requests/redis_opening.cc
  requests/replica_set.cc
  commands/arrears.cc
  commands/command_message.cc
  commands/command_router.cc
  commands/command_runner.cc
  commands/command_writes.cc
  commands/grants.cc
  commands/working_state.cc
  commands/homes.cc
  commands/homes_hand_back.cc
  repair/retire.cc
  measure/request_stats.cc
  measure/request_window.cc
  cluster/ring_plan.cc
  repair/roll_call.cc
  repair/roll_caller.cc
  repair/row_slices.cc
  store/row_store.cc
  repair/scrub.cc
  requests/session_wait.cc
  shard/shard.cc
  shard/shard_inspect.cc
  shard/shard_turn.cc
  repair/sync.cc
  repair/sync_lag.cc
  measure/transfer_pace.cc
  measure/transfer_rates.cc
  requests/write_coordinator.cc
  repair/range_sync_progress.cc
  repair/range_sync_take.cc
  partition/journal.cc
  partition/session_shares.cc
  store/subscribed_index.cc
  requests/follow_page.cc
  requests/follows.cc
  requests/held_follows.cc
  shard/abridger.cc
  requests/sealer.cc
  shard/shard_quick.cc
  repair/reused_numbers.cc
)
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
  edge/uploader.cc
  edge/downloader.cc
  edge/downloader_intake.cc
  edge/mirror_rows.cc
  edge/overlay.cc
  edge/saved_review.cc
  edge/subscriptions.cc
  edge/discard.cc
  edge/mirror_take_back.cc
  edge/learnt_clock.cc
)
target_link_libraries(dovetail_replica_edge
  PUBLIC dovetail_replica
  PRIVATE $<BUILD_INTERFACE:dovetail_flags>)

add_library(dovetail_replica_rocks STATIC
  store/data_directory.cc
  store/rocks_errors.cc
  store/rocks_hooks.cc
  store/rocks_manifest.cc
  store/rocks_memtable.cc
  store/rocks_patience.cc
  store/rocks_settings.cc
  store/rocks_stand_ins.cc
  store/rocks_storage.cc
  store/rocks_tables.cc
)
# With its assertions Abseil's tree makes up to four comparisons of each one
# (checked_compare in its btree.h).
set_source_files_properties(store/rocks_memtable.cc PROPERTIES
  COMPILE_DEFINITIONS NDEBUG SKIP_UNITY_BUILD_INCLUSION ON)
target_link_libraries(dovetail_replica_rocks
  PUBLIC dovetail_replica
  PRIVATE $<BUILD_INTERFACE:dovetail_flags> RocksDB::rocksdb absl::cleanup
          absl::synchronization)
