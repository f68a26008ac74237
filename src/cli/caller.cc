#include "src/cli/caller.h"

#include <algorithm>
#include <future>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "crdt/check.h"
#include "src/backup/backup_reader.h"
#include "src/cli/forms.h"
#include "src/cli/session_file.h"
#include "src/edge/edge.h"

namespace dovetail::cli {
Client& Caller::client() {
  DOVETAIL_CHECK(has_client());
  return *client_;
}

absl::Status Caller::Add(const std::string& saved) {
  // Added again, it would bring back what seals have replaced since.
  if (saved.empty() || saved == added_) return {};
  const absl::Status status = session_->Restore(saved);
  if (status.ok()) {
    added_ = saved;
    return status;
  }
  return NoSessionFile(file_, status);
}

absl::Status Caller::OpenSession(const std::string& file) {
  file_ = file;
  session_ = std::make_unique<CausalSession>(client().NewSession());
  DOVETAIL_ASSIGN_OR_RETURN(const std::string saved, ReadSessionFile(file));
  return Add(saved);
}

absl::Status Caller::SaveSession() {
  if (session_ == nullptr) return absl::OkStatus();
  return UpdateSessionFile(
      file_, [this](const std::string& saved) -> absl::StatusOr<std::string> {
        DOVETAIL_RETURN_IF_ERROR(Add(saved));
        return session_->Save();
      });
}

void Caller::Submit(Operation operation, const CallOptions& options,
                    absl::AnyInvocable<void(Result)> done) {
  if (backup_ != nullptr) {
    auto read = backup_->Read(std::get<replica::ReadRequest>(operation).spec);
    return read.ok() ? done(replica::ReadReply{{}, *std::move(read)})
                     : done(read.status());
  }
  if (edge_ != nullptr) {
    return edge_->Submit(
        std::move(operation), options,
        [held = least_held_, done = std::move(done)](Result result) mutable {
          const auto its = [](const auto& reply) { return reply.receipt.held; };
          if (result.ok()) held->Note(std::visit(its, *result));
          done(std::move(result));
        });
  }
  if (session_ == nullptr) {
    return client().Submit(std::move(operation), options, std::move(done));
  }
  session_->Submit(std::move(operation), options, std::move(done));
}

internal::Lister& Caller::lister() {
  const Bucket any = edge_ != nullptr      ? edge_->bucket("")
                     : session_ != nullptr ? session_->bucket("")
                                           : client().bucket("");
  return any.place().submitter->lister();
}

absl::StatusOr<Listing> Caller::List(const std::string& bucket,
                                     const std::string& prefix,
                                     const std::optional<ObjectId>& after,
                                     uint32_t limit,
                                     const CallOptions& options) {
  if (backup_ != nullptr) {
    if (!after) backup_->Seek(replica::IndexRange(bucket, prefix));
    Listing page{{}, true};
    while (page.more && page.objects.size() < limit) {
      DOVETAIL_ASSIGN_OR_RETURN(auto object, backup_->Next());
      page.more = object.has_value();
      if (object) page.objects.push_back(*std::move(object));
    }
    return page;
  }
  if (edge_ != nullptr) {
    NoteHeld(edge_->Holds(bucket, prefix));
    return edge_->List(bucket, prefix, after, limit);
  }
  if (session_ == nullptr) {
    return client().List(bucket, prefix, after, limit, options);
  }
  return session_->List(bucket, prefix, after, limit, options);
}

Result Caller::Run(Operation operation, const CallOptions& options) {
  std::promise<Result> promise;
  auto future = promise.get_future();
  Submit(std::move(operation), options,
         [promise = std::move(promise)](Result result) mutable {
           promise.set_value(std::move(result));
         });
  return future.get();
}

std::string Caller::NameOf(replica::NodeId id) {
  if (!names_.contains(id) && !nameless_) {
    const auto view = client().Cluster();
    // Its id names a node as well: no reason to fail, nor to wait again.
    nameless_ = !view.ok();
    if (view.ok()) {
      for (const auto& member : view->members) names_[member.id] = member.name;
    }
  }
  return names_.emplace(id, IdText(id)).first->second;
}

absl::Time Caller::Now() {
  return edge_ == nullptr ? absl::Now()
                          : absl::Now() - edge_->Status().clock_ahead;
}

}  // namespace dovetail::cli
