# The simulator. It needs the hooks of crdt/hooks.h (DOVETAIL_HOOKS).

dovetail_test(sim_hooks_tests
  SOURCES hooks_test.cc
  LIBRARIES dovetail_crdt)

# The oracle knows nothing of the product: std only.
add_library(dovetail_oracle STATIC
  judge/oracle.cc
  judge/oracle_draft.cc
  judge/oracle_history.cc
  judge/oracle_types.cc)
target_link_libraries(dovetail_oracle PRIVATE dovetail_flags)

dovetail_test(sim_oracle_tests
  SOURCES
    judge/oracle_product_test.cc
    judge/oracle_test.cc
  LIBRARIES dovetail_oracle dovetail_crdt_model dovetail_test_cluster)

add_library(dovetail_simulator STATIC
  campaign/campaign.cc
  campaign/hunt.cc
  campaign/hunt_elsewhere.cc
  campaign/report.cc
  campaign/seed_run.cc
  campaign/shrink.cc
  campaign/shrink_run.cc
  campaign/single.cc
  campaign/task_pool.cc
  drawing/draw.cc
  drawing/draw_corners.cc
  drawing/draw_crowds.cc
  drawing/draw_divergence.cc
  drawing/draw_documents.cc
  drawing/draw_faults.cc
  drawing/draw_leases.cc
  drawing/draw_operations.cc
  drawing/draw_promises.cc
  drawing/draw_redis_types.cc
  drawing/draw_votes.cc
  drawing/liars.cc
  drawing/plan.cc
  drawing/scenario_draft.cc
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
  judge/copy_watch.cc
  judge/edge_watch.cc
  judge/expiry_watch.cc
  judge/final_check.cc
  judge/list_watch.cc
  judge/message_watch.cc
  judge/newborn_watch.cc
  judge/quorum_watch.cc
  judge/read_watch.cc
  judge/session_watch.cc
  judge/storm_watch.cc
  guarantees.cc
  marks.cc
  workloads/commands.cc
  workloads/conditions.cc
  workloads/members.cc
  workloads/connections.cc
  workloads/damaged_reads.cc
  workloads/devices.cc
  workloads/documents.cc
  workloads/doors.cc
  workloads/foreign_node.cc
  workloads/linked_edge.cc
  workloads/node_connection.cc
  workloads/offline_writes.cc
  workloads/fault_log.cc
  workloads/promises.cc
  workloads/single_store.cc
  workloads/store_calls.cc
  workloads/queries.cc
  workloads/query_model.cc
  workloads/queues.cc
  workloads/redis_histories.cc
  workloads/redis_history.cc
  workloads/redis_judge.cc
  workloads/schemas.cc
  workloads/stock_history.cc
  workloads/strict_reads.cc
  workloads/ttl_history.cc
  workloads/ttls.cc
  workloads/workload.cc
  world/bent_output.cc
  world/driver.cc
  world/fault_injector.cc
  world/history.cc
  world/input_queue.cc
  world/network.cc
  world/node.cc
  world/restore_operator.cc
  world/shard_options.cc
  world/sim_cluster.cc
  world/sim_cluster_settings.cc
  world/sim_control.cc
  world/sim_edges.cc
  world/sim_links.cc
  world/sim_operator.cc
  world/sim_ring.cc
  world/simulation.cc
  world/transfer_phase.cc
  world/voting_operator.cc
)
batch_by_folder(dovetail_simulator)
target_link_libraries(dovetail_simulator
  PUBLIC dovetail_oracle dovetail_sim_support dovetail_edge
         dovetail_replica_edge dovetail_json_model
         dovetail_redis dovetail_scenario_parser absl::str_format
  PRIVATE dovetail_flags)
add_executable(dovetail-sim campaign/main.cc)
target_link_libraries(dovetail-sim PRIVATE dovetail_simulator dovetail_test_flags)
link_optimized_first(dovetail-sim)
# A fifth less CPU. Sanitizers bring an allocator of their own.
if(NOT DOVETAIL_SANITIZE)
  find_library(JEMALLOC_LIBRARY jemalloc REQUIRED)
  target_link_options(dovetail-sim PRIVATE LINKER:--no-as-needed)
  target_link_libraries(dovetail-sim PRIVATE ${JEMALLOC_LIBRARY})
endif()

dovetail_test(sim_tests
  SOURCES
    campaign/campaign_test.cc
    world/network_test.cc
    drawing/plan_test.cc workloads/redis_history_test.cc
    workloads/stock_history_test.cc
    campaign/shrink_test.cc
    stream_test.cc
  LIBRARIES dovetail_simulator)

