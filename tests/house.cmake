# The house itself: tidiness of the tree, and tests of the tools that judge.
add_test(NAME "tidy: the source tree"
         COMMAND ${Python3_EXECUTABLE} -B ${PROJECT_SOURCE_DIR}/tests/tidy.py)
add_test(NAME "tidy: each rule finds a planted fault"
         COMMAND ${Python3_EXECUTABLE} -B
                 ${PROJECT_SOURCE_DIR}/tests/house_test.py)
add_test(NAME "dev: a build shows the time left"
         COMMAND ${Python3_EXECUTABLE} -B
                 ${PROJECT_SOURCE_DIR}/tests/build_progress_test.py)
add_test(NAME "demo: its checks find planted faults"
         COMMAND ${Python3_EXECUTABLE} -B
                 ${PROJECT_SOURCE_DIR}/tests/demo/demo_test.py)
full_tier("demo: its checks find planted faults")
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU AND CMAKE_BUILD_TYPE STREQUAL Debug)
  # Clang's -Wshadow allows this parameter.
  file(CONFIGURE OUTPUT gcc_warning.cc CONTENT
       "struct Box { explicit Box(int size) : size(size) {} int size; };")
  add_library(gcc_warning STATIC EXCLUDE_FROM_ALL
              ${PROJECT_BINARY_DIR}/gcc_warning.cc)
  target_link_libraries(gcc_warning PRIVATE dovetail_flags)
  add_test(NAME "dev: a warning of GCC fails the build"
           COMMAND ${CMAKE_COMMAND} --build ${PROJECT_BINARY_DIR} -t gcc_warning)
  set_tests_properties("dev: a warning of GCC fails the build" PROPERTIES
                       PASS_REGULAR_EXPRESSION "-Werror=shadow" LABELS gcc)
endif()
if(TARGET dovetaild AND TARGET dovetail)
  process_test("demo: the kill of any node changes nothing"
               tests/real/kill_test.py FULL SECONDS 1800 --runs 2)
  process_test("demo: a short run converges" tests/demo/demo.py FULL
               --packages 1000 --seed 1)
  add_test(NAME "docs: README.md and the tour print what they say"
           COMMAND ${Python3_EXECUTABLE} -B
                   ${PROJECT_SOURCE_DIR}/tests/tour_test.py
                   $<TARGET_FILE_DIR:dovetaild>)
  set_tests_properties("docs: README.md and the tour print what they say"
                       PROPERTIES TIMEOUT 600 LABELS "process;gcc")
  if(DOVETAIL_SANITIZE MATCHES address)
    # Only whole programs show what leaks when they end.
    add_dependencies(sanitized dovetaild dovetail)
    set_property(TEST "docs: README.md and the tour print what they say"
                 APPEND PROPERTY LABELS sanitized)
  endif()
endif()
if(TARGET dovetail-scenario)
  add_test(NAME "docs: every example holds"
           COMMAND ${Python3_EXECUTABLE} -B
                   ${PROJECT_SOURCE_DIR}/tests/docs_test.py
                   $<TARGET_FILE:dovetail-scenario>)
endif()
