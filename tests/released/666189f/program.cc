// A program as users wrote it for 666189f: what that release added to the
// client library. It is never changed.
//
//   program HOST:PORT DIRECTORY
#include <future>
#include <string>
#include <variant>
#include <vector>

#include "dovetail/client.h"
#include "replica/cluster/cluster_config.h"
#include "replica/peer_knows.h"
#include "tests/released/666189f/must.h"

namespace {

namespace replica = dovetail::replica;

static_assert(replica::PeerKnows::All().hll && !replica::PeerKnows{}.rolls);

void UseAdministration(dovetail::Client& db) {
  MUST_BE_OK(db.Administer(dovetail::net::EnableRedis{}));
  const dovetail::ClusterView view = MUST_BE_OK(db.Cluster());
  MUST(view.redis && view.plain_clients.empty());
  MUST(view.members.at(0).identity_ends == absl::InfiniteFuture());

  replica::ClusterConfig config =
      MUST_BE_OK(replica::DecodeClusterConfig(view.config));
  config.redis = true;
  config.additions = replica::Additions::kAll;
  MUST(MUST_BE_OK(replica::DecodeClusterConfig(
           replica::EncodeClusterConfig(config))) == config);

  const replica::RightsPlace place{"client/web", "shop", "cart:"};
  const replica::RightsMask rights = MUST_BE_OK(replica::ParseRights("read"));
  MUST_BE_OK(db.Rights(replica::RightsChange{place, rights, true}));
  const dovetail::RightsRules rules =
      MUST_BE_OK(db.Rights(dovetail::net::ListRights{}));
  MUST(rules.size() == 1 && rules[0].place == place);
}

void UseStrings(const dovetail::String& text) {
  MUST_BE_OK(text.Write("40"));
  MUST_BE_OK(text.Add(2));
  const auto read = MUST_BE_OK(text.Read());
  MUST(read.value == "42" && read.held() == dovetail::Held::kWhole);
}

void UseSortedSets(const dovetail::SortedSet& ranks) {
  MUST_BE_OK(ranks.Add("ann", 1.5));
  MUST_BE_OK(ranks.Add("bob", 3));
  MUST_BE_OK(ranks.AddMillionths("ann", 500'000));
  MUST_BE_OK(ranks.Remove("bob"));
  MUST(MUST_BE_OK(ranks.Score("ann")).value == 2.0);
  const std::vector<dovetail::ScoredMember> expected = {{"ann", 2.0}};
  MUST(MUST_BE_OK(ranks.Read()).value == expected);
  MUST_BE_OK(ranks.Clear());
}

void UseLists(const dovetail::ItemList& queue) {
  MUST_BE_OK(queue.PushBack("b"));
  MUST_BE_OK(queue.PushFront("a"));
  const std::vector<dovetail::ListItem> items = MUST_BE_OK(queue.Read()).value;
  MUST(items.size() == 2 && items[0].value == "a");
  MUST_BE_OK(queue.Remove(items[0].position));
  MUST_BE_OK(queue.Write(items[1].position, "c"));
  MUST(MUST_BE_OK(queue.Read()).value.at(0).value == "c");
  MUST_BE_OK(queue.Clear());
}

void UseHlls(const dovetail::Hll& day, const dovetail::Hll& week) {
  MUST_BE_OK(day.AddAll({"ann", "bob"}));
  MUST_BE_OK(week.Add("eve"));
  MUST_BE_OK(week.Merge(*MUST_BE_OK(day.Sketch()).value));
  MUST(MUST_BE_OK(week.Count()).value == 3);
}

void UseWatches(dovetail::Client& db) {
  MUST_BE_OK(db.bucket("watched").counter("c").Add(1));
  std::promise<dovetail::Changes> first;
  bool told = false;
  const auto changed = [&](const dovetail::Changes& changes) {
    if (changes.objects.empty() || std::exchange(told, true)) return;
    first.set_value(changes);
  };
  const auto watcher = MUST_BE_OK(db.Watch("watched", "", "", changed));
  const dovetail::Changes changes = first.get_future().get();
  MUST(changes.status.ok() && !changes.missed && !changes.cursor.empty());
  MUST_BE_OK(watcher->trouble());
  dovetail::CausalSession session = db.NewSession();
  MUST_BE_OK(session.Restore(changes.session));
  MUST(MUST_BE_OK(session.List("watched", "")).objects == changes.objects);
}

}  // namespace

int main(int argc, char** argv) {
  MUST(argc == 3);
  const auto db = MUST_BE_OK(dovetail::Client::Connect(
      {argv[1]}, {.timeout = absl::Seconds(20), .identity = ""}));
  UseAdministration(*db);
  const dovetail::Bucket bucket = db->bucket("b");
  UseStrings(bucket.string("text"));
  UseSortedSets(bucket.zset("ranks"));
  UseLists(bucket.list("queue"));
  UseHlls(bucket.hll("day"), bucket.hll("week"));
  UseWatches(*db);
  return 0;
}
