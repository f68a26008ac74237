# Edges: the state machine on simulated disks, the library, real processes.
file(GLOB mirror_tests CONFIGURE_DEPENDS *_test.cc)
list(FILTER mirror_tests EXCLUDE REGEX "/library_test.cc$")
dovetail_test(mirror_tests
  SOURCES ${mirror_tests}
  LIBRARIES dovetail_replica_edge dovetail_test_cluster)
dovetail_test(edge_tests
  SOURCES library_test.cc
  LIBRARIES dovetail_edge dovetail_net dovetail_sim_support)

process_test("real: everyday steps and mistakes with an edge lose nothing"
             everyday_test.py FULL expiry too_late another_cluster isolated_node
             refusals disk_space another_user smaller_mistakes recreated_objects)
process_test("real: a sync over a slow link ends" everyday_test.py FULL slow_link)

if(NOT DOVETAIL_SANITIZE)  # it looks at memory, too
  process_test("real: edits of devices reach a secured cluster, each once"
               devices_test.py TIMED --shim $<TARGET_FILE:shifted_clock>)
  add_executable(edge_c_program c_program.c)
  target_link_libraries(edge_c_program PRIVATE dovetail_edge)
  target_compile_options(edge_c_program PRIVATE -std=c99 -Wall -Wpedantic -Werror)
  add_dependencies(process_programs edge_c_program dovetail-edge-table)
  process_test("real: devices mirror what they subscribe to, in C too"
               subscriptions_test.py)
  process_test("real: the demo of edges finds every edit, once"
               ../demo/edge_demo.py FULL)
  process_test("real: an upload outlasts a rate limit, and stops of either end"
               hardship_test.py FULL stops)
  process_test("real: a device with a full disk reads and sends"
               hardship_test.py full)
  process_test("real: a device whose disk fails says so, and loses nothing"
               hardship_test.py failing)
  process_test("real: a device with a wrong clock goes by that of the cluster"
               wrong_clock_test.py --shim $<TARGET_FILE:shifted_clock>)
endif()
