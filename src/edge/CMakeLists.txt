# What a program links to be an edge: the client library, and RocksDB.
add_library(dovetail_edge STATIC
  c/conversions.cc c/dovetail_edge.cc
  core/edge_core.cc core/edge_lister.cc core/edge_status.cc core/pending_lists.cc
  core/sessions.cc core/settings.cc core/sync_errors.cc core/sync_wait.cc
  core/uplink.cc
  directory.cc edge.cc edge_thread.cc group_commit.cc live_feed.cc)
target_include_directories(dovetail_edge PUBLIC
  $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/c>
  $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include>)
target_link_libraries(dovetail_edge
  PUBLIC dovetail_client
  PRIVATE dovetail_files dovetail_replica_edge dovetail_replica_rocks
          dovetail_transport Threads::Threads $<BUILD_INTERFACE:dovetail_flags>)
add_library(dovetail::edge ALIAS dovetail_edge)

# For find_package(dovetail COMPONENTS edge), beside the component `client`.
install(FILES include/dovetail/edge.h c/dovetail_edge.h
        DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/dovetail COMPONENT edge)
set_target_properties(dovetail_edge PROPERTIES EXPORT_NAME edge)
install(TARGETS dovetail_edge dovetail_files dovetail_replica
                dovetail_replica_edge dovetail_replica_rocks
        EXPORT dovetail-edge
        ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT edge)
install(EXPORT dovetail-edge NAMESPACE dovetail:: FILE dovetail-edge.cmake
        DESTINATION ${CMAKE_INSTALL_LIBDIR}/cmake/dovetail COMPONENT edge)
