// Removes objects that are about to be written again, and makes sure first that
// the bucket will take them.
#ifndef DOVETAIL_SRC_CLI_BULK_REPLACED_OBJECTS_H_
#define DOVETAIL_SRC_CLI_BULK_REPLACED_OBJECTS_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "replica/bucket_properties.h"
#include "src/client/client.h"

namespace dovetail::cli {

class ReplacedObjects {
 public:
  // `client` must outlive it.
  ReplacedObjects(Client& client, const CallOptions& call)
      : client_(client), call_(call) {}

  absl::Status LoadProperties(const std::string& bucket);
  // Errors: ResourceExhausted if a value is too long for the bucket.
  absl::Status CheckFits(const replica::WriteRequest& write) const;

  // Deletes exactly what it reads, so a delete that arrives late cannot remove
  // what is written afterwards. An object that another client keeps writing may
  // stay. Errors: ResourceExhausted, without effect, if the bucket is over its
  // quota; those of the reads and deletes.
  absl::Status Delete(std::vector<ObjectId> objects);

 private:
  absl::Status CheckQuota(const ObjectId& object);
  absl::StatusOr<std::vector<Result>> Run(
      const std::vector<Operation>& operations);

  Client& client_;
  const CallOptions call_;
  replica::BucketDefaults properties_;  // of one bucket
};

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_BULK_REPLACED_OBJECTS_H_
