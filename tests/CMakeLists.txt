# One executable per layer; each doctest case is one test of ctest.
include(${doctest_DIR}/doctest.cmake)

# What `./dev test --sanitize` builds; its tests have a label of the same name.
add_custom_target(sanitized)

add_library(dovetail_tsan_abseil STATIC EXCLUDE_FROM_ALL tsan_abseil.cc)
target_link_options(dovetail_tsan_abseil INTERFACE
  LINKER:--wrap=_ZN4absl7debian35Mutex4LockEv
  LINKER:--wrap=_ZN4absl7debian35Mutex6UnlockEv
  LINKER:--wrap=_ZN4absl7debian36Status15UnrefNonInlinedEm)
if(DOVETAIL_SANITIZE MATCHES thread)
  foreach(library dovetail_replica_rocks dovetail_client)
    target_link_libraries(${library}
      PRIVATE $<BUILD_INTERFACE:dovetail_tsan_abseil>)
  endforeach()
endif()

include(batches.cmake)

# dovetail_test(NAME SOURCES... LIBRARIES...)
function(dovetail_test name)
  cmake_parse_arguments(ARG "" "" "SOURCES;LIBRARIES" ${ARGN})
  add_test_executable(${name} ${ARG_SOURCES})
  target_link_libraries(${name} PRIVATE ${ARG_LIBRARIES} dovetail_flags
                                        doctest::doctest)
  if(DOVETAIL_SANITIZE MATCHES address OR
     (DOVETAIL_SANITIZE AND name MATCHES "^(net|client|edge|security)_tests$"))
    # Optimising instrumented tests takes far longer than running them.
    target_compile_options(${name} PRIVATE -O0)
    add_dependencies(sanitized ${name})
    doctest_discover_tests(${name} PROPERTIES TIMEOUT 1800 LABELS sanitized)
  else()
    doctest_discover_tests(${name} PROPERTIES TIMEOUT 300)
  endif()
endfunction()

# Test-side machinery that more than one executable uses.
add_library(dovetail_sim_support STATIC sim/disks/disk.cc sim/disks/sim_disk.cc)
target_link_libraries(dovetail_sim_support
  PUBLIC dovetail_replica
  PRIVATE dovetail_flags)

add_library(dovetail_rocks_support STATIC
  sim/disks/fault_disk.cc
  sim/disks/fault_file_system.cc
  sim/disks/medium.cc
  sim/disks/rocks_disk.cc)
target_link_libraries(dovetail_rocks_support
  PUBLIC dovetail_sim_support RocksDB::rocksdb absl::synchronization
  PRIVATE dovetail_replica_rocks dovetail_flags)

