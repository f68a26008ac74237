# Each target is a libFuzzer binary with DOVETAIL_FUZZ (clang), and always a
# test of the full tier that replays its corpus.
#
# dovetail_fuzz(NAME LIBRARIES...): from NAME.cc and corpus/NAME/.
function(dovetail_fuzz name)
  add_executable(fuzz_${name} ${name}.cc)
  target_link_libraries(fuzz_${name} PRIVATE ${ARGN} dovetail_flags)
  if(DOVETAIL_FUZZ)
    target_link_options(fuzz_${name} PRIVATE -fsanitize=fuzzer)
    set(replay -runs=0)
  else()
    target_link_libraries(fuzz_${name} PRIVATE dovetail_fuzz_replay
                                               dovetail_test_flags)
    set(replay)
  endif()
  add_test(NAME fuzz_${name}_corpus
    COMMAND fuzz_${name} ${replay} ${CMAKE_CURRENT_SOURCE_DIR}/corpus/${name})
  full_tier(fuzz_${name} fuzz_${name}_corpus)
endfunction()

add_library(dovetail_fuzz_replay OBJECT replay_main.cc)
target_link_libraries(dovetail_fuzz_replay PRIVATE dovetail_test_flags)
full_tier(dovetail_fuzz_replay)

if(DOVETAIL_FUZZ)
  # Coverage guides by what is fuzzed, not by what checks it.
  foreach(library IN ITEMS crdt replica_common replica client_codec peer_codec
                           transport net server backup cli forms replica_edge
                           redis_commands redis web http http_api)
    target_compile_options(dovetail_${library} PRIVATE -fsanitize=fuzzer-no-link)
  endforeach()
endif()

dovetail_fuzz(decode_delta dovetail_crdt_model)
dovetail_fuzz(decode_token dovetail_crdt_model)
dovetail_fuzz(decode_context dovetail_crdt_model)
dovetail_fuzz(join_three dovetail_crdt_model)
dovetail_fuzz(json_document dovetail_json_model)
dovetail_fuzz(json_schema dovetail_json_model dovetail_replica)
dovetail_fuzz(decode_session dovetail_replica)
dovetail_fuzz(decode_gossip dovetail_replica)
dovetail_fuzz(decode_frame dovetail_net)
dovetail_fuzz(decode_peer_frame dovetail_net)
dovetail_fuzz(expand_batch dovetail_net)
dovetail_fuzz(decode_reply dovetail_transport)
dovetail_fuzz(decode_stored dovetail_replica_edge)
dovetail_fuzz(cluster_config dovetail_replica)
dovetail_fuzz(client_call dovetail_net dovetail_test_cluster)
dovetail_fuzz(follow_call dovetail_net dovetail_replica_edge dovetail_test_cluster)
dovetail_fuzz(web_login dovetail_web ${CJOSE_LIBRARY})
dovetail_fuzz(http_request dovetail_http_api)
dovetail_fuzz(parse_file dovetail_server dovetail_cli dovetail_backup)
dovetail_fuzz(import_records dovetail_cli)
dovetail_fuzz(redis_client dovetail_redis dovetail_test_cluster)
dovetail_fuzz(command_message dovetail_redis_commands dovetail_test_cluster)
dovetail_fuzz(lying_peer dovetail_peer_codec dovetail_test_cluster)
target_sources(fuzz_lying_peer PRIVATE lie.cc)
# Each of its two files knows another class of the name Cluster.
set_target_properties(fuzz_lying_peer PROPERTIES UNITY_BUILD OFF)

# Writes the seeds of corpus/; run by hand when a format changes.
add_executable(fuzz_make_seeds make_seeds.cc node_seeds.cc)
target_link_libraries(fuzz_make_seeds PRIVATE dovetail_crdt_model
  dovetail_client_codec dovetail_peer_codec dovetail_test_cluster
  dovetail_test_flags)
full_tier(fuzz_make_seeds)
