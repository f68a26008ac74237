# The HTTP API, which the HTTP port and the web port serve.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS openapi.json)
file(READ openapi.json description)
file(CONFIGURE OUTPUT openapi.cc @ONLY CONTENT [[
#include "absl/strings/string_view.h"
namespace dovetail::http {
absl::string_view OpenApiDescription();
absl::string_view OpenApiDescription() { return R"json(@description@)json"; }
}
]])

add_library(dovetail_http_api STATIC
  api.cc bodies.cc call.cc change_stream.cc http_port.cc node_platform.cc
  parameters.cc problem.cc serve_objects.cc serve_queries.cc
  ${CMAKE_CURRENT_BINARY_DIR}/openapi.cc)
target_link_libraries(dovetail_http_api
  PUBLIC dovetail_net dovetail_forms
  PRIVATE dovetail_flags)
