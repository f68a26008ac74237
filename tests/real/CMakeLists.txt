# Tests with real processes. Those that need what a machine may lack say so and
# count as skipped.
add_test(NAME "real: the judge of histories finds what is wrong and no more"
         COMMAND ${Python3_EXECUTABLE} -B
                 ${CMAKE_CURRENT_SOURCE_DIR}/history_test.py)

find_package(CLI11 REQUIRED)
find_package(nlohmann_json REQUIRED)
add_executable(region_load region_load.cc)
target_link_libraries(region_load
  PRIVATE dovetail_client dovetail_cli CLI11::CLI11
          nlohmann_json::nlohmann_json Threads::Threads dovetail_flags)
# An import that goes on while all nodes restart.
add_executable(import_load import_load.cc)
target_link_libraries(import_load
  PRIVATE dovetail_client nlohmann_json::nlohmann_json Threads::Threads
          dovetail_flags)
add_dependencies(process_programs region_load import_load)
full_tier(import_load)

process_test("real: kills and pauses lose nothing and make nothing up"
             kill_loop.py GCC STORAGE --seconds 15)
process_test("real: a full disk stops writes at its node and nothing else"
             disk_full_test.py STORAGE)
process_test("real: nothing is acknowledged by a sync that failed"
             fsync_error_test.py STORAGE)
process_test("real: a disk that cannot be read is not taken for an empty one"
             read_error_test.py STORAGE)
process_test("real: a damaged table file heals by itself"
             table_test.py STORAGE)
process_test("real: a bad sector heals by itself"
             table_test.py STORAGE FULL --damage sector)
process_test("real: a table file that is gone comes back by itself"
             table_test.py STORAGE FULL --damage gone)
process_test("real: a backup brings back the rows that --accept-loss gave up"
             accept_loss_test.py FULL)
process_test("real: a node that is told to stop answers what is in flight"
             sigterm_test.py TIMED)
process_test("real: a node with more clients than descriptors serves and recovers"
             crowd_test.py)
process_test("real: a node harms nothing however it is started"
             start_test.py)
process_test("real: a node that is told to stop does not wait for a backup"
             stop_test.py TIMED)
process_test("real: nodes join an empty cluster and a full one, and one that moves is found"
             join_test.py)
process_test("real: a backup brings back what was lost and nothing that was removed"
             backup_test.py STORAGE)
process_test("real: a backup during a transfer has every key, or says what is missing"
             backup_coverage_test.py all_replaced)
process_test("real: a backup has every key during a drain, and with a lagging source"
             backup_coverage_test.py FULL autopilot_drain lagging_source)
process_test("real: backups during random ring changes fail clearly or restore every key"
             backup_coverage_test.py FULL generated)
process_test("real: backups are fetched, listed, verified, pruned and restored"
             repository_test.py GCC commands admin_only)
process_test("real: the backups of several nodes can share a directory"
             repository_test.py FULL shared_directory directory_of_backups)
process_test("real: a backup is incremental, and can be killed at any point"
             repository_test.py FULL resumed incremental killed)
process_test("real: accidents with backups and copied volumes lose nothing"
             backup_accidents_test.py FULL)
process_test("real: a restore keeps objects whose TTL was extended"
             ttl_safety_test.py FULL restore)
process_test("real: other restores keep such objects too, and say so"
             ttl_safety_test.py FULL newer_writes restore_by_node messages)
process_test("real: a write to an empty disk survives an earlier expiry time"
             ttl_safety_test.py FULL empty_disk)
process_test("real: extended TTLs survive a rolling restart and a killed restore"
             ttl_safety_test.py FULL rolling_restart killed_restore)
process_test("real: a restore refuses the deletes of a diverged cluster"
             diverged_backup_test.py failback)
process_test("real: a restore detects divergence through copies and restores"
             diverged_backup_test.py FULL target_starts_later without_the_tool
             older_sibling restored_from_one_backup copy_into_restored
             copy_of_restored chain_of_restores)
process_test("real: after an undelete, a restore or an edge counts nothing twice"
             counted_once_test.py undelete_first edge_without_increments)
process_test("real: undelete, restore and a moved edge count once in any order"
             counted_once_test.py FULL every_order every_kind
             undelete_after_a_delete same_cluster_lost_them client_identity
             member_is_down member_is_out member_cannot_be_asked
             record_follows_the_data newer_than_the_restore)
process_test("real: undelete brings back every type and keeps newer values"
             undelete_test.py every_type redis_keys)
process_test("real: a late write of a killed undelete changes nothing newer"
             late_undelete_test.py)
process_test("real: undelete skips what a schema refuses, and restore keeps schemas"
             undelete_test.py FULL under_a_schema)
