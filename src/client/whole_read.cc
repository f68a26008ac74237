#include "src/client/whole_read.h"

#include <algorithm>
#include <iterator>
#include <memory>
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

}  // namespace

void ReadWhole(Submitter& submitter, crdt::ReadSpec spec,
               const CallOptions& options,
               absl::AnyInvocable<void(Result)> done) {
  std::make_shared<WholeRead>(submitter, std::move(spec), options,
                              std::move(done))
      ->ReadPage();
}

}  // namespace dovetail::internal
