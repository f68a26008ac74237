# The client's side: schema codec, client library, command line.
file(GLOB client_tests CONFIGURE_DEPENDS *_test.cc)
dovetail_test(client_tests
  SOURCES fake_node.cc memory_replica.cc ${client_tests}
  LIBRARIES dovetail_bench_lib dovetail_cli dovetail_net dovetail_sim_support
            dovetail_c_objects)
