// dovetail_edge.h in terms of edge.h.
#include "src/edge/c/dovetail_edge.h"

#include <memory>
#include <new>
#include <string>
#include <utility>
#include <variant>

#include "crdt/check.h"
#include "src/edge/c/conversions.h"
#include "src/edge/edge.h"

struct dovetail_edge {
  std::unique_ptr<dovetail::Edge> edge;
};

namespace dovetail::c_interface {
namespace {

// --- Results ---

// Owns what the members of its base point to.
struct OwnedResult : dovetail_result {
  std::string words;
  View view;
  LentView lent;
};

constexpr dovetail_result kNoMemory{
    DOVETAIL_RESOURCE_EXHAUSTED, "out of memory", {}, false, 0, 0};
constexpr dovetail_result kException{
    DOVETAIL_INTERNAL, "a C++ exception was thrown", {}, false, 0, 0};

// No exception may reach a caller in C.
template <class Call>
const dovetail_result* ResultOf(Call call) noexcept {
  try {
    auto result = std::make_unique<OwnedResult>();
    const absl::Status status = call(*result);
    result->words = std::string(status.message());
    result->code = static_cast<int>(status.code());
    result->message = result->words.c_str();
    result->value = result->lent.Lend(result->view);
    return result.release();
  } catch (const std::bad_alloc&) {
    return &kNoMemory;
  } catch (...) {
    return &kException;
  }
}

// --- Arguments ---

template <class Call>
const dovetail_result* WithEdge(dovetail_edge* edge, Call call) noexcept {
  return ResultOf([&](OwnedResult& result) -> absl::Status {
    return edge == nullptr ? Null("the edge") : call(*edge->edge, result);
  });
}

// `call` gets the edge, the bucket, the prefix and the result.
template <class Call>
const dovetail_result* WithKeys(dovetail_edge* edge, dovetail_bytes bucket,
                                dovetail_bytes prefix, Call call) noexcept {
  return WithEdge(edge, [&](Edge& it, OwnedResult& result) -> absl::Status {
    std::string name, start;
    DOVETAIL_RETURN_IF_ERROR(Copy(bucket, name));
    DOVETAIL_RETURN_IF_ERROR(Copy(prefix, start));
    return call(it, name, start, result);
  });
}

absl::Status CountInto(const absl::StatusOr<uint64_t>& count,
                       OwnedResult& result) {
  if (count.ok()) result.view.number = static_cast<int64_t>(*count);
  return count.status();
}

// --- Reads ---

absl::Status ReadInto(Edge& edge, replica::ReadRequest request,
                      OwnedResult& result) {
  DOVETAIL_ASSIGN_OR_RETURN(auto answer, edge.Execute(std::move(request)));
  auto& reply = std::get<replica::ReadReply>(answer);
  result.view = std::move(reply.result.view);
  result.more = reply.result.more;
  result.expires_ms = reply.result.expires_ms;
  result.held = HeldOf(reply.receipt.held);
  return absl::OkStatus();
}

absl::Status ListInto(Edge& edge, const std::string& bucket,
                      const std::string& prefix, const dovetail_page& page,
                      OwnedResult& result) {
  DOVETAIL_ASSIGN_OR_RETURN(const auto after, ListedAfter(bucket, page));
  // First, so that it claims no more than the listing had.
  result.held = HeldOf(edge.Holds(bucket, prefix));
  DOVETAIL_ASSIGN_OR_RETURN(Listing listing,
                            edge.List(bucket, prefix, after, page.limit));
  result.view = NamesOf(std::move(listing.objects));
  result.more = listing.more;
  return absl::OkStatus();
}

}  // namespace

// With C linkage these are the functions of the header, in whatever namespace.
extern "C" {

dovetail_bytes dovetail_text(const char* zero_terminated) {
  if (zero_terminated == nullptr) return {};
  return {zero_terminated, absl::string_view(zero_terminated).size()};
}

void dovetail_result_free(const dovetail_result* result) {
  if (result == &kNoMemory || result == &kException) return;
  delete static_cast<const OwnedResult*>(result);
}

const dovetail_result* dovetail_edge_open(const char* directory,
                                          const dovetail_edge_options* options,
                                          dovetail_edge** edge) {
  return ResultOf([&](OwnedResult&) -> absl::Status {
    if (edge == nullptr) return Null("the output argument for the edge");
    *edge = nullptr;
    if (directory == nullptr) return Null("the directory");
    DOVETAIL_ASSIGN_OR_RETURN(
        auto opened,
        Edge::Open(directory,
                   options == nullptr ? EdgeOptions() : OptionsOf(*options)));
    *edge = new dovetail_edge{std::move(opened)};
    return absl::OkStatus();
  });
}

void dovetail_edge_close(dovetail_edge* edge) { delete edge; }

const dovetail_result* dovetail_edge_subscribe(dovetail_edge* edge,
                                               dovetail_bytes bucket,
                                               dovetail_bytes prefix) {
  return WithKeys(edge, bucket, prefix,
                  [](Edge& it, auto& name, auto& start, OwnedResult&) {
                    return it.Subscribe(name, start);
                  });
}

const dovetail_result* dovetail_edge_unsubscribe(dovetail_edge* edge,
                                                 dovetail_bytes bucket,
                                                 dovetail_bytes prefix) {
  return WithKeys(edge, bucket, prefix,
                  [](Edge& it, auto& name, auto& start, OwnedResult&) {
                    return it.Unsubscribe(name, start);
                  });
}

const dovetail_result* dovetail_edge_write(dovetail_edge* edge,
                                           const dovetail_change* changes,
                                           size_t count, bool /*fsync*/) {
  return WithEdge(edge, [&](Edge& it, OwnedResult&) -> absl::Status {
    replica::WriteRequest request;
    DOVETAIL_RETURN_IF_ERROR(CopyAll(changes, count, request.operations));
    return it.Execute(std::move(request), {}).status();
  });
}

const dovetail_result* dovetail_edge_read(dovetail_edge* edge,
                                          const dovetail_place* place,
                                          const dovetail_page* page) {
  return WithEdge(edge, [&](Edge& it, OwnedResult& result) -> absl::Status {
    replica::ReadRequest request;
    DOVETAIL_RETURN_IF_ERROR(CopyPlace(place, request.spec));
    if (page != nullptr) {
      DOVETAIL_RETURN_IF_ERROR(CopyPage(*page, request.spec));
    }
    return ReadInto(it, std::move(request), result);
  });
}

const dovetail_result* dovetail_edge_contains(dovetail_edge* edge,
                                              const dovetail_place* set,
                                              dovetail_bytes element) {
  return WithEdge(edge, [&](Edge& it, OwnedResult& result) -> absl::Status {
    replica::ReadRequest request;
    DOVETAIL_RETURN_IF_ERROR(CopyPlace(set, request.spec));
    DOVETAIL_RETURN_IF_ERROR(Copy(element, request.spec.element.emplace()));
    return ReadInto(it, std::move(request), result);
  });
}

const dovetail_result* dovetail_edge_list(dovetail_edge* edge,
                                          dovetail_bytes bucket,
                                          dovetail_bytes prefix,
                                          const dovetail_page* page) {
  const dovetail_page part = page == nullptr ? dovetail_page() : *page;
  return WithKeys(edge, bucket, prefix,
                  [&](Edge& it, auto& name, auto& start, OwnedResult& result) {
                    return ListInto(it, name, start, part, result);
                  });
}

const dovetail_result* dovetail_edge_sync(dovetail_edge* edge,
                                          uint64_t timeout_ms) {
  return WithEdge(edge, [&](Edge& it, OwnedResult&) {
    return it.SyncNow(absl::Milliseconds(static_cast<double>(timeout_ms)));
  });
}

const dovetail_result* dovetail_edge_status(dovetail_edge* edge,
                                            dovetail_sync_status* status) {
  return WithEdge(edge, [&](Edge& it, OwnedResult&) {
    if (status == nullptr) return Null("the status");
    const EdgeStatus now = it.Status();
    *status = {now.waiting,
               now.taken,
               now.refused,
               now.pending_bytes,
               0,
               now.partitions,
               now.partitions_behind,
               !now.connected_to.empty()};
    for (const EdgeSubscription& one : now.subscriptions) {
      status->subscriptions_refused += one.refusal.ok() ? 0 : 1;
    }
    return now.trouble;
  });
}

const dovetail_result* dovetail_edge_discard(dovetail_edge* edge,
                                             dovetail_bytes bucket,
                                             dovetail_bytes key) {
  return WithKeys(edge, bucket, key,
                  [](Edge& it, auto& name, auto& whole, OwnedResult& result) {
                    return CountInto(it.Discard(name, whole), result);
                  });
}

const dovetail_result* dovetail_edge_discard_all(dovetail_edge* edge) {
  return WithEdge(edge, [](Edge& it, OwnedResult& result) {
    return CountInto(it.DiscardAll(), result);
  });
}

const dovetail_result* dovetail_edge_watch(dovetail_edge* edge,
                                           dovetail_bytes bucket,
                                           dovetail_bytes prefix,
                                           dovetail_changed changed,
                                           void* context, uint64_t* id) {
  const auto tell = [changed, context](const ObjectId& object) {
    const dovetail_place place{Lend(object.bucket), Lend(object.key),
                               static_cast<int>(object.type), nullptr, 0};
    changed(context, &place);
  };
  return WithKeys(edge, bucket, prefix,
                  [&](Edge& it, auto& name, auto& start, OwnedResult&) {
                    if (changed == nullptr) return Null("the callback");
                    const Edge::WatchId made = it.Watch(name, start, tell);
                    if (id != nullptr) *id = static_cast<uint64_t>(made);
                    return absl::OkStatus();
                  });
}

void dovetail_edge_unwatch(dovetail_edge* edge, uint64_t id) {
  if (edge != nullptr) edge->edge->Unwatch(Edge::WatchId{id});
}

}  // extern "C"
}  // namespace dovetail::c_interface
