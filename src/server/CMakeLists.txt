add_library(dovetail_server STATIC
  adoption.cc
  advertise.cc
  bootstrap.cc
  cgroup.cc
  cluster_file.cc
  config.cc
  config_check.cc
  cores.cc
  database_origin.cc
  identity_watch.cc
  log_output.cc
  memory.cc
  node_console.cc
  node_file.cc
  notify.cc
  ports.cc
  process.cc
  removal_watch.cc
  seed_calls.cc
  seed_finder.cc
  settings.cc
  start.cc
)
target_link_libraries(dovetail_server
  PUBLIC dovetail_net dovetail_console dovetail_web spdlog::spdlog
  PRIVATE dovetail_files dovetail_flags)

add_executable(dovetaild
  address_pin.cc backups.cc command_line.cc copied_volume.cc database.cc main.cc
  redis_service.cc stop_marker.cc storage_service.cc web_service.cc)
target_link_libraries(dovetaild
  PRIVATE dovetail_backup dovetail_redis dovetail_server dovetail_replica_rocks spdlog::spdlog dovetail_flags)
target_compile_definitions(dovetaild PRIVATE
  DOVETAIL_VERSION="${PROJECT_VERSION}")
# The tuned build's RocksDB has hardware checksums already.
add_library(dovetail_crc32c INTERFACE)
if(CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64 AND NOT DOVETAIL_ROCKSDB_LIBRARY)
  target_sources(dovetail_crc32c INTERFACE rocksdb_crc32c.cc)
  target_link_options(dovetail_crc32c INTERFACE
    LINKER:--wrap=_ZN7rocksdb6crc32c6ExtendEjPKcm)
endif()
target_link_libraries(dovetaild PRIVATE dovetail_crc32c)
# A node allocates and frees many small strings on several threads; jemalloc
# does that for less CPU (docs/decisions.md). Sanitizers bring their own.
if(NOT DOVETAIL_SANITIZE)
  find_library(JEMALLOC_LIBRARY jemalloc REQUIRED)
  # Nothing calls it by name: keep it although --as-needed is the default.
  target_link_options(dovetaild PRIVATE LINKER:--no-as-needed)
  target_link_libraries(dovetaild PRIVATE ${JEMALLOC_LIBRARY})
endif()
# For src/package/optimize_node.sh.
if(CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64 AND CMAKE_BUILD_TYPE STREQUAL Release)
  target_link_options(dovetaild PRIVATE LINKER:--emit-relocs)
endif()
install(TARGETS dovetaild RUNTIME)
