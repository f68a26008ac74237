# The presets' toolchain file. It prefers Clang 19, which builds this project in
# much less time than GCC. To use another compiler, set CXX for a new build folder.
if(NOT CMAKE_CXX_COMPILER AND NOT DEFINED ENV{CXX})
  find_program(DOVETAIL_CLANG clang++-19)
  if(DOVETAIL_CLANG)
    set(CMAKE_CXX_COMPILER ${DOVETAIL_CLANG})
  endif()
endif()
