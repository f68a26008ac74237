// A program as users wrote it for f51e1539: examples from its manual, and what
// that release added to the client and edge libraries. It is never changed.
//
//   program HOST:PORT DIRECTORY WEB_URL TOKEN_FILE
#include <string>

#include "dovetail/client.h"
#include "dovetail/edge.h"
#include "tests/released/666189f/must.h"

namespace {

void UseSets(const dovetail::Bucket& shop) {
  const dovetail::Set cart = shop.set("cart:1");
  MUST_BE_OK(cart.Add("eggs"));
  const auto page = MUST_BE_OK(cart.Read());
  MUST(page.value.size() == 1);
  for (const std::string& element : page.value) MUST(element == "eggs");
}

void UseQueries(const dovetail::Bucket& orders) {
  MUST_BE_OK(orders.json("a").Write(R"({"lines":[{"sku":"tea"}],"total":3})"));
  MUST_BE_OK(orders.json("b").Write(R"({"lines":[{"sku":"jam"}],"total":4})"));

  dovetail::DocumentQuery all;
  all.scan = true;
  all.totals = true;
  all.sum = "/total";
  const dovetail::FoundDocuments totals = MUST_BE_OK(orders.Find(all));
  MUST(totals.count == 2 && totals.sum == "7");

  const dovetail::FieldPredicate has_tea = {
      .field = "/lines/~*/sku", .op = "==", .value = R"("tea")"};
  dovetail::DocumentQuery query;
  query.where.push_back(has_tea);
  query.scan = true;
  query.partial = true;
  query.drafts = true;
  query.deadline = absl::Seconds(60);
  query.is_cancelled = [] { return false; };
  const dovetail::FoundDocuments found = MUST_BE_OK(orders.Find(query));
  MUST(found.documents.size() == 1 && found.documents[0].key == "a");
  MUST(found.unreadable.empty() && found.candidates == 2);

  dovetail::JsonDraft draft =
      MUST_BE_OK(dovetail::JsonDraft::Decode(found.documents[0].draft));
  dovetail::JsonText edited = MUST_BE_OK(draft.Text()).value();
  edited.text = R"({"total":5})";
  MUST_BE_OK(orders.json("a").Save(draft, edited));
  MUST(MUST_BE_OK(orders.Find(all)).sum == "9");
}

void UseErrors(dovetail::Client& db) {
  const dovetail::Json item = db.bucket("lists").json("item/cc");
  MUST_BE_OK(item.Write(R"({"title": "Tea", "createdBy": "ann"})"));
  const dovetail::SchemaViolation violation =
      dovetail::SchemaViolationOf(item.Set("/lines", "7").status()).value();
  MUST(violation.pointer.value() == "/lines" && violation.keyword == "type");

  dovetail::Batch sale;
  const dovetail::BatchBucket shop = sale.bucket("cc");
  shop.json("{tea}order").RequireAbsent();
  shop.counter("{tea}stock").RequireAtLeast(2);
  shop.counter("{tea}stock").Add(-2);
  MUST(dovetail::FailedConditionOf(db.Run(sale).status()).value() == 1);
}

}  // namespace

int main(int argc, char** argv) {
  MUST(argc == 5);
  const std::string directory = argv[2];
  const auto db = MUST_BE_OK(dovetail::Client::Connect(
      {argv[1]}, {.timeout = absl::Seconds(20), .identity = ""}));
  MUST(MUST_BE_OK(db->Identify()).node_name == "a");
  UseSets(db->bucket("cc"));
  UseQueries(db->bucket("cc-orders"));
  UseErrors(*db);

  const dovetail::EdgeOptions options = {.nodes = {argv[1]},
                                         .sync_by_itself = false};
  const auto edge =
      MUST_BE_OK(dovetail::Edge::Open(directory + "/edge", options));
  UseSets(edge->bucket("cc-edge"));
  UseQueries(edge->bucket("cc-edge"));
  MUST_BE_OK(edge->SyncNow(absl::Seconds(60)));
  MUST(MUST_BE_OK(db->bucket("cc-edge").json("a").Read()).present);
  return 0;
}
