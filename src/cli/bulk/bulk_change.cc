#include "src/cli/bulk/bulk_change.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "absl/strings/ascii.h"
#include "crdt/check.h"
#include "src/cli/patiently.h"

namespace dovetail::cli {

absl::Status TellAuditLog(Client& client, const net::NoteBulkChange& change) {
  const auto tell = [&] { return client.Maintain(change); };
  return Patiently(tell(), tell).status();
}

absl::Status Confirm(const std::string& bucket, std::istream& in,
                     std::ostream& prompt) {
  prompt << "Type the bucket's name to continue: " << std::flush;
  std::string answer;
  std::getline(in, answer);
  if (answer == bucket || absl::StripAsciiWhitespace(answer) == bucket)
    return absl::OkStatus();
  return absl::FailedPreconditionError(
      "not confirmed, so nothing was deleted; scripts can pass --yes");
}

void AuditEnd(Client& client, net::NoteBulkChange change, uint64_t objects,
              std::ostream& notes) {
  change.objects = objects;
  const absl::Status told = TellAuditLog(client, change);
  if (told.ok()) return;
  notes << "dovetail: note: the audit log may not show that this has finished: "
        << told.message() << "\n";
}

absl::Status DeleteAll(Client& client, const std::vector<ObjectId>& objects,
                       const CallOptions& call) {
  std::vector<Operation> deletes;
  for (const ObjectId& object : objects) {
    crdt::Operation gone;
    gone.object = object;
    gone.verb = crdt::Verb::kDelete;
    deletes.emplace_back(replica::WriteRequest{{std::move(gone)}});
  }
  std::vector<Result> results = client.Execute(deletes, call);
  for (size_t i = 0; i < results.size(); ++i) {
    // A large object is removed in parts, for as long as the request may take.
    CallOptions patient = call;
    if (absl::IsDeadlineExceeded(results[i].status()))
      patient.timeout = std::max(call.timeout, absl::Minutes(1));
    DOVETAIL_RETURN_IF_ERROR(
        Patiently(std::move(results[i]), [&] {
          return client.Execute({deletes[i]}, patient).front();
        }).status());
  }
  return absl::OkStatus();
}

}  // namespace dovetail::cli
