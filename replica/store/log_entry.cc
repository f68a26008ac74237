#include "replica/store/log_entry.h"

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/codec.h"
#include "crdt/delta.h"
#include "crdt/limits.h"
#include "replica/store/keys.h"

namespace dovetail::replica {

std::string EncodeLogValue(const LogEntry& entry) {
  return EncodeLogValue(entry.events, entry.sequence, entry.changes,
                        entry.delta);
}

std::string EncodeLogValue(const crdt::DotRun& events, uint64_t sequence,
                           const SumChanges& changes, absl::string_view delta) {
  std::string value;
  value.reserve(delta.size() + 48);
  crdt::Writer out(&value);
  out.Byte(crdt::kCodecVersion);
  out.Varint(sequence);
  out.Varint(events.count);
  AppendSumChanges(out, changes);
  out.Bytes(delta);
  return value;
}

absl::StatusOr<LogEntry> DecodeLogEntry(absl::string_view key,
                                        absl::string_view value) {
  DOVETAIL_ASSIGN_OR_RETURN(const crdt::Dot first, ParseLogKey(key));
  crdt::Reader in(value);
  in.ExpectVersion();
  LogEntry entry;
  entry.sequence = in.Varint();
  entry.events = {first.actor, first.counter, in.Varint()};
  entry.changes = ReadSumChanges(in);
  entry.delta = in.Bytes(crdt::kSentDeltaBytesMax);
  if (entry.events.count == 0) in.Fail("entry has no events");
  if (absl::Status status = in.Finish(); !status.ok()) {
    return absl::DataLossError(absl::StrCat("the log entry of event ",
                                            crdt::ToString(first),
                                            " is corrupt: ", status.message()));
  }
  return entry;
}

}  // namespace dovetail::replica
