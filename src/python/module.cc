// dovetail._native: the functions of dovetail.h, on the stable ABI of Python.
#include <Python.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <new>
#include <string>
#include <tuple>
#include <type_traits>

#include "crdt/operation.h"
#include "crdt/type.h"
#include "dovetail.h"
#include "src/python/arguments.h"
#include "src/python/results.h"

namespace dovetail::python {
namespace {

// Between checks for Ctrl-C.
constexpr int64_t kSignalCheckMs = 50;

template <class Result, class... Parameters>
PyObject* Invoke(Result (*function)(Parameters...), PyObject* given) try {
  Arguments arguments;
  std::tuple<Parameters...> converted;
  const auto unpack = [&](auto&... each) {
    return arguments.Unpack(given, each...);
  };
  if (!std::apply(unpack, converted)) return nullptr;
  if constexpr (std::is_void_v<Result>) {
    std::apply(function, converted);
    return Py_NewRef(Py_None);  // Py_RETURN_NONE of 3.12 breaks 3.11
  } else if constexpr (std::is_same_v<Result, PyObject*>) {
    return std::apply(function, converted);
  } else {
    return ToPython(std::apply(function, converted));
  }
} catch (const std::bad_alloc&) {
  return PyErr_NoMemory();
}

template <auto kFunction>
constexpr PyMethodDef Method(const char* name) {
  return {name,
          [](PyObject*, PyObject* given) { return Invoke(kFunction, given); },
          METH_VARARGS, nullptr};
}

// Renames the capsule, so that no other thread or signal handler can use it.
dovetail_call* Claim(PyObject* capsule) {
  if (PyCapsule_IsValid(capsule, kCapsuleName<dovetail_call>) == 0) {
    PyErr_SetString(PyExc_RuntimeError,
                    "another thread or task is using this call");
    return nullptr;
  }
  void* const call = PyCapsule_GetPointer(capsule, kCapsuleName<dovetail_call>);
  PyCapsule_SetName(capsule, "dovetail.claimed_call");
  return static_cast<dovetail_call*>(call);
}

// After a timeout (None) or a signal's exception, it can be called again.
PyObject* Finish(PyObject* capsule, bool binary, int64_t timeout_ms) {
  dovetail_call* const call = Claim(capsule);
  if (call == nullptr) return nullptr;
  for (bool done = dovetail_wait(call, 0); !done;) {
    const bool interrupted = PyErr_CheckSignals() != 0;
    if (interrupted || timeout_ms <= 0) {
      PyCapsule_SetName(capsule, kCapsuleName<dovetail_call>);
      return interrupted ? nullptr : Py_NewRef(Py_None);
    }
    const int64_t slice = std::min(timeout_ms, kSignalCheckMs);
    WithoutGil(
        [&] { done = dovetail_wait(call, static_cast<uint32_t>(slice)); });
    timeout_ms -= slice;
  }
  return ToPython(dovetail_finish(call),
                  binary ? Values::kBytes : Values::kText);
}

PyObject* FinishWithoutTimeout(PyObject* capsule, bool binary) {
  return Finish(capsule, binary, INT64_MAX);
}

// A traceback can keep the capsule alive for long.
void Abandon(PyObject* capsule) {
  if (PyCapsule_IsValid(capsule, kCapsuleName<dovetail_call>) == 0) return;
  dovetail_call* const call = Claim(capsule);
  WithoutGil([call] { dovetail_abandon(call); });
}

dovetail_call* Write(dovetail_db* db, Array<dovetail_mutation> mutations,
                     const dovetail_options* options) {
  return dovetail_write(db, mutations.data, mutations.size, options);
}

// It parses the JSON before it returns.
dovetail_call* SaveDocument(dovetail_db* db, const dovetail_place* map,
                            dovetail_bytes original, dovetail_bytes edited,
                            const dovetail_options* options) {
  dovetail_call* call = nullptr;
  WithoutGil([&] {
    call = dovetail_document_save(db, map, original, edited, options);
  });
  return call;
}

// It compares the documents before it returns.
dovetail_call* SaveJson(dovetail_db* db, dovetail_bytes draft,
                        const dovetail_json* edited,
                        const dovetail_options* options) {
  dovetail_call* call = nullptr;
  WithoutGil([&] { call = dovetail_json_save(db, draft, edited, options); });
  return call;
}

void Close(dovetail_db* db) {
  WithoutGil([db] { dovetail_close(db); });
}

void CloseWatch(dovetail_watch* watch) {
  WithoutGil([watch] { dovetail_watch_close(watch); });
}

PyObject* QueueFd(dovetail_queue* queue) {
  return PyLong_FromLong(dovetail_queue_fd(queue));
}

// Native 64-bit integers.
PyObject* TakeTags(dovetail_queue* queue) {
  std::array<uint64_t, 1024> tags;
  const size_t count = dovetail_queue_take(queue, tags.data(), tags.size());
  return PyBytes_FromStringAndSize(
      reinterpret_cast<const char*>(tags.data()),
      static_cast<Py_ssize_t>(count * sizeof(uint64_t)));
}

PyObject* Version() { return PyUnicode_FromString(dovetail_version()); }

PyMethodDef methods[] = {
    Method<dovetail_connect>("connect"),
    Method<dovetail_open>("open"),
    Method<dovetail_session>("session"),
    Method<dovetail_session_save>("session_save"),
    Method<dovetail_exactly_once>("exactly_once"),
    Method<dovetail_resolve>("resolve"),
    Method<dovetail_read>("read"),
    Method<dovetail_contains>("contains"),
    Method<dovetail_document_read>("document_read"),
    Method<dovetail_list_insert>("list_insert"),
    Method<dovetail_json_read>("json_read"),
    Method<dovetail_json_prepare>("json_prepare"),
    Method<dovetail_json_conflicts>("json_conflicts"),
    Method<dovetail_watch_trouble>("watch_trouble"),
    Method<dovetail_pending>("pending"),
    Method<dovetail_lost_edits>("lost_edits"),
    Method<dovetail_dismiss>("dismiss"),
    Method<dovetail_dismiss_all>("dismiss_all"),
    Method<dovetail_wipe>("wipe"),
    Method<dovetail_watch_open>("watch_open"),
    Method<dovetail_watch_next>("watch_next"),
    Method<dovetail_subscribe>("subscribe"),
    Method<dovetail_unsubscribe>("unsubscribe"),
    Method<dovetail_evict>("evict"),
    Method<dovetail_sync>("sync"),
    Method<dovetail_flush>("flush"),
    Method<dovetail_status>("status"),
    Method<dovetail_refused>("refused"),
    Method<dovetail_discard>("discard"),
    Method<dovetail_discard_all>("discard_all"),
    Method<dovetail_queue_new>("queue_new"),
    Method<dovetail_notify>("notify"),
    Method<dovetail_scan>("scan"),
    Method<dovetail_scan_partial>("scan_partial"),
    Method<dovetail_find_with>("find"),
    Method<dovetail_live_open_with>("live_open"),
    Method<dovetail_index_create>("index_create"),
    Method<dovetail_index_drop>("index_drop"),
    Method<dovetail_indexes>("indexes"),
    Method<Finish>("finish_within"),
    Method<FinishWithoutTimeout>("finish"),
    Method<Abandon>("abandon"),
    Method<Write>("write"),
    Method<SaveDocument>("document_save"),
    Method<SaveJson>("json_save"),
    Method<Close>("close"),
    Method<CloseWatch>("watch_close"),
    Method<QueueFd>("queue_fd"),
    Method<TakeTags>("queue_take"),
    Method<Version>("version"),
    {},
};

PyModuleDef definition = {PyModuleDef_HEAD_INIT,
                          "dovetail._native",
                          nullptr,
                          -1,
                          methods,
                          nullptr,
                          nullptr,
                          nullptr,
                          nullptr};

}  // namespace

PyMODINIT_FUNC PyInit__native() {
  PyObject* const module =
      CreateResultTypes() ? PyModule_Create(&definition) : nullptr;
  std::string names;
  for (uint8_t byte = 1; crdt::Type{byte} <= std::end(crdt::kAllTypes)[-1];
       ++byte)
    names.append(crdt::TraitsOf(crdt::Type{byte}).name).append(" ");
  std::string verbs;
  for (uint8_t byte = 0; byte < DOVETAIL_PERSIST; ++byte)
    verbs.append(crdt::TraitsOf(crdt::Verb{byte}).name).append(" ");
  verbs.append("push-back push-front");
  for (uint8_t byte = DOVETAIL_PERSIST; byte < crdt::kVerbCount; ++byte)
    verbs.append(" ").append(crdt::TraitsOf(crdt::Verb{byte}).name);
  if (module == nullptr ||
      (PyModule_AddStringConstant(module, "TYPE_NAMES", names.c_str()) == 0 &&
       PyModule_AddStringConstant(module, "VERB_NAMES", verbs.c_str()) == 0))
    return module;
  Py_DECREF(module);
  return nullptr;
}

}  // namespace dovetail::python
