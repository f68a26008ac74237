# The Debian packages, made of this build.
set(name "package: it installs, runs a node, and goes as it came")
add_test(NAME ${name}
         COMMAND ${Python3_EXECUTABLE} -B
                 ${CMAKE_CURRENT_SOURCE_DIR}/package_test.py
                 --build ${PROJECT_BINARY_DIR})
set_tests_properties(${name} PROPERTIES TIMEOUT 2400 SKIP_RETURN_CODE 77
                                        LABELS "process;full")

if(CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64 AND CMAKE_BUILD_TYPE STREQUAL Release)
  set(name "package: the optimized node keeps its hardening and stack traces")
  add_test(NAME ${name}
           COMMAND ${Python3_EXECUTABLE} -B
                   ${CMAKE_CURRENT_SOURCE_DIR}/optimized_test.py
                   ${PROJECT_BINARY_DIR}/bin)
  set_tests_properties(${name} PROPERTIES TIMEOUT 300 LABELS "process;full")
endif()

add_test(NAME "package: every embedded library has a license notice"
         COMMAND ${Python3_EXECUTABLE} -B
                 ${CMAKE_CURRENT_SOURCE_DIR}/notices_test.py)

add_test(NAME "package: the build accepts the tested range of RocksDB"
         COMMAND ${Python3_EXECUTABLE} -B
                 ${CMAKE_CURRENT_SOURCE_DIR}/rocksdb_versions_test.py
                 ${CMAKE_COMMAND})
