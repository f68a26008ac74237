add_library(dovetail_home_world STATIC
  devices.cc faults.cc judge.cc queues.cc run.cc world.cc)
target_link_libraries(dovetail_home_world
  PUBLIC dovetail_redis_commands dovetail_sim_support
  PRIVATE dovetail_flags)

find_package(CLI11 REQUIRED)
add_executable(dovetail-home-sim main.cc)
target_link_libraries(dovetail-home-sim
  PRIVATE dovetail_home_world CLI11::CLI11 dovetail_test_flags)

dovetail_test(home_tests
  SOURCES behind_test.cc
          full_disk_test.cc hand_back_test.cc lasting_faults_test.cc
          message_test.cc ordered_stories_test.cc stories_test.cc
  LIBRARIES dovetail_home_world dovetail_test_cluster)

dovetail_test(door_tests
  SOURCES door_runs_test.cc
          door_stories_test.cc doors.cc
  LIBRARIES dovetail_redis dovetail_home_world dovetail_test_cluster)

add_test(NAME "homes: random faults give no wrong answer"
         COMMAND dovetail-home-sim --seeds=45)
add_test(NAME "homes: queues lose nothing, and give nothing twice"
         COMMAND dovetail-home-sim --queues --seeds=30)
add_test(NAME "homes: folds change no answer"
         COMMAND dovetail-home-sim --devices --seeds=15)
# One a line, with a seed that catches it.
file(STRINGS planted.txt planted REGEX "^[^#]")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS planted.txt)
foreach(line IN LISTS planted)
  string(REGEX MATCH "^(.*) \\| (.*)$" line "${line}")
  add_test(NAME "homes: \"${CMAKE_MATCH_1}\" is caught"
           COMMAND dovetail-home-sim --from=${CMAKE_MATCH_2} --seeds=500
                   --hunt=${CMAKE_MATCH_1})
  full_tier("homes: \"${CMAKE_MATCH_1}\" is caught")
endforeach()
