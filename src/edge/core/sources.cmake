# The files that EdgeCore needs from folders that also hold other code. They use
# no sockets, threads or RocksDB. The native libraries and the WebAssembly module
# (src/js/wasm) both take them from here, together with all of crdt/,
# replica/edge/ and src/edge/core/.

# In replica/: what clients share with nodes.
set(edge_core_requests
  bucket_properties.cc features.cc hash.cc maybe.cc request.cc retry_after.cc
  access/rights.cc access/user_rules.cc causality/fold.cc causality/seal.cc
  causality/session_token.cc follow/follower.cc follow/name_watch.cc
  origin/origin.cc origin/undelete_marks.cc ownership/copies.cc
  ownership/regional_gap.cc protocol/follow_message.cc protocol/offline_info.cc
  protocol/subscription.cc query/index_definition.cc query/live_result.cc
  query/matcher.cc query/query_run.cc query/result_set.cc schema/schemas.cc)

# In replica/: objects as rows.
set(edge_core_rows
  partition/default_ttl.cc partition/documents.cc partition/entry_rows.cc
  partition/leaf_parts.cc partition/object_codec.cc partition/object_rows.cc
  partition/object_rows_walk.cc partition/order_tree.cc partition/persisted.cc
  partition/secondary_indexes.cc partition/stored_order.cc
  store/digest.cc store/field_index.cc store/key_ranges.cc store/keys.cc
  store/list_scan.cc store/removals.cc store/row_store.cc
  store/subscribed_index.cc)
# The module compiles these as a unity batch of their own.
set(edge_core_pieces partition/key_watches.cc partition/pieces.cc)

# In net/.
set(edge_core_codecs
  client_types.cc new_position.cc
  wire/bucket_codec.cc wire/client_codec.cc wire/client_codec_decode.cc
  wire/client_codec_inspect.cc wire/frame.cc wire/index_codec.cc
  wire/json_codec.cc wire/name_codec.cc wire/offline_codec.cc
  wire/option_codec.cc wire/schema_codec.cc wire/stranger.cc)
set(edge_core_names identity_name.cc io/endpoint.cc tls/session_owner.cc)

# In src/client/.
set(edge_core_client
  json_draft.cc changes/change_reader.cc changes/live_refresher.cc
  changes/watch_runner.cc connection/login.cc connection/session.cc
  dispatch/delayed_retries.cc dispatch/dispatcher.cc dispatch/in_flight.cc
  dispatch/make_lookup.cc dispatch/own_writes.cc dispatch/packing.cc
  dispatch/write_order.cc
  operations/answers.cc operations/list_insert.cc operations/queries.cc
  operations/whole_read.cc sessions/saved_session.cc sessions/sealed_view.cc)

# In src/c/: the forms of calls, which the module shares with the C library.
set(edge_core_calls
  edge_reports.cc json_operations.cc operations.cc options.cc outcome.cc)
