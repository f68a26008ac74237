# The edge and the client as a WebAssembly module. src/js/build.py configures it
# with toolchain.cmake, and passes the folders of three source packages.
cmake_minimum_required(VERSION 4.4)
project(dovetail_wasm LANGUAGES C CXX)
set(CMAKE_C_STANDARD 23)
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
get_filename_component(root ../../.. ABSOLUTE)

find_program(CCACHE_PROGRAM ccache)
if(CCACHE_PROGRAM)
  # Without this setting it does not cache the users of precompiled headers.
  set(CMAKE_CXX_COMPILER_LAUNCHER
      env CCACHE_SLOPPINESS=pch_defines,time_macros CCACHE_DEPEND=1 ${CCACHE_PROGRAM})
endif()

# Of the host's headers, it may see this one alone.
find_file(XXHASH_HEADER xxhash.h PATHS /usr/include REQUIRED)
configure_file(${XXHASH_HEADER} xxhash.h COPYONLY)
file(TOUCH ${PROJECT_BINARY_DIR}/config.h)  # libmd's

add_compile_options(-Oz -flto -ffile-prefix-map=${root}/= -ffile-prefix-map=${ABSEIL}/=
  -ffile-prefix-map=${CAPNPROTO}/=
  "$<$<COMPILE_LANGUAGE:CXX>:-fno-exceptions;-fno-rtti>"
  "$<$<COMPILE_LANGUAGE:CXX>:-include;${PROJECT_SOURCE_DIR}/shim/single_thread.h>")
add_compile_definitions(CAPNP_LITE=1 _WASI_EMULATED_SIGNAL)
include_directories(${root} ${root}/src/c/include ${root}/src/edge/c shim)
include_directories(SYSTEM ${PROJECT_BINARY_DIR} ${ABSEIL} ${CAPNPROTO}/src
                    ${LIBMD}/include)

add_executable(dovetail)
set_target_properties(dovetail PROPERTIES SUFFIX .wasm)
# A stack that comes first traps when it overflows.
target_link_options(dovetail PRIVATE -Oz -flto -mexec-model=reactor
  LINKER:--export=dovetail_input,--export=dovetail_turn
  LINKER:--wrap=_ZNSt3__220__d2fixed_buffered_nEPcS0_dj  # shim/library_gaps.cc
  LINKER:-z,stack-size=1048576,--stack-first,--max-memory=2147483648)

# Parsing these would take most of the time of a small file.
set(standard_headers <algorithm> <chrono> <cmath> <deque> <functional> <map> <memory>
  <optional> <ostream> <set> <sstream> <string> <unordered_map> <variant> <vector>)
add_compile_options("SHELL:-Xclang -fno-pch-timestamp")  # for ccache

# batch(NAME FOLDER PATTERNS...): files that are compiled as one. The linker
# drops what the module does not use.
function(batch name folder)
  list(TRANSFORM ARGN PREPEND ${folder}/)
  list(TRANSFORM ARGN REPLACE "\\.cc$" "")
  list(TRANSFORM ARGN APPEND .cc)
  file(GLOB sources CONFIGURE_DEPENDS ${ARGN})
  add_library(${name} OBJECT ${sources})
  set_target_properties(${name} PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0)
  target_compile_options(${name} PRIVATE -Werror=shorten-64-to-32)
  if(name STREQUAL "crdt")
    target_precompile_headers(${name} PRIVATE ${standard_headers}
      <absl/container/flat_hash_map.h> <absl/status/statusor.h>
      <absl/strings/str_cat.h> <absl/strings/str_format.h>)
  else()
    target_precompile_headers(${name} REUSE_FROM crdt)
  endif()
  add_dependencies(${name} schemas)
  target_link_libraries(dovetail PRIVATE ${name})
endfunction()

set(schemas net/wire/operation.capnp net/wire/admin.capnp net/wire/dovetail.capnp)
list(TRANSFORM schemas APPEND .c++ OUTPUT_VARIABLE generated)
list(TRANSFORM schemas PREPEND ${root}/)
add_custom_command(OUTPUT ${generated} DEPENDS ${schemas}
  COMMAND capnp compile -oc++ --src-prefix=${root} ${schemas})
add_custom_target(schemas DEPENDS ${generated})

batch(crdt ${root}/crdt *)
batch(crdt_json ${root}/crdt/json *)
batch(crdt_types ${root}/crdt/types *)
include(${root}/src/edge/core/sources.cmake)
batch(replica ${root}/replica ${edge_core_requests})
batch(replica_edge ${root}/replica/edge *)
batch(replica_rows ${root}/replica ${edge_core_rows})
batch(replica_pieces ${root}/replica ${edge_core_pieces})
batch(net ${root}/net ${edge_core_codecs} ${edge_core_names})
batch(client ${root}/src/client ${edge_core_client})
list(TRANSFORM edge_core_calls PREPEND c/)
batch(edge ${root}/src edge/core/* edge/c/conversions ${edge_core_calls})
batch(module ${PROJECT_SOURCE_DIR} *.cc)
batch(shim ${PROJECT_SOURCE_DIR} shim/library_gaps.cc)

set(abseil base/internal/raw_logging base/internal/throw_delegate
  container/internal/raw_hash_set hash/internal/hash hash/internal/city
  numeric/int128 status/status status/statusor strings/ascii strings/charconv
  strings/cord strings/escaping strings/match strings/numbers strings/str_cat
  strings/str_split strings/string_view strings/internal/charconv_bigint
  strings/internal/charconv_parse strings/internal/cord_internal
  strings/internal/cord_rep_btree strings/internal/cord_rep_btree_navigator
  strings/internal/cord_rep_btree_reader strings/internal/cord_rep_consume
  strings/internal/cord_rep_crc
  strings/internal/escaping strings/internal/memutil
  status/status_payload_printer strings/str_replace
  strings/internal/str_format/arg strings/internal/str_format/bind
  strings/internal/str_format/extension strings/internal/str_format/parser
  strings/internal/str_format/float_conversion
  time/duration time/time types/bad_optional_access)
if(EXISTS ${ABSEIL}/absl/strings/internal/cord_rep_ring.cc)  # Debian 12
  list(APPEND abseil strings/internal/cord_rep_ring)
else()
  list(APPEND abseil crc/internal/crc_cord_state status/internal/status_internal
       strings/internal/stringify_sink)
endif()
list(TRANSFORM abseil REPLACE ".+" "${ABSEIL}/absl/\\0.cc")
set(capnproto capnp/any capnp/arena capnp/blob capnp/layout capnp/message
  capnp/serialize kj/array kj/common kj/memory kj/string kj/table kj/hash)
list(TRANSFORM capnproto REPLACE ".+" "${CAPNPROTO}/src/\\0.c++")
add_library(third_party OBJECT ${abseil} ${capnproto} ${LIBMD}/src/sha2.c)
target_compile_options(third_party PRIVATE -w)
target_compile_definitions(third_party PRIVATE NDEBUG SHA256_ONLY)
list(TRANSFORM standard_headers REPLACE "<(.+)>"
     "$<$<COMPILE_LANGUAGE:CXX>:<\\1$<ANGLE-R>>")  # sha2.c is C
target_precompile_headers(third_party PRIVATE ${standard_headers})
target_link_libraries(dovetail PRIVATE third_party)

add_custom_command(OUTPUT small.wasm DEPENDS dovetail
  COMMAND wasm-opt -Oz --strip-debug --strip-producers $<TARGET_FILE:dovetail>
          -o small.wasm)
add_custom_target(small ALL DEPENDS small.wasm)
