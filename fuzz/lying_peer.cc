// Four nodes write, read, list, follow, sync, move partitions and crash as the
// bytes say, and some of their messages are lies (lie.h). A node can change all
// data anyway, so nothing is promised of the data. But no process ends, no
// exchange goes on for ever, each request gets an answer of its own kind, and
// each node starts again on what it has stored.
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "fuzz/choices.h"
#include "fuzz/lie.h"
#include "tests/replica/cluster.h"
#include "tests/replica/random_operation.h"

namespace dovetail::fuzz {
namespace {

using namespace replica;

constexpr uint32_t kNodes = 4;
// Each step has bytes of its own, so that changing one leaves the others alone.
constexpr size_t kStepBytes = 16;
constexpr int kStepsMax = 64;
// Messages while no time passes: many times what honest nodes need here.
constexpr int kExchangeMax = 20'000;

// With each epoch another node owns nothing.
Placement RingOf(uint64_t epoch, uint32_t partitions,
                 Placement::Transfers transfers) {
  const bool moves = transfers == Placement::Transfers::kUnderWay;
  std::vector<Placement::Member> members;
  Placement::Row row{{}, 3, {}, moves ? 3u : 0u};
  for (uint32_t i = 0; i < kNodes; ++i) {
    members.push_back({NodeId{i}, absl::StrCat(i), "", ""});
    row.nodes.push_back(NodeId{(epoch - 1 + i) % kNodes});
    if (i < row.owners_before) {
      row.before.push_back(NodeId{(epoch - 2 + i) % kNodes});
    }
  }
  return Placement(epoch, members, std::vector(partitions, row),
                   moves ? epoch - 1 : 0);
}

// So small that a few rows take the paths of many.
ShardOptions OptionsOf(Choices& choices) {
  ShardOptions options;
  options.inline_leaves_max = 1 + choices.Below(4);
  options.checkpoint_deltas = 1 + choices.Below(30);
  options.expiry_grace = absl::Seconds(1);
  options.scrub_rows_per_round = choices.Below(4);
  if (choices.Flip()) options.range_chunk_bytes = options.range_slice_bytes = 1;
  if (choices.Flip()) options.sync_chunk_bytes = 1;
  if (choices.Flip()) {
    options.big_leaf_rows = 2;
    options.piece_bits = 1;
  }
  if (choices.Flip())
    options.abridged_intervals_min = options.seal_intervals_min = 1;
  return options;
}

class Story {
 public:
  explicit Story(Choices setup)
      : known_{1 + setup.Below(2), {}},
        cluster_(RingOf(1, known_.partitions, Placement::Transfers::kDone),
                 OptionsOf(setup)) {
    for (uint32_t node = 0; node < kNodes; ++node) {
      known_.processes.push_back(cluster_.actor(node));
    }
  }

  void Step(Choices choices) {
    const uint32_t kind = choices.Below(16);
    const uint32_t node = choices.Below(kNodes);
    if (kind < 4) return Request(node, choices);
    if (kind < 10) return TellLie(choices);
    if (kind < 13) return Fault(node, choices);
    if (kind == 13) return DeliverAll();
    if (kind == 14 && choices.Flip()) return Follow(node, choices);
    cluster_.Advance(absl::Milliseconds(8 * choices.Byte()));
  }

  void End() {
    for (int second = 0; second < 4; ++second) {
      DeliverAll();
      cluster_.Advance(absl::Seconds(1));
    }
    for (const Asked& asked : asked_) {
      const std::optional<ClientReply> reply = cluster_.Take(asked.id);
      DOVETAIL_CHECK(reply.has_value());
      DOVETAIL_CHECK(!reply->body.ok() || reply->body->index() == asked.kind);
    }
    for (uint32_t node = 0; node < kNodes; ++node) {
      cluster_.Crash(node);
      Start(node);
    }
    DeliverAll();
  }

 private:
  struct Asked {
    uint32_t node = 0;
    RequestId id{};
    size_t kind = 0;  // its place in Cluster::Body, and so in a reply
  };

