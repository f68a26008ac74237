add_library(dovetail_autopilot_world STATIC clients.cc random_run.cc world.cc)
target_link_libraries(dovetail_autopilot_world
  PUBLIC dovetail_redis_commands dovetail_sim_support
  PRIVATE dovetail_flags)

find_package(CLI11 REQUIRED)
add_executable(dovetail-autopilot-sim main.cc)
target_link_libraries(dovetail-autopilot-sim
  PRIVATE dovetail_autopilot_world CLI11::CLI11 dovetail_test_flags)

dovetail_test(autopilot_tests
  SOURCES autopilot_test.cc votes_test.cc
  LIBRARIES dovetail_autopilot_world)

add_test(NAME "autopilot: one ring per epoch and no missed write under faults"
         COMMAND dovetail-autopilot-sim --seeds=60)
