# The scenario language and its runner.
add_library(dovetail_scenario_parser STATIC
  lexer.cc
  ordered.cc
  parse_expect.cc
  parse_operation.cc
  parser.cc
  value.cc
)
target_link_libraries(dovetail_scenario_parser
  PUBLIC dovetail_crdt
  PRIVATE dovetail_flags absl::str_format)

dovetail_test(scenario_parser_tests
  SOURCES parser_test.cc
  LIBRARIES dovetail_scenario_parser)

add_executable(dovetail-scenario
  edges.cc
  expectations.cc
  forged.cc
  main.cc
  once.cc
  runner.cc
  settle.cc
  world.cc
  world_ring.cc
)
target_link_libraries(dovetail-scenario PRIVATE
  dovetail_scenario_parser dovetail_replica_edge dovetail_rocks_support
  dovetail_flags)

# Every committed scenario on both storages, each a test of its own.
set(scenarios_dir ${PROJECT_SOURCE_DIR}/tests/scenarios)
file(GLOB scenarios CONFIGURE_DEPENDS ${scenarios_dir}/*.scn)
foreach(scenario IN LISTS scenarios)
  get_filename_component(name ${scenario} NAME_WE)
  file(RELATIVE_PATH path ${PROJECT_SOURCE_DIR} ${scenario})
  foreach(storage memory rocksdb)
    add_test(NAME scenario/${name}/${storage}
      COMMAND dovetail-scenario ${path} --storage=${storage}
      WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
    set_tests_properties(scenario/${name}/${storage} PROPERTIES TIMEOUT 120)
  endforeach()
  full_tier(scenario/${name}/rocksdb)
endforeach()

# And those that must fail, with exactly what is to be printed.
set(selftest_dir ${scenarios_dir}/selftest)
file(GLOB selftests CONFIGURE_DEPENDS ${selftest_dir}/*.out)
foreach(selftest IN LISTS selftests)
  get_filename_component(name ${selftest} NAME_WE)
  foreach(storage memory rocksdb)
    add_test(NAME scenario/selftest/${name}/${storage}
      COMMAND ${CMAKE_COMMAND} -DPROGRAM=$<TARGET_FILE:dovetail-scenario>
        -DDIRECTORY=${selftest_dir} -DNAME=${name} -DSTORAGE=${storage}
        -P ${CMAKE_CURRENT_SOURCE_DIR}/selftest.cmake)
    set_tests_properties(scenario/selftest/${name}/${storage} PROPERTIES
      TIMEOUT 120)
  endforeach()
endforeach()

if(DOVETAIL_SANITIZE MATCHES address)
  add_dependencies(sanitized dovetail-scenario)
  set_property(DIRECTORY PROPERTY LABELS sanitized)
endif()
