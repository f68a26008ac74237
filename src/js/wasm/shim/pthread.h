// WASI has no such header. Abseil and KJ need these names to compile.
#ifndef DOVETAIL_SRC_JS_WASM_SHIM_PTHREAD_H_
#define DOVETAIL_SRC_JS_WASM_SHIM_PTHREAD_H_
#ifdef __wasm__

#include <sys/types.h>  // has the types

inline int pthread_atfork(void (*)(), void (*)(), void (*)()) { return 0; }

#endif  // __wasm__
#endif  // DOVETAIL_SRC_JS_WASM_SHIM_PTHREAD_H_
