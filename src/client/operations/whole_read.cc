#include "src/client/operations/whole_read.h"

#include <algorithm>
#include <iterator>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>
#include <variant>

#include "absl/status/status.h"

namespace dovetail::internal {
namespace {

class WholeRead : public std::enable_shared_from_this<WholeRead> {
 public:
  WholeRead(Submitter& submitter, crdt::ReadSpec spec,
            const CallOptions& options, absl::AnyInvocable<void(Result)> done)
      : submitter_(submitter),
        spec_(std::move(spec)),
        options_(options),
        done_(std::move(done)) {}

  void ReadPage() {
    submitter_.Submit(replica::ReadRequest{spec_, {}}, options_,
                      [self = shared_from_this()](Result page) {
                        self->OnPage(std::move(page));
                      });
  }

 private:
  void OnPage(Result page) {
    if (const auto field = crdt::OversizeFieldOf(page.status()))
      return ReadField(*field);
    if (!page.ok() || spec_.limit != 0) return done_(std::move(page));
    auto* const reply = std::get_if<replica::ReadReply>(&*page);
    if (reply == nullptr)
      return done_(absl::InvalidArgumentError(
          "the node sent a write response to a read"));
    const View& view = reply->result.view;
    if (!reply->result.more) {
      Append(std::move(*reply));
      return done_(*std::move(whole_));
    }
    if (!view.values.empty()) {
      spec_.after_element = view.values.back();
    } else if (!view.fields.empty()) {
      spec_.after_field = view.fields.back().first;
    } else {
      return done_(absl::UnavailableError(
          "cannot continue reading after an empty page; retry"));
    }
    Append(std::move(*reply));
    ReadPage();
  }

  // A map field that fits no page has pages of its own.
  void ReadField(const Field& field) {
    crdt::ReadSpec inside = spec_;
    inside.after_field.reset();
    inside.limit = 0;
    inside.fields.push_back(field);
    spec_.after_field = field;
    ReadWhole(submitter_, std::move(inside), options_,
              [self = shared_from_this()](Result read) {
                self->OnField(std::move(read));
              });
  }

  void OnField(Result read) {
    if (!read.ok()) return done_(std::move(read));
    auto& reply = std::get<replica::ReadReply>(*read);
    View& map = reply.result.view;
    View field = std::exchange(map, {});
    map.type = Type::kMap;
    if (!field.present) return ReadPage();
    map.present = true;
    map.fields.emplace_back(*spec_.after_field, std::move(field));
    if (reply.result.token)
      reply.result.token->scope = crdt::Path::OfFields(spec_.fields);
    reply.result.more = true;
    OnPage(std::move(read));
  }

  void Append(replica::ReadReply reply) {
    if (!whole_) {
      whole_ = std::move(reply);
      whole_->result.more = false;
      return;
    }
    crdt::ReadResult& all = whole_->result;
    View& page = reply.result.view;
    all.view.present |= page.present;
    std::ranges::move(page.values, std::back_inserter(all.view.values));
    std::ranges::move(page.fields, std::back_inserter(all.view.fields));
    if (all.token && reply.result.token)
      all.token->leaves.merge(reply.result.token->leaves);
  }

