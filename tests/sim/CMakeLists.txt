# The libraries of the product, built again as *_sim, with the hooks of
# crdt/hooks.h, from the same lists of sources. Always at -O2: a simulator lives
# on speed.

add_library(dovetail_sim_hooks STATIC hooks.cc)
target_link_libraries(dovetail_sim_hooks PRIVATE dovetail_flags)
target_compile_options(dovetail_sim_hooks PRIVATE -O2)

# dovetail_simulated(LIBRARY): LIBRARY_sim, which links the same libraries as
# LIBRARY, or their variants where there are some.
function(dovetail_simulated library)
  get_target_property(sources ${library} SOURCES)
  get_target_property(folder ${library} SOURCE_DIR)
  list(TRANSFORM sources PREPEND ${folder}/)
  get_target_property(libraries ${library} LINK_LIBRARIES)
  set(linked "")
  foreach(name IN LISTS libraries)
    if(TARGET ${name}_sim)
      list(APPEND linked ${name}_sim)
    else()
      list(APPEND linked ${name})
    endif()
  endforeach()
  set(variant ${library}_sim)
  add_library(${variant} STATIC EXCLUDE_FROM_ALL ${sources})
  target_link_libraries(${variant} PUBLIC ${linked} dovetail_sim_hooks)
  target_include_directories(${variant} PUBLIC ${PROJECT_SOURCE_DIR})
  target_compile_definitions(${variant} PRIVATE DOVETAIL_SIMULATION)
  target_compile_options(${variant} PRIVATE -O2)
endfunction()

# A variant never meets the plain libraries in one program. The codec of the
# peers goes into the replica, for dovetail_net knows only the plain one.
get_target_property(codec dovetail_peer_codec SOURCES)
get_target_property(client_codec dovetail_client_codec SOURCES)
list(APPEND codec ${client_codec})
list(TRANSFORM codec PREPEND ${PROJECT_SOURCE_DIR}/net/)
dovetail_simulated(dovetail_crdt)
dovetail_simulated(dovetail_replica_common)
dovetail_simulated(dovetail_replica)
target_sources(dovetail_replica_sim PRIVATE ${codec})
target_link_libraries(dovetail_replica_sim PUBLIC dovetail_peer_schema)
dovetail_simulated(dovetail_replica_edge)
dovetail_simulated(dovetail_sim_support)

dovetail_test(sim_hooks_tests
  SOURCES ../doctest_main.cc hooks_test.cc
  LIBRARIES dovetail_sim_hooks)
target_compile_definitions(sim_hooks_tests PRIVATE DOVETAIL_SIMULATION)

# The oracle knows nothing of the product: std only.
add_library(dovetail_oracle STATIC
  judge/oracle.cc
  judge/oracle_draft.cc
  judge/oracle_history.cc
  judge/oracle_types.cc)
target_link_libraries(dovetail_oracle PRIVATE dovetail_flags)
target_compile_options(dovetail_oracle PRIVATE -O2)

dovetail_test(sim_oracle_tests
  SOURCES
    ../doctest_main.cc
    ../replica/cluster.cc
    judge/oracle_product_test.cc
    judge/oracle_test.cc
  LIBRARIES dovetail_oracle dovetail_crdt_model dovetail_sim_support)

get_target_property(scenario_parser dovetail_scenario_parser SOURCES)
list(TRANSFORM scenario_parser PREPEND ${PROJECT_SOURCE_DIR}/tests/scenario_runner/)
add_library(dovetail_simulator STATIC
  ${scenario_parser}
  campaign/campaign.cc
  judge/checker.cc
  judge/checker_elsewhere.cc
  judge/checker_exact.cc
  judge/checker_expiry.cc
  judge/checker_handover.cc
  judge/checker_levels.cc
  judge/checker_once.cc
  judge/checker_ran.cc
  judge/checker_submit.cc
  judge/checker_turn.cc
  judge/convert.cc
  drawing/draw.cc
  drawing/draw_corners.cc
  drawing/draw_crowds.cc
  drawing/draw_faults.cc
  drawing/draw_operations.cc
  drawing/draw_redis_types.cc
  judge/expiry_watch.cc
  judge/final_check.cc
  campaign/hunt.cc
  campaign/hunt_elsewhere.cc
  drawing/liars.cc
  judge/list_watch.cc
  marks.cc
  judge/message_watch.cc
  world/network.cc
  judge/newborn_watch.cc
  world/node.cc
  drawing/plan.cc
  judge/quorum_watch.cc
  judge/read_watch.cc
  campaign/report.cc
  drawing/scenario_draft.cc
  campaign/seed_run.cc
  judge/session_watch.cc
  campaign/shrink.cc
  campaign/shrink_run.cc
  world/sim_cluster.cc
  world/sim_links.cc
  world/sim_operator.cc
  world/sim_ring.cc
  world/sim_strand.cc
  world/simulation.cc
  judge/storm_watch.cc
  campaign/single.cc
  campaign/task_pool.cc
  world/transfer_phase.cc
  world/shard_options.cc
  world/sim_edges.cc
  judge/edge_watch.cc)
