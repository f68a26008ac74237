# With Clang, the standard library and Abseil are parsed once, not in each batch.
# Builds without batches do not use this, so they find missing includes.
set(precompiled_headers
  <algorithm> <atomic> <chrono> <cmath> <deque> <filesystem> <fstream> <functional>
  <future> <map> <memory> <optional> <random> <set> <sstream> <string> <variant>
  <vector> <absl/container/btree_map.h> <absl/container/flat_hash_map.h>
  <absl/functional/any_invocable.h> <absl/status/statusor.h>
  <absl/strings/str_format.h> <absl/strings/str_join.h> <absl/strings/str_split.h>
  <absl/time/time.h>)

# A precompiled header must have the flags of its users.
file(CONFIGURE OUTPUT precompiled.cc CONTENT "")
foreach(kind product shared tests)
  add_library(precompiled_${kind} STATIC EXCLUDE_FROM_ALL
              ${PROJECT_BINARY_DIR}/precompiled.cc)
  target_precompile_headers(precompiled_${kind} PRIVATE ${precompiled_headers})
  target_link_libraries(precompiled_${kind} PRIVATE dovetail_flags absl::statusor)
  target_compile_options(precompiled_${kind} PRIVATE
    "SHELL:-Xclang -fno-pch-timestamp")  # for ccache
endforeach()
compile_for_shared_library(precompiled_shared)
target_link_libraries(precompiled_tests PRIVATE dovetail_test_flags)

# For the programs and static libraries of `folder` and below.
function(use_precompiled_headers folder)
  get_directory_property(targets DIRECTORY ${folder} BUILDSYSTEM_TARGETS)
  foreach(target IN LISTS targets)
    get_target_property(type ${target} TYPE)
    get_target_property(libraries ${target} LINK_LIBRARIES)
    get_target_property(shared ${target} POSITION_INDEPENDENT_CODE)
    if(NOT type MATCHES "EXECUTABLE|STATIC" OR target MATCHES "^precompiled_" OR
       NOT libraries MATCHES "dovetail_(test_)?flags")
      continue()
    elseif(libraries MATCHES dovetail_test_flags)
      set(kind tests)
    elseif(shared)
      set(kind shared)
    else()
      set(kind product)
    endif()
    target_precompile_headers(${target} REUSE_FROM precompiled_${kind})
  endforeach()
  get_directory_property(folders DIRECTORY ${folder} SUBDIRECTORIES)
  foreach(below IN LISTS folders)
    use_precompiled_headers(${below})
  endforeach()
endfunction()
use_precompiled_headers(${PROJECT_SOURCE_DIR})
