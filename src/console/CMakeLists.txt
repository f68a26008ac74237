# The web console and the health verdict, for both programs.
file(GLOB page_files CONFIGURE_DEPENDS page/*)
find_path(DYGRAPHS_DIR dygraph.min.js PATHS /usr/share/javascript/dygraphs)
if(DYGRAPHS_DIR)
  list(APPEND page_files ${DYGRAPHS_DIR}/dygraph.min.js)
else()
  message(STATUS "dovetail: the console has no charts, which need libjs-dygraphs")
endif()
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${page_files})

set(type.html text/html)
set(type.css text/css)
set(type.js text/javascript)
set(type.svg image/svg+xml)
set(rows "")
foreach(file IN LISTS page_files)
  get_filename_component(name ${file} NAME)
  get_filename_component(extension ${file} LAST_EXT)
  if(type${extension})
    file(SIZE ${file} size)
    file(READ ${file} hex HEX)
    string(REGEX REPLACE "(..)" "\\\\x\\1" escaped ${hex})
    string(APPEND rows
      "{\"/${name}\", \"${type${extension}}\", {\"${escaped}\", ${size}}},\n")
  endif()
endforeach()
file(CONFIGURE OUTPUT page_files.cc @ONLY CONTENT [[
#include "src/console/page_files.h"
auto dovetail::console::PageFiles() -> absl::Span<const PageFile> {
  static constexpr PageFile kFiles[] = {@rows@};
  return kFiles;
}
]])
set(embedded ${CMAKE_CURRENT_BINARY_DIR}/page_files.cc)
set_source_files_properties(${embedded} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

add_library(dovetail_console STATIC
  access_findings.cc console.cc health.cc members.cc phrases.cc queries.cc
  query_runner.cc recovery_findings.cc traffic.cc ${embedded})
target_link_libraries(dovetail_console
  PUBLIC dovetail_client dovetail_http nlohmann_json::nlohmann_json
  PRIVATE dovetail_flags)
