# Threats, each with what is expected of a node: README.md.
file(GLOB security_tests CONFIGURE_DEPENDS *_test.cc)
dovetail_test(security_tests
  SOURCES forger.cc ${security_tests}
  LIBRARIES dovetail_ca dovetail_files dovetail_web dovetail_sim_support
            ${CJOSE_LIBRARY})

process_test("real: each port refuses strangers and old TLS, and tells no secret"
             ports_test.py)
# These are about the programs as they ship, their speed and their memory.
if(NOT DOVETAIL_SANITIZE)
  process_test("real: certificates of other CAs work, and so do host names"
               certificates_test.py FULL --shim $<TARGET_FILE:shifted_clock>)
  process_test("real: the programs are hardened"
               hardening_test.py)
  process_test("real: each identity is held to its rate"
               rates_test.py TIMED)
  process_test("real: a flood of handshakes starves nobody"
               flood_test.py FULL TIMED handshakes)
  process_test("real: slow sockets are closed in time"
               flood_test.py FULL TIMED slow)
  process_test("real: calls that are never finished do not pile up"
               flood_test.py FULL TIMED questions)
  process_test("real: writes that wait for what never was starve nobody"
               flood_test.py FULL TIMED sessions)
  process_test("real: large writes on many connections stay within the memory budget"
               flood_test.py TIMED values)
  add_test(NAME "security: each threat has its test"
           COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/threats.py
                   --build ${PROJECT_BINARY_DIR})
endif()
