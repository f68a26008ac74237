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

add_library(dovetail_slow_disk MODULE slow_disk.cc)
set_target_properties(dovetail_slow_disk PROPERTIES
  LIBRARY_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)

add_executable(dovetail-micro micro.cc)
target_link_libraries(dovetail-micro PRIVATE
  dovetail_replica_rocks dovetail_flags benchmark::benchmark)
add_executable(dovetail-count count.cc)
target_link_libraries(dovetail-count PRIVATE
  dovetail_peer_codec dovetail_redis_commands dovetail_replica_rocks
  dovetail_crc32c dovetail_flags)
# What the server runs, it runs with jemalloc.
if(NOT DOVETAIL_SANITIZE)
  find_library(JEMALLOC_LIBRARY jemalloc REQUIRED)
  foreach(program dovetail-count dovetail-micro)
    target_link_options(${program} PRIVATE LINKER:--no-as-needed)
    target_link_libraries(${program} PRIVATE ${JEMALLOC_LIBRARY})
  endforeach()
endif()

add_executable(dovetail-edge-table edge_table.cc)
target_link_libraries(dovetail-edge-table
  PRIVATE dovetail_bench_lib dovetail_edge dovetail_flags RocksDB::rocksdb)

add_executable(dovetail-tables tables.cc)
target_link_libraries(dovetail-tables
  PRIVATE dovetail_replica_rocks dovetail_flags)

add_executable(dovetail-fleet fleet.cc)
target_link_libraries(dovetail-fleet PRIVATE dovetail_client dovetail_flags)

add_executable(dovetail-writers writers.cc)
target_link_libraries(dovetail-writers PRIVATE dovetail_client dovetail_flags)

add_executable(dovetail-ring-table ring_table.cc)
target_link_libraries(dovetail-ring-table
  PRIVATE dovetail_replica dovetail_flags)
