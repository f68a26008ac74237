file(GLOB server_tests CONFIGURE_DEPENDS *_test.cc)
dovetail_test(server_tests
  SOURCES ${server_tests}
  LIBRARIES dovetail_server dovetail_ca dovetail_files)
target_compile_definitions(server_tests PRIVATE
  DOVETAIL_REFERENCE_MD="${PROJECT_SOURCE_DIR}/docs/reference.md")
