// Listings and queries.
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/client/operations/queries.h"
#include "src/forms/json_tree.h"
#include "src/http/problem.h"
#include "src/http/serve.h"

namespace dovetail::http {
namespace {

using forms::BytesOut;
using forms::Dump;

std::string ListingJson(const Listing& page) {
  forms::Json json = {{"objects", forms::Json::array()}};
  for (const ObjectId& object : page.objects) {
    json["objects"].push_back({{"key", BytesOut(object.key)},
                               {"type", std::string(TypeName(object.type))}});
  }
  if (page.more && !page.objects.empty())
    json["cursor"] = KeysCursor(page.objects.back());
  return Dump(json) + "\n";
}

// Documents and sums are text, which keeps their numbers exact.
std::string FoundJson(const FoundDocuments& found) {
  std::string json = R"({"documents":[)";
  for (const FoundDocument& one : found.documents) {
    absl::StrAppend(&json, &one == found.documents.data() ? "" : ",",
                    R"({"key":)", Dump(BytesOut(one.key)), R"(,"value":)",
                    one.text);
    if (one.expires_ms > 0)
      absl::StrAppend(&json, R"(,"expires_ms":)", one.expires_ms);
    json += "}";
  }
  json += "],";
  if (!found.sum.empty()) absl::StrAppend(&json, R"("sum":)", found.sum, ",");
  forms::Json rest = {{"count", found.count}, {"candidates", found.candidates}};
  if (!found.cursor.empty()) rest["cursor"] = found.cursor;
  for (const UnreadableObject& one : found.unreadable) {
    rest["unreadable"].push_back(
        {{"key", BytesOut(one.object.key)}, {"detail", one.why}});
  }
  absl::StrAppend(&json, Dump(rest).substr(1), "\n");
  return json;
}

template <class T>
internal::OnAnswer<T> RespondWith(std::string (*to_json)(const T&),
                                  const std::shared_ptr<Context>& context) {
  return [to_json, context](const absl::StatusOr<T>& answer) {
    context->respond(answer.ok() ? net::HttpResponse{200, to_json(*answer),
                                                     "application/json"}
                                 : Problem(answer.status()));
  };
}

}  // namespace

void Serve(const KeysCall& call, const std::shared_ptr<Context>& context) {
  internal::StartListing(context->session.submitter(), call.bucket, call.range,
                         context->options, RespondWith(ListingJson, context));
}

void Serve(QueryCall call, const std::shared_ptr<Context>& context) {
  call.query.is_cancelled = context->has_client_left;
  constexpr size_t kPageBytesMax = 8 << 20;
  // A page is copied on its way to the socket.
  const size_t copies = call.query.totals ? 1 : 4;
  const auto hold = [context, copies](size_t bytes) {
    return context->hold_result(copies * bytes);
  };
  internal::StartQuery(context->session.submitter(), call.bucket, call.query,
                       context->options, RespondWith(FoundJson, context),
                       {kPageBytesMax, hold});
}

}  // namespace dovetail::http
