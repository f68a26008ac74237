# What `./dev build release --tuned` sets. Without it nothing here has an effect.

set(DOVETAIL_ROCKSDB_LIBRARY "" CACHE FILEPATH
  "Another build of the installed RocksDB's librocksdb.a")
if(DOVETAIL_ROCKSDB_LIBRARY)
  get_target_property(configurations RocksDB::rocksdb IMPORTED_CONFIGURATIONS)
  foreach(configuration ${configurations})
    set_target_properties(RocksDB::rocksdb PROPERTIES
      IMPORTED_LOCATION_${configuration} ${DOVETAIL_ROCKSDB_LIBRARY})
  endforeach()
endif()

# A node that counts where it runs, and then one that is compiled by the counts.
set(DOVETAIL_PROFILE "" CACHE STRING "For GCC: generate, use, or empty")
if(DOVETAIL_PROFILE)
  # Threads lose some counts. What never ran is optimised as usual, not for size.
  set(flags -flto=auto -fprofile-${DOVETAIL_PROFILE} -fprofile-update=single
            -fprofile-correction -fprofile-partial-training -Wno-missing-profile)
  if(CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64)
    # With counts GCC 12 copies strings by `rep movs`, which is slower.
    list(APPEND flags -mstringop-strategy=libcall)
    # BOLT splits functions itself, and rejects those that GCC has split.
    list(APPEND flags -fno-reorder-blocks-and-partition)
  endif()
  add_compile_options(${flags})
  add_link_options(${flags})
endif()
