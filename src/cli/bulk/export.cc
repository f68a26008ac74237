#include "src/cli/bulk/export.h"

#include <atomic>
#include <cerrno>
#include <cstring>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/synchronization/notification.h"
#include "crdt/check.h"
#include "replica/hash.h"
#include "replica/protocol/command_request.h"
#include "replica/query/cannot_read.h"
#include "replica/retry_after.h"
#include "src/cli/bulk/export_lines.h"
#include "src/cli/bulk/read_ahead.h"
#include "src/cli/forms.h"
#include "src/cli/progress.h"

namespace dovetail::cli {
namespace {

using WithoutExpiry = ObjectLines::WithoutExpiry;

// Lines on their way to a file. The end of each is written with the next one,
// so that a file that was cut off ends within a line, which exec refuses.
class LineWriter {
 public:
  LineWriter(std::ostream& out, const ExportOptions& options,
             ExportSummary& summary)
      : out_(out), options_(options), summary_(summary) {}

  void Write(const ObjectId& id, const std::string& line) {
    DOVETAIL_CHECK(line.back() == '}');
    if (!status_.ok()) return;
    ++summary_.lines;
    summary_.bytes += line.size() + 1;
    if (options_.sink) return status_.Update(options_.sink(id, line));
    errno = 0;
    out_ << end_;
    out_.write(line.data(), static_cast<std::streamsize>(line.size()) - 1);
    end_ = "}\n";
    Check();
  }
  absl::Status Finish() {
    if (!status_.ok()) return status_;
    errno = 0;
    out_ << end_ << std::flush;
    Check();
    return status_;
  }
  // Why nothing more can be written.
  const absl::Status& status() const { return status_; }

 private:
  void Check() {
    if (out_.good()) return;
    status_ = absl::FailedPreconditionError(
        absl::StrCat("cannot write the output",
                     errno == 0 ? "" : absl::StrCat(": ", strerror(errno))));
  }

  std::ostream& out_;
  const ExportOptions& options_;
  ExportSummary& summary_;
  const char* end_ = "";
  absl::Status status_;
};

// Lists the objects ahead of the export, to know how many there are. Counts
// what one replica knows, which is enough for a bar.
class ObjectCount {
 public:
  // `caller` must outlive it.
  ObjectCount(Caller& caller, const ExportOptions& options)
      : caller_(caller), type_(options.type), call_(options.call) {
    call_.read = Level::One();
    request_.bucket = options.bucket;
    request_.prefix = options.prefix;
  }

  // Waits for the answer that is on its way.
  ~ObjectCount() {
    stopped_ = true;
    if (started_) ended_.WaitForNotification();
  }
  ObjectCount(const ObjectCount&) = delete;
  ObjectCount& operator=(const ObjectCount&) = delete;

  void Start() {
    started_ = true;
    ListOn();
  }
  // Absent until it has come to the end.
  std::optional<uint64_t> all() const {
    return known_ ? std::optional<uint64_t>(count_) : std::nullopt;
  }

 private:
  void ListOn() {
    caller_.client().SubmitList(
        request_, call_,
        [this](const absl::StatusOr<Listing>& page) { Add(page); });
  }
  void Add(const absl::StatusOr<Listing>& page) {
    if (!page.ok() || page->objects.empty()) return ended_.Notify();
    for (const ObjectId& object : page->objects) {
      count_ += type_.value_or(object.type) == object.type ? 1 : 0;
    }
    known_ = !page->more;
    if (known_ || stopped_) return ended_.Notify();
    request_.after = page->objects.back();
    ListOn();
  }

  Caller& caller_;
  const std::optional<Type> type_;
  CallOptions call_;
  replica::ListRequest request_;
  std::atomic<uint64_t> count_ = 0;
  std::atomic<bool> known_ = false;
  std::atomic<bool> stopped_ = false;
  bool started_ = false;
  absl::Notification ended_;
};

// Reads all that `spec` names; `answer` is the first page. Returns false if
// `take` has.
absl::StatusOr<bool> ReadPlace(Caller& caller, const CallOptions& call,
                               crdt::ReadSpec spec, Result answer,
                               OnPage take) {
  const auto read = [&](const crdt::ReadSpec& what) {
    replica::ReadRequest request;
    request.spec = what;
    return ReadPatiently(caller, request, call);
  };
  for (;; answer = read(spec)) {
    if (const auto field = crdt::OversizeFieldOf(answer.status())) {
      crdt::ReadSpec inside;
      inside.object = spec.object;
      inside.fields = spec.fields;
      inside.fields.push_back(*field);
      DOVETAIL_ASSIGN_OR_RETURN(
          const bool go_on,
          ReadPlace(caller, call, inside, read(inside), take));
      if (!go_on) return false;
      spec.after_field = *field;
      continue;
    }
    DOVETAIL_RETURN_IF_ERROR(answer.status());
    const auto& page = std::get<replica::ReadReply>(*answer).result;
    if (!take(spec.fields, page)) return false;
    if (!page.more) return true;
    if (!page.view.values.empty()) {
      spec.after_element = page.view.values.back();
    } else if (!page.view.fields.empty()) {
      spec.after_field = page.view.fields.back().first;
    } else {
      return absl::UnavailableError(
          "cannot continue reading: received an empty page that indicates "
          "more results");
    }
  }
}

class Exporter {
 public:
  Exporter(Caller& caller, const ExportOptions& options, std::ostream& out,
           ExportSummary& summary)
      : caller_(caller),
        options_(options),
        summary_(summary),
        lines_(out, options, summary),
        progress_(options.progress),
        count_(caller, options) {}