# sim_test(NAME PROGRAM ARGS...): run at the top of the source tree, so that the
# command that replays a failure can be copied.
function(sim_test name program)
  add_test(NAME "sim: ${name}" COMMAND ${program} ${ARGN}
           WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  set_tests_properties("sim: ${name}" PROPERTIES TIMEOUT 1200)
endfunction()

# Always the same seeds, so that a failure is the commit's. `./dev sim` explores.
set(from --from=1000000)
foreach(part RANGE 1 24)
  math(EXPR skipped "(${part} - 1) * 50")
  set(name "50 seeds agree with the oracle, part ${part} of 24")
  sim_test(${name} dovetail-sim
    ${from} --seeds=50 --skip=${skipped} --profile=mixed --brief)
  if(part GREATER 1)
    full_tier("sim: ${name}")
  endif()
endforeach()
foreach(profile autopilot leases documents queries conditions ttls schemas promises)
  sim_test("15 seeds of the profile ${profile} pass" dovetail-sim
    ${from} --seeds=15 --skip=1300 --profile=${profile} --brief)
  sim_test("15 more seeds of the profile ${profile} pass" dovetail-sim
    ${from} --seeds=15 --skip=1315 --profile=${profile} --brief)
  full_tier("sim: 15 more seeds of the profile ${profile} pass")
endforeach()
sim_test("30 seeds of the profile damage pass" dovetail-sim
  ${from} --seeds=30 --profile=damage --brief)
foreach(mutant "a damaged replica agrees" "a digest confirms absence" "taken when hedging")
  set(name "seeds catch \"digest reads: ${mutant}\"")
  sim_test(${name} dovetail-sim ${from} --seeds=12 --profile=damage --brief
           "--mutant=digest reads: ${mutant}")
  set_tests_properties("sim: ${name}" PROPERTIES PASS_REGULAR_EXPRESSION "FAILED 0x")
  full_tier("sim: ${name}")
endforeach()
full_tier("sim: 30 seeds of the profile damage pass")
sim_test("a seed is the same run every time and in every process" dovetail-sim
  ${from} --seeds=50 --skip=1200 --profile=mixed --brief --recheck-permille=1000)
sim_test("four planted bugs are caught" dovetail-sim ${from} --hunt=random:4)
full_tier("sim: a seed is the same run every time and in every process"
          "sim: four planted bugs are caught")
if(DOVETAIL_SANITIZE MATCHES address)
  add_dependencies(sanitized dovetail-sim)
  foreach(skipped RANGE 0 400 100)
    sim_test("100 seeds from ${skipped} on are clean" dovetail-sim
      ${from} --seeds=100 --skip=${skipped} --profile=mixed --brief)
    set_tests_properties("sim: 100 seeds from ${skipped} on are clean"
                         PROPERTIES LABELS sanitized TIMEOUT 1800)
  endforeach()
endif()

# What once failed, and stories that catch a planted bug: a plan says in its
# first lines what it found. A change of timing can empty it, so it also names a
# planted bug that it must catch, or a mark that it must reach.
file(GLOB plans CONFIGURE_DEPENDS plans/*.plan)
foreach(plan IN LISTS plans)
  get_filename_component(name ${plan} NAME_WE)
  file(STRINGS ${plan} marks REGEX "^# reaches: ")
  list(TRANSFORM marks REPLACE "^# reaches: " --expect-mark=)
  sim_test("plan ${name}" dovetail-sim --plan=tests/sim/plans/${name}.plan ${marks})
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${plan})
  file(STRINGS ${plan} lines REGEX "^# catches: ")
  if(NOT lines AND NOT marks)
    message(SEND_ERROR "${plan} needs a line `# catches:` or `# reaches:`")
  endif()
  foreach(line IN LISTS lines)
    string(REPLACE "# catches: " "" mutant "${line}")
    sim_test("plan ${name} catches \"${mutant}\"" dovetail-sim
      --plan=tests/sim/plans/${name}.plan --mutant=${mutant} --expect-violation)
  endforeach()
endforeach()

# Failures that are not fixed yet. Once one is, move its plan to plans/.
file(GLOB plans CONFIGURE_DEPENDS plans/known-defects/*.plan)
foreach(plan IN LISTS plans)
  get_filename_component(name ${plan} NAME_WE)
  sim_test("known defect: ${name}" dovetail-sim --plan=${plan} --expect-violation)
endforeach()
