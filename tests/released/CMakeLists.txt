# What any release stored opens, and programs for the previous release work. Each
# release has a folder that is never changed; docs/formats.md, "Compatibility".

# As users build them: by the headers alone, and with their own warnings.
function(released_program source library)
  get_filename_component(release ${source} DIRECTORY)
  get_filename_component(name ${source} NAME_WE)
  add_executable(${name}_${release} ${source})
  target_link_libraries(${name}_${release} PRIVATE ${library} Threads::Threads)
  set_target_properties(${name}_${release} PROPERTIES UNITY_BUILD OFF)
  target_compile_options(${name}_${release} PRIVATE -O0)
  add_dependencies(process_programs ${name}_${release})
endfunction()
released_program(f51e1539/program.cc dovetail::edge)
released_program(f51e1539/c_program.c dovetail::c)
# With a sanitizer, its runtime must be linked into the program itself.
if(DOVETAIL_SANITIZE)
  target_link_options(c_program_f51e1539 PRIVATE -fsanitize=${DOVETAIL_SANITIZE})
elseif(TARGET dovetail_python)
  set(with_python --python ${CMAKE_BINARY_DIR}/python)
endif()

# Every include path of the previous release still compiles. tests/outside
# checks the same against the installed headers.
file(STRINGS f51e1539/headers.txt includes)
list(TRANSFORM includes REPLACE "(.+)" "#include \"\\1\"\n")
list(JOIN includes "" includes)
file(CONFIGURE OUTPUT headers.cc CONTENT "${includes}")
add_library(public_headers OBJECT ${CMAKE_CURRENT_BINARY_DIR}/headers.cc)
target_link_libraries(public_headers PRIVATE dovetail::edge)

add_executable(wire_words wire_words.cc)
target_link_libraries(wire_words PRIVATE dovetail_peer_codec dovetail_test_flags)
add_dependencies(process_programs wire_words)

process_test("released: data of earlier releases answers as it did"
             data_test.py STORAGE --cmake ${CMAKE_COMMAND})
process_test("released: clusters of 0.4.0 answer as they did"
             clusters_test.py GCC STORAGE --cmake ${CMAKE_COMMAND}
             killed transfer votes founder)
process_test("released: backups, exports and unfinished upgrades of 0.4.0 work"
             clusters_test.py FULL STORAGE --cmake ${CMAKE_COMMAND}
             stopped redis repository node_backups export
             unfinished_from_0_3_0 unfinished_from_0_1_1)
process_test("released: data of earlier releases outlasts a kill at its first start"
             data_test.py FULL STORAGE --cmake ${CMAKE_COMMAND} --interrupted)
process_test("released: clusters of 0.4.0 outlast a kill at their first start"
             clusters_test.py FULL STORAGE --cmake ${CMAKE_COMMAND} --interrupted
             killed stopped transfer votes founder redis
             unfinished_from_0_3_0 unfinished_from_0_1_1)
process_test("released: the configuration and the hello are those of 0.4.0"
             encodings_test.py --cmake ${CMAKE_COMMAND})
process_test("released: programs and lines of earlier releases work"
             calls_test.py --programs $<TARGET_FILE_DIR:program_f51e1539>
             ${with_python})
process_test("released: JavaScript programs and edges of earlier releases work"
             js_test.py FULL --cmake ${CMAKE_COMMAND})
process_test("released: an upgrade finishes by itself" upgrade_test.py FULL
             --cmake ${CMAKE_COMMAND})
process_test("released: a rolling upgrade under load loses nothing"
             rolling_upgrade_test.py FULL)
process_test("released: nor does that of a cluster with votes"
             rolling_upgrade_test.py FULL --votes)
process_test("released: no command, flag, call or field is gone"
             words_test.py --wire $<TARGET_FILE:wire_words>)
