// The properties of a bucket, as commands show them.
#ifndef DOVETAIL_SRC_CLI_BUCKET_TEXT_H_
#define DOVETAIL_SRC_CLI_BUCKET_TEXT_H_

#include <array>
#include <string>
#include <vector>

#include "src/client/client.h"

namespace dovetail::cli {

// By replica::Audit.
inline constexpr std::array<const char*, 3> kAuditNames = {"default", "deletes",
                                                           "writes"};

struct PropertyRow {
  const char* name;
  std::string value;  // "default": nothing said
};
std::vector<PropertyRow> RowsOf(const BucketSettings& settings);
// One line with what is not default: "quorums=strict ttl=1h".
std::string PropertiesText(const BucketSettings& settings);

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_BUCKET_TEXT_H_
