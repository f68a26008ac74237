# add_test_executable(NAME SOURCES...)
#
# Most of the time for a file of tests goes into headers, so several are compiled
# as one. They have helpers of the same names: where all of a file stands in one
# unnamed namespace, a copy is compiled that has a named one around that. Other
# files are compiled by themselves.
function(add_test_executable name)
  add_executable(${name})
  set_target_properties(${name} PROPERTIES UNITY_BUILD_MODE GROUP)
  set(copies "")
  foreach(source IN LISTS ARGN)
    get_filename_component(source ${source} ABSOLUTE)
    get_filename_component(stem ${source} NAME_WE)
    file(READ ${source} text)
    string(REGEX MATCHALL "\nnamespace {\n" unnamed "${text}")
    list(LENGTH unnamed unnamed)
    if(NOT (CMAKE_UNITY_BUILD AND stem MATCHES "_test$" AND unnamed EQUAL 1 AND
            text MATCHES "\n}  // namespace\n}  // namespace [a-z_:]+\n$"))
      target_sources(${name} PRIVATE ${source})
      continue()
    endif()
    set(copy ${CMAKE_CURRENT_BINARY_DIR}/${name}.${stem}.cc)
    add_custom_command(OUTPUT ${copy} DEPENDS ${source} VERBATIM
      COMMAND sed -e "1i #line 1 \"${source}\""
                  -e "s|^namespace {$|namespace ${stem} { &|"
                  -e "s|^}  // namespace$|}&|" ${source} > ${copy})
    list(APPEND copies ${copy})
  endforeach()
  batch_evenly(batch 28 ${copies})
  target_sources(${name} PRIVATE ${copies})
endfunction()
