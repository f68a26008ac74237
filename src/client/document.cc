#include "src/client/document.h"

#include <deque>
#include <memory>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "src/client/connection/awaited.h"
#include "src/client/operations/answers.h"
#include "src/client/operations/document_json.h"
#include "src/client/operations/handle_calls.h"
#include "src/client/operations/whole_read.h"

namespace dovetail {
namespace {

// Beyond these, reading the whole map is about as cheap.
constexpr size_t kLargeDocumentBytes = 8 << 10;
constexpr size_t kMembersReadAloneMax = 16;
constexpr int kSaveAttemptsMax = 100;

crdt::ReadSpec SpecOfMap(const internal::Place& map, bool want_token) {
  return internal::NewRead(map, {.want_token = want_token}).spec;
}

// Others have written a field so often since the read that its token does not
// cover enough of them. Nodes of all releases name the limit.
bool HasTooManySiblings(const absl::Status& status) {
  return absl::IsResourceExhausted(status) &&
         absl::StrContains(status.message(), "(kSiblingsMax)");
}

// Reads the document, merges the edit into it and writes the difference.
class DocumentSave : public std::enable_shared_from_this<DocumentSave> {
 public:
  DocumentSave(internal::Place map, WriteOptions options,
               absl::AnyInvocable<void(absl::StatusOr<Written>)> done)
      : map_(std::move(map)),
        options_(std::move(options)),
        done_(std::move(done)) {}

  void Start(const DocumentEdit& edit) {
    if (const absl::Status parsed = Parse(edit); !parsed.ok())
      return done_(parsed);
    if (original_ && edit.edited.size() >= kLargeDocumentBytes) {
      members_ = internal::KeepEditedMembers(*original_, edited_,
                                             kMembersReadAloneMax);
    }
    Read();
  }

 private:
  void Read() {
    auto on_read = [self = shared_from_this()](Result read) {
      const auto stored = internal::ToView(std::move(read));
      const absl::Status planned =
          stored.ok() ? self->Plan(*stored) : stored.status();
      planned.ok() ? self->WriteNext() : self->Fail(planned);
    };
    const crdt::ReadSpec spec = SpecOfMap(map_, /*want_token=*/true);
    const CallOptions options = internal::AsCallOptions(
        ReadOptions{options_.r, options_.timeout, true, options_.quorums});
    members_.empty()
        ? internal::ReadWhole(*map_.submitter, spec, options, on_read)
        : internal::ReadMembers(*map_.submitter, spec, members_, options,
                                on_read);
  }

  absl::Status Parse(const DocumentEdit& edit) {
    if (options_.token)
      return absl::InvalidArgumentError(
          "a document takes no token; pass the original document instead");
    if (edit.original) {
      DOVETAIL_ASSIGN_OR_RETURN(original_.emplace(),
                                internal::ParseDocument(*edit.original));
    }
    DOVETAIL_ASSIGN_OR_RETURN(edited_, internal::ParseDocument(edit.edited));
    return absl::OkStatus();
  }

  absl::Status Plan(const Reading<View>& stored) {
    DOVETAIL_ASSIGN_OR_RETURN(nlohmann::json current,
                              internal::DocumentOf(stored.value));
    if (original_) internal::ApplyEdit(*original_, edited_, current);
    DOVETAIL_ASSIGN_OR_RETURN(
        batches_,
        internal::DiffDocument(map_, stored, original_ ? current : edited_));
    written_.receipt = stored.receipt;
    if (batches_.empty() && options_.ttl != absl::ZeroDuration()) {
      batches_.emplace_back().Add(
          internal::NewExpiry(map_.object, std::exchange(options_.ttl, {})));
    }
    return absl::OkStatus();
  }

  void WriteNext() {
    if (batches_.empty()) return done_(std::move(written_));
    replica::WriteRequest request{batches_.front().mutations()};
    batches_.pop_front();
    internal::AppendExpiries(options_.ttl, request.operations);
    map_.submitter->Submit(
        std::move(request), internal::AsCallOptions(options_),
        [self = shared_from_this()](Result result) {
          self->OnWritten(internal::ToWritten(std::move(result)));
        });
  }

  void Fail(const absl::Status& why) {
    if (written_.deltas == 0) return done_(why);
    done_(net::MarkMaybe(absl::Status(
        why.code(),
        absl::StrCat(why.message(),
                     "; a part of the edit was written, so save it again"))));
  }

  void OnWritten(absl::StatusOr<Written> batch) {
    if (HasTooManySiblings(batch.status()) && ++attempts_ < kSaveAttemptsMax)
      return Read();
    if (!batch.ok()) return Fail(batch.status());
    batch->receipt.held = written_.receipt.held;
    written_.receipt = std::move(batch->receipt);
    written_.deltas += batch->deltas;
    WriteNext();
  }

  const internal::Place map_;
  WriteOptions options_;
  absl::AnyInvocable<void(absl::StatusOr<Written>)> done_;
  std::optional<nlohmann::json> original_;
  nlohmann::json edited_;
  std::vector<std::string> members_;  // that are read; empty: all
  int attempts_ = 0;
  std::deque<Batch> batches_;
  Written written_;
};

}  // namespace

void Document::ReadAsync(
    const ReadOptions& options,
    absl::AnyInvocable<void(absl::StatusOr<Reading<std::string>>)> done) const {
  internal::ReadConsistently(
      *place_.submitter, SpecOfMap(place_, options.want_token),
      internal::AsCallOptions(options),
      [done = std::move(done)](Result read, bool consistent) mutable {
        absl::StatusOr<Reading<View>> map = internal::ToView(std::move(read));
        if (!map.ok()) return done(map.status());
        const auto json = internal::DocumentOf(map->value);
        if (!json.ok()) return done(json.status());
        map->consistent = consistent;
        done(internal::WithValue(*std::move(map), json->dump()));
      });
}

void Document::SaveAsync(
    const DocumentEdit& edit, const WriteOptions& options,
    absl::AnyInvocable<void(absl::StatusOr<Written>)> done) const {
  std::make_shared<DocumentSave>(place_, options, std::move(done))->Start(edit);
}

absl::StatusOr<Reading<std::string>> Document::Read(
    const ReadOptions& options) const {
  place_.submitter->CheckMayBlock();
  internal::Awaited<absl::StatusOr<Reading<std::string>>> answer;
  ReadAsync(options, [&](auto it) { answer.Set(std::move(it)); });
  return answer.Take();
}

absl::StatusOr<Written> Document::Save(const DocumentEdit& edit,
                                       const WriteOptions& options) const {
  place_.submitter->CheckMayBlock();
  internal::Awaited<absl::StatusOr<Written>> answer;
  SaveAsync(edit, options, [&](auto it) { answer.Set(std::move(it)); });
  return answer.Take();
}

}  // namespace dovetail
