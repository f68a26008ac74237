# Tests with real processes. All but one share the machine with others. Those
# that need what a machine may lack say so and count as skipped.
find_package(Python3 3.9 REQUIRED COMPONENTS Interpreter)
add_test(NAME "real: the judge of histories finds what is wrong and no more"
         COMMAND ${Python3_EXECUTABLE} -B
                 ${CMAKE_CURRENT_SOURCE_DIR}/history_test.py)

# real_test(SENTENCE FILE ARGUMENTS...)
function(real_test sentence file)
  add_test(NAME "real: ${sentence}"
           COMMAND ${Python3_EXECUTABLE} -B
                   ${CMAKE_CURRENT_SOURCE_DIR}/${file}
                   --bin $<TARGET_FILE_DIR:dovetaild> ${ARGN})
  set_tests_properties("real: ${sentence}" PROPERTIES
                       TIMEOUT 240 SKIP_RETURN_CODE 77)
endfunction()

find_package(CLI11 REQUIRED)
find_package(nlohmann_json REQUIRED)
add_executable(region_load region_load.cc)
target_link_libraries(region_load
  PRIVATE dovetail_client dovetail_cli CLI11::CLI11
          nlohmann_json::nlohmann_json Threads::Threads dovetail_flags)

real_test("kills and pauses lose nothing and make nothing up"
          kill_loop.py --seconds 15)
real_test("a full disk stops writes at its node and nothing else"
          disk_full_test.py)
real_test("nothing is acknowledged by a sync that failed" fsync_error_test.py)
real_test("a disk that cannot be read is not taken for an empty one"
          read_error_test.py)
real_test("a damaged table file heals by itself" table_test.py)
real_test("a bad sector heals by itself" table_test.py --damage sector)
real_test("a table file that is gone comes back by itself"
          table_test.py --damage gone)
real_test("a node that is told to stop answers what is in flight"
          sigterm_test.py)
real_test("a node with more clients than descriptors serves and recovers"
          crowd_test.py)
real_test("a node harms nothing however it is started" start_test.py)
real_test("a node that is told to stop does not wait for a backup" stop_test.py)
real_test("nodes join an empty cluster and a full one, and one that moves is found"
          join_test.py)
real_test("a backup brings back what was lost and nothing that was removed"
          backup_test.py)
real_test("a row that is larger than a frame is repaired" large_row_test.py)
real_test("an export comes back as it was" export_test.py)
real_test("a cluster grows and shrinks under load and loses nothing" grow_test.py
          --load $<TARGET_FILE:region_load>)
real_test("a node that is killed under load costs no request" node_kill_test.py
          --load $<TARGET_FILE:region_load>)
real_test("counters leave nothing, also of processes that have ended"
          counters_test.py)
real_test("programs may do what was granted to them, and nothing else"
          rights_test.py)
real_test("a listing has what its session saw, also from an empty disk"
          listing_test.py)
real_test("a node starts again without going through its rows" restart_test.py)
real_test("a greedy client does not starve a polite one" fairness_test.py)
# It compares latencies: a second greedy test beside it is one too many.
set_tests_properties("real: a greedy client does not starve a polite one"
                     PROPERTIES RUN_SERIAL ON)
real_test("a greedy client on many connections takes nothing from polite ones"
          shares_test.py)
set_tests_properties(
  "real: a greedy client on many connections takes nothing from polite ones"
  PROPERTIES RUN_SERIAL ON)
real_test("regions that are cut apart both go on and become one again"
          region_test.py --load $<TARGET_FILE:region_load>)
if(DOVETAIL_SANITIZE MATCHES thread)
  add_dependencies(sanitized dovetaild dovetail)
  real_test("nodes under load have no race" race_test.py)
  set_tests_properties("real: nodes under load have no race"
                       PROPERTIES LABELS sanitized)
endif()
# A sanitizer wants to be the first library of a process.
if(NOT DOVETAIL_SANITIZE)
  add_library(shifted_clock MODULE shifted_clock.cc)
  target_link_libraries(shifted_clock PRIVATE dovetail_flags)
  set_target_properties(shifted_clock PROPERTIES
                        LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/lib)
  real_test("wall clocks that are wrong and jump do not matter" clock_test.py
            --shim $<TARGET_FILE:shifted_clock>)
  real_test("what expires goes in time, and by no clock that is wrong"
            expiry_test.py --shim $<TARGET_FILE:shifted_clock>)
endif()
