# What a program links to talk to a cluster. It must not need what only nodes
# need: it compiles from nothing in about two minutes, a node in over ten.
add_library(dovetail_client STATIC
  ${edge_core_client}
  causal_session.cc
  client.cc
  handles.cc
  json.cc
  once_session.cc
  watch.cc
  changes/live_runner.cc
  connection/socket_platform.cc
  dispatch/client_impl.cc
  operations/handle_calls.cc
  routing/failover.cc
  routing/movable_reads.cc
  routing/router.cc
  routing/routes.cc
  routing/slow_nodes.cc
  sessions/cluster_time.cc
  sessions/once_submitter.cc
)
# Optional, so that programs without documents need no further package.
find_package(nlohmann_json QUIET)
if(nlohmann_json_FOUND)
  target_sources(dovetail_client PRIVATE document.cc operations/document_json.cc)
  target_link_libraries(dovetail_client
    PRIVATE $<BUILD_INTERFACE:nlohmann_json::nlohmann_json>)
else()
  message(STATUS "dovetail: no dovetail::Document, which needs nlohmann_json")
endif()
target_include_directories(dovetail_client PUBLIC
  $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include>)
target_link_libraries(dovetail_client
  PUBLIC dovetail_replica_common dovetail_client_codec absl::any_invocable
         absl::cord
  PRIVATE dovetail_transport Threads::Threads $<BUILD_INTERFACE:dovetail_flags>)
target_compile_features(dovetail_client PUBLIC cxx_std_20)
add_library(dovetail::client ALIAS dovetail_client)
include(install.cmake)
