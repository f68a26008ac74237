#include "src/python/results.h"

#include <algorithm>
#include <cstddef>
#include <cstring>
#include <initializer_list>
#include <vector>

#include "src/python/arguments.h"

namespace dovetail::python {
namespace {

PyTypeObject* value_type = nullptr;
PyTypeObject* reply_type = nullptr;

PyTypeObject* NewRecordType(const char* name,
                            std::initializer_list<const char*> members) {
  std::vector<PyStructSequence_Field> fields;
  for (const char* const member : members) fields.push_back({member, nullptr});
  fields.push_back({});
  PyStructSequence_Desc type{name, nullptr, fields.data(),
                             static_cast<int>(members.size())};
  return PyStructSequence_NewType(&type);
}

// Steals the references, which may be null.
PyObject* NewRecord(PyTypeObject* type,
                    std::initializer_list<PyObject*> members) {
  PyObject* const record = std::ranges::count(members, nullptr) == 0
                               ? PyStructSequence_New(type)
                               : nullptr;
  Py_ssize_t index = 0;
  for (PyObject* const member : members) {
    record == nullptr ? Py_DecRef(member)
                      : PyStructSequence_SetItem(record, index++, member);
  }
  return record;
}

template <class T, class Convert>
PyObject* NewList(const T* items, size_t count, Convert convert) {
  PyObject* list = PyList_New(0);
  for (size_t i = 0; i < count && list != nullptr; ++i) {
    PyObject* const item = convert(items[i]);
    if (item == nullptr || PyList_Append(list, item) != 0) Py_CLEAR(list);
    Py_XDECREF(item);
  }
  return list;
}

PyObject* NewBytes(dovetail_bytes bytes) {
  return PyBytes_FromStringAndSize(bytes.data,
                                   static_cast<Py_ssize_t>(bytes.size));
}

PyObject* NewText(dovetail_bytes bytes) {
  return PyUnicode_DecodeUTF8(bytes.data, static_cast<Py_ssize_t>(bytes.size),
                              "surrogateescape");
}

PyObject* NewMessage(const char* text) {
  return PyUnicode_DecodeUTF8(text, static_cast<Py_ssize_t>(std::strlen(text)),
                              "backslashreplace");
}

PyObject* NewValue(const dovetail_value& value, Values values) {
  const auto convert = values == Values::kText ? NewText : NewBytes;
  const bool is_member = value.name.type == DOVETAIL_SCORE;
  return NewRecord(
      value_type,
      {(is_member ? convert : NewText)(value.name.name),
       PyLong_FromLong(value.name.type), PyBool_FromLong(value.present),
       PyBool_FromLong(value.flag), PyLong_FromLongLong(value.number),
       NewList(value.values, value.value_count, convert),
       NewList(value.fields, value.field_count, [values](const auto& field) {
         return NewValue(field, values);
       })});
}

template <auto kFree, class T>
PyObject* NewCapsule(T* handle) {
  if (handle == nullptr) return Py_NewRef(Py_None);
  PyObject* const capsule =
      PyCapsule_New(handle, kCapsuleName<T>, [](PyObject* it) {
        // A finished call has another name.
        if (PyCapsule_IsValid(it, kCapsuleName<T>) == 0) return;
        T* const own =
            static_cast<T*>(PyCapsule_GetPointer(it, kCapsuleName<T>));
        WithoutGil([own] { kFree(own); });
      });
  if (capsule == nullptr) kFree(handle);
  return capsule;
}

}  // namespace

bool CreateResultTypes() {
  value_type = NewRecordType(
      "dovetail._native.Value",
      {"name", "type", "present", "flag", "number", "values", "fields"});
  if (value_type == nullptr) return false;
  reply_type = NewRecordType("dovetail._native.Reply", {"code",
                                                        "message",
                                                        "may_have_taken_effect",
                                                        "handle",
                                                        "value",
                                                        "more",
                                                        "held",
                                                        "expires_ms",
                                                        "token",
                                                        "changed",
                                                        "replicas",
                                                        "fallback_nodes",
                                                        "fsynced",
                                                        "session",
                                                        "cursor",
                                                        "missed",
                                                        "caught_up",
                                                        "inconsistent",
                                                        "condition_failed",
                                                        "unreadable",
                                                        "candidates",
                                                        "condition_index"});
  return reply_type != nullptr;
}

PyObject* ToPython(dovetail_call* call) {
  return call == nullptr ? PyErr_NoMemory()
                         : NewCapsule<dovetail_abandon>(call);
}

PyObject* ToPython(dovetail_queue* queue) {
  return queue == nullptr ? PyErr_SetFromErrno(PyExc_OSError)
                          : NewCapsule<dovetail_queue_free>(queue);
}

PyObject* ToPython(const dovetail_reply* reply, Values values) {
  PyObject* const record = NewRecord(
      reply_type,
      {PyLong_FromLong(reply->code),
       NewMessage(reply->message),
       PyBool_FromLong(reply->may_have_taken_effect),
       reply->db != nullptr ? NewCapsule<dovetail_db_free>(reply->db)
                            : NewCapsule<dovetail_watch_free>(reply->watch),
       NewValue(reply->value, values),
       PyBool_FromLong(reply->more),
       PyLong_FromLong(reply->held),
       PyLong_FromUnsignedLongLong(reply->expires_ms),
       NewBytes(reply->token),
       PyBool_FromLong(reply->changed),
       PyLong_FromUnsignedLong(reply->replicas),
       PyLong_FromUnsignedLong(reply->fallback_nodes),
       PyBool_FromLong(reply->fsynced),
       NewBytes(reply->session),
       NewBytes(reply->cursor),
       PyBool_FromLong(reply->missed),
       PyBool_FromLong(reply->caught_up),
       PyBool_FromLong(reply->inconsistent),
       PyBool_FromLong(reply->condition_failed),
       NewValue(reply->unreadable, Values::kText),
       PyLong_FromUnsignedLongLong(reply->candidates),
       PyLong_FromLong(reply->condition_index)});
  dovetail_reply_free(reply);
  return record;
}

}  // namespace dovetail::python