# Every test of replica/ that no other executable below takes.
file(GLOB replica_tests RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS
     replica/*_test.cc)
list(FILTER replica_tests EXCLUDE REGEX
     "/(adapter|cluster_config|membership|node_cluster|ring|rocks)_")
list(REMOVE_ITEM replica_tests
     replica/sim_disk_test.cc replica/space_test.cc replica/storage_test.cc
     replica/stamp_author_test.cc replica/transfer_test.cc)
dovetail_test(replica_tests
  SOURCES doctest_main.cc replica/cluster.cc replica/random_operation.cc
          ${replica_tests}
  LIBRARIES dovetail_sim_support)

dovetail_test(ring_tests
  SOURCES doctest_main.cc replica/cluster_config_test.cc
          replica/node_cluster_features_test.cc
          replica/node_cluster_test.cc replica/ring_before_test.cc
          replica/ring_test.cc replica/stamp_author_test.cc
          replica/transfer_test.cc
  LIBRARIES dovetail_replica)
# Memberships on a simulated network: for tests and for the table of figures.
add_library(dovetail_swim_world STATIC sim/world/swim_world.cc)
target_link_libraries(dovetail_swim_world
  PUBLIC dovetail_replica PRIVATE dovetail_flags)
dovetail_test(membership_tests
  SOURCES doctest_main.cc replica/membership_parts_test.cc
          replica/membership_test.cc
  LIBRARIES dovetail_swim_world)

file(GLOB crdt_tests RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS
     crdt/*_test.cc)
list(FILTER crdt_tests EXCLUDE REGEX "laws_|exhaustive_")
dovetail_test(crdt_tests
  SOURCES doctest_main.cc ${crdt_tests}
  LIBRARIES dovetail_crdt)

add_subdirectory(net)
add_subdirectory(client)
add_subdirectory(server)
add_subdirectory(backup)
add_subdirectory(real)
add_subdirectory(edge)
add_subdirectory(released)
add_subdirectory(security)
# A sanitizer wants to be in the whole program, and these are built without.
if(NOT DOVETAIL_SANITIZE)
  add_subdirectory(outside)
  add_subdirectory(package)
endif()
# An import that goes on while all nodes restart.
find_package(Python3 3.9 REQUIRED COMPONENTS Interpreter)
find_package(nlohmann_json REQUIRED)
add_executable(import_load real/import_load.cc)
target_link_libraries(import_load
  PRIVATE dovetail_client nlohmann_json::nlohmann_json Threads::Threads
          dovetail_flags)
add_test(NAME "real: nodes restart one after the other and no call fails"
         COMMAND ${Python3_EXECUTABLE} -B
                 ${CMAKE_CURRENT_SOURCE_DIR}/real/rolling_test.py
                 --bin $<TARGET_FILE_DIR:dovetaild>
                 --import $<TARGET_FILE:import_load>)
set_tests_properties("real: nodes restart one after the other and no call fails"
                     PROPERTIES TIMEOUT 240)
add_test(NAME "real: TLS is turned on and off under load and no call fails"
         COMMAND ${Python3_EXECUTABLE} -B
                 ${CMAKE_CURRENT_SOURCE_DIR}/real/secure_test.py
                 --bin $<TARGET_FILE_DIR:dovetaild>
                 --import $<TARGET_FILE:import_load>)
set_tests_properties("real: TLS is turned on and off under load and no call fails"
                     PROPERTIES TIMEOUT 240)
add_subdirectory(scenario_runner)
add_subdirectory(sim)
add_subdirectory(redis)
add_subdirectory(homes)
dovetail_test(replica_storage_tests
  SOURCES
    replica/rocks_fsync_test.cc
    replica/rocks_memtable_test.cc
    replica/rocks_storage_test.cc
    replica/sim_disk_test.cc
    replica/storage_child.cc
    replica/storage_test.cc
  LIBRARIES
    dovetail_rocks_support dovetail_replica_rocks dovetail_sim_support)
file(GLOB adapter_tests RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS
     replica/adapter_*_test.cc)
dovetail_test(replica_adapter_tests
  SOURCES doctest_main.cc replica/adapter_script.cc ${adapter_tests}
  LIBRARIES dovetail_rocks_support dovetail_replica_rocks)
dovetail_test(replica_space_tests
  SOURCES
    doctest_main.cc replica/cluster.cc replica/space_counters_test.cc
    replica/space_test.cc
  LIBRARIES
    dovetail_rocks_support dovetail_replica_rocks dovetail_sim_support)
find_package(CLI11 REQUIRED)
add_executable(dovetail-repair-table
  replica/repair_table.cc replica/table_ingest.cc)
target_compile_options(dovetail-repair-table PRIVATE -O2)
target_link_libraries(dovetail-repair-table
  PRIVATE dovetail_rocks_support dovetail_replica_rocks dovetail_peer_codec
          CLI11::CLI11 dovetail_flags)
add_test(NAME "the table of repair can be made"
  COMMAND dovetail-repair-table --rows 2000 --partitions 4)
add_test(NAME "the table of moving can be made"
  COMMAND dovetail-repair-table --move --rows 2000 --partitions 4)
# Replicas and the naive specification in memory, for tests and fuzz targets.
add_library(dovetail_crdt_model STATIC
  crdt/canonical.cc
  crdt/model.cc
  crdt/replica_model.cc
  crdt/subject.cc
  crdt/world.cc
  crdt/world_check.cc)
target_link_libraries(dovetail_crdt_model
  PUBLIC dovetail_crdt PRIVATE dovetail_flags)

dovetail_test(crdt_law_tests
  SOURCES
    doctest_main.cc
    crdt/codec_laws_test.cc
    crdt/exhaustive_test.cc
    crdt/law.cc
    crdt/laws_test.cc
    crdt/property.cc
    crdt/read_laws_test.cc
  LIBRARIES dovetail_crdt_model rapidcheck)

# Planted bugs and unit tests that catch them.
add_test_executable(planted_tests
  replica/planted_main.cc replica/bucket_test.cc replica/cluster.cc
  replica/counter_retire_test.cc
  replica/damage_test.cc replica/expiry_test.cc replica/filling_test.cc
  replica/forged_token_test.cc replica/large_removal_test.cc
  replica/listing_test.cc replica/lost_table_test.cc replica/membership_test.cc
  replica/moving_reads_test.cc replica/newborn_test.cc replica/pieces_test.cc
  replica/range_prints_test.cc replica/rights_test.cc replica/roll_call_test.cc
  replica/roll_cluster_test.cc
  replica/session_test.cc replica/sources_test.cc
  replica/storm_test.cc replica/superseded_test.cc
  replica/transfer_pace_test.cc replica/two_rings_test.cc
  sim/marks.cc sim/world/swim_world.cc
  edge/follow_test.cc edge/last_word_test.cc edge/two_way_test.cc
  replica/many_writers_test.cc replica/random_operation.cc
  replica/grants_test.cc replica/seal_test.cc replica/crowded_leaf_test.cc
  replica/reused_numbers_test.cc replica/session_shares_test.cc
  replica/log_budget_test.cc)
target_link_libraries(planted_tests PRIVATE dovetail_replica_edge_sim
  dovetail_sim_support_sim dovetail_sim_hooks dovetail_flags
  doctest::doctest)
target_compile_definitions(planted_tests PRIVATE DOVETAIL_SIMULATION)
# One a line, with the case that catches it.
file(STRINGS replica/planted.txt planted REGEX "^[^#]")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS
             replica/planted.txt)
foreach(line IN LISTS planted)
  string(REGEX MATCH "^(.*) \\| (.*)$" line "${line}")
  add_test(NAME "planted: \"${CMAKE_MATCH_1}\" is caught"
           COMMAND planted_tests ${CMAKE_MATCH_1} ${CMAKE_MATCH_2})
endforeach()
add_test(NAME "marks that no campaign reaches are reached by unit tests"
         COMMAND planted_tests --marks)
