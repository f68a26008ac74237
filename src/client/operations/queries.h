// Runs listings, queries and requests about indexes over a client, a session or
// an edge. Each calls `done` once, possibly before it returns; the submitter
// must live until then.
#ifndef DOVETAIL_SRC_CLIENT_OPERATIONS_QUERIES_H_
#define DOVETAIL_SRC_CLIENT_OPERATIONS_QUERIES_H_

#include <functional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "src/client/handles.h"

namespace dovetail::internal {

template <class T>
using OnAnswer = absl::AnyInvocable<void(absl::StatusOr<T>)>;

// For Lister::SubmitList.
OnAnswer<replica::ListReply> AsListing(OnAnswer<Listing> done);
void StartListing(Submitter& submitter, const std::string& bucket,
                  const ListOptions& range, const CallOptions& options,
                  OnAnswer<Listing> done);
// Blocks.
absl::StatusOr<Listing> ListNow(Lister& lister, replica::ListRequest request,
                                const CallOptions& options);

// For a query that runs inside a node.
struct QueryMemory {
  size_t page_bytes_max = replica::kFoundBytesMax;
  // Is told the size of the matches whenever it changes. An error ends the run.
  std::function<absl::Status(size_t)> hold = nullptr;
};

void StartQuery(Submitter& submitter, const std::string& bucket,
                const DocumentQuery& query, const CallOptions& options,
                OnAnswer<FoundDocuments> done, QueryMemory memory = {});

replica::IndexDefinition IndexOf(const Place& bucket, absl::string_view field,
                                 const IndexOptions& options);
// A creation is answered with that index alone.
void StartIndexRequest(Lister& lister, replica::IndexRequest request,
                       OnAnswer<std::vector<IndexStatus>> done);
void StartIndex(Lister& lister, replica::IndexDefinition index,
                OnAnswer<IndexStatus> done);
// Blocks, and calls `progress` with the percentage now and then.
absl::Status CreateIndexAndWait(Lister& lister,
                                const replica::IndexDefinition& index,
                                absl::FunctionRef<void(uint32_t)> progress);

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_CLIENT_OPERATIONS_QUERIES_H_
