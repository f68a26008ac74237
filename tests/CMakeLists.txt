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

if(DOVETAIL_HOOKS)
  target_sources(dovetail_crdt PRIVATE sim/hooks.cc)
endif()

add_library(dovetail_doctest STATIC doctest_main.cc doctest_runtime.cc)
target_link_libraries(dovetail_doctest PUBLIC doctest::doctest)
set_target_properties(dovetail_doctest PROPERTIES UNITY_BUILD OFF)

# For code that takes longer to optimise than to run.
add_library(dovetail_test_flags INTERFACE)
target_link_libraries(dovetail_test_flags INTERFACE dovetail_flags)
if(DOVETAIL_SANITIZE)
  target_compile_options(dovetail_test_flags INTERFACE -O0)
elseif(CMAKE_CXX_COMPILER_ID STREQUAL Clang)  # whose -Og is -O1
  target_compile_options(dovetail_test_flags INTERFACE -O0)
else()
  target_compile_options(dovetail_test_flags INTERFACE -Og)
endif()

# link_optimized_first(NAME): of an inline function, the linker keeps
# the first copy. That of a test is not optimized, and would slow the product down.
function(link_optimized_first name)
  set(archives dovetail_replica dovetail_replica_common dovetail_crdt)
  list(TRANSFORM archives REPLACE ".+" "$<TARGET_FILE:\\0>")
  target_link_options(${name} PRIVATE
    LINKER:--whole-archive ${archives} LINKER:--no-whole-archive)
endfunction()

# dovetail_test(NAME SOURCES... LIBRARIES...)
function(dovetail_test name)
  cmake_parse_arguments(ARG "" "" "SOURCES;LIBRARIES" ${ARGN})
  add_test_executable(${name} ${ARG_SOURCES})
  target_link_libraries(${name} PRIVATE ${ARG_LIBRARIES} dovetail_test_flags
                                        dovetail_doctest)
  if(ARG_LIBRARIES MATCHES "dovetail_(simulator|test_cluster|sim_support|swim_world)")
    link_optimized_first(${name})
  endif()
  if(DOVETAIL_SANITIZE MATCHES address OR
     (DOVETAIL_SANITIZE AND name MATCHES "^(net|client|edge|security)_tests$"))
    add_dependencies(sanitized ${name})
    doctest_discover_tests(${name} PROPERTIES TIMEOUT 1800 LABELS sanitized)
  else()
    # A name that selects no case would pass. The first word of TEST_SPEC is
    # the value of --test-case.
    set(common TIMEOUT 600 FAIL_REGULAR_EXPRESSION "test cases: +0 ")
    doctest_discover_tests(${name} TEST_SPEC * --test-suite-exclude=full
                           PROPERTIES ${common})
    doctest_discover_tests(${name} TEST_SPEC * --test-suite=full
                           PROPERTIES ${common} LABELS full PROCESSORS 2)
  endif()
endfunction()

# Test-side machinery that more than one executable uses.
add_library(dovetail_sim_support STATIC sim/disks/disk.cc sim/disks/sim_disk.cc)
target_link_libraries(dovetail_sim_support
  PUBLIC dovetail_replica
  PRIVATE dovetail_flags)

add_library(dovetail_test_cluster STATIC
  replica/cluster.cc replica/random_operation.cc)
target_link_libraries(dovetail_test_cluster
  PUBLIC dovetail_sim_support
  PRIVATE dovetail_flags dovetail_doctest)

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
  SOURCES ${replica_tests}
  LIBRARIES dovetail_test_cluster dovetail_json_model)

dovetail_test(ring_tests
  SOURCES replica/cluster_config_test.cc
          replica/ring_before_test.cc
          replica/ring_test.cc replica/stamp_author_test.cc
          replica/transfer_test.cc
  LIBRARIES dovetail_replica)
# Memberships on a simulated network: for tests and for the table of figures.
add_library(dovetail_swim_world STATIC sim/world/swim_world.cc)
target_link_libraries(dovetail_swim_world
  PUBLIC dovetail_replica PRIVATE dovetail_flags)
dovetail_test(membership_tests
  SOURCES replica/membership_parts_test.cc
          replica/membership_test.cc
  LIBRARIES dovetail_swim_world)

