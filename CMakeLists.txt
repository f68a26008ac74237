cmake_minimum_required(VERSION 4.4)
project(dovetail VERSION 0.5.0 LANGUAGES C CXX)  # C for the probes of packaged configs

set(oldest_GNU 16)
set(oldest_Clang 22)
if(CMAKE_CXX_COMPILER_VERSION VERSION_LESS "${oldest_${CMAKE_CXX_COMPILER_ID}}")
  message(FATAL_ERROR
    "Dovetail needs GCC ${oldest_GNU} or Clang ${oldest_Clang}, but "
    "${CMAKE_CXX_COMPILER} is version ${CMAKE_CXX_COMPILER_VERSION}. "
    "Set CXX to a newer compiler, and configure with --fresh.")
endif()

set(CMAKE_C_STANDARD 23)
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)  # there are none, and scans prevent unity builds
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)

option(DOVETAIL_WERROR "Warnings are errors" OFF)
set(DOVETAIL_SANITIZE "" CACHE STRING "Sanitizers, as in -fsanitize=")
option(DOVETAIL_HOOKS "Compile in the hooks of the simulator: for tests" OFF)
option(DOVETAIL_FUZZ "Build the libFuzzer targets (clang)" OFF)
option(DOVETAIL_CLIENT_ONLY
  "Only the client library, which needs fewer packages than a node" OFF)
option(DOVETAIL_LIBRARIES_ONLY
  "Only the client, edge, C and Python libraries, without a node's packages" OFF)
option(DOVETAIL_UNTESTED_ROCKSDB "Accept any version of RocksDB" OFF)

include(GNUInstallDirs)
include(src/batches.cmake)
include(src/edge/core/sources.cmake)

find_program(CCACHE_PROGRAM ccache)
if(CCACHE_PROGRAM)
  # Without these settings it does not cache the users of precompiled headers,
  # and preprocesses each file once more than the compiler does.
  set(CMAKE_CXX_COMPILER_LAUNCHER
      env CCACHE_SLOPPINESS=pch_defines,time_macros CCACHE_DEPEND=1 ${CCACHE_PROGRAM})
endif()

# Every target of ours is compiled with these; libraries from Debian are not.
add_library(dovetail_flags INTERFACE)
target_compile_options(dovetail_flags INTERFACE
  -Wall -Wextra -Wconversion -Wshadow -Wnon-virtual-dtor
  -Werror=switch  # tables are switches, in which a missing row must not compile
  $<$<BOOL:${DOVETAIL_WERROR}>:-Werror>)
# All nodes must compute the same answers. On arm64, char would be unsigned, and
# a product would not be rounded before it is added.
target_compile_options(dovetail_flags INTERFACE -fsigned-char -ffp-contract=off)
target_include_directories(dovetail_flags INTERFACE
  ${PROJECT_SOURCE_DIR} ${PROJECT_BINARY_DIR})
if(DOVETAIL_HOOKS)
  target_compile_definitions(dovetail_flags INTERFACE DOVETAIL_SIMULATION)
endif()
if(DOVETAIL_SANITIZE)
  target_compile_options(dovetail_flags INTERFACE
    -fsanitize=${DOVETAIL_SANITIZE} -fno-omit-frame-pointer -g1
    -fno-sanitize-recover=all)  # or UBSan prints a line, and the test passes
  # An index past the end but within the capacity is nothing to ASan.
  target_compile_definitions(dovetail_flags INTERFACE _GLIBCXX_ASSERTIONS)
  if(DOVETAIL_SANITIZE MATCHES thread)
    target_compile_definitions(dovetail_flags INTERFACE DOVETAIL_TSAN)
  elseif(DOVETAIL_SANITIZE MATCHES address)
    target_compile_definitions(dovetail_flags INTERFACE DOVETAIL_ASAN)
  endif()
  target_link_options(dovetail_flags INTERFACE -fsanitize=${DOVETAIL_SANITIZE})
endif()
# GCC mistakes the storage of absl::InlinedVector, StatusOr and std::variant
# for uninitialised, at -O2 and under sanitizers; ASan and UBSan look for real.
target_compile_options(dovetail_flags INTERFACE
  $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>)

# GCC's -Wconversion does not include it.
target_compile_options(dovetail_flags INTERFACE
  $<$<CXX_COMPILER_ID:Clang>:-Wno-sign-conversion>)

if(CMAKE_UNITY_BUILD)
  # A class in a file may have a member whose type only that file knows. GCC
  # takes the files of a batch for headers, where that would be wrong.
  target_compile_options(dovetail_flags INTERFACE
    $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
endif()

# A batch of files soon uses up what GCC allows one file to grow by inlining, and
# then even empty constructors are calls. Those of memcpy and new need no stubs.
# It takes longer to compile, so it is for what each write runs through.
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU AND CMAKE_BUILD_TYPE STREQUAL Release)
  set(hot dovetail_crdt dovetail_replica_common dovetail_replica dovetail_peer_codec)
  set(is_hot "$<IN_LIST:$<TARGET_PROPERTY:NAME>,${hot}>")
  target_compile_options(dovetail_flags INTERFACE
    "$<${is_hot}:--param=inline-unit-growth=150;-fno-plt>")
  # BOLT splits functions itself (src/package/optimize_node.sh).
  if(CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64)
    add_compile_options(-fno-reorder-blocks-and-partition)
  endif()
