# net/ on real sockets of 127.0.0.1, port 0.
file(GLOB net_tests CONFIGURE_DEPENDS *_test.cc)
dovetail_test(net_tests
  SOURCES ${net_tests}
  LIBRARIES dovetail_net dovetail_sim_support PkgConfig::LIBZSTD)
# Each metric is explained there.
target_compile_definitions(net_tests PRIVATE
  DOVETAIL_REFERENCE_MD="${PROJECT_SOURCE_DIR}/docs/reference.md")
