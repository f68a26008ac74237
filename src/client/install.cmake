# `cmake --install` of the client library, for find_package(dovetail): headers,
# archives and the package file of CMake. All of it is the component `client`.
include(CMakePackageConfigHelpers)

# Every header of ours that the public ones lead to.
set(open src/client/client.h src/client/document.h src/edge/edge.h)
set(headers "")
while(open)
  list(POP_FRONT open header)
  list(APPEND headers ${header})
  file(STRINGS ${PROJECT_SOURCE_DIR}/${header} lines REGEX "^#include \"")
  foreach(line IN LISTS lines)
    string(REGEX REPLACE "^#include \"(.*)\".*" "\\1" included "${line}")
    if(EXISTS ${PROJECT_SOURCE_DIR}/${included} AND
       NOT included IN_LIST headers AND NOT included IN_LIST open)
      list(APPEND open ${included})
    endif()
  endforeach()
endwhile()

# Programs include dovetail/client.h. The others stand below it under the paths
# that they have in the source tree, for programs that include those.
install(FILES include/dovetail/client.h
        DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/dovetail COMPONENT client)
foreach(header IN LISTS headers)
  get_filename_component(folder ${header} DIRECTORY)
  install(FILES ${PROJECT_SOURCE_DIR}/${header}
          DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}/dovetail/${folder}
          COMPONENT client)
endforeach()

set(package_dir ${CMAKE_INSTALL_LIBDIR}/cmake/dovetail)
set_target_properties(dovetail_client PROPERTIES EXPORT_NAME client)
install(TARGETS dovetail_client dovetail_transport dovetail_client_codec
                dovetail_client_schema dovetail_replica_common dovetail_crdt
        EXPORT dovetail
        ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT client
        INCLUDES DESTINATION ${CMAKE_INSTALL_INCLUDEDIR}
                             ${CMAKE_INSTALL_INCLUDEDIR}/dovetail)
install(EXPORT dovetail NAMESPACE dovetail:: FILE dovetail-targets.cmake
        DESTINATION ${package_dir} COMPONENT client)
configure_package_config_file(dovetail-config.cmake.in dovetail-config.cmake
                              INSTALL_DESTINATION ${package_dir})
write_basic_package_version_file(dovetail-config-version.cmake
                                 COMPATIBILITY AnyNewerVersion)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/dovetail-config.cmake
              ${CMAKE_CURRENT_BINARY_DIR}/dovetail-config-version.cmake
        DESTINATION ${package_dir} COMPONENT client)
