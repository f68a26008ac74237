# The toolchain file of the tests: Clang compiles them in much less time than
# GCC, and has libFuzzer. It is told to use the standard library of `g++`, since
# it would not find a GCC outside /usr.
set(CMAKE_CXX_COMPILER clang++-22)
execute_process(COMMAND g++ -print-libgcc-file-name OUTPUT_VARIABLE libgcc
                OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
cmake_path(GET libgcc PARENT_PATH gcc_folder)
cmake_path(NORMAL_PATH gcc_folder)
# Not in CMAKE_CXX_FLAGS, which developers replace.
list(APPEND CMAKE_CXX_COMPILER --gcc-install-dir=${gcc_folder})
