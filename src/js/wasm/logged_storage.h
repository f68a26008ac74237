// An edge's storage in memory. JavaScript persists its commits as a log of
// records, and replays them at the next start.
//
// Once the log is twice as large as the data, all rows are logged again, a part
// in each turn, among the commits. The records before that can then be dropped.
// Grammar: docs/formats.md, "JavaScript edge".
#ifndef DOVETAIL_SRC_JS_WASM_LOGGED_STORAGE_H_
#define DOVETAIL_SRC_JS_WASM_LOGGED_STORAGE_H_

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "replica/store/storage.h"
#include "src/js/wasm/protocol.h"

namespace dovetail::js {

class LoggedStorage final : public replica::Storage {
 public:
  // Errors: FailedPrecondition (a newer format); DataLoss.
  absl::Status Replay(absl::string_view record);
  // Emits the commits of this turn as one record. Returns whether a snapshot
  // needs further turns.
  bool EndTurn(Output& output);

  void set_bytes_max(uint64_t bytes) { bytes_max_ = bytes; }
  // What JavaScript can store. With kNone, commits fail, except for deletes.
  // Those are logged later; after a crash the edge repeats them.
  enum class Room : uint8_t { kEnough, kForRemovals, kNone };
  void set_room(Room room) { room_ = room; }

  absl::StatusOr<std::optional<std::string>> Get(
      replica::Family family, absl::string_view key) override;
  absl::Status Scan(replica::Family family, absl::string_view begin,
                    absl::string_view end, replica::ScanVisitor visit) override;
  absl::Status CheckSpace(replica::SpaceUse use) override;
  absl::Status Commit(const replica::WriteBatch& batch,
                      replica::CommitMode mode) override;
  // The turn's output waits for it.
  absl::Status Sync() override;
  absl::Status Checkpoint(const std::string& directory) override;

 private:
  using Rows = std::map<std::string, std::string, std::less<>>;

  void Apply(size_t family, absl::string_view key,
             std::optional<absl::string_view> value);
  void Log(size_t family, absl::string_view key,
           std::optional<absl::string_view> value);
  bool Grows(const replica::WriteBatch& batch) const;
  // Returns whether the snapshot is complete.
  bool LogSomeRows();

  std::array<Rows, replica::kFamilyCount> rows_;
  uint64_t bytes_ = 0;  // of keys and values
  uint64_t bytes_max_ = UINT64_MAX;
  Room room_ = Room::kEnough;

  std::string record_;
  bool wants_sync_ = false;
  bool has_unsynced_ = false;
  uint64_t log_bytes_ = 0;  // since the last snapshot began
  // The family and key at which a snapshot continues.
  std::optional<std::pair<size_t, std::string>> snapshot_at_;
};

}  // namespace dovetail::js

#endif  // DOVETAIL_SRC_JS_WASM_LOGGED_STORAGE_H_