  Submitter& submitter_;
  crdt::ReadSpec spec_;  // for the next page
  const CallOptions options_;
  absl::AnyInvocable<void(Result)> done_;
  std::optional<replica::ReadReply> whole_;
};

class ConsistentRead final
    : public Submitter,
      public std::enable_shared_from_this<ConsistentRead> {
 public:
  ConsistentRead(Submitter& submitter, crdt::ReadSpec spec,
                 const CallOptions& options,
                 absl::AnyInvocable<void(Result, bool)> done)
      : submitter_(submitter),
        spec_(std::move(spec)),
        options_(options),
        done_(std::move(done)) {}

  void Read() {
    pages_ = 0;
    ReadWhole(*this, spec_, options_, [self = shared_from_this()](Result read) {
      self->OnRead(std::move(read));
    });
  }

 private:
  static constexpr int kRepeatsMax = 3;

  void Submit(Operation page, const CallOptions& options,
              absl::AnyInvocable<void(Result)> done) override {
    ++pages_;
    submitter_.Submit(std::move(page), options, std::move(done));
  }
  void CheckMayBlock() const override {}
  Lister& lister() override { return submitter_.lister(); }

  void OnRead(Result read) {
    if (!read.ok() || pages_ == 1) return done_(std::move(read), true);
    View& view = std::get<replica::ReadReply>(*read).result.view;
    const bool agree = view == previous_;
    if (agree || repeats_++ == kRepeatsMax)
      return done_(std::move(read), agree);
    previous_ = std::move(view);
    Read();
  }

  Submitter& submitter_;
  const crdt::ReadSpec spec_;
  const CallOptions options_;
  absl::AnyInvocable<void(Result, bool)> done_;
  size_t pages_ = 0;
  int repeats_ = 0;
  std::optional<View> previous_;
};

// Joins the reads of single fields, which may end on any thread.
class MemberReads {
 public:
  MemberReads(const crdt::ReadSpec& map, std::vector<Field> fields,
              absl::AnyInvocable<void(Result)> done)
      : fields_(std::move(fields)),
        views_(fields_.size()),
        left_(fields_.size()),
        done_(std::move(done)) {
    whole_.result.view.type = Type::kMap;
    whole_.result.token = {map.object, crdt::Path::OfFields(map.fields), {}};
  }

  void OnRead(size_t index, Result read) {
    std::unique_lock lock(mutex_);
    // A cluster without the type string refuses to read one.
    if (fields_[index].type != Type::kString ||
        !absl::IsInvalidArgument(read.status()))
      status_.Update(read.status());
    if (read.ok()) {
      auto& reply = std::get<replica::ReadReply>(*read);
      views_[index] = std::move(reply.result.view);
      whole_.receipt = std::move(reply.receipt);
      if (reply.result.token)
        whole_.result.token->leaves.merge(reply.result.token->leaves);
    }
    if (--left_ > 0) return;
    lock.unlock();
    if (!status_.ok()) return done_(status_);
    for (size_t i = 0; i < fields_.size(); ++i) {
      if (views_[i].present)
        whole_.result.view.fields.emplace_back(fields_[i],
                                               std::move(views_[i]));
    }
    done_(std::move(whole_));
  }

 private:
  const std::vector<Field> fields_;
  std::mutex mutex_;
  std::vector<View> views_;
  size_t left_;
  absl::Status status_;
  replica::ReadReply whole_;
  absl::AnyInvocable<void(Result)> done_;
};

}  // namespace

void ReadWhole(Submitter& submitter, crdt::ReadSpec spec,
               const CallOptions& options,
               absl::AnyInvocable<void(Result)> done) {
  std::make_shared<WholeRead>(submitter, std::move(spec), options,
                              std::move(done))
      ->ReadPage();
}

void ReadConsistently(Submitter& submitter, crdt::ReadSpec spec,
                      const CallOptions& options,
                      absl::AnyInvocable<void(Result, bool)> done) {
  std::make_shared<ConsistentRead>(submitter, std::move(spec), options,
                                   std::move(done))
      ->Read();
}

void ReadMembers(Submitter& submitter, const crdt::ReadSpec& map,
                 const std::vector<std::string>& sorted_names,
                 const CallOptions& options,
                 absl::AnyInvocable<void(Result)> done) {
  std::vector<Field> fields;
  for (const std::string& name : sorted_names) {
    for (const Type type : crdt::kAllTypes) {
      crdt::ReadSpec spec = map;
      spec.fields.push_back({name, type});
      if (crdt::Validate(spec).ok()) fields.push_back(spec.fields.back());
    }
  }
  if (fields.empty())
    return ReadWhole(submitter, map, options, std::move(done));
  const auto reads =
      std::make_shared<MemberReads>(map, fields, std::move(done));
  for (size_t i = 0; i < fields.size(); ++i) {
    crdt::ReadSpec spec = map;
    spec.fields.push_back(fields[i]);
    spec.want_token = true;
    ReadWhole(submitter, std::move(spec), options,
              [reads, i](Result read) { reads->OnRead(i, std::move(read)); });
  }
}

}  // namespace dovetail::internal
