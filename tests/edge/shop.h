// Three replicas and an edge that answer queries.
#ifndef DOVETAIL_TESTS_EDGE_SHOP_H_
#define DOVETAIL_TESTS_EDGE_SHOP_H_

#include <doctest/doctest.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "replica/query/query_run.h"
#include "replica/store/field_index.h"
#include "tests/edge/orders.h"

namespace dovetail::replica {

inline std::string KeysOf(const absl::StatusOr<FoundDocuments>& found) {
  if (!found.ok()) return found.status().ToString();
  return absl::StrJoin(
      found->documents, " ",
      [](std::string* out, const auto& it) { *out += it.key; });
}

inline DocumentQuery Where(std::string field, std::string op,
                           std::string value) {
  return {{{std::move(field), std::move(op), std::move(value)}}};
}

struct Shop : Fleet {
  static constexpr uint32_t kEdge = 99;

  explicit Shop(const ShardOptions& options = {}) : Fleet(options) {
    cluster.Complete();
  }
  explicit Shop(Placement placement) : Fleet({}, std::move(placement)) {
    cluster.Complete();
  }

  // On all replicas.
  void Put(std::string key, std::string text) {
    RequestOptions options;
    options.write = Level::All();
    const RequestId id =
        cluster.Begin(0, {PutJson(std::move(text), std::move(key))}, options);
    REQUIRE(Await(id).body.ok());
  }
  void Build(std::vector<IndexDefinition> indexes,
             const Filter& passes = nullptr) {
    cluster.SetIndexes(std::move(indexes));
    Run(absl::Seconds(5), passes);
  }
  static bool IsQuestion(const Sent& sent) {
    return Is<ListQuery, ListAnswer, ReadQuery, ReadAnswer>(sent);
  }

  template <class Reply, class Request>
  absl::StatusOr<Reply> Ask(uint32_t node, uint32_t r, Request request) {
    const auto reply =
        Await(cluster.Submit(node, std::move(request), Cluster::R(r)),
              IsQuestion)
            .body;
    if (!reply.ok()) return reply.status();
    return std::get<Reply>(*reply);
  }
  absl::StatusOr<ListReply> List(uint32_t node, uint32_t r, ListRequest list) {
    if (node != kEdge) return Ask<ListReply>(node, r, std::move(list));
    LocalList local{std::move(list)};
    while (!local.done)
      DOVETAIL_RETURN_IF_ERROR(till.mirror->Step(local, kNowMs));
    return local.page;
  }
  QueryRun Finish(QueryRun run, uint32_t node = 0, uint32_t r = 1) {
    for (QueryStep step = run.Next(); !step.empty(); step = run.Next()) {
      if (step.list) run.OnPage(List(node, r, *step.list));
      for (const crdt::ObjectId& object : step.reads) {
        ++reads;
        ReadRequest read;
        read.spec.object = object;
        run.OnRead(object,
                   node == kEdge
                       ? ReadReply{{}, till.Read(object.type, object.key)}
                       : Ask<ReadReply>(node, r, read));
      }
    }
    return run;
  }
  // Replicas exchange no writes meanwhile.
  absl::StatusOr<FoundDocuments> Find(DocumentQuery query, uint32_t node = 0,
                                      uint32_t r = 1) {
    DOVETAIL_ASSIGN_OR_RETURN(Matcher matcher,
                              Matcher::Compile("b", std::move(query)));
    return Finish(QueryRun(std::move(matcher)), node, r).Result();
  }
  std::string KeysOfAllPages(DocumentQuery query, uint32_t node = 0) {
    std::vector<std::string> pages;
    do {
      const auto page = Find(query, node);
      if (!KeysOf(page).empty()) pages.push_back(KeysOf(page));
      query.after = page.ok() ? page->cursor : "";
    } while (!query.after.empty());
    return absl::StrJoin(pages, " ");
  }

  std::vector<std::string> EntriesAt(uint32_t node) {
    std::vector<std::string> entries;
    for (const auto& [key, value] :
         (node == kEdge ? till.medium() : cluster.disk(node))
             .keys(Family::kIndex)) {
      if (key < SecondaryIndexRange().end) entries.push_back(key);
    }
    return entries;
  }

  size_t reads = 0;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_TESTS_EDGE_SHOP_H_
