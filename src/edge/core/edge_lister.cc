#include "src/edge/core/edge_lister.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"

namespace dovetail::internal {
namespace {

// For a change that was stored, and whose work then stopped with `why`.
absl::Status UnfinishedChange(const replica::IndexRequest& request,
                              const absl::Status& why) {
  const bool drops = request.change == replica::IndexChange::kDrop;
  return {
      why.code(),
      absl::StrCat(
          ToString(request.index), " has been ", drops ? "dropped" : "created",
          ", but the rest of the work is left for later: ", why.message())};
}

}  // namespace

void EdgeLister::SubmitList(replica::ListRequest request,
                            const CallOptions& /*options*/,
                            OnAnswer<replica::ListReply> done) {
  replica::LocalList list{std::move(request)};
  absl::Status status;
  while (status.ok() && !list.done) {
    const auto lock = state_.Lock();
    status = state_.mirror->Step(list, state_.TimeMs());
  }
  status.ok() ? done(std::move(list.page)) : done(status);
}

void EdgeLister::SubmitIndexes(
    replica::IndexRequest request,
    OnAnswer<std::vector<replica::IndexDefinition>> done) {
  auto lock = state_.Lock();
  absl::Status status = state_.mirror->indexes().Change(request);
  std::vector<replica::IndexDefinition> all = state_.mirror->indexes().All();
  lock.unlock();
  if (status.ok() && request.change != replica::IndexChange::kNone) {
    status = FinishIndexes();
    if (status.ok()) status = state_.storage.Sync();
    if (!status.ok()) status = UnfinishedChange(request, status);
  }
  std::erase_if(all, [&](const replica::IndexDefinition& index) {
    return index.bucket != request.index.bucket;
  });
  status.ok() ? done(std::move(all)) : done(status);
}

absl::Status EdgeLister::FinishIndexes() {
  for (bool more = true; more;) {
    const auto lock = state_.Lock();
    DOVETAIL_ASSIGN_OR_RETURN(more, state_.mirror->indexes().Step());
  }
  return absl::OkStatus();
}

}  // namespace dovetail::internal
