#include "src/cli/bulk/clear.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "src/cli/bulk/bulk_change.h"
#include "src/cli/patiently.h"
#include "src/cli/progress.h"
#include "src/console/members.h"

namespace dovetail::cli {
namespace {

absl::Status DeleteListed(Client& client, const ExportOptions& range,
                          std::ostream& notes, uint64_t& deleted) {
  constexpr uint32_t kDeletesAtOnce = 256;
  std::optional<ObjectId> after;
  const auto list = [&] {
    return client.List(range.bucket, range.prefix, after, kDeletesAtOnce,
                       range.call);
  };
  ProgressLog log;
  for (bool more = true; more;) {
    DOVETAIL_ASSIGN_OR_RETURN(Listing page, Patiently(list(), list));
    more = page.more;
    if (more && page.objects.empty())
      return absl::UnavailableError("the listing makes no progress");
    if (more) after = page.objects.back();
    std::erase_if(page.objects, IsLabelOfParcel);
    deleted += page.objects.size();
    DOVETAIL_RETURN_IF_ERROR(DeleteAll(client, page.objects, range.call));
    if (log.IsDue())
      notes << "deleted " << deleted << " objects so far" << std::endl;
  }
  return absl::OkStatus();
}

// No listing names the rwsets and maps that hold only removals, so each node is
// asked for its own.
absl::Status DeleteHidden(Client& client, const ClusterView& view,
                          const ExportOptions& range, std::ostream& notes) {
  absl::Status unasked;
  ClientOptions options;
  options.name = "dovetail bucket clear";
  options.connect_timeout = absl::Seconds(1);
  ProgressLog log;
  for (const console::MemberClient& node :
       console::ConnectToAll(view, options)) {
    net::ListHidden list{range.bucket, range.prefix};
    for (bool more = true; more;) {
      const auto page = node.member.id == view.node && !node.client.ok()
                            ? client.Maintain(list)
                            : node.Maintain(list);
      if (!page.ok()) {
        unasked.Update(absl::UnavailableError(absl::StrCat(
            "the objects that could be listed are deleted, but ",
            node.member.name,
            " may still have others, and must answer at its advertised "
            "address: ",
            page.status().message())));
        break;
      }
      DOVETAIL_RETURN_IF_ERROR(DeleteAll(client, page->hidden, range.call));
      more = page->hidden.size() == net::kHiddenPerCall;
      if (more) list.after = page->hidden.back();
      if (log.IsDue())
        notes << "deleting the empty rwsets of " << node.member.name
              << std::endl;
    }
  }
  return unasked;
}

}  // namespace

absl::Status ClearRange(Client& client, const ExportOptions& given,
                        std::ostream& notes, uint64_t& deleted) {
  DOVETAIL_ASSIGN_OR_RETURN(const ClusterView view, client.Cluster());
  ExportOptions range = given;
  // A quorum can miss a write that fewer replicas have acknowledged.
  if (range.call.read == Level{} &&
      std::ranges::all_of(view.members, [](const net::ClusterMember& member) {
        return member.reachable || !member.in_ring;
      }))
    range.call.read = Level::All();
  const net::NoteBulkChange change{net::NoteBulkChange::Kind::kClear,
                                   range.bucket, range.prefix};
  DOVETAIL_RETURN_IF_ERROR(TellAuditLog(client, change));
  DOVETAIL_RETURN_IF_ERROR(DeleteListed(client, range, notes, deleted));
  DOVETAIL_RETURN_IF_ERROR(DeleteHidden(client, view, range, notes));
  AuditEnd(client, change, deleted, notes);
  return absl::OkStatus();
}

}  // namespace dovetail::cli
