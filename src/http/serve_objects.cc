// Calls about single objects and batches.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "crdt/condition.h"
#include "replica/hash.h"
#include "src/client/operations/answers.h"
#include "src/client/sessions/saved_session.h"
#include "src/forms/events.h"
#include "src/forms/json.h"
#include "src/forms/json_tree.h"
#include "src/http/problem.h"
#include "src/http/serve.h"

namespace dovetail::http {
namespace {

using forms::OperationKind;
using SharedContext = std::shared_ptr<Context>;

// Of a write with `If-Match: *` whose object keeps changing.
constexpr int kAttemptsMax = 5;

// Empty for a document that is too large to compare.
std::string TagOf(const crdt::ReadResult& read) {
  const auto version = read.token ? crdt::VersionOf(*read.token) : std::nullopt;
  if (!version) return "";
  return absl::StrCat("\"", forms::Hex(replica::HashBytes(*version)), "\"");
}

bool Matches(const std::vector<std::string>& tags, const std::string& tag) {
  return std::ranges::any_of(tags, [&tag](const std::string& one) {
    return one == "*" || one == tag;
  });
}

absl::Status Absent(const ObjectId& object) {
  return absl::NotFoundError(
      absl::StrCat(crdt::ToString(object), " does not exist"));
}

bool MayBeOurTag(const std::string& tag) {
  constexpr size_t kTagBytes = 2 * sizeof(replica::Hash128) + 2;
  return tag.size() == kTagBytes &&
         std::all_of(tag.begin() + 1, tag.end() - 1, absl::ascii_isxdigit);
}

absl::Status NoMatch(const ObjectCall& call, bool is_present) {
  const char* const why =
      !is_present ? " does not exist"
      : std::ranges::any_of(call.if_match, MayBeOurTag)
          ? " has changed since it was read"
          : " never had that ETag; does a proxy replace it?";
  return WithHttpStatus(412,
                        crdt::MarkConditionFailed(absl::FailedPreconditionError(
                            absl::StrCat(crdt::ToString(call.object), why))));
}

// Only the token of the write's partition: with those of all, a header would
// outgrow what clients and proxies accept.
void AddSession(const CausalSession& session, const Result& result,
                net::HttpResponse& response) {
  const auto* const written = std::get_if<replica::WriteReply>(&*result);
  if (written == nullptr || !written->session) return;
  std::vector<replica::SessionToken> tokens =
      internal::ReadSavedSession(session.Save())
          .value_or(std::vector{*written->session});
  std::erase_if(tokens, [written](const replica::SessionToken& one) {
    return one.partition != written->session->partition;
  });
  response.AddHeader("Dovetail-Session",
                     forms::OpaqueText(replica::EncodeSession(tokens)));
}

// Responds to errors by itself.
template <class Then>
void ReadObject(const ObjectId& object, const CallOptions& options,
                const SharedContext& context, Then then) {
  replica::ReadRequest read;
  read.spec.object = object;
  read.spec.want_token = true;
  context->session.Submit(
      std::move(read), options,
      [context, then = std::move(then)](Result result) mutable {
        auto reply = internal::ToReadReply(std::move(result));
        if (!reply.ok()) return context->respond(Problem(reply.status()));
        then(std::move(reply->result));
      });
}

net::HttpResponse ResponseTo(const ObjectCall& get, crdt::ReadResult read) {
  if (!read.view.present) return Problem(Absent(get.object));
  const std::string tag = TagOf(read);
  if (!get.if_match.empty() && !Matches(get.if_match, tag))
    return Problem(NoMatch(get, true));
  net::HttpResponse response{304, ""};
  if (!Matches(get.if_none_match, tag)) {
    response = {200, std::move(read.view.values.front()),
                get.object.type == Type::kJson ? "application/json"
                                               : "application/octet-stream"};
  }
  if (!tag.empty()) response.AddHeader("ETag", tag);
  if (read.expires_ms > 0)
    response.AddHeader("Dovetail-Expires-Ms", absl::StrCat(read.expires_ms));
  return response;
}

class ObjectWrite : public std::enable_shared_from_this<ObjectWrite> {
 public:
  ObjectWrite(ObjectCall call, SharedContext context)
      : call_(std::move(call)), context_(std::move(context)) {}

