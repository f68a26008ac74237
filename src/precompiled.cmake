# With Clang, the headers that most files of a layer need are parsed once, not in
# each batch. Builds without batches do not use this, so they find missing
# includes.
set(CMAKE_PCH_PROLOGUE "")  # the default would hide the warnings of our headers
set(precompiled_base
  <algorithm> <atomic> <chrono> <cmath> <deque> <filesystem> <fstream> <functional>
  <future> <map> <memory> <optional> <random> <set> <sstream> <string> <variant>
  <vector> <absl/container/btree_map.h> <absl/container/flat_hash_map.h>
  <absl/functional/any_invocable.h> <absl/status/statusor.h>
  <absl/strings/str_format.h> <absl/strings/str_join.h> <absl/strings/str_split.h>
  <absl/time/time.h>)
set(precompiled_replica ${precompiled_base} <replica/shard/shard_core.h>)
set(precompiled_net ${precompiled_base} <net/wire/client_codec.h>
  <net/io/channel.h> <net/io/event_loop.h> <capnp/rpc-twoparty.h>)

# A precompiled header must have the flags of its users, so there is one for each
# layer and kind of flags.
file(CONFIGURE OUTPUT precompiled.cc CONTENT "")
function(add_precompiled_header name layer kind)
  add_library(${name} STATIC EXCLUDE_FROM_ALL ${PROJECT_BINARY_DIR}/precompiled.cc)
  target_precompile_headers(${name} PRIVATE ${precompiled_${layer}})
  target_link_libraries(${name} PRIVATE dovetail_flags absl::statusor)
  target_compile_options(${name} PRIVATE
    "SHELL:-Xclang -fno-pch-timestamp")  # for ccache
  if(layer STREQUAL "net")
    target_link_libraries(${name} PRIVATE dovetail_client_schema)
    target_include_directories(${name} SYSTEM PRIVATE ${Boost_INCLUDE_DIRS})
    target_compile_definitions(${name} PRIVATE BOOST_ASIO_NO_DEPRECATED)
  endif()
  if(kind STREQUAL "shared")
    compile_for_shared_library(${name})
  elseif(kind STREQUAL "unoptimized")
    target_link_libraries(${name} PRIVATE dovetail_test_flags)
  endif()
endfunction()

function(use_precompiled_header target)
  get_target_property(libraries ${target} LINK_LIBRARIES)
  get_target_property(shared ${target} POSITION_INDEPENDENT_CODE)
  if(libraries MATCHES dovetail_test_flags)
    set(kind unoptimized)
  elseif(shared AND NOT DOVETAIL_ALL_PIC)
    set(kind shared)
  else()
    set(kind product)
  endif()
  set(names ";${target};${libraries};")
  if(target MATCHES "program_")  # they test that our headers are complete
    set(layer base)
  elseif(names MATCHES "dovetail_(simulator|test_cluster|replica_rocks);" AND
         NOT target MATCHES "^dovetail(d|_backup|_edge)$")
    set(layer replica)
  elseif(names MATCHES "dovetail_(transport|net|http|server|cli);")
    set(layer net)
  elseif(names MATCHES "dovetail_replica(_edge)?;")
    set(layer replica)
  else()
    set(layer base)
  endif()
  set(header precompiled_${layer}_${kind})
  if(NOT TARGET ${header})
    add_precompiled_header(${header} ${layer} ${kind})
  endif()
  target_precompile_headers(${target} REUSE_FROM ${header})
endfunction()

# For the programs and static libraries of `folder` and below.
function(use_precompiled_headers folder)
  get_directory_property(targets DIRECTORY ${folder} BUILDSYSTEM_TARGETS)
  foreach(target IN LISTS targets)
    get_target_property(type ${target} TYPE)
    get_target_property(libraries ${target} LINK_LIBRARIES)
    if(type MATCHES "EXECUTABLE|STATIC" AND
       libraries MATCHES "dovetail_(test_)?flags")
      use_precompiled_header(${target})
    endif()
  endforeach()
  get_directory_property(folders DIRECTORY ${folder} SUBDIRECTORIES)
  foreach(below IN LISTS folders)
    use_precompiled_headers(${below})
  endforeach()
endfunction()
use_precompiled_headers(${PROJECT_SOURCE_DIR})
