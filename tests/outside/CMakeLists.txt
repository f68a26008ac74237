# Programs that take the client library from outside of this tree.

process_test("outside: a program finds the installed client library"
             program_test.py SECONDS 1800 --installed ${PROJECT_BINARY_DIR}
             --work ${CMAKE_CURRENT_BINARY_DIR}/found)
process_test("outside: a program fetches the client library by git"
             program_test.py FULL SECONDS 1800 --fetched
             --work ${CMAKE_CURRENT_BINARY_DIR}/fetched)
