# The outside world: schemas, frames, sockets, RPC, peer links, shard threads.
# Boost is header-only here (Asio, Beast).
if(POLICY CMP0167)
  cmake_policy(SET CMP0167 NEW)  # use the package file of Boost itself
endif()
find_package(Boost 1.81 REQUIRED)

# --- Client schema and codec -------------------------------------------------
# The generated code is not ours: it is compiled without our warnings.
set(CAPNPC_SRC_PREFIX ${PROJECT_SOURCE_DIR})
set(CAPNPC_OUTPUT_DIR ${PROJECT_BINARY_DIR})
capnp_generate_cpp(DOVETAIL_CLIENT_SCHEMA_CC DOVETAIL_CLIENT_SCHEMA_H
  wire/operation.capnp wire/admin.capnp wire/dovetail.capnp)
add_library(dovetail_client_schema STATIC
  ${DOVETAIL_CLIENT_SCHEMA_CC} ${DOVETAIL_CLIENT_SCHEMA_H})
target_include_directories(dovetail_client_schema SYSTEM PUBLIC
  $<BUILD_INTERFACE:${PROJECT_BINARY_DIR}>)
target_link_libraries(dovetail_client_schema
  PUBLIC CapnProto::capnp CapnProto::capnp-rpc)
install(FILES wire/operation.capnp wire/admin.capnp wire/dovetail.capnp
        DESTINATION ${CMAKE_INSTALL_DATADIR}/dovetail COMPONENT client)

add_library(dovetail_client_codec STATIC
  ${edge_core_codecs}
  wire/backup_codec.cc
  view_config.cc
  copy_census.cc
  wire/cluster_codec.cc
  wire/health_codec.cc
  wire/maintenance_codec.cc
  wire/rights_codec.cc
)
target_link_libraries(dovetail_client_codec
  PUBLIC dovetail_replica_common dovetail_client_schema absl::cord
  PRIVATE $<BUILD_INTERFACE:dovetail_flags>)
# --- End of client schema and codec ------------------------------------------

