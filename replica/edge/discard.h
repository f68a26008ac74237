// Gives up writes that the cluster refuses, and the writes that depend on them
// (refusals.h).
//
// It finds them from the oldest on, and takes them back from the newest on. So
// wherever it is interrupted, the writes that are left are as they once were:
// refused, or behind a refused one.
//
// What they wrote leaves the rows at once. What they replaced or removed only
// the cluster has, so their subscriptions count as not read until it is back.
#ifndef DOVETAIL_REPLICA_EDGE_DISCARD_H_
#define DOVETAIL_REPLICA_EDGE_DISCARD_H_

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "crdt/type.h"
#include "replica/edge/downloader.h"
#include "replica/edge/mirror.h"
#include "replica/edge/pending.h"
#include "replica/edge/refusals.h"
#include "replica/edge/uploader.h"

namespace dovetail::replica {

class Discard {
 public:
  // A bucket and a key, of any type.
  using Key = std::pair<std::string, std::string>;

  // Of the refused writes that change `only`; without it, of all. The
  // references must outlive it.
  Discard(Mirror& mirror, Uploader& uploader, Downloader& downloader,
          std::optional<Key> only)
      : mirror_(mirror),
        uploader_(uploader),
        downloader_(downloader),
        only_(std::move(only)) {}

  // To be called until done() or it fails; others may read and write between
  // two. Adds the objects that it changed. Errors: of the storage.
  absl::Status Step(std::set<crdt::ObjectId>& changed, uint64_t wall_ms);
  bool done() const { return done_; }
  uint64_t writes() const { return writes_; }

 private:
  absl::Status FindSome();
  bool Takes(const PendingWrite& write);
  absl::Status DropSome(std::set<crdt::ObjectId>& changed, uint64_t wall_ms);

  Mirror& mirror_;
  Uploader& uploader_;
  Downloader& downloader_;
  const std::optional<Key> only_;
  uint64_t found_until_ = 0;      // a place
  std::vector<uint64_t> places_;  // of those that are still to go
  Refusals taken_;
  uint64_t writes_ = 0;
  bool done_ = false;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_EDGE_DISCARD_H_
