# Programs that take the client library from outside of this tree.

process_test("outside: a program finds the installed client library"
             program_test.py SECONDS 700 --installed ${PROJECT_BINARY_DIR}
             --work ${CMAKE_CURRENT_BINARY_DIR}/found)
process_test("outside: a program fetches the client library by git"
             program_test.py FULL SECONDS 700 --fetched
             --work ${CMAKE_CURRENT_BINARY_DIR}/fetched)