# --- Connections, of clients and nodes alike ---------------------------------
add_library(dovetail_transport STATIC
  ${edge_core_names}
  io/blocking_call.cc
  io/channel.cc
  io/event_loop.cc
  io/file_watch.cc
  io/io_threads.cc
  io/message_stream.cc
  io/name_lookup.cc
  io/offloaded_channel.cc
  io/socket.cc
  io/terminal_text.cc
  io/websocket.cc
  jwt.cc
  tls/identity.cc
  tls/openssl.cc
  tls/peer_check.cc
  tls/pem.cc
  tls/tls_context.cc
  tls/tls_stream.cc
)
# Beast takes long to compile.
set_source_files_properties(io/websocket.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
target_compile_definitions(dovetail_transport PUBLIC BOOST_ASIO_NO_DEPRECATED)
target_include_directories(dovetail_transport SYSTEM PUBLIC
  $<BUILD_INTERFACE:${Boost_INCLUDE_DIRS}>)
target_link_libraries(dovetail_transport
  PUBLIC dovetail_client_codec CapnProto::capnp-rpc OpenSSL::SSL
         Threads::Threads
  PRIVATE $<BUILD_INTERFACE:dovetail_flags>)
if(DOVETAIL_SANITIZE MATCHES thread)
  # Asio's fences are unknown to the sanitizer; what they order is also ordered
  # by its locks.
  target_compile_options(dovetail_transport
    PUBLIC $<$<CXX_COMPILER_ID:GNU>:-Wno-tsan>)
endif()
if(NOT DOVETAIL_WITH_NODES)
  return()
endif()

# --- Listeners, which `dovetail console` also uses ---------------------------
add_library(dovetail_http STATIC
  io/entrance.cc io/http_server.cc io/http_session.cc io/local_accounts.cc)
target_link_libraries(dovetail_http PUBLIC dovetail_transport PRIVATE dovetail_flags)

# --- Peer schema -------------------------------------------------------------
# The generated code is not ours: it is compiled without our warnings.
set(CAPNPC_SRC_PREFIX ${PROJECT_SOURCE_DIR})
set(CAPNPC_OUTPUT_DIR ${PROJECT_BINARY_DIR})
capnp_generate_cpp(DOVETAIL_PEER_SCHEMA_CC DOVETAIL_PEER_SCHEMA_H wire/peer.capnp)
add_library(dovetail_peer_schema STATIC
  ${DOVETAIL_PEER_SCHEMA_CC} ${DOVETAIL_PEER_SCHEMA_H})
target_include_directories(dovetail_peer_schema SYSTEM PUBLIC
  ${PROJECT_BINARY_DIR})
target_link_libraries(dovetail_peer_schema
  PUBLIC dovetail_client_schema CapnProto::capnp)

# What nodes say to each other, as bytes: no sockets here.
add_library(dovetail_peer_codec STATIC
  wire/cut_frames.cc
  wire/peer_codec.cc
  wire/peer_codec_decode.cc
  wire/peer_estimate.cc
  wire/peer_forward.cc
  wire/peer_hello.cc
  wire/peer_parts.cc
  wire/peer_rolls.cc
)
target_link_libraries(dovetail_peer_codec
  PUBLIC dovetail_replica dovetail_client_codec dovetail_peer_schema
  PRIVATE dovetail_flags)

# --- Links between nodes, the host of the shards -----------------------------
# Not by find_package: its file asks for the libraries of parts not used here.
find_package(PkgConfig REQUIRED)
pkg_check_modules(PROMETHEUS REQUIRED IMPORTED_TARGET prometheus-cpp-core)
# The package file of RocksDB 9 has cache variables that start with ZSTD_.
pkg_check_modules(LIBZSTD REQUIRED IMPORTED_TARGET GLOBAL libzstd)
add_library(dovetail_net STATIC
  node.cc
  access/admin_words.cc
  access/client_rates.cc
  access/client_share.cc
  access/command_port.cc
  access/gate.cc
  access/memberships.cc
  access/memory_budget.cc
  access/request_recorder.cc
  access/upload_budget.cc
  admin/backup_runner.cc
  admin/bucket_admin.cc
  admin/bucket_meter.cc
  admin/cluster_view.cc
  admin/edge_info.cc
  admin/leave_homes.cc
  admin/maintenance_runner.cc
  admin/redis_admin.cc
  admin/rights_admin.cc
  admin/ring_admin.cc
  host/disk_scheduler.cc
  host/host.cc
  host/lane_input.cc
  host/read_monitor.cc
  host/reader_pool.cc
  host/slow_request_log.cc
  host/syncer.cc
  io/repeated_log.cc
  metrics/load_watch.cc
  metrics/metrics_server.cc
  metrics/node_metrics.cc
  metrics/node_monitor.cc
  metrics/recent_activity.cc
  peer/cluster_driver.cc
  peer/duplicate_guard.cc
  peer/outgoing_link.cc
  peer/peer_connection.cc
  peer/peer_greeting.cc
  peer/peer_link.cc
  rpc/client_calls.cc
  rpc/client_connection.cc
  rpc/edge_registry.cc
  rpc/execute_call.cc
  rpc/follow_calls.cc
  rpc/follow_service.cc
  rpc/local_client.cc
  rpc/member_lookups.cc
  rpc/rendezvous_server.cc
  rpc/ring_waits.cc
  rpc/rpc_screen.cc
  rpc/rpc_server.cc
  rpc/rpc_service.cc
  rpc/web_service.cc
  wire/compression.cc
)
batch_by_folder(dovetail_net)
target_link_libraries(dovetail_net
  PUBLIC dovetail_replica dovetail_peer_codec dovetail_http
  PRIVATE PkgConfig::PROMETHEUS PkgConfig::LIBZSTD dovetail_flags)
