# Built as C++, so that its errors run our destructors.
find_package(PkgConfig REQUIRED)
pkg_check_modules(LUA REQUIRED IMPORTED_TARGET GLOBAL lua5.1-c++)
find_library(LUA_BITOP_LIBRARY liblua5.1-bitop.a REQUIRED)
find_library(MPACK_LIBRARY mpack REQUIRED)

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
  commands/lua_json.cc
  commands/lua_libraries.cc
  commands/lua_msgpack.cc
  commands/lua_pattern.cc
  commands/lua_sandbox.cc
  commands/lua_strings.cc
  commands/lua_values.cc
  commands/ordered.cc
  commands/parcels.cc
  commands/pop_commands.cc
  commands/range_commands.cc
  commands/receipts.cc
  commands/script_commands.cc
  commands/set_algebra.cc
  commands/set_commands.cc
  commands/sorted_set_commands.cc
  commands/string_commands.cc
  commands/tag_beside.cc
  commands/watch_commands.cc
  resp/resp.cc
  resp/resp_parser.cc
)
set_target_properties(dovetail_redis_commands PROPERTIES
                      UNITY_BUILD_BATCH_SIZE 15)  # two equal halves
# It compiles Boost.JSON, which other changes should not have to wait for.
set_source_files_properties(commands/lua_json.cc PROPERTIES
                            SKIP_UNITY_BUILD_INCLUSION ON)
target_link_libraries(dovetail_redis_commands
  PUBLIC dovetail_replica_common
  PRIVATE OpenSSL::Crypto ${LUA_BITOP_LIBRARY} PkgConfig::LUA ${MPACK_LIBRARY}
          absl::str_format dovetail_flags)

# Where its clients come in.
add_library(dovetail_redis STATIC
  client_commands.cc
  cluster_cache.cc
  cluster_commands.cc
  command_list.cc
  connection_writes.cc
  door.cc
  glob.cc
  identities.cc
  info_command.cc
  key_counter.cc
  logins.cc
  loop_share.cc
  own_commands.cc
  peer_queries.cc
  pipeline.cc
  preflight.cc
  session.cc
  split.cc
  multistep/blocking_commands.cc
  multistep/channel_commands.cc
  multistep/multi_step_command.cc
  multistep/hll_commands.cc
  multistep/move_commands.cc
  multistep/parcel_sweep.cc
  multistep/scan_commands.cc
  multistep/set_commands.cc
  multistep/sorted_set_commands.cc
  multistep/store_result.cc
  multistep/wait_commands.cc
  state/channels.cc
  state/cursors.cc
  state/passwords.cc
  state/scripts.cc
  state/slot_map.cc
  state/waiters.cc
  state/warnings.cc
)
batch_by_folder(dovetail_redis)
target_link_libraries(dovetail_redis
  PUBLIC dovetail_redis_commands dovetail_net
  PRIVATE absl::random_random dovetail_flags)
