// Converts the results of dovetail.h to Python objects. Each function returns a
// new reference, or null with a Python exception set.
#ifndef DOVETAIL_SRC_PYTHON_RESULTS_H_
#define DOVETAIL_SRC_PYTHON_RESULTS_H_

#include <Python.h>

#include <cstdint>

#include "dovetail.h"

namespace dovetail::python {

// Call it once, first.
bool CreateResultTypes();

// These take ownership.
PyObject* ToPython(dovetail_call* call);
PyObject* ToPython(dovetail_queue* queue);
enum class Values : uint8_t { kText, kBytes };
PyObject* ToPython(const dovetail_reply* reply, Values values);

// Not a guard object: at interpreter exit, taking the GIL can end a daemon
// thread by unwinding, which would abort inside a destructor.
template <class Work>
void WithoutGil(Work work) {
  PyThreadState* const state = PyEval_SaveThread();
  work();
  PyEval_RestoreThread(state);
}

}  // namespace dovetail::python

#endif  // DOVETAIL_SRC_PYTHON_RESULTS_H_