process_test("real: undelete resumes, and restore counts what it skips"
             undelete_test.py FULL large_object restore_counts)
process_test("real: undelete replaces no concurrent or later write"
             undelete_test.py FULL changed_before_resuming concurrent_writers
             emptied_objects two_at_once)
process_test("real: a rerun of undelete respects what happened in between"
             undelete_test.py FULL changed_between_parts
             concurrent_write_before_rerun expires_between_parts
             rerun_needs_all_replicas)
process_test("real: a full node accepts removals and forwards other writes"
             reserve_test.py every_removal one_full)
process_test("real: full nodes start, and recover after deletes or a join"
             reserve_test.py FULL start_and_expire three_full relieved_by_join)
process_test("real: a full node does not deny a change of settings"
             reserve_test.py FULL settings)
process_test("real: a conditional removal names a disk that is full to the end"
             reserve_test.py FULL conditional_removal)
process_test("real: universal compaction keeps its headroom free"
             reserve_test.py FULL STORAGE universal)
process_test("real: nodes that share a machine hold no partition twice"
             shared_machine_test.py FULL)
process_test("real: disk space returns on request"
             space_test.py compact)
process_test("real: disk space returns by itself, whatever removed the data"
             space_test.py FULL SECONDS 1800 every_removal small_and_large)
process_test("real: a bucket can be measured, limited and emptied"
             quota_test.py usage_and_clear quota)
process_test("real: a quota counts removals, outlasts a restart and is no outage"
             quota_test.py FULL stored_removals restart refusals)
process_test("real: a rollback gives every type its value in the backup"
             rollback_test.py every_type)
process_test("real: a rollback resumes, and says what it cannot restore"
             rollback_test.py FULL large_and_interrupted settings_and_schemas
             refused_writes redis_keys missing_permissions)
process_test("real: commands for a whole bucket keep to a rate limit"
             rate_limit_test.py FULL)
process_test("real: the audit log says who has deleted and restored data"
             audit_test.py bulk_changes without_tls quiet_log audited_buckets)
process_test("real: the permission to back up allows nothing else"
             audit_test.py backup_permission)
process_test("real: top names a hot key, and the log a slow replica"
             traffic_test.py TIMED)
process_test("real: encrypted backups in S3 outlast the loss of everything else"
             offsite_test.py FULL)
process_test("real: destinations are checked, and so are a verifier's means"
             destinations_test.py)
process_test("real: a node with a full disk blocks evictions"
             reserve_test.py FULL blocks_evictions)
process_test("real: the increments of removed nodes count when they return"
             former_member_test.py FULL)
process_test("real: a row that is larger than a frame is repaired"
             large_row_test.py FULL)
process_test("real: an export comes back as it was"
             export_test.py)
process_test("real: a cluster grows and shrinks under load and loses nothing"
             grow_test.py TIMED --load $<TARGET_FILE:region_load>)
process_test("real: a node that is killed under load costs no request"
             node_kill_test.py FULL TIMED --load $<TARGET_FILE:region_load>)
process_test("real: counters leave nothing, also of processes that have ended"
             counters_test.py)
process_test("real: programs may do what was granted to them, and nothing else"
             rights_test.py TIMED)
process_test("real: a listing has what its session saw, also from an empty disk"
             listing_test.py FULL)
process_test("real: a node starts again without going through its rows"
             restart_test.py FULL)
process_test("real: a greedy client does not starve a polite one"
             fairness_test.py BENCHMARK)
process_test("real: a greedy client on many connections takes nothing from polite ones"
             shares_test.py BENCHMARK)
process_test("real: regions that are cut apart both go on and become one again"
             region_test.py TIMED --load $<TARGET_FILE:region_load>)
process_test("real: nodes restart one after the other and no call fails"
             rolling_test.py FULL TIMED --import $<TARGET_FILE:import_load>)
process_test("real: wrong paths, an unread log and deleted data are handled"
             mistakes_test.py)
process_test("real: a reinstalled or foreign node changes no cluster"
             origin_test.py common_mistakes seed_is_down founders_apart)
process_test("real: with any disk, settings and address a node joins or is refused"
             origin_test.py FULL all_mistakes)
process_test("real: a cluster reaches three copies, and recovers from two lost owners"
             origin_test.py grown_from_one two_owners_lost few_partitions)
process_test("real: the autopilot's commands and settings"
             autopilot_test.py commands package_settings backups dead_drain)
process_test("real: votes admit new disks, and a lost majority can be overruled"
             autopilot_test.py lost_disks)
process_test("real: an undecided vote, and votes beside the previous release"
             autopilot_test.py FULL undecided previous)
process_test("real: an isolated node cannot commit the removal of the others"
             minority_test.py isolated_commit)
