# The programs and scripts behind docs/benchmarks.md.
add_library(dovetail_slow_disk MODULE slow_disk.cc)
set_target_properties(dovetail_slow_disk PROPERTIES
  LIBRARY_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)

add_executable(dovetail-micro micro.cc)
target_link_libraries(dovetail-micro PRIVATE
  dovetail_replica_rocks dovetail_flags benchmark::benchmark)
add_executable(dovetail-count count.cc)
target_link_libraries(dovetail-count PRIVATE
  dovetail_net dovetail_redis_commands dovetail_replica_rocks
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

add_executable(dovetail-users users.cc)
target_link_libraries(dovetail-users
  PRIVATE dovetail_ca dovetail_edge dovetail_sim_support dovetail_flags)

add_executable(dovetail-ring-table ring_table.cc)
target_link_libraries(dovetail-ring-table
  PRIVATE dovetail_replica dovetail_flags)

full_tier(dovetail-count dovetail-fleet dovetail-micro dovetail-ring-table
          dovetail-tables dovetail-users dovetail-writers)

# In the quick tier, because it covers `cluster replace`.
process_test("the table of large objects can be made"
             large_objects.py --elements 5000)
process_test("real: no input at a limit stalls a node or exceeds its memory"
             limits.py FULL TIMED CORES 2)
process_test("the benchmark of an idle node runs" idle.py FULL --scale 0.01
             --seconds 0.5)
process_test("the benchmark of rules, indexes, buckets and schemas runs"
             growth.py FULL --scale 0.02)
process_test("the table of many writers can be made"
             many_writers.py FULL
             --devices 1500 --turns 1 --seconds 1)
add_dependencies(process_programs dovetail-fleet dovetail-users dovetail-writers dovetail_slow_disk)
if(NOT DOVETAIL_HOOKS)
  process_test("the benchmarks of large data run" disk.py FULL
               --scale 0.005 --seconds 0.2 --turns 1)
  process_test("the benchmark of cold quorums runs" cold_quorums.py FULL
               --records 2000 --turns 2 --seconds 0.2)
  process_test("the benchmark of latency under load runs" curve.py FULL
               --seconds 0.2 --turns 1 --plot latency.svg)
  process_test("the benchmark of cluster sizes runs" cluster_size.py FULL
               --seconds 0.2 --turns 1)
  process_test("the benchmark of HTTP runs" http_port.py FULL
               --records 200 --turns 1 --no-etcd)
  process_test("a request costs no more instructions than recorded"
               count.py FULL)
  add_dependencies(process_programs dovetail-count dovetail-tables)
endif()