endif()

# Hardening, of generated code too (tests/security/hardening_test.py). A program
# that takes this project into its own build has flags of its own, and fortified
# calls would pass by a sanitizer.
if(PROJECT_IS_TOP_LEVEL AND NOT DOVETAIL_SANITIZE)
  add_compile_options(-fstack-protector-strong -fstack-clash-protection
                      -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2)
  add_link_options(LINKER:-z,relro,-z,now,-z,noexecstack)
endif()

# In these builds, the time to compile matters more than the time to run.
if(PROJECT_IS_TOP_LEVEL AND CMAKE_BUILD_TYPE STREQUAL Debug AND
   CMAKE_CXX_COMPILER_ID STREQUAL Clang AND NOT DOVETAIL_SANITIZE)
  # Libraries and programs can then share their precompiled headers.
  set(DOVETAIL_ALL_PIC ON)
  add_compile_options(-fPIC -fno-semantic-interposition
                      $<$<COMPILE_LANGUAGE:CXX>:-fvisibility-inlines-hidden>)
  include(CheckLinkerFlag)
  check_linker_flag(CXX -fuse-ld=lld DOVETAIL_HAS_LLD)
  if(DOVETAIL_HAS_LLD)
    # The C compiler may be GCC, which does not find Debian's lld-22.
    add_link_options($<$<LINK_LANGUAGE:CXX>:-fuse-ld=lld>)
  endif()
endif()

find_package(Threads REQUIRED)
find_package(absl REQUIRED)
find_package(CapnProto REQUIRED)
find_package(OpenSSL REQUIRED)
# Debian's Abseil includes <ciso646>, which libstdc++ answers with a #warning.
add_compile_options($<$<COMPILE_LANGUAGE:CXX>:-Wno-cpp>)
if(CapnProto_VERSION VERSION_LESS 0.10)
  target_compile_options(CapnProto::kj INTERFACE
    $<$<COMPILE_LANGUAGE:CXX>:-include${PROJECT_SOURCE_DIR}/net/wire/kj_compat.h>)
endif()

# A program that takes this project into its own build compiles only what it
# links: the client library, or on demand a target of the nodes.
if(PROJECT_IS_TOP_LEVEL)
  set(on_demand "")
  enable_testing()
else()
  set(on_demand EXCLUDE_FROM_ALL)
  if(NOT DOVETAIL_CLIENT_ONLY AND NOT DOVETAIL_LIBRARIES_ONLY)
    include(src/node_packages.cmake)
  endif()
endif()
if(NOT DOVETAIL_CLIENT_ONLY)
  find_package(RocksDB REQUIRED)
  include(replica/store/rocksdb_versions.cmake)
  check_rocksdb_version()
endif()
if(NOT DOVETAIL_CLIENT_ONLY AND NOT DOVETAIL_LIBRARIES_ONLY)
  set(DOVETAIL_WITH_NODES ON)
  include(src/package/tuned.cmake)
  find_package(spdlog REQUIRED)
  if(CMAKE_CXX_COMPILER_ID STREQUAL Clang AND fmt_VERSION MATCHES "^10\\.")
    # Clang 20 and later reject its compile-time check of format strings.
    target_compile_definitions(spdlog::spdlog INTERFACE FMT_CONSTEVAL=)
  endif()
  find_package(benchmark REQUIRED)
endif()

# crdt <- replica <- net <- src: each links only what stands left of it.
add_subdirectory(crdt ${on_demand})
add_subdirectory(replica ${on_demand})
add_subdirectory(net ${on_demand})
add_subdirectory(src ${on_demand})

# These also go into libdovetail.so, which lets nothing override their symbols.
function(compile_for_shared_library target)
  set_property(TARGET ${target} PROPERTY POSITION_INDEPENDENT_CODE ON)
  target_compile_options(${target} PRIVATE
    -fno-semantic-interposition -fvisibility-inlines-hidden)
endfunction()
foreach(part crdt replica_common replica replica_edge replica_rocks client_schema
             client_codec transport client files edge c_objects)
  if(TARGET dovetail_${part})
    compile_for_shared_library(dovetail_${part})
  endif()
endforeach()

if(PROJECT_IS_TOP_LEVEL AND DOVETAIL_WITH_NODES)
  find_package(doctest REQUIRED)
  find_package(rapidcheck REQUIRED)
  # Its templates use std::aligned_storage, which C++23 deprecates.
  target_compile_options(rapidcheck INTERFACE -Wno-deprecated-declarations)
  include(tests/tiers.cmake)
  add_subdirectory(tests)
  add_subdirectory(fuzz)
  include(tests/house.cmake)
  add_to_quick_tier(${PROJECT_SOURCE_DIR})
  if(CMAKE_CXX_COMPILER_ID STREQUAL Clang AND CMAKE_UNITY_BUILD AND
     NOT DOVETAIL_SANITIZE)
    include(src/precompiled.cmake)
  endif()
endif()
