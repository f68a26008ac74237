# Built as C++, so that its errors run our destructors. Global: the simulator
# compiles the commands once more.
find_package(PkgConfig REQUIRED)
pkg_check_modules(LUA REQUIRED IMPORTED_TARGET GLOBAL lua5.1-c++)

# What the commands of Redis mean: functions of a replica's state.
add_library(dovetail_redis_commands STATIC
  commands/bit_commands.cc
  commands/call.cc
  commands/collection.cc
  commands/combining.cc
  commands/command_table.cc
  commands/contents.cc
  commands/hash_commands.cc
  commands/hll_commands.cc
  commands/key_commands.cc
  commands/list_commands.cc
  commands/lua_sandbox.cc
  commands/lua_values.cc
  commands/ordered.cc
  commands/parcels.cc
  commands/pop_commands.cc
  commands/range_commands.cc
  commands/receipts.cc
  commands/script_commands.cc
  commands/set_commands.cc
  commands/sorted_set_commands.cc
  commands/string_commands.cc
  commands/tag_beside.cc
  commands/watch_commands.cc
  resp/resp.cc
)
target_link_libraries(dovetail_redis_commands
  PUBLIC dovetail_replica_common
  PRIVATE OpenSSL::Crypto PkgConfig::LUA dovetail_flags)

# Where its clients come in.
add_library(dovetail_redis STATIC
  multistep/blocking_errands.cc
  multistep/channel_errands.cc
  state/channels.cc
  client_commands.cc
  cluster_commands.cc
  command_list.cc
  connection_writes.cc
  state/cursors.cc
  door.cc
  multistep/errands.cc
  glob.cc
  multistep/hll_errands.cc
  loop_share.cc
  multistep/move_errands.cc
  own_commands.cc
  multistep/parcel_sweep.cc
  state/passwords.cc
  pipeline.cc
  pipeline_transaction.cc
  resp/resp_parser.cc
  multistep/scan_errands.cc
  state/scripts.cc
  session.cc
  multistep/set_errands.cc
  state/slot_map.cc
  multistep/sorted_set_errands.cc
  split.cc
  multistep/wait_errand.cc
  state/waiters.cc
)
target_link_libraries(dovetail_redis
  PUBLIC dovetail_redis_commands dovetail_net
  PRIVATE absl::random_random dovetail_flags)
