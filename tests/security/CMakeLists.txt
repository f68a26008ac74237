# Threats, each with what is expected of a node: README.md.
file(GLOB security_tests CONFIGURE_DEPENDS *_test.cc)
dovetail_test(security_tests
  SOURCES ../doctest_main.cc forger.cc ${security_tests}
  LIBRARIES dovetail_ca dovetail_files dovetail_net dovetail_sim_support)
target_compile_options(security_tests PRIVATE -Wno-maybe-uninitialized)  # kj::Maybe

find_package(Python3 3.9 REQUIRED COMPONENTS Interpreter)
real_test("each port refuses strangers and old TLS, and tells no secret"
          ports_test.py)
# These are about the programs as they ship, their speed and their memory.
if(NOT DOVETAIL_SANITIZE)
  real_test("the programs are hardened" hardening_test.py)
  real_test("each identity is held to its rate" rates_test.py)
  real_test("a flood of handshakes starves nobody"
            flood_test.py handshakes)
  real_test("slow sockets are closed in time" flood_test.py slow)
  real_test("calls that are never finished do not pile up"
            flood_test.py questions)
  real_test("writes that wait for what never was starve nobody"
            flood_test.py sessions)
  real_test("large writes on many connections stay within the memory budget"
            flood_test.py values)
  set_tests_properties(
    "real: large writes on many connections stay within the memory budget"
    PROPERTIES RUN_SERIAL ON)
  add_test(NAME "security: each threat has its test"
           COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/threats.py
                   --build ${PROJECT_BINARY_DIR})
endif()
