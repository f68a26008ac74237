// Gives the callbacks of an edge the contract of a client's watch: existing
// objects are reported first, and again if the consumer falls too far behind.
#ifndef DOVETAIL_SRC_C_EDGE_WATCH_H_
#define DOVETAIL_SRC_C_EDGE_WATCH_H_

#include <optional>
#include <set>

#include "absl/status/status.h"
#include "src/c/database.h"
#include "src/c/edge_worker.h"

namespace dovetail::c_interface {

class EdgeWatch final : public Watch,
                        public std::enable_shared_from_this<EdgeWatch> {
 public:
  // The watch must be closed before the worker has stopped.
  EdgeWatch(EdgeWorker& worker, replica::Subscription keys);

 private:
  absl::Status OnNext() override;
  absl::Status Trouble(const CallPtr& call) override;
  void Shutdown() override;
  void OnChanged(const ObjectId& object);
  void OnDownloaded();
  bool IsDownloaded() const;
  void ListExisting(Edge& edge);
  // Requires: `mutex_`.
  void DeliverChanged();

  EdgeWorker& worker_;
  const replica::Subscription keys_;
  std::set<ObjectId> changed_;
  bool listing_ = true;
  bool missed_ = false;
  bool downloaded_ = false;  // or not subscribed
  bool told_caught_up_ = false;
  bool listed_download_ = false;       // it had ended when the listing began
  std::optional<ObjectId> listed_to_;  // used by the worker's thread
  const Edge::WatchId id_;
};

}  // namespace dovetail::c_interface

#endif  // DOVETAIL_SRC_C_EDGE_WATCH_H_
