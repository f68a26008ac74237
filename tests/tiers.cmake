# Which tests `./dev test` runs, and which only `./dev test --full`
# (docs/testing.md). A test is in both tiers unless it has the label `full`.
find_package(Python3 3.9 REQUIRED COMPONENTS Interpreter)

# What the quick tier builds, and what the tests with the label `process` need.
add_custom_target(quick_tier)
add_custom_target(process_programs)
add_dependencies(process_programs dovetaild dovetail dovetail-bench)

# full_tier(NAME...): tests, and programs that only such tests need.
function(full_tier)
  foreach(name IN LISTS ARGN)
    if(TARGET "${name}")
      set_property(TARGET ${name} PROPERTY FULL_TIER ON)
    else()
      set_property(TEST "${name}" APPEND PROPERTY LABELS full)
    endif()
  endforeach()
endfunction()

# Every other target of `folder` and below.
function(add_to_quick_tier folder)
  get_directory_property(targets DIRECTORY ${folder} BUILDSYSTEM_TARGETS)
  foreach(target IN LISTS targets)
    get_target_property(type ${target} TYPE)
    get_target_property(full ${target} FULL_TIER)
    if(type MATCHES "EXECUTABLE|MODULE|OBJECT" AND NOT full)
      add_dependencies(quick_tier ${target})
    endif()
  endforeach()
  get_directory_property(folders DIRECTORY ${folder} SUBDIRECTORIES)
  foreach(below IN LISTS folders)
    add_to_quick_tier(${below})
  endforeach()
endfunction()

# process_test(NAME SCRIPT [FULL|BENCHMARK|GCC] [TIMED] [STORAGE] [SECONDS N]
#              [CORES N] ARGUMENTS...)
#
# A Python script that runs the real programs, which it gets as --bin.
#   FULL       not in the quick tier
#   GCC        the quick tier runs it on the demo's programs, which GCC builds;
#              it may need no others
#   TIMED      it has latency bounds, which only `./dev bench --bounds` applies
#   BENCHMARK  it has nothing but such bounds, so it is in neither tier
#   STORAGE    it depends on details of RocksDB, so `./dev test --rocksdb` runs it
#   SECONDS    its deadline
#   CORES      it keeps so many busy, so fewer tests run beside it
function(process_test name script)
  cmake_parse_arguments(ARG "FULL;GCC;TIMED;BENCHMARK;STORAGE"
                        "SECONDS;CORES" "" ${ARGN})
  if(NOT ARG_SECONDS)
    set(ARG_SECONDS 900)
  endif()
  get_filename_component(script ${script} ABSOLUTE)
  add_test(NAME ${name}
           COMMAND ${Python3_EXECUTABLE} -B ${script}
                   --bin $<TARGET_FILE_DIR:dovetaild> ${ARG_UNPARSED_ARGUMENTS})
  # Before ctest kills it, a script that hangs prints where.
  math(EXPR timeout "${ARG_SECONDS} + 10")
  set_tests_properties(${name} PROPERTIES
    LABELS process TIMEOUT ${timeout} SKIP_RETURN_CODE 77
    ENVIRONMENT DOVETAIL_TEST_SECONDS=${ARG_SECONDS})
  if(ARG_CORES)
    math(EXPR slots "2 * ${ARG_CORES}")  # ./dev runs two tests on each core
    set_tests_properties(${name} PROPERTIES PROCESSORS ${slots})
  endif()
  if(DOVETAIL_HOOKS OR CMAKE_BUILD_TYPE STREQUAL Debug)
    set_property(TEST ${name} APPEND PROPERTY ENVIRONMENT
                 DOVETAIL_SMALL_WORKLOADS=1)
  endif()
  if(ARG_TIMED OR ARG_BENCHMARK)
    set_property(TEST ${name} APPEND PROPERTY LABELS timed)
  endif()
  if(ARG_BENCHMARK)
    set_property(TEST ${name} APPEND PROPERTY LABELS benchmark)
  endif()
  if(ARG_GCC)
    set_property(TEST ${name} APPEND PROPERTY LABELS gcc)
  endif()
  if(ARG_STORAGE)
    set_property(TEST ${name} APPEND PROPERTY LABELS storage)
  endif()
  if(ARG_FULL)
    full_tier(${name})
  endif()
endfunction()
