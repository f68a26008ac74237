add_library(dovetail_server STATIC
  data/cluster_file.cc
  data/database_origin.cc
  data/node_file.cc
  data/removal_watch.cc
  joining/adoption.cc
  joining/advertise.cc
  joining/bootstrap.cc
  joining/seed_calls.cc
  joining/seed_finder.cc
  joining/start.cc
  services/node_console.cc
  settings/config.cc
  settings/config_check.cc
  settings/settings.cc
  system/cgroup.cc
  system/cores.cc
  system/identity_watch.cc
  system/log_output.cc
  system/memory.cc
  system/notify.cc
  system/ports.cc
  system/process.cc
)
target_link_libraries(dovetail_server
  PUBLIC dovetail_net dovetail_console dovetail_web spdlog::spdlog
  PRIVATE dovetail_files dovetail_flags)

add_executable(dovetaild
  data/address_pin.cc
  data/file_identity.cc
  data/volume_record.cc
  data/copied_volume.cc
  data/database.cc
  data/stop_marker.cc
  main.cc
  services/backups.cc
  services/redis_service.cc
  services/storage_service.cc
  services/web_service.cc
  settings/command_line.cc
)
target_link_libraries(dovetaild
  PRIVATE dovetail_backup dovetail_redis dovetail_server dovetail_replica_rocks spdlog::spdlog dovetail_flags)
target_compile_definitions(dovetaild PRIVATE
  DOVETAIL_VERSION="${PROJECT_VERSION}")
# The tuned build's RocksDB has hardware checksums already.
add_library(dovetail_crc32c INTERFACE)
if(CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64 AND NOT DOVETAIL_ROCKSDB_LIBRARY)
  target_sources(dovetail_crc32c INTERFACE data/rocksdb_crc32c.cc)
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
