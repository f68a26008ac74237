// What the sources expect of a C++ library, and WASI's libc++ lacks. Every
// file of the module includes this first.
//
// Locks do nothing, because there is one thread. What would wait is declared
// but not defined, so the module fails to link if it could ever block.
#ifndef DOVETAIL_SRC_JS_WASM_SHIM_SINGLE_THREAD_H_
#define DOVETAIL_SRC_JS_WASM_SHIM_SINGLE_THREAD_H_
#ifdef __wasm__

#include <mutex>
#include <utility>

_LIBCPP_BEGIN_NAMESPACE_STD

struct mutex {
  void lock() {}
  void unlock() {}
};

struct condition_variable {
  void notify_one();
  template <class Predicate>
  void wait(unique_lock<mutex>&, Predicate) {
    Block();
  }
  void Block();
};

template <class T>
struct future {
  T get();
};

template <class T>
struct promise {
  future<T> get_future();
  void set_value(T);
};

_LIBCPP_END_NAMESPACE_STD

#endif  // __wasm__
#endif  // DOVETAIL_SRC_JS_WASM_SHIM_SINGLE_THREAD_H_