  absl::Status Run() {
    DOVETAIL_ASSIGN_OR_RETURN(without_expiry_, AskWithoutExpiry());
    if (options_.progress != nullptr && caller_.has_client()) count_.Start();
    const absl::Status status = WriteObjects();
    Show();
    progress_.Finish();
    return status;
  }

 private:
  // New objects of some buckets expire unless a write says something else.
  absl::StatusOr<WithoutExpiry> AskWithoutExpiry() {
    DOVETAIL_ASSIGN_OR_RETURN(
        const bool has_ttl,
        caller_.has_client() ? HasDefaultTtl(caller_.client(), options_.bucket)
                             : options_.has_default_ttl);
    return has_ttl ? WithoutExpiry::kPersist : WithoutExpiry::kNothing;
  }

  absl::Status WriteObjects() {
    ReadAhead objects(caller_, options_);
    while (true) {
      DOVETAIL_ASSIGN_OR_RETURN(auto object, objects.Next());
      if (!object.has_value()) return lines_.Finish();
      if (IsLabelOfParcel(object->id)) continue;
      if (options_.skip && object->id.type == Type::kJson &&
          replica::IsOverLimit(object->answer.status())) {
        options_.skip(object->id, object->answer.status());
        continue;
      }
      if (options_.omissions != nullptr &&
          options_.omissions->TryAdd(object->id, object->answer.status()))
        continue;
      const uint64_t bytes_before = summary_.bytes;
      DOVETAIL_RETURN_IF_ERROR(
          WriteObject(object->id, std::move(object->answer)));
      objects.NoteBytes(summary_.bytes - bytes_before);
    }
  }

  absl::Status WriteObject(const ObjectId& id, Result answer) {
    const uint64_t lines_before = summary_.lines;
    ObjectLines lines(id, without_expiry_, [&](const std::string& line) {
      lines_.Write(id, line);
      if (progress_.IsDue()) Show();
    });
    DOVETAIL_RETURN_IF_ERROR(ReadPages(
        caller_, options_.call, id, std::move(answer),
        [&](const std::vector<Field>& place, const crdt::ReadResult& page) {
          lines.Add(place, page);
          return lines_.status().ok();
        }));
    lines.Finish();
    // None: the object went between the listing and the read.
    if (summary_.lines > lines_before) ++summary_.objects;
    return lines_.status();
  }

  void Show() {
    progress_.Show(summary_.objects, count_.all(),
                   absl::StrFormat("%d objects, %d lines, %s, %s a second",
                                   summary_.objects, summary_.lines,
                                   BytesText(summary_.bytes),
                                   BytesText(static_cast<uint64_t>(
                                       progress_.PerSecond(summary_.bytes)))));
  }

  Caller& caller_;
  const ExportOptions& options_;
  ExportSummary& summary_;
  LineWriter lines_;
  Progress progress_;
  ObjectCount count_;
  WithoutExpiry without_expiry_ = WithoutExpiry::kNothing;
};

}  // namespace

bool IsLabelOfParcel(const ObjectId& id) {
  return id.type == Type::kRegister && replica::IsRedisBucket(id.bucket) &&
         replica::IsParcel(id.key);
}

absl::StatusOr<bool> HasDefaultTtl(Client& client, const std::string& bucket) {
  DOVETAIL_ASSIGN_OR_RETURN(const BucketPage page,
                            client.Buckets(net::DescribeBucket{bucket}));
  return !page.buckets.empty() &&
         replica::PropertiesOf(page.buckets.front().settings).ttl_ms > 0;
}

absl::Status ReadPages(Caller& caller, const CallOptions& call,
                       const ObjectId& id, Result first, OnPage take) {
  crdt::ReadSpec whole;
  whole.object = id;
  const absl::Status read =
      ReadPlace(caller, call, whole, std::move(first), take).status();
  return read.ok() ? read
                   : absl::Status(read.code(),
                                  replica::CannotRead(id, read.message()));
}

absl::Status Export(Caller& caller, const ExportOptions& options,
                    std::ostream& out, ExportSummary& summary) {
  return Exporter(caller, options, out, summary).Run();
}

}  // namespace dovetail::cli