file(GLOB crdt_tests RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS
     crdt/*_test.cc)
list(FILTER crdt_tests EXCLUDE REGEX "laws_|exhaustive_")
dovetail_test(crdt_tests
  SOURCES ${crdt_tests}
  LIBRARIES dovetail_crdt)

add_subdirectory(bench)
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
add_subdirectory(bindings)
add_subdirectory(console)
add_subdirectory(scenario_runner)
add_subdirectory(redis)
if(DOVETAIL_HOOKS)
  add_subdirectory(sim)
  add_subdirectory(homes)
  add_subdirectory(autopilot)
  dovetail_test(cluster_tests
    SOURCES replica/node_cluster_founding_test.cc replica/node_cluster_test.cc
    LIBRARIES dovetail_simulator)
endif()
dovetail_test(replica_storage_tests
  SOURCES
    replica/rocks_fsync_test.cc
    replica/rocks_large_data_test.cc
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
  SOURCES replica/adapter_script.cc ${adapter_tests}
  LIBRARIES dovetail_rocks_support dovetail_replica_rocks)
dovetail_test(replica_space_tests
  SOURCES
    replica/space_counters_test.cc
    replica/space_test.cc
  LIBRARIES
    dovetail_rocks_support dovetail_replica_rocks dovetail_test_cluster)
find_package(CLI11 REQUIRED)
add_executable(dovetail-repair-table
  replica/repair_table.cc replica/table_ingest.cc)
target_link_libraries(dovetail-repair-table
  PRIVATE dovetail_rocks_support dovetail_replica_rocks dovetail_peer_codec
          CLI11::CLI11 dovetail_flags)
add_test(NAME "the table of repair can be made"
  COMMAND dovetail-repair-table --rows 2000 --partitions 4)
add_test(NAME "the table of moving can be made"
  COMMAND dovetail-repair-table --move --rows 2000 --partitions 4)
# The figures of membership in docs/benchmarks.md.
add_executable(dovetail-swim-table sim/world/swim_table.cc)
target_link_libraries(dovetail-swim-table
  PRIVATE dovetail_swim_world absl::str_format dovetail_flags)
add_test(NAME "sim: the table of membership can be made"
  COMMAND dovetail-swim-table --nodes 5 --kills 2 --minutes 1)
add_test(NAME "other stores are asked, counted and compared as documented"
         COMMAND ${Python3_EXECUTABLE} -B
                 ${CMAKE_CURRENT_SOURCE_DIR}/demo/other_store_test.py
                 $<TARGET_FILE:dovetail-bench>)
full_tier(dovetail-repair-table dovetail-swim-table
          "the table of repair can be made" "the table of moving can be made"
          "sim: the table of membership can be made"
          "other stores are asked, counted and compared as documented")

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

find_package(nlohmann_json REQUIRED)
add_library(dovetail_json_model STATIC
  crdt/json_model.cc crdt/json_world.cc crdt/schema_model.cc)
target_link_libraries(dovetail_json_model
  PUBLIC dovetail_crdt nlohmann_json::nlohmann_json PRIVATE dovetail_flags)

dovetail_test(crdt_law_tests
  SOURCES
    crdt/codec_laws_test.cc
    crdt/exhaustive_test.cc
    crdt/json_laws_test.cc
    crdt/json_save_laws_test.cc
    crdt/law.cc
    crdt/laws_test.cc
    crdt/property.cc
    crdt/read_laws_test.cc
  LIBRARIES dovetail_crdt_model dovetail_json_model rapidcheck)

if(NOT DOVETAIL_HOOKS)
  return()
endif()

# Little of a test's time is spent in these, so it needs them sooner rather than
# fast.
if(CMAKE_BUILD_TYPE STREQUAL Debug AND NOT DOVETAIL_SANITIZE)
  foreach(target dovetaild dovetail-bench dovetail_backup dovetail_ca
                 dovetail_console dovetail_http dovetail_server dovetail_web
                 dovetail-edge-table dovetail-scenario dovetail_scenario_parser
                 import_load region_load)
    target_link_libraries(${target} PRIVATE dovetail_test_flags)
  endforeach()
  link_optimized_first(dovetaild)
  link_optimized_first(dovetail-scenario)
endif()

# Planted bugs and unit tests that catch them.
add_executable(planted_tests replica/planted_main.cc
  $<TARGET_OBJECTS:replica_tests> $<TARGET_OBJECTS:membership_tests>
  $<TARGET_OBJECTS:mirror_tests> $<TARGET_OBJECTS:autopilot_tests>
  $<TARGET_OBJECTS:home_tests>)
target_link_libraries(planted_tests PRIVATE dovetail_replica_edge
  dovetail_simulator
  dovetail_test_cluster dovetail_swim_world dovetail_test_flags dovetail_doctest)
link_optimized_first(planted_tests)
# One a line, with the case that catches it.
file(STRINGS replica/planted.txt planted REGEX "^[^#]")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS
             replica/planted.txt)
foreach(line IN LISTS planted)
  string(REGEX MATCH "^(.*) \\| (.*)$" line "${line}")
  add_test(NAME "planted: \"${CMAKE_MATCH_1}\" is caught"
           COMMAND planted_tests ${CMAKE_MATCH_1} ${CMAKE_MATCH_2})
  full_tier("planted: \"${CMAKE_MATCH_1}\" is caught")
endforeach()
add_test(NAME "marks that no campaign reaches are reached by unit tests"
         COMMAND planted_tests --marks)
full_tier(planted_tests
          "marks that no campaign reaches are reached by unit tests")
