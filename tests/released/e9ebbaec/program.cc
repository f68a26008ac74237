// A program as users wrote it for e9ebbaec: what that release added to the
// client and edge libraries. It is never changed.
//
//   program HOST:PORT DIRECTORY WEB_URL TOKEN_FILE
#include <atomic>
#include <chrono>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "dovetail/client.h"
#include "dovetail/edge.h"
#include "tests/released/666189f/must.h"

namespace {

namespace net = dovetail::net;

constexpr absl::Duration kTimeout = absl::Seconds(60);

void WaitFor(const std::atomic<bool>& flag) {
  while (!flag) std::this_thread::sleep_for(std::chrono::milliseconds(10));
}

std::string KeysOf(const dovetail::FoundDocuments& found) {
  std::string keys;
  for (const dovetail::FoundDocument& it : found.documents) keys += it.key;
  return keys;
}

void UseDocuments(const dovetail::Json& trip) {
  const std::string first = R"({"at": [1, 2], "old": 1, "stops": ["b"]})";
  const std::vector<std::string> atomic = {"/at"};
  MUST_BE_OK(trip.Write(dovetail::JsonText(first, atomic)));
  MUST_BE_OK(trip.Set("/title", R"("Alps")"));
  MUST_BE_OK(trip.Remove("/old"));
  MUST_BE_OK(trip.Insert("/stops/-", R"("a")"));
  MUST_BE_OK(trip.Move("/stops/1", "/stops/0"));
  MUST_BE_OK(trip.Increment("/likes", 2));
  MUST_BE_OK(trip.Update(R"({"title": null})", /*create=*/false));
  MUST_BE_OK(trip.Patch(dovetail::JsonPatch().Increment("/likes", 1).Purge()));
  MUST_BE_OK(trip.Purge());

  const std::string bytes = MUST_BE_OK(trip.ReadDraft()).value.Encode();
  dovetail::JsonDraft draft = MUST_BE_OK(dovetail::JsonDraft::Decode(bytes));
  dovetail::JsonText edited = MUST_BE_OK(draft.Text()).value();
  MUST(edited.text == R"({"at":[1,2],"likes":3,"stops":["a","b"]})");
  MUST(edited.atomic == atomic && draft.object().key == "trip");
  edited.text = R"({"at":[1,2],"likes":3,"stops":["b","c"]})";
  edited.origins["/stops"] = {1, -1};
  MUST_BE_OK(trip.Save(draft, edited));
  const auto read = MUST_BE_OK(trip.Read());
  MUST(read.value.value() == edited.text && read.consistent);
  const std::vector<dovetail::JsonConflict> conflicts =
      MUST_BE_OK(trip.Conflicts()).value;
  MUST(conflicts.empty() && MUST_BE_OK(draft.Conflicts()).empty());
}

void UseLists(const dovetail::ItemList& list) {
  MUST_BE_OK(list.PushBack("c"));
  MUST_BE_OK(list.Insert(0, "a"));
  const std::string front = MUST_BE_OK(list.Read()).value.at(0).position;
  MUST_BE_OK(list.InsertAfter(front, "b"));
  MUST(MUST_BE_OK(list.Read()).value.at(1).value == "b");
}

// `db` is a client or an edge.
template <class Database>
void UseQueries(Database& db, const std::string& name) {
  const dovetail::Bucket bucket = db.bucket(name);
  MUST_BE_OK(bucket.json("{q}a").Write(R"({"due": 1})"));
  MUST_BE_OK(bucket.json("{q}b").Write(R"({"due": 2})"));
  const dovetail::ListOptions range = {.prefix = "{q}",
                                       .start = "{q}b",
                                       .end = "{q}c",
                                       .limit = 10,
                                       .values = true};
  const dovetail::Listing listing = MUST_BE_OK(bucket.List(range));
  MUST(listing.objects.at(0).key == "{q}b" && listing.values.size() == 1);

  const dovetail::IndexOptions latest = {.per_tag = true, .descending = true};
  MUST(MUST_BE_OK(bucket.BeginIndex("/due", latest)).index.per_tag);
  MUST_BE_OK(bucket.CreateIndex("/due", latest));
  const dovetail::IndexStatus built = MUST_BE_OK(bucket.Indexes()).at(0);
  MUST(built.index.field == "/due" && built.built_percent == 100);

  const dovetail::FieldPredicate soon = {
      .field = "/due", .op = "<", .value = "5"};
  dovetail::DocumentQuery query = {.where = {soon},
                                   .prefix = "{q}",
                                   .order_by = "/due",
                                   .descending = true,
                                   .limit = 1};
  const dovetail::FoundDocuments page = MUST_BE_OK(bucket.Find(query));
  MUST(KeysOf(page) == "{q}b" && page.documents[0].text == R"({"due":2})");
  MUST(page.documents[0].expires_ms == 0);
  query.after = page.cursor;
  MUST(KeysOf(MUST_BE_OK(bucket.Find(query))) == "{q}a");
  query.after = "";
  MUST(MUST_BE_OK(bucket.DropIndex("/due", latest)).empty());
  MUST(absl::IsFailedPrecondition(bucket.Find(query).status()));

  query.scan = true;
  std::atomic<bool> arrived = false;
  const dovetail::OnLiveResult changed =
      [&arrived](const absl::StatusOr<dovetail::FoundDocuments>& found) {
        if (KeysOf(MUST_BE_OK(found)) == "{q}c") arrived = true;
      };
  const std::unique_ptr<dovetail::LiveQuery> live =
      MUST_BE_OK(db.Live(name, query, changed));
  MUST_BE_OK(bucket.json("{q}c").Write(R"({"due": 3})"));
  WaitFor(arrived);
  MUST_BE_OK(live->trouble());
}

void UseConditions(dovetail::Client& db) {
  const dovetail::Counter stock = db.bucket("cc").counter("{tea}stock");
  MUST_BE_OK(stock.Add(3));
  const dovetail::Token token =
      MUST_BE_OK(stock.Read({.want_token = true})).token.value();
  dovetail::Batch sale;
  const dovetail::BatchBucket shop = sale.bucket("cc");
  shop.counter("{tea}stock").RequireAtLeast(2);
  shop.counter("{tea}stock").RequireUnchanged(token);
  shop.json("{tea}order").RequireAbsent();
  shop.counter("{tea}stock").Add(-2);
  shop.json("{tea}order").Write("{}");
  MUST_BE_OK(sale.status());
  MUST_BE_OK(db.Run(sale));
  MUST(dovetail::IsConditionFailed(db.Run(sale).status()));
  MUST(MUST_BE_OK(stock.Read()).value == 1);
}

void UseAdministration(dovetail::Client& db) {
  const net::AskBucketSizes sizes = {.buckets = {"cc"}, .age_ms_max = 1000};
  MUST(MUST_BE_OK(db.Maintain(sizes)).bucket_sizes.size() == 1);
  const std::string secret(16, 's');
  const dovetail::Client::Numbered one = MUST_BE_OK(db.ForOperationIds(secret));
  MUST(one.client != nullptr);
  MUST(MUST_BE_OK(db.ForOperationIds(secret)).session == one.session);
}

void UseLostEdits(dovetail::Edge& edge, dovetail::Client& db) {
  const dovetail::Json plan = db.bucket("cc").json("plan");
  MUST_BE_OK(plan.Write(R"({"day": {}})"));
  // It outlives a callback that is still running after Unwatch().
  static std::atomic<bool> downloaded = false;
  const dovetail::Edge::WatchId watch = edge.Watch(
      "cc", "plan", [](const dovetail::ObjectId&) {},
      [] { downloaded = true; });
  MUST_BE_OK(edge.Subscribe("cc", "plan"));
  MUST_BE_OK(edge.SyncNow(kTimeout));
  WaitFor(downloaded);
  edge.Unwatch(watch);

  MUST_BE_OK(edge.bucket("cc").json("plan").Set("/day/at", "9"));
  const dovetail::PendingWrite write = MUST_BE_OK(edge.PendingWrites(10)).at(0);
  MUST(write.state == "waiting" && write.reason.ok());
  MUST(write.mutations.at(0).object.key == "plan");
  MUST_BE_OK(plan.Remove("/day"));
  MUST(absl::IsFailedPrecondition(plan.Set("/day/at", "10").status()));
  MUST(absl::IsFailedPrecondition(edge.SyncNow(kTimeout)));
  const dovetail::EdgeStatus status = edge.Status();
  MUST(status.lost_edits == 1 && status.regional == 0 && !status.needs_login);
  const dovetail::LostEdit lost = MUST_BE_OK(edge.LostEdits(10)).at(0);
  MUST(lost.object.key == "plan" && lost.written > absl::UnixEpoch());
  MUST(lost.op == "set" && lost.pointer == "/day/at" && lost.value == "9");
  MUST(MUST_BE_OK(edge.Dismiss("cc", "plan")) == 1);
  MUST(MUST_BE_OK(edge.DismissAll()) == 0);
}

void UseLogin(const std::string& url, const std::string& token_file,
              const std::string& directory) {
  const dovetail::EdgeOptions options = {.name = "ann",
                                         .nodes = {url},
                                         .identity = token_file,
                                         .sync_by_itself = false};
  const auto edge = MUST_BE_OK(dovetail::Edge::Open(directory, options));
  MUST_BE_OK(edge->bucket("notes").json("{u:ann}cc").Write("{}"));
  MUST_BE_OK(edge->SyncNow(kTimeout));

  const dovetail::ClientOptions as_ann = {.identity = token_file};
  const auto db = MUST_BE_OK(dovetail::Client::Connect({url}, as_ann));
  const dovetail::Bucket notes = db->bucket("notes");
  MUST(MUST_BE_OK(notes.json("{u:ann}cc").Read()).present);
  MUST(absl::IsPermissionDenied(notes.json("{u:bob}cc").Read().status()));
}

}  // namespace

int main(int argc, char** argv) {
  MUST(argc == 5);
  const std::string directory = argv[2];
  const auto db = MUST_BE_OK(dovetail::Client::Connect(
      {argv[1]}, {.timeout = absl::Seconds(20), .identity = ""}));
  UseDocuments(db->bucket("cc").json("trip"));
  UseLists(db->bucket("cc").list("list"));
  UseQueries(*db, "cc");
  UseConditions(*db);
  UseAdministration(*db);
  UseLogin(argv[3], argv[4], directory + "/user-edge");

  const dovetail::EdgeOptions options = {.nodes = {argv[1]},
                                         .sync_by_itself = false};
  const auto edge =
      MUST_BE_OK(dovetail::Edge::Open(directory + "/edge", options));
  UseLostEdits(*edge, *db);
  UseDocuments(edge->bucket("cc-edge").json("trip"));
  UseQueries(*edge, "cc-edge");
  MUST_BE_OK(edge->SyncNow(kTimeout));
  MUST(MUST_BE_OK(db->bucket("cc-edge").json("trip").Read()).present);
  return 0;
}
