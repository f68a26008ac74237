#include "src/client/document.h"

#include <deque>
#include <memory>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "src/client/answers.h"
#include "src/client/awaited.h"
#include "src/client/document_json.h"
#include "src/client/whole_read.h"

namespace dovetail {
namespace {

void ReadWholeMap(
    const internal::Place& map, const ReadOptions& options,
    absl::AnyInvocable<void(absl::StatusOr<Reading<View>>)> done) {
  crdt::ReadSpec spec;
  spec.object = map.object;
  spec.fields = map.fields;
  spec.want_token = options.want_token;
  internal::ReadWhole(*map.submitter, std::move(spec),
                      internal::AsCallOptions(options),
                      [done = std::move(done)](Result read) mutable {
                        done(internal::ToView(std::move(read)));
                      });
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
    ReadWholeMap(
        map_,
        {options_.r, options_.timeout, /*want_token=*/true, options_.quorums},
        [self = shared_from_this()](absl::StatusOr<Reading<View>> stored) {
          const absl::Status planned =
              stored.ok() ? self->Plan(*stored) : stored.status();
          planned.ok() ? self->WriteNext() : self->done_(planned);
        });
  }

 private:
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

  void OnWritten(absl::StatusOr<Written> batch) {
    if (!batch.ok()) {
      if (written_.deltas == 0) return done_(batch.status());
      return done_(net::MarkMaybe(absl::Status(
          batch.status().code(),
          absl::StrCat(batch.status().message(),
                       "; a part of the edit was written, so save it again"))));
    }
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
  std::deque<Batch> batches_;
  Written written_;
};

}  // namespace

void Document::ReadAsync(
    const ReadOptions& options,
    absl::AnyInvocable<void(absl::StatusOr<Reading<std::string>>)> done) const {
  ReadWholeMap(
      place_, options,
      [done = std::move(done)](absl::StatusOr<Reading<View>> map) mutable {
        if (!map.ok()) return done(map.status());
        const auto json = internal::DocumentOf(map->value);
        if (!json.ok()) return done(json.status());
        done(Reading<std::string>{json->dump(), map->present, /*more=*/false,
                                  map->expires, std::move(map->token),
                                  std::move(map->receipt)});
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
