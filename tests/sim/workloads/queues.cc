#include "tests/sim/workloads/queues.h"

#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "crdt/check.h"
#include "crdt/types/order.h"
#include "crdt/types/string_value.h"
#include "replica/hash.h"
#include "replica/maybe.h"
#include "replica/partition/object_rows.h"
#include "src/redis/commands/watch_commands.h"
#include "src/redis/resp/resp.h"

namespace dovetail::sim {
namespace {

using Answers = std::optional<std::vector<std::string>>;

constexpr char kListKey[] = "list";
constexpr char kSortedKey[] = "zset";

// Empty if there is none.
std::string FirstIn(const std::string& array) {
  const std::vector<absl::string_view> items = redis::BulksIn(array);
  return items.empty() ? "" : std::string(items.front());
}

}  // namespace

void Queues::Send(size_t node, std::vector<crdt::Words> commands, Done done) {
  if (!world_.runs(node)) return;
  replica::CommandBatch batch;
  batch.transaction = commands.size() > 1;
  batch.commands = std::move(commands);
  batch.chance = world_.random().Next();
  world_.Send(node, std::move(batch),
              [this, done = std::move(done)](
                  const std::optional<replica::CommandAnswers>& answers) {
                if (!answers) return done(std::nullopt);
                std::vector<std::string> texts;
                for (const absl::StatusOr<std::string>& answer : *answers) {
                  world_.Trace(answer.ok() ? absl::CEscape(*answer)
                                           : answer.status().ToString());
                  if (replica::MayHaveTakenEffect(answer.status()))
                    return done(std::nullopt);
                  if (!answer.ok()) continue;
                  if (redis::IsError(*answer)) world_.Violate(*answer);
                  texts.push_back(*answer);
                }
                if (texts.empty()) return;
                done(texts);
              });
}

void Queues::Push(size_t node, const std::string& key) {
  const std::string item = absl::StrCat("i", next_item_++);
  const std::string score = absl::StrCat(world_.random().Below(50));
  const bool other = world_.random().Below(3) == 0;
  std::vector<crdt::Words> commands = {
      key == kListKey
          ? crdt::Words{other ? "lpush" : "rpush", key, item}
          : crdt::Words{other ? "zincrby" : "zadd", key, score, item}};
  if (world_.random().Below(4) == 0) {
    commands.push_back(key == kListKey
                           ? crdt::Words{"lmove", key, key, "left", "right"}
                           : crdt::Words{"zincrby", key, "0.5", item});
  }
  const bool moves = commands.back().front() == "lmove";
  queues_[key].begun.insert(item);
  Send(node, std::move(commands),
       [this, key, item, moves](const Answers& answers) {
         if (answers) queues_[key].pushed.insert(item);
         if (!answers && moves) ++queues_[key].moves_in_doubt;
       });
}

void Queues::Pop(size_t node, const std::string& key) {
  const bool front = world_.random().Below(2) == 0;
  const char* const name = key == kListKey ? (front ? "lpop" : "rpop")
                                           : (front ? "zpopmin" : "zpopmax");
  Send(node, {{name, key, "1"}}, [this, key](const Answers& answers) {
    Queue& queue = queues_[key];
    queue.lost_pops += answers ? 0 : 1;
    const std::string item = answers ? FirstIn(answers->front()) : "";
    if (item.empty()) return;
    if (!queue.begun.contains(item)) world_.Violate(item + " was never pushed");
    if (!queue.popped.insert(item).second) queue.popped_again.push_back(item);
  });
}

void Queues::RaiseWatched(size_t node) {
  const std::string key = "watched";
  Send(
      node, {{std::string(redis::kWatchKey), key}, {"get", key}},
      [this, key](const Answers& read) {
        if (!read) return;
        const int64_t number =
            crdt::IntegerOf(
                FirstIn(redis::ArrayHeader(redis::IsNil(read->back()) ? 0 : 1) +
                        read->back()))
                .value_or(0) +
            1;
        const auto write = [this, key, number, state = FirstIn(read->front())] {
          Send(world_.random().Below(world_.size()),
               {{std::string(redis::kCheckUnchanged), key, state},
                {"set", key, absl::StrCat(number)}},
               [this, number](const Answers& written) {
                 if (!written || written->back() != redis::kOk) return;
                 if (raised_to_.insert(number).second ||
                     !world_.Requires(Guarantee::kRedisOrder,
                                      ExcuseForDisorder(world_)))
                   return;
                 world_.Violate(absl::StrCat("a watched key is raised to ",
                                             number, " twice"));
               });
        };
        world_.After(
            world_.Between(0, world_.random().Below(5) == 0 ? 3'000 : 50),
            write);
      });
}

void Queues::SendOne(size_t node) {
  const std::string key = world_.random().Below(2) == 0 ? kListKey : kSortedKey;
  const size_t choice = world_.random().Below(10);
  // They fill up and run empty in turn.
  const bool fills = world_.now() / absl::Seconds(3) % 2 == 0;
  if (choice == 0) {
    Send(node, {{std::string(redis::kAwaitMembers), key, key}},
         [](const Answers&) {});
  } else if (choice < 3) {
    RaiseWatched(node);
  } else {
    choice < (fills ? 9U : 5U) ? Push(node, key) : Pop(node, key);
  }
}

void Queues::Finish() {
  if (raised_to_.empty() && world_.sim().options().single_faults != 0)
    world_.Violate("no watched key was ever written");
  for (auto& [key, queue] : queues_) {
    if (world_.Requires(Guarantee::kRedisOrder, ExcuseForDisorder(world_)) &&
        queue.popped_again.size() > queue.moves_in_doubt) {
      world_.Violate(absl::StrCat("popped twice from ", key, ": ",
                                  absl::StrJoin(queue.popped_again, " "),
                                  "; moves in doubt: ", queue.moves_in_doubt));
    }
    std::set<std::string> missing = queue.pushed;
    for (const std::string& item : queue.popped) missing.erase(item);
    bool read = false;
    Send(0, {{key == kListKey ? "lrange" : "zrange", key, "0", "-1"}},
         [&](const Answers& all) {
           read = true;
           for (const absl::string_view item : redis::BulksIn(all->front()))
             missing.erase(std::string(item));
         });
    world_.RunFor(absl::Seconds(10));
    DOVETAIL_CHECK(read);
    if (world_.Requires(Guarantee::kRedisWrites, ExcuseForLoss(world_)) &&
        missing.size() > queue.lost_pops) {
      world_.Violate(absl::StrCat(missing.size(), " items of ", key,
                                  " are gone, and ", queue.lost_pops,
                                  " pops may have taken one"));
    }
    for (size_t node = 0; node < world_.size(); ++node) {
      const std::string differs =
          OrderDifference(world_, node, key, *crdt::TypeFromName(key));
      if (!differs.empty()) world_.Violate(differs);
    }
  }
}

std::string OrderDifference(Driver& world, size_t node, const std::string& key,
                            crdt::Type type) {
  const crdt::ObjectId object{replica::RedisBucket(0), key, type};
  const auto partitions = world.partitions();
  const replica::PartitionId partition =
      replica::PartitionOf(object.bucket, key, partitions, /*by_slot=*/true);
  replica::RowStore rows(world.storage(node), 0);
  replica::Pieces pieces(partition, partitions, world.options());
  replica::ObjectRows objects(rows, world.options(), pieces, partition,
                              partitions);
  std::vector<std::string> of_rows;
  absl::Status read =
      objects.Scan(object, crdt::Path(), crdt::Path(),
                   [&](const crdt::Path& path, const crdt::Leaf& leaf) {
                     if (auto its = crdt::OrderKeyOf(type, path, leaf))
                       of_rows.push_back(*std::move(its));
                     return true;
                   });
  std::sort(of_rows.begin(), of_rows.end());
  if (!objects.ExpiryOf(object)->large) of_rows.clear();
  replica::StoredOrder order = objects.OrderOf(object);
  replica::TreeRoot root = order.root();
  std::vector<std::string> stored;
  read.Update(replica::OrderTree(order, root, 3)
                  .Walk(0, false, [&](absl::string_view its) {
                    stored.emplace_back(its);
                    return true;
                  }));
  if (read.ok() && stored == of_rows && order.IsWhole(stored.size())) return "";
  return absl::StrCat("node ", node, " has ", of_rows.size(), " members of ",
                      key, " and ", stored.size(),
                      " in its order, which differs; ", read.ToString());
}

size_t OrderRows(Driver& world, size_t node) {
  size_t rows = 0;
  for (size_t p = 0; p < world.partitions(); ++p) {
    const std::string prefix =
        replica::OrderPrefix(replica::PartitionId{static_cast<uint16_t>(p)});
    DOVETAIL_CHECK(world.storage(node)
                       .Scan(replica::Family::kMeta, prefix,
                             replica::RangeEnd(prefix),
                             [&](absl::string_view, absl::string_view) {
                               return ++rows > 0;
                             })
                       .ok());
  }
  return rows;
}

}  // namespace dovetail::sim
