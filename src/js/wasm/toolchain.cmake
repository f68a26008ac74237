# Debian's Clang 22 with wasi-libc.
set(CMAKE_SYSTEM_NAME Generic)
set(CMAKE_SYSTEM_PROCESSOR wasm32)
set(CMAKE_C_COMPILER clang-22)
set(CMAKE_CXX_COMPILER clang++-22)
set(CMAKE_C_COMPILER_TARGET wasm32-wasi)
set(CMAKE_CXX_COMPILER_TARGET wasm32-wasi)
set(CMAKE_TRY_COMPILE_TARGET_TYPE STATIC_LIBRARY)
# Without -nostdlibinc, Debian's Clang also searches the host's headers.
# Clang deprecates the target's name, but Debian's libraries are installed under it.
set(CMAKE_C_FLAGS_INIT
    "-nostdlibinc -isystem /usr/include/wasm32-wasi -Wno-deprecated")
set(CMAKE_CXX_FLAGS_INIT
    "-isystem /usr/include/wasm32-wasi/c++/v1 ${CMAKE_C_FLAGS_INIT}")
