# libdovetail.so: the client and the edge behind one C API.
add_library(dovetail_c_objects OBJECT
  ${edge_core_calls}
  api.cc
  call.cc
  client_database.cc
  edge_database.cc
  edge_watch.cc
  edge_worker.cc
  json_api.cc
  live_watch.cc
  query_api.cc
  resource.cc
)
target_include_directories(dovetail_c_objects PUBLIC include)
target_compile_definitions(dovetail_c_objects PRIVATE
  DOVETAIL_VERSION="${PROJECT_VERSION}")
target_link_libraries(dovetail_c_objects PUBLIC dovetail_edge PRIVATE dovetail_flags)

add_library(dovetail_c SHARED)
add_library(dovetail::c ALIAS dovetail_c)
target_include_directories(dovetail_c PUBLIC
  $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include>
  $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/src/edge/c>
  $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}/dovetail>)
target_link_libraries(dovetail_c PRIVATE dovetail_c_objects dovetail_flags)
set(exports ${CMAKE_CURRENT_SOURCE_DIR}/exports.map)
target_link_options(dovetail_c PRIVATE
  LINKER:--version-script=${exports},--as-needed
  LINKER:--undefined=dovetail_edge_open  # the functions of dovetail_edge.h
  LINKER:-z,nodelete)                    # threads may outlive dlclose()
if(NOT DOVETAIL_SANITIZE)  # whose runtime is in the program
  target_link_options(dovetail_c PRIVATE LINKER:-z,defs)
endif()
# SOVERSION changes only if the ABI breaks.
set_target_properties(dovetail_c PROPERTIES
  OUTPUT_NAME dovetail EXPORT_NAME c LINK_DEPENDS ${exports}
  SOVERSION 1 VERSION 1.${PROJECT_VERSION}
  LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/lib)

install(TARGETS dovetail_c EXPORT dovetail-c LIBRARY COMPONENT c)
install(EXPORT dovetail-c NAMESPACE dovetail:: FILE dovetail-c-api.cmake
        DESTINATION ${CMAKE_INSTALL_LIBDIR}/cmake/dovetail COMPONENT c)
install(FILES include/dovetail.h ../edge/c/dovetail_edge.h
        DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/dovetail COMPONENT c)
file(RELATIVE_PATH include_from_lib ${CMAKE_INSTALL_FULL_LIBDIR}
     ${CMAKE_INSTALL_FULL_INCLUDEDIR})
configure_file(dovetail.pc.in dovetail.pc @ONLY)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/dovetail.pc
        DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig COMPONENT c)
