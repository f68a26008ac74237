add_library(dovetail_bench_lib STATIC
  histogram.cc
  runner.cc
  workload.cc
)
target_link_libraries(dovetail_bench_lib
  PUBLIC dovetail_client
  PRIVATE Threads::Threads dovetail_flags)

add_executable(dovetail-bench main.cc other_store.cc)
target_link_libraries(dovetail-bench
  PRIVATE dovetail_bench_lib dovetail_cli CLI11::CLI11
          nlohmann_json::nlohmann_json dovetail_flags)
install(TARGETS dovetail-bench RUNTIME)
