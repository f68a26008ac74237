#include "src/cli/edge_lost_edits.h"

#include "absl/strings/str_cat.h"
#include "crdt/text.h"
#include "src/cli/forms.h"
#include "src/cli/guard.h"

namespace dovetail::cli {

Exit ShowLostEdits(Edge& edge, size_t limit, const Output& output) {
  const auto edits = edge.LostEdits(limit);
  if (!edits.ok()) return Fail(output, OperationKind::kRead, edits.status());
  for (const LostEdit& edit : *edits) {
    if (output.json) {
      std::string line = Dump({{"written_ms", absl::ToUnixMillis(edit.written)},
                               {"bucket", BytesOut(edit.object.bucket)},
                               {"key", BytesOut(edit.object.key)},
                               {"op", edit.op},
                               {"path", edit.pointer}});
      if (!edit.value.empty())
        line.insert(line.size() - 1, ",\"value\":" + edit.value);
      output.out << line << "\n";
      continue;
    }
    output.out << absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", edit.written,
                                   absl::UTCTimeZone())
               << " " << crdt::Word(edit.object.bucket) << " "
               << crdt::Word(edit.object.key) << ": " << edit.op << " "
               << crdt::Word(edit.pointer) << (edit.value.empty() ? "" : " ")
               << edit.value << "\n";
  }
  if (const uint64_t all = edge.Status().lost_edits; all > edits->size())
    output.error << "there are " << all << "; raise --limit to see more\n";
  return Exit::kOk;
}

Exit DismissLostEdits(Edge& edge, std::string bucket, std::string key, bool all,
                      const Output& output) {
  Unguard(bucket);
  Unguard(key);
  if (!all && key.empty()) {
    output.error << "dovetail: specify BUCKET and KEY, or --all; `dovetail "
                    "edge lost` lists the lost edits\n";
    return Exit::kUsage;
  }
  const auto count = all ? edge.DismissAll() : edge.Dismiss(bucket, key);
  if (!count.ok()) return Fail(output, OperationKind::kRead, count.status());
  output.NoteEffect();
  output.out << (output.json ? Dump({{"ok", true}, {"dismissed", *count}})
                             : absl::StrCat("ok, ", *count, " dismissed"))
             << "\n";
  return Exit::kOk;
}

}  // namespace dovetail::cli