  void Start() {
    if (call_.if_match.empty()) {
      if (!call_.if_none_match.empty())
        Require(crdt::Verb::kRequireAbsent, std::nullopt, *call_.write);
      return Submit(*std::move(call_.write));
    }
    // A token can be megabytes, so the tag is its hash, and the token is read
    // again. As current as the condition, or it would fail without need.
    CallOptions options = context_->options;
    options.read = Level::Quorum();
    options.quorums = Quorums::kStrict;
    ReadObject(call_.object, options, context_,
               std::bind_front(&ObjectWrite::OnCurrent, shared_from_this()));
  }

 private:
  void Require(crdt::Verb verb, std::optional<Token> token,
               replica::WriteRequest& write) const {
    Mutation condition;
    condition.object = call_.object;
    condition.verb = verb;
    condition.observed = std::move(token);
    write.operations.insert(write.operations.begin(), std::move(condition));
  }

  void OnCurrent(crdt::ReadResult read) {
    if (!read.view.present || !Matches(call_.if_match, TagOf(read)))
      return Fail(NoMatch(call_, read.view.present));
    replica::WriteRequest write = *call_.write;
    Require(crdt::Verb::kRequireUnchanged, std::move(read.token), write);
    Submit(std::move(write));
  }

  void Submit(replica::WriteRequest write) {
    is_patch_ = std::ranges::count(write.operations, crdt::Verb::kPatch,
                                   &Mutation::verb) > 0;
    context_->session.Submit(
        std::move(write), context_->options,
        std::bind_front(&ObjectWrite::OnWritten, shared_from_this()));
  }

  void OnWritten(const Result& result) {
    const absl::Status& error = result.status();
    if (result.ok()) {
      net::HttpResponse response{204, ""};
      AddSession(context_->session, result, response);
      return context_->respond(std::move(response));
    }
    if (IsConditionFailed(error)) {
      if (Matches(call_.if_match, "*") && ++attempts_ < kAttemptsMax)
        return Start();
      return Fail(WithHttpStatus(412, error));
    }
    if (!is_patch_ || !absl::IsFailedPrecondition(error) ||
        MayHaveTakenEffect(error))
      return Fail(error);
    // The document or a member is absent, and HTTP tells the two apart.
    ReadObject(
        call_.object, context_->options, context_,
        [self = shared_from_this(), error](const crdt::ReadResult& now) {
          self->Fail(now.view.present ? error : Absent(self->call_.object));
        });
  }

  void Fail(const absl::Status& error) {
    context_->respond(Problem(error, OperationKind::kMutation));
  }

  ObjectCall call_;
  const SharedContext context_;
  bool is_patch_ = false;
  int attempts_ = 0;
};

}  // namespace

void Serve(ObjectCall call, const SharedContext& context) {
  if (call.write)
    return std::make_shared<ObjectWrite>(std::move(call), context)->Start();
  const ObjectId object = call.object;
  ReadObject(object, context->options, context,
             [call = std::move(call), context](crdt::ReadResult read) {
               context->respond(ResponseTo(call, std::move(read)));
             });
}

void Serve(ExecCall call, const SharedContext& context) {
  const OperationKind kind = forms::KindOf(call.operation);
  context->session.Submit(
      std::move(call.operation), context->options,
      [context, kind](const Result& result) {
        if (!result.ok())
          return context->respond(Problem(result.status(), kind));
        net::HttpResponse response{
            200,
            forms::ResultJson(std::nullopt, kind, result,
                              {.name_of = forms::IdText}) +
                "\n",
            "application/json"};
        AddSession(context->session, result, response);
        context->respond(std::move(response));
      });
}

}  // namespace dovetail::http
