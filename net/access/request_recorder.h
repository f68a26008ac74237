// Takes note of the requests that one connection was allowed to make: in the
// node's sample of its traffic, and in the log if their bucket is audited. On
// the loop's thread.
#ifndef DOVETAIL_NET_ACCESS_REQUEST_RECORDER_H_
#define DOVETAIL_NET_ACCESS_REQUEST_RECORDER_H_

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/string_view.h"
#include "crdt/command_set.h"
#include "net/client_types.h"
#include "net/io/steady_now.h"
#include "replica/access/rights.h"
#include "replica/bucket_properties.h"
#include "replica/measure/traffic_sample.h"

namespace dovetail::net {

// What the connections of a node share.
struct RequestRecords {
  void SetBuckets(const replica::BucketDefaults& buckets);

  replica::TrafficSample traffic{0};
  // Of a bucket and a key.
  std::function<replica::PartitionId(absl::string_view, absl::string_view)>
      partition_of;
  std::function<absl::Duration()> clock = SteadyNow;
  absl::flat_hash_map<std::string, replica::Audit> audited = {};
};

// What removes or hides a whole object needs more than what changes it.
replica::Right RightNeededFor(const replica::WriteRequest& write,
                              const crdt::Operation& operation);

class RequestRecorder {
 public:
  // It records nothing.
  RequestRecorder() = default;
  // `log` must not drop lines.
  RequestRecorder(std::shared_ptr<RequestRecords> records,
                  std::function<void(std::string)> log)
      : records_(std::move(records)), log_(std::move(log)) {}

  void OnOperation(absl::string_view who, const ClientOperation& operation);
  void OnListing(absl::string_view who, absl::string_view bucket);
  void OnCommand(absl::string_view who, absl::string_view bucket,
                 const crdt::Words& words, replica::RightsMask needs,
                 const crdt::CommandSet& set);

 private:
  void AddSample(absl::string_view who, absl::string_view bucket,
                 absl::string_view key, bool writes);
  bool IsAudited(absl::string_view bucket, bool deletes) const;
  void Log(absl::string_view who, absl::string_view act,
           absl::string_view bucket, absl::string_view key) const;

  std::shared_ptr<RequestRecords> records_;
  std::function<void(std::string)> log_;
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_ACCESS_REQUEST_RECORDER_H_
