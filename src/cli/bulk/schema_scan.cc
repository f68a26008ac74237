#include "src/cli/bulk/schema_scan.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/json/collect.h"
#include "crdt/json/mutators.h"
#include "crdt/json/schema_check.h"
#include "crdt/text.h"
#include "replica/schema/schema_patterns.h"
#include "src/cli/bulk/read_ahead.h"
#include "src/cli/forms.h"
#include "src/cli/progress.h"

namespace dovetail::cli {
namespace {

struct ScanCounts {
  uint64_t checked = 0;
  uint64_t invalid = 0;
  uint64_t unreadable = 0;
};

absl::StatusOr<replica::BucketSchemas> SchemasToCheck(Client& client,
                                                      const SchemaScan& scan) {
  DOVETAIL_ASSIGN_OR_RETURN(auto all, FetchSchemas(client, scan.bucket));
  const auto is_chosen = [&scan](const replica::SchemaDefinition& schema) {
    return schema.prefix == scan.prefix.value_or(schema.prefix);
  };
  if (scan.candidate) {
    std::erase_if(all, is_chosen);
    all.push_back(*scan.candidate);
  }
  if (std::ranges::none_of(all, is_chosen)) {
    return absl::InvalidArgumentError(
        absl::StrCat("bucket ", crdt::Word(scan.bucket), " has no schema",
                     scan.prefix ? " for that prefix" : ""));
  }
  return replica::CompileSchemas(all, replica::CompileWithRe2).at(scan.bucket);
}

absl::Status CheckRead(const crdt::JsonSchema& schema, const ObjectId& object,
                       const crdt::ReadResult& read) {
  if (object.type != Type::kJson) return replica::NoDocumentError(object);
  if (!read.token) return absl::InternalError("the node sent no token");
  DOVETAIL_ASSIGN_OR_RETURN(const crdt::Leaf* const entries,
                            crdt::EntriesOf(*read.token));
  if (crdt::HasOmittedRoot(*entries))
    return absl::ResourceExhaustedError("its conflicts are too large to read");
  return crdt::CheckStored(schema, object, *entries);
}

void Report(const ObjectId& object, const absl::Status& why,
            const Output& output) {
  if (!output.json) {
    output.out << crdt::Word(object.key) << ": "
               << (crdt::SchemaViolationOf(why) ? "" : "cannot be checked: ")
               << why.message() << "\n";
    return;
  }
  Json line = {{"key", BytesOut(object.key)},
               {"message", BytesOut(std::string(why.message()))}};
  if (const auto violation = crdt::SchemaViolationOf(why)) {
    if (violation->pointer) line["pointer"] = *violation->pointer;
    line["keyword"] = violation->keyword;
  }
  output.out << Dump(line) << "\n";
}

absl::StatusOr<ScanCounts> ScanBucket(Client& client, const SchemaScan& scan,
                                      const Output& output) {
  DOVETAIL_ASSIGN_OR_RETURN(const replica::BucketSchemas schemas,
                            SchemasToCheck(client, scan));
  ExportOptions options{scan.bucket, "", std::nullopt, {}};
  options.call.read = Level::Quorum();
  options.call.quorums = Quorums::kStrict;
  Caller caller(client);
  ReadAhead objects(caller, options);
  ProgressLog log;
  ScanCounts counts;
  while (true) {
    DOVETAIL_ASSIGN_OR_RETURN(const auto object, objects.Next());
    if (!object) return counts;
    if (log.IsDue())
      output.error << counts.checked << " objects checked" << std::endl;
    const auto* const reply =
        object->answer.ok() ? &std::get<replica::ReadReply>(*object->answer)
                            : nullptr;
    if (reply != nullptr) {
      size_t bytes = 0;
      for (const std::string& value : reply->result.view.values)
        bytes += value.size();
      objects.NoteBytes(2 * bytes);
    }
    const crdt::JsonSchema* const schema = schemas.For(object->id.key);
    if (schema == nullptr ||
        (reply != nullptr && !reply->result.view.present) ||
        (scan.prefix && schema != schemas.For("{tag}" + *scan.prefix)))
      continue;
    ++counts.checked;
    const absl::Status valid =
        reply != nullptr ? CheckRead(*schema, object->id, reply->result)
                         : object->answer.status();
    if (valid.ok()) continue;
    ++(crdt::SchemaViolationOf(valid) ? counts.invalid : counts.unreadable);
    Report(object->id, valid, output);
  }
}

}  // namespace

absl::StatusOr<std::vector<replica::SchemaDefinition>> FetchSchemas(
    Client& client, const std::string& bucket) {
  DOVETAIL_ASSIGN_OR_RETURN(BucketPage page,
                            client.Buckets(replica::SchemaRequest{
                                replica::SchemaChange::kNone, {bucket}}));
  return std::move(page.schemas);
}

Exit ListInvalidObjects(Client& client, const SchemaScan& scan,
                        const Output& output) {
  const absl::StatusOr<ScanCounts> counts = ScanBucket(client, scan, output);
  if (!counts.ok()) return Fail(output, OperationKind::kRead, counts.status());
  output.error << counts->checked << " checked, " << counts->invalid
               << " invalid";
  if (counts->unreadable > 0)
    output.error << ", " << counts->unreadable << " unreadable";
  output.error << "\n";
  return counts->invalid + counts->unreadable == 0 ? Exit::kOk : Exit::kFailed;
}

}  // namespace dovetail::cli
