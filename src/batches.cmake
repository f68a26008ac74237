# Most of the time for a file goes into parsing headers and instantiating their
# templates, so files are compiled in unity batches. Names in unnamed namespaces
# must be unique within a batch.

# batch_evenly(NAME FILES_MAX SOURCES...): as few batches as the limit allows.
function(batch_evenly name files_max)
  list(LENGTH ARGN count)
  math(EXPR batches "(${count} + ${files_max} - 1) / ${files_max}")
  set(index 0)
  foreach(source IN LISTS ARGN)
    math(EXPR batch "${index} * ${batches} / ${count}")
    math(EXPR index "${index} + 1")
    set_source_files_properties(${source} PROPERTIES UNITY_GROUP ${name}${batch})
  endforeach()
endfunction()

# batch_by_folder(TARGET): for a target of more than one batch. Small folders
# share a batch, and a source that has a UNITY_GROUP keeps it.
function(batch_by_folder target)
  set_target_properties(${target} PROPERTIES UNITY_BUILD_MODE GROUP)
  get_target_property(sources ${target} SOURCES)
  list(SORT sources)
  set(folders "")
  foreach(source IN LISTS sources)
    get_source_file_property(group ${source} UNITY_GROUP)
    if(NOT group)
      get_filename_component(folder ${target}/${source} DIRECTORY)
      get_filename_component(folder ${folder} NAME)
      list(APPEND folders ${folder})
      list(APPEND in_${folder} ${source})
    endif()
  endforeach()
  list(REMOVE_DUPLICATES folders)
  set(others "")
  foreach(folder IN LISTS folders)
    list(LENGTH in_${folder} count)
    if(count LESS 7)
      list(APPEND others ${in_${folder}})
    else()
      batch_evenly(${folder} ${DOVETAIL_BATCH_FILES} ${in_${folder}})
    endif()
  endforeach()
  batch_evenly(others ${DOVETAIL_BATCH_FILES} ${others})
endfunction()

# More would make the rebuild after a change to one file slow.
set(DOVETAIL_BATCH_FILES 20)
set(CMAKE_UNITY_BUILD_BATCH_SIZE ${DOVETAIL_BATCH_FILES})
if(NOT DEFINED CMAKE_UNITY_BUILD)
  set(CMAKE_UNITY_BUILD ON)
endif()
