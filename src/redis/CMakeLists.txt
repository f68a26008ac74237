# What the commands of Redis mean: functions of a replica's state.
add_library(dovetail_redis_commands STATIC
  commands/bit_commands.cc
  commands/call.cc
  commands/collection.cc
  commands/command_table.cc
  commands/hash_commands.cc
  commands/key_commands.cc
  commands/set_commands.cc
  commands/string_commands.cc
  resp.cc
)
target_link_libraries(dovetail_redis_commands
  PUBLIC dovetail_replica_common
  PRIVATE dovetail_flags)

# Where its clients come in.
add_library(dovetail_redis STATIC
  cursors.cc
  door.cc
  errands.cc
  glob.cc
  own_commands.cc
  pipeline.cc
  resp_parser.cc
  scan_errands.cc
  session.cc
  set_errands.cc
  split.cc
)
target_link_libraries(dovetail_redis
  PUBLIC dovetail_redis_commands dovetail_net
  PRIVATE absl::random_random dovetail_flags)
