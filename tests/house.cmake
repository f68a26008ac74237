# The house itself: tidiness of the tree, and tests of the tools that judge.
find_package(Python3 3.9 REQUIRED COMPONENTS Interpreter)
add_test(NAME "tidy: the source tree"
         COMMAND ${Python3_EXECUTABLE} -B ${PROJECT_SOURCE_DIR}/tests/tidy.py)
add_test(NAME "tidy: each rule finds a planted fault"
         COMMAND ${Python3_EXECUTABLE} -B
                 ${PROJECT_SOURCE_DIR}/tests/house_test.py)
add_test(NAME "demo: its checks find planted faults"
         COMMAND ${Python3_EXECUTABLE} -B
                 ${PROJECT_SOURCE_DIR}/tests/demo/demo_test.py)
# With an empty cache it takes ten minutes, so it should not begin last.
if(NOT DOVETAIL_SANITIZE)
  add_test(NAME "lint: clang-tidy and flake8 find no bug"
           COMMAND ${Python3_EXECUTABLE} -B ${PROJECT_SOURCE_DIR}/tests/lint.py
                   --build ${PROJECT_BINARY_DIR})
  set_tests_properties("lint: clang-tidy and flake8 find no bug" PROPERTIES
                       TIMEOUT 1800 SKIP_RETURN_CODE 77 COST 1000)
endif()
# Fuzz targets need clang 14, which comes with the linter. It instantiates members
# of handles whose constraints do not hold, and g++ does not.
find_program(CLANG_PROGRAM clang++-14)
if(CLANG_PROGRAM)
  add_test(NAME "lint: clang 14 compiles the handles"
           COMMAND ${CLANG_PROGRAM} -std=c++20 -fsyntax-only -I${PROJECT_SOURCE_DIR}
                   ${PROJECT_SOURCE_DIR}/src/client/handles.cc)
endif()
# Real processes: they want the machine for themselves.
if(TARGET dovetaild AND TARGET dovetail)
  add_test(NAME "demo: the kill of any node changes nothing"
           COMMAND ${Python3_EXECUTABLE} -B
                   ${PROJECT_SOURCE_DIR}/tests/real/kill_test.py
                   --bin $<TARGET_FILE_DIR:dovetaild> --runs 2)
  set_tests_properties("demo: the kill of any node changes nothing"
                       PROPERTIES TIMEOUT 900 RUN_SERIAL ON)
  add_test(NAME "docs: README.md and the tour print what they say"
           COMMAND ${Python3_EXECUTABLE} -B
                   ${PROJECT_SOURCE_DIR}/tests/tour_test.py
                   $<TARGET_FILE_DIR:dovetaild>)
  set_tests_properties("docs: README.md and the tour print what they say"
                       PROPERTIES TIMEOUT 240)
endif()
if(TARGET dovetail-scenario)
  add_test(NAME "docs: every example holds"
           COMMAND ${Python3_EXECUTABLE} -B
                   ${PROJECT_SOURCE_DIR}/tests/docs_test.py
                   $<TARGET_FILE:dovetail-scenario>)
endif()
