# Operations and results as words and JSON, for the command line and HTTP.
add_library(dovetail_forms STATIC
  events.cc json.cc json_line.cc json_members.cc operation.cc ordered_verbs.cc
  words.cc)
target_link_libraries(dovetail_forms
  PUBLIC dovetail_client nlohmann_json::nlohmann_json
  PRIVATE dovetail_flags)