target_compile_definitions(dovetail_simulator PRIVATE DOVETAIL_SIMULATION)
target_compile_options(dovetail_simulator PRIVATE -O2)
target_link_libraries(dovetail_simulator
  PUBLIC dovetail_oracle dovetail_sim_support_sim dovetail_replica_edge_sim
    dovetail_sim_hooks absl::str_format
  PRIVATE dovetail_flags)
add_executable(dovetail-sim campaign/main.cc)
target_link_libraries(dovetail-sim PRIVATE dovetail_simulator dovetail_flags)
# A fifth less CPU. Sanitizers bring an allocator of their own.
if(NOT DOVETAIL_SANITIZE)
  find_library(JEMALLOC_LIBRARY jemalloc REQUIRED)
  target_link_options(dovetail-sim PRIVATE LINKER:--no-as-needed)
  target_link_libraries(dovetail-sim PRIVATE ${JEMALLOC_LIBRARY})
endif()

dovetail_test(sim_tests
  SOURCES
    ../doctest_main.cc
    campaign/campaign_test.cc
    world/network_test.cc
    drawing/plan_test.cc
    campaign/shrink_test.cc
    stream_test.cc
  LIBRARIES dovetail_simulator)
target_compile_definitions(sim_tests PRIVATE DOVETAIL_SIMULATION)

# sim_test(NAME PROGRAM ARGS...): run at the top of the source tree, so that the
# command that replays a failure can be copied.
function(sim_test name program)
  add_test(NAME "sim: ${name}" COMMAND ${program} ${ARGN}
           WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  set_tests_properties("sim: ${name}" PROPERTIES TIMEOUT 600)
endfunction()

# Other seeds for each commit: `./dev test` sets DOVETAIL_SIM_OF to it.
foreach(part RANGE 1 4)
  math(EXPR skipped "(${part} - 1) * 300")
  sim_test("300 seeds agree with the oracle, part ${part} of 4" dovetail-sim
    --seeds=300 --skip=${skipped} --profile=mixed --brief)
endforeach()
sim_test("a seed is the same run every time and in every process" dovetail-sim
  --seeds=50 --skip=1200 --profile=mixed --brief --recheck-permille=1000)
sim_test("four planted bugs are caught" dovetail-sim --hunt=random:4)
if(DOVETAIL_SANITIZE MATCHES address)
  add_dependencies(sanitized dovetail-sim)
  foreach(skipped RANGE 0 400 100)
    sim_test("100 seeds from ${skipped} on are clean" dovetail-sim
      --seeds=100 --skip=${skipped} --profile=mixed --brief)
    set_tests_properties("sim: 100 seeds from ${skipped} on are clean"
                         PROPERTIES LABELS sanitized TIMEOUT 1800)
  endforeach()
endif()

# What once failed, and stories that catch a planted bug: a plan says in its
# first lines what it found, and names the planted bugs that it must catch.
file(GLOB plans CONFIGURE_DEPENDS plans/*.plan)
foreach(plan IN LISTS plans)
  get_filename_component(name ${plan} NAME_WE)
  sim_test("plan ${name}" dovetail-sim --plan=tests/sim/plans/${name}.plan)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${plan})
  file(STRINGS ${plan} lines REGEX "^# catches: ")
  foreach(line IN LISTS lines)
    string(REPLACE "# catches: " "" mutant "${line}")
    sim_test("plan ${name} catches \"${mutant}\"" dovetail-sim
      --plan=tests/sim/plans/${name}.plan --mutant=${mutant} --expect-violation)
  endforeach()
endforeach()

# The figures of membership in docs/benchmarks.md.
add_executable(dovetail-swim-table world/swim_table.cc)
target_compile_options(dovetail-swim-table PRIVATE -O2)
target_link_libraries(dovetail-swim-table
  PRIVATE dovetail_swim_world absl::str_format dovetail_flags)
sim_test("the table of membership can be made" dovetail-swim-table
  --nodes 5 --kills 2 --minutes 1)
