# Pure values: std and Abseil, nothing else.
add_library(dovetail_crdt STATIC
  check.cc
  codec.cc
  context.cc
  types/counter.cc
  delta.cc
  delta_size.cc
  dot.cc
  dot_codec.cc
  event_set.cc
  expiry.cc
  types/flag.cc
  hlc.cc
  types/hll.cc
  leaf.cc
  types/map.cc
  mutate.cc
  operation.cc
  page.cc
  path.cc
  types/position.cc
  query.cc
  types/score.cc
  types/order.cc
  types/register.cc
  session.cc
  types/set.cc
  siblings.cc
  types/sketch.cc
  state_view.cc
  types/string_value.cc
  text.cc
  token.cc
  type.cc
  view_text.cc
  last_word.cc
  packed_runs.cc
  shared_runs.cc
)
target_link_libraries(dovetail_crdt
  PUBLIC absl::status absl::statusor absl::strings absl::inlined_vector
         absl::function_ref absl::span absl::int128
  PRIVATE $<BUILD_INTERFACE:dovetail_flags>)
target_include_directories(dovetail_crdt PUBLIC
  $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}>)