process_test("real: a wiped node that is alone takes no document"
             minority_test.py wiped_and_alone configuration_lost)
process_test("real: signing keys are fetched through a proxy" key_fetch_test.py)
process_test("real: the autopilot's demo ends with three copies of every write"
             ../demo/grow_demo.py FULL)
process_test("real: the regions demo fails no request and keeps data near"
             ../demo/regions_demo.py FULL TIMED CORES 1)
process_test("real: quorums and Redis leases work between distant regions"
             distance_test.py FULL TIMED quorum_waits redis_leases)
process_test("real: the autopilot rebuilds a region's only replica"
             distance_test.py FULL owner_killed owner_wiped)
process_test("real: nodes with identical settings create exactly one cluster"
             bootstrap_test.py exactly_expected bad_settings)
process_test("real: extra, late and wiped nodes create no second cluster"
             bootstrap_test.py FULL more_than_expected single_seed late_node
             wiped_node wiped_seeds zones)
process_test("real: too few or conflicting nodes create no cluster"
             bootstrap_test.py FULL too_few mismatched_settings duplicate_names)
process_test("real: the Compose file and the StatefulSet create, grow and heal a cluster"
             deploy_test.py FULL)
process_test("real: TLS is turned on and off under load and no call fails"
             secure_test.py FULL TIMED --import $<TARGET_FILE:import_load>)
process_test("real: start-local and dovetail-bench explain mistakes"
             start_local_test.py)
# The promises under default settings, through each interface.
set(through --through exec,http)
if(TARGET dovetail_python AND NOT DOVETAIL_SANITIZE)
  set(through --through exec,http,python)
  process_test("python: a session's increment of a text is refused"
               text_increment_test.py ${through} session)
  process_test("js: an overwrite through a lagging node replaces what came before"
               overwrite_test.py FULL --through js restart stall)
  process_test("js: a removal that cannot see its target is refused"
               blind_removal_test.py FULL --through js just_cut_off
               without_owners unsubscribed)
  process_test("js: a power failure loses no acknowledged write"
               power_test.py FULL --through js one_node edge)
  process_test("js: a client's writes keep their order, and it reads them"
               own_writes_test.py FULL --through js)
  process_test("js: an edge's increment of a text is refused"
               text_increment_test.py FULL --through js edges)
endif()
process_test("real: an overwrite through a lagging node replaces what came before"
             overwrite_test.py ${through} restart stall)
process_test("real: a removal that cannot see its target is refused"
             blind_removal_test.py ${through} retried unsubscribed)
process_test("real: a network partition refuses blind removals, and no value"
             blind_removal_test.py ${through} just_cut_off without_owners)
process_test("real: a power failure loses no acknowledged write"
             power_test.py STORAGE ${through})
process_test("real: one client's writes to a key keep their order"
             own_writes_test.py ${through} order)
process_test("real: a client reads its own writes in a network partition"
             own_writes_test.py ${through} reads)
process_test("real: a client's delete does not miss its own sloppy write"
             own_writes_test.py deletes)
process_test("real: a planned restart leaves no forwarded write in doubt"
             clean_stop_test.py --restarts 1)
process_test("real: three rolling restarts leave no write in doubt"
             clean_stop_test.py FULL --restarts 9)
process_test("real: an edge's increment of a text is refused"
             text_increment_test.py ${through} edges)
if(DOVETAIL_SANITIZE MATCHES thread)
  add_library(tsan_strings OBJECT tsan_strings.cc)
  target_link_libraries(tsan_strings PRIVATE dovetail_flags)
  target_link_libraries(dovetaild PRIVATE tsan_strings)
  add_dependencies(sanitized dovetaild dovetail)
  process_test("real: nodes under load have no race"
               race_test.py)
  set_tests_properties("real: nodes under load have no race"
                       PROPERTIES LABELS sanitized)
endif()
# A sanitizer wants to be the first library of a process.
if(NOT DOVETAIL_SANITIZE)
  add_library(shifted_clock MODULE shifted_clock.cc)
  target_link_libraries(shifted_clock PRIVATE dovetail_flags)
  add_dependencies(process_programs shifted_clock)
  set_target_properties(shifted_clock PROPERTIES
                        LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/lib)
  process_test("real: wall clocks that are wrong and jump do not matter"
               clock_test.py FULL TIMED --shim $<TARGET_FILE:shifted_clock>)
  process_test("real: what expires goes in time, and by no clock that is wrong"
               expiry_test.py TIMED --shim $<TARGET_FILE:shifted_clock>)
  process_test("real: an overwrite wins although its node lags and has a slow clock"
               overwrite_test.py --shim $<TARGET_FILE:shifted_clock> slow_clock)
endif()
