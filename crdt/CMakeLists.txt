# Pure values: std and Abseil, nothing else.
add_library(dovetail_crdt STATIC
  check.cc
  codec.cc
  context.cc
  delta.cc
  delta_size.cc
  dot.cc
  dot_codec.cc
  entry_window.cc
  event_set.cc
  expiry.cc
  hlc.cc
  last_word.cc
  leaf.cc
  mutate.cc
  mutators.cc
  operation.cc
  packed_runs.cc
  page.cc
  path.cc
  condition.cc
  query.cc
  session.cc
  shared_runs.cc
  siblings.cc
  state_view.cc
  text.cc
  token.cc
  type.cc
  view_text.cc
  wide_leaf.cc
  write_time.cc
  json/codec.cc
  json/collect.cc
  json/diff.cc
  json/edit.cc
  json/editor.cc
  json/element_match.cc
  json/entry.cc
  json/field.cc
  json/flatten.cc
  json/mutators.cc
  json/parser.cc
  json/patch.cc
  json/read.cc
  json/tree.cc
  json/value.cc
  json/writer.cc
  types/counter.cc
  types/flag.cc
  types/hll.cc
  types/map.cc
  types/order.cc
  types/position.cc
  types/register.cc
  types/score.cc
  types/set.cc
  types/sketch.cc
  types/string_value.cc
)
batch_by_folder(dovetail_crdt)
target_link_libraries(dovetail_crdt
  PUBLIC absl::status absl::statusor absl::strings absl::inlined_vector
         absl::function_ref absl::span absl::int128 absl::str_format
  PRIVATE $<BUILD_INTERFACE:dovetail_flags>)
target_include_directories(dovetail_crdt PUBLIC
  $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}>)
