// Converts Python objects to the arguments of dovetail.h. A struct is a tuple
// of its members, and a null pointer is None. Only immutable objects are
// borrowed, so the results stay valid without the GIL.
#ifndef DOVETAIL_SRC_PYTHON_ARGUMENTS_H_
#define DOVETAIL_SRC_PYTHON_ARGUMENTS_H_

#include <Python.h>

#include <concepts>
#include <cstddef>
#include <memory>
#include <memory_resource>
#include <type_traits>
#include <utility>
#include <vector>

#include "dovetail.h"

namespace dovetail::python {

// Handles are capsules of these names.
template <class T>
inline constexpr const char* kCapsuleName = nullptr;
template <>
inline constexpr const char* kCapsuleName<dovetail_db> = "dovetail.db";
template <>
inline constexpr const char* kCapsuleName<dovetail_watch> = "dovetail.watch";
template <>
inline constexpr const char* kCapsuleName<dovetail_call> = "dovetail.call";
template <>
inline constexpr const char* kCapsuleName<dovetail_queue> = "dovetail.queue";

// A pointer and a count, from one tuple.
template <class T>
struct Array {
  const T* data = nullptr;
  size_t size = 0;
};

// Owns what the results point to. False means that a Python exception is set.
class Arguments {
 public:
  Arguments() = default;
  ~Arguments();
  Arguments(const Arguments&) = delete;
  Arguments& operator=(const Arguments&) = delete;

  template <class... Members>
  bool Unpack(PyObject* tuple, Members&... members) {
    if (!PyTuple_Check(tuple) || PyTuple_Size(tuple) != sizeof...(members))
      return Expected("a tuple of another length", tuple);
    [[maybe_unused]] Py_ssize_t index = 0;
    return (Convert(PyTuple_GetItem(tuple, index++), members) && ...);
  }

 private:
  static bool Expected(const char* what, PyObject* found);

  bool Convert(PyObject* from, PyObject*& to);
  bool Convert(PyObject* from, bool& to);
  bool Convert(PyObject* from, const char*& to);
  bool Convert(PyObject* from, dovetail_bytes& to);
  bool Convert(PyObject* from, dovetail_name& to);
  bool Convert(PyObject* from, dovetail_place& to);
  bool Convert(PyObject* from, dovetail_page& to);
  bool Convert(PyObject* from, dovetail_mutation& to);
  bool Convert(PyObject* from, dovetail_json& to);
  bool Convert(PyObject* from, dovetail_json_origins& to);
  bool Convert(PyObject* from, dovetail_key_range& to);
  bool Convert(PyObject* from, dovetail_predicate& to);
  bool Convert(PyObject* from, dovetail_query& to);
  bool Convert(PyObject* from, dovetail_query_options& to);
  bool Convert(PyObject* from, dovetail_index& to);
  bool Convert(PyObject* from, dovetail_options& to);
  bool Convert(PyObject* from, dovetail_client_options& to);
  bool Convert(PyObject* from, dovetail_edge_options& to);

  template <std::integral Integer>
  bool Convert(PyObject* from, Integer& to) {
    // Without __index__, no Python code runs while handles are borrowed.
    if (!PyLong_Check(from)) return Expected("int", from);
    const long long number = PyLong_AsLongLong(from);
    if (number == -1 && PyErr_Occurred() != nullptr) return false;
    to = static_cast<Integer>(number);
    if (std::in_range<Integer>(number)) return true;
    PyErr_Format(PyExc_OverflowError, "%lld is out of range", number);
    return false;
  }

  template <class T>
  bool Convert(PyObject* from, T*& to) {
    if constexpr (std::is_const_v<T>) {
      if (from == Py_None) return true;
      auto* const one = Allocate<std::remove_const_t<T>>(1);
      to = one;
      return Convert(from, *one);
    } else {
      to = static_cast<T*>(PyCapsule_GetPointer(from, kCapsuleName<T>));
      return to != nullptr;
    }
  }

  template <class T>
  bool Convert(PyObject* from, Array<T>& to) {
    if (!PyTuple_Check(from)) return Expected("tuple", from);
    const Py_ssize_t size = PyTuple_Size(from);
    if (size == 0) return true;
    T* const items = Allocate<T>(static_cast<size_t>(size));
    to = {items, static_cast<size_t>(size)};
    for (Py_ssize_t i = 0; i < size; ++i) {
      if (!Convert(PyTuple_GetItem(from, i), items[i])) return false;
    }
    return true;
  }

  template <class T>
  T* Allocate(size_t count) {
    T* const items =
        std::pmr::polymorphic_allocator<T>(&memory_).allocate(count);
    std::uninitialized_value_construct_n(items, count);
    return items;
  }

  std::pmr::monotonic_buffer_resource memory_;
  std::vector<PyObject*> copies_;
};

}  // namespace dovetail::python

#endif  // DOVETAIL_SRC_PYTHON_ARGUMENTS_H_
