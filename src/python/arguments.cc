#include "src/python/arguments.h"

#include <cstring>

namespace dovetail::python {

Arguments::~Arguments() {
  for (PyObject* const copy : copies_) Py_XDECREF(copy);
}

bool Arguments::Expected(const char* what, PyObject* found) {
  if (PyObject* const name = PyType_GetName(Py_TYPE(found))) {
    PyErr_Format(PyExc_TypeError, "expected %s, not %U", what, name);
    Py_DECREF(name);
  }
  return false;
}

bool Arguments::Convert(PyObject* from, PyObject*& to) {
  to = from;
  return true;
}

bool Arguments::Convert(PyObject* from, bool& to) {
  to = from == Py_True;
  return PyBool_Check(from) || Expected("bool", from);
}

bool Arguments::Convert(PyObject* from, const char*& to) {
  if (from == Py_None) return true;
  dovetail_bytes bytes{};
  if (!Convert(from, bytes)) return false;
  to = bytes.data;
  if (std::strlen(to) == bytes.size) return true;
  PyErr_SetString(PyExc_ValueError, "embedded null character");
  return false;
}

bool Arguments::Convert(PyObject* from, dovetail_bytes& to) {
  if (PyUnicode_Check(from)) {
    Py_ssize_t size = 0;
    to.data = PyUnicode_AsUTF8AndSize(from, &size);
    to.size = static_cast<size_t>(size);
    if (to.data != nullptr) return true;
    PyErr_Clear();
    from = copies_.emplace_back(
        PyUnicode_AsEncodedString(from, "utf-8", "surrogateescape"));
  } else if (PyByteArray_CheckExact(from) || PyMemoryView_Check(from)) {
    from = copies_.emplace_back(PyBytes_FromObject(from));
  } else if (!PyBytes_Check(from)) {
    return Expected("str or bytes", from);
  }
  if (from == nullptr) return false;
  to = {PyBytes_AsString(from), static_cast<size_t>(PyBytes_Size(from))};
  return true;
}

bool Arguments::Convert(PyObject* from, dovetail_name& to) {
  return Unpack(from, to.name, to.type);
}

bool Arguments::Convert(PyObject* from, dovetail_place& to) {
  Array<dovetail_name> path;
  if (!Unpack(from, to.bucket, to.key, to.type, path)) return false;
  to.path = path.data;
  to.path_count = path.size;
  return true;
}

bool Arguments::Convert(PyObject* from, dovetail_page& to) {
  return Unpack(from, to.after, to.limit);
}

bool Arguments::Convert(PyObject* from, dovetail_mutation& to) {
  dovetail_change& change = to.change;
  Array<dovetail_bytes> elements;
  if (!Unpack(from, change.place, change.verb, elements, change.value,
              change.amount, change.field, to.token))
    return false;
  change.elements = elements.data;
  change.element_count = elements.size;
  return true;
}

bool Arguments::Convert(PyObject* from, dovetail_json& to) {
  Array<dovetail_bytes> atomic;
  Array<dovetail_json_origins> origins;
  if (!Unpack(from, to.text, atomic, origins)) return false;
  to = {to.text, atomic.data, atomic.size, origins.data, origins.size};
  return true;
}

bool Arguments::Convert(PyObject* from, dovetail_json_origins& to) {
  Array<int32_t> indexes;
  if (!Unpack(from, to.pointer, indexes)) return false;
  to = {to.pointer, indexes.data, indexes.size};
  return true;
}

bool Arguments::Convert(PyObject* from, dovetail_key_range& to) {
  return Unpack(from, to.bucket, to.prefix, to.start, to.end, to.values);
}

bool Arguments::Convert(PyObject* from, dovetail_predicate& to) {
  return Unpack(from, to.field, to.op, to.value);
}

bool Arguments::Convert(PyObject* from, dovetail_query& to) {
  Array<dovetail_predicate> where;
  if (!Unpack(from, to.bucket, to.prefix, where, to.order_by, to.descending,
              to.limit, to.after, to.scan))
    return false;
  to.where = where.data;
  to.where_count = where.size;
  return true;
}

bool Arguments::Convert(PyObject* from, dovetail_query_options& to) {
  return Unpack(from, to.partial, to.drafts, to.totals, to.sum, to.deadline_ms);
}

bool Arguments::Convert(PyObject* from, dovetail_index& to) {
  return Unpack(from, to.bucket, to.field, to.per_tag, to.descending);
}

bool Arguments::Convert(PyObject* from, dovetail_options& to) {
  return Unpack(from, to.r, to.w, to.quorums, to.durability, to.timeout_ms,
                to.ttl_ms, to.want_token);
}

bool Arguments::Convert(PyObject* from, dovetail_client_options& to) {
  return Unpack(from, to.identity, to.region, to.zone, to.timeout_ms,
                to.no_routing);
}

bool Arguments::Convert(PyObject* from, dovetail_edge_options& to) {
  return Unpack(from, to.cluster, to.name, to.nodes, to.identity,
                to.sync_on_request_only, to.pending_bytes_max);
}

}  // namespace dovetail::python
