// The entry points of dovetail.h for json documents.
#include "src/c/entry.h"

namespace dovetail::c_interface {

extern "C" {

dovetail_call* dovetail_json_read(dovetail_db* db, const dovetail_place* place,
                                  const dovetail_options* options) {
  return Run(db, StartJsonRead, place, options);
}

dovetail_call* dovetail_json_conflicts(dovetail_db* db,
                                       const dovetail_place* place,
                                       const dovetail_options* options) {
  return Run(db, StartJsonConflicts, place, options);
}

dovetail_call* dovetail_json_save(dovetail_db* db, dovetail_bytes bytes,
                                  const dovetail_json* edited,
                                  const dovetail_options* given) {
  return Run(db, StartJsonSave, bytes, edited, given);
}

dovetail_call* dovetail_json_prepare(dovetail_db* db, dovetail_bytes bytes,
                                     const dovetail_json* edited) {
  return Run(db, StartJsonPrepare, bytes, edited);
}

}  // extern "C"

}  // namespace dovetail::c_interface
