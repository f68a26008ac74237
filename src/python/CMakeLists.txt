# The Python package. PYTHONPATH=BUILD/python imports it from the build.
find_package(Python3 3.11 QUIET COMPONENTS Interpreter Development.Module)
if(NOT Python3_FOUND)
  message(STATUS "dovetail: no Python package, which needs python3-dev >= 3.11")
  return()
endif()

set(package ${CMAKE_BINARY_DIR}/python/dovetail)
add_library(dovetail_python MODULE arguments.cc module.cc results.cc)
target_compile_definitions(dovetail_python PRIVATE Py_LIMITED_API=0x030b0000)
target_link_libraries(dovetail_python
  PRIVATE dovetail_c Python3::Module dovetail_flags)
# A wheel has its libraries in lib/. Unlike a RUNPATH, an RPATH also applies to
# their dependencies.
target_link_options(dovetail_python PRIVATE LINKER:--disable-new-dtags)
set_target_properties(dovetail_python PROPERTIES
  PREFIX "" OUTPUT_NAME _native.abi3 CXX_VISIBILITY_PRESET hidden
  LIBRARY_OUTPUT_DIRECTORY ${package} INSTALL_RPATH $ORIGIN/lib)

file(GLOB sources CONFIGURE_DEPENDS dovetail/*.py dovetail/*.pyi dovetail/py.typed)
file(MAKE_DIRECTORY ${package})
foreach(source IN LISTS sources)
  get_filename_component(name ${source} NAME)
  file(CREATE_LINK ${source} ${package}/${name} SYMBOLIC)
endforeach()

# With --component python, the prefix is a site-packages directory.
install(TARGETS dovetail_python DESTINATION dovetail
        COMPONENT python EXCLUDE_FROM_ALL)
install(FILES ${sources} DESTINATION dovetail COMPONENT python EXCLUDE_FROM_ALL)
