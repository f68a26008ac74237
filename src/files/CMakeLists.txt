# What nodes and backups keep beside the database.
add_library(dovetail_files STATIC files.cc)
target_link_libraries(dovetail_files
  PUBLIC dovetail_crdt
  PRIVATE absl::cleanup $<BUILD_INTERFACE:dovetail_flags>)
