# The port of end users: WebSockets, tokens and their issuer's keys.
find_package(CURL REQUIRED)
add_library(dovetail_web STATIC
  http_get.cc issuer.cc key_cache.cc key_set.cc token_check.cc web_port.cc)
target_link_libraries(dovetail_web
  PUBLIC dovetail_http_api dovetail_net
  PRIVATE CURL::libcurl ${CJOSE_LIBRARY} dovetail_files dovetail_flags)