  void Request(uint32_t node, Choices& choices) {
    Rng rng(choices.Below(1 << 16));
    crdt::Operation operation = RandomOperation(rng);
    const uint32_t usual = choices.Below(4);
    if (usual == 0) operation = Count("k0", 1);
    if (usual == 1) {
      operation = AddTo("k0", {"a", "b", "c", absl::StrCat(rng.Below(50))});
    }
    RequestOptions options;
    options.read = options.write = Level::Count(1 + choices.Below(3));
    Cluster::Body body = WriteRequest{{operation}};
    const uint32_t kind = choices.Below(8);
    if (kind < 2) {
      ReadRequest read;
      read.spec.object = operation.object;
      read.spec.limit = choices.Below(3);
      body = read;
    } else if (kind == 2) {
      ListRequest list{"b", "", std::nullopt, 1 + choices.Below(4)};
      const crdt::EventSet& seen = cluster_.at(1).ContextOf({}).applied;
      if (choices.Flip())
        list.session.push_back({known_.partitions, {}, seen, {}});
      body = list;
    }
    asked_.push_back(
        {node, cluster_.Submit(node, body, options), body.index()});
  }

  void Follow(uint32_t node, Choices& choices) {
    FollowAsk ask;
    ask.subscriptions = {{"b", ""}};
    ask.parts = {{}};
    ask.attempt = choices.Below(3);
    if (choices.Flip()) ask.compare.emplace();
    cluster_.Follow(node, choices.Below(2), std::move(ask));
  }

  // Lets some messages arrive as they are, and bends the next one. Summaries
  // would be most of them, so they are mostly passed by.
  void TellLie(Choices& choices) {
    auto& network = cluster_.network();
    const bool summaries = choices.Below(4) == 0;
    uint32_t honest = choices.Below(4);
    for (int count = 0; !network.empty(); ++count) {
      DOVETAIL_CHECK(count < kExchangeMax);
      Message& next = network.front().message;
      if ((summaries || !std::holds_alternative<Summary>(next.body)) &&
          honest-- == 0) {
        if (auto lie = Lie(next, known_, choices)) next = *std::move(lie);
        return;
      }
      cluster_.Deliver(0);
    }
  }

  void Fault(uint32_t node, Choices& choices) {
    const uint32_t other = (node + 1 + choices.Below(kNodes - 1)) % kNodes;
    const uint64_t epoch = cluster_.placement().epoch();
    switch (choices.Below(10)) {
      case 0:
        return cluster_.network().clear();
      case 1:
        return cluster_.Part(node, other);
      case 2:
        return cluster_.Meet(node, other);
      case 3:
        for (uint32_t i = 0; i < kNodes; ++i) cluster_.ForgetLog(i);
        return;
      case 4:
        return cluster_.Place(
            cluster_.placement().moves()
                ? RingOf(epoch, known_.partitions, Placement::Transfers::kDone)
                : RingOf(epoch + 1, known_.partitions,
                         Placement::Transfers::kUnderWay));
      case 5:
      case 6:
        return Restart(node, choices);
      default:
        return cluster_.StartRanges(node, other);
    }
  }

  void Restart(uint32_t node, Choices& choices) {
    std::erase_if(asked_, [&](const Asked& it) { return it.node == node; });
    cluster_.Crash(node);
    sim::SimDisk& disk = cluster_.disk(node);
    const uint32_t harm = choices.Below(3);
    if (harm == 1) disk.Wipe();
    const sim::SimDisk::Keys& rows = disk.keys(Family::kRows);
    if (harm == 2 && !rows.empty()) {
      disk.Damage(std::next(rows.begin(), choices.Below(rows.size()))->first,
                  std::nullopt);
    }
    Start(node);
    if (harm == 2) cluster_.Scrub(node);
  }

  void Start(uint32_t node) {
    cluster_.SkipActors(0x0001'3579'bdf1'3579);  // beyond a bent byte
    DOVETAIL_CHECK(cluster_.Start(node).ok());
    known_.processes.push_back(cluster_.actor(node));
  }

  void DeliverAll() {
    for (int count = 0; !cluster_.network().empty(); ++count) {
      DOVETAIL_CHECK(count < kExchangeMax);
      cluster_.Deliver(0);
    }
  }

  Known known_;
  Cluster cluster_;
  std::vector<Asked> asked_;
};

}  // namespace
}  // namespace dovetail::fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace dovetail::fuzz;
  Choices all(data, size);
  Story story{Choices(all.Take(kStepBytes))};
  for (int step = 0; step < kStepsMax && !all.empty(); ++step) {
    story.Step(Choices(all.Take(kStepBytes)));
  }
  story.End();
  return 0;
}
