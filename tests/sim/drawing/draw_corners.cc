// Narrow places: what goes wrong only if several things, each of them ordinary,
// come in one order and close to one another. Chance finds them once in
// thousands of plans; here each plan leads into one, in good weather, while the
// usual clients go on.
//
//   ranges      a node comes back by ranges, slowly, from one that has heard of
//               removals and not of what they removed, which comes late; and
//               what its source takes meanwhile the node does not hear of
//   edges       it was set back to a backup, and large sets have changed at
//               their very beginning
//   damage      its source has lost rows and does not know it yet
//   word        an owner of before has missed what the others acknowledged, and
//               a new owner can reach nobody else
//   lag         a node that slept through a whole change of the ring is asked,
//               and asks, in the moment in which it wakes up
//   forgetter   somebody stands in for an owner, and has not heard that its
//               hint has arrived; another owner, which had it, gives its place
//               away and comes back with nothing
//   alone       a partition's only owner reads it by ranges from a node that is
//               in no ring any more, which goes away
//   extension   who removes what has expired has not heard that it is to live
//               on
//   pages       many read what one owner has not seen removed
//   unreadable  what comes in one turn writes a row twice and then meets one
//               that cannot be read
#include <algorithm>
#include <array>
#include <numeric>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/sim/drawing/draw.h"

namespace dovetail::sim {
namespace {

enum class Corner {
  kRanges,
  kEdges,
  kDamage,
  kWord,
  kLag,
  kForgetter,
  kAlone,
  kExtension,
  kPages,
  kUnreadable,
};
constexpr uint64_t kCorners = 10;

Corner CornerOf(const Plan& plan) {
  return static_cast<Corner>(Stream(plan.seed, "which-corner").Below(kCorners));
}

class CornerDrawer {
 public:
  explicit CornerDrawer(Plan& plan)
      : plan_(plan),
        chance_(plan.seed, "corners"),
        cast_(static_cast<size_t>(plan.options.nodes)) {
    std::iota(cast_.begin(), cast_.end(), 0);
    for (size_t i = cast_.size(); i > 1; --i) {
      std::swap(cast_[i - 1], cast_[chance_.Below(i)]);
    }
  }

  // What was written is in no log any more when the third loses its disk, and
  // it can reach the second alone.
  void Ranges(Corner corner) {
    const uint32_t first = cast_[0], source = cast_[1], back = cast_[2];
    if (corner != Corner::kRanges) LargeSets(first);
    Fault(EventKind::kBackup, back, back, 1'900 * kMs);
    for (int i = 0; i < 40; ++i) {
      Write(first, (2'000 + i) * kMs, absl::StrCat("set add r", i, " a"));
    }
    for (int i = 0; i < 8; ++i) {
      const int64_t at = (2'100 + 10 * i) * kMs;
      Write(first, at, absl::StrCat("set add q", i, " x"));
      Withhold(source, at);
      Write(first, at + 300 * kMs, absl::StrCat("set remove q", i, " x"));
    }
    if (corner == Corner::kEdges) ChangeTheirBeginning(first);
    for (int i = 0; i < 6; ++i) {
      Write(source, (2'500 + 10 * i) * kMs, "counter add exact 1");
    }
    const int64_t lost = 6 * kS;
    const int64_t alone = chance_.LogBetween(500 * kMs, 12 * kS);
    Cut(first, back, lost - 200 * kMs, lost + alone);
    if (corner == Corner::kDamage) {
      Fault(EventKind::kDamage, source, source, lost - 100 * kMs, 1 * kMs);
      Fault(EventKind::kDamage, source, source, lost - 90 * kMs, 1 * kMs);
    }
    const bool backup = corner == Corner::kEdges || chance_.Half();
    Fault(backup ? EventKind::kRestore : EventKind::kWipe, back, back, lost,
          10 * kMs);
    for (int i = 0; i < 40; ++i) {
      const int64_t at = lost + 200 * kMs + i * 100 * kMs;
      if (i % 4 == 0) {
        Write(back, at, "counter add exact 1", kWaySession, 15 * kS);
      } else if (corner != Corner::kDamage) {
        Write(source, at, absl::StrCat("set add r", i, " late"));
        Withhold(back, at);
      }
    }
  }

  // Of three owners the second has missed what the others acknowledged; it
  // alone can be reached from who joins.
  void Word() {
    for (int i = 0; i < 12; ++i) {
      const int64_t at = (2'000 + 20 * i) * kMs;
      Write(0, at, absl::StrCat("set add w", i, " x"),
            WayOf(WayLevel::kQuorum));
      Withhold(1, at);
    }
    Fault(EventKind::kSplit, 0, 0, 3 * kS, chance_.Between(10, 15) * kS);
    plan_.events.back().value = 0b0101;
    const int64_t at = 3 * kS + chance_.LogBetween(1 * kMs, 5 * kS);
    Stage(1, 3, kStageJoin, at);
    Fault(EventKind::kCommit, 1, 1, at + 50 * kMs);
  }

  // Node 0 is cut off while two others take the places of two; the moment that
  // it is back it is asked by clients, and asks who owned it before.
  void Lag() {
    const int64_t from = 2 * kS;
    const int64_t until = from + chance_.Between(4, 8) * kS;
    Fault(EventKind::kIsolate, 0, 0, from, 60 * kS);
    const int64_t at = from + 300 * kMs;
    Stage(1, 3, kStageJoin, at);
    Stage(1, 4, kStageJoin, at);
    Stage(1, 1, kStageLeave, at);
    Stage(1, 2, kStageLeave, at);
    Fault(EventKind::kCommit, 1, 1, at + 20 * kMs);
    const int64_t quorum = WayOf(WayLevel::kQuorum);
    for (int i = 0; i < 10; ++i) {
      Write(3, until - (500 - 40 * i) * kMs,
            i % 2 == 0 ? absl::StrCat("set add unique lag", i)
                       : "counter add exact 1",
            quorum);
    }
    Fault(EventKind::kHealLinks, 0, 0, until);
    for (int i = 0; i < 400; ++i) {
      const std::array<std::string, 4> sentences = {
          "set read unique r=1", absl::StrCat("set add unique back", i),
          "counter read exact r=1", "counter add exact 1"};
      const int64_t moment = until + 1 * kMs + chance_.Between(0, 4 * kMs);
      Operation(0, moment, sentences[static_cast<size_t>(i) % 4], quorum,
                2 * kS);
    }
  }

  // Nodes 0 and 1 own everything, then 1 and 2, then 1 and 0 again. Node 3
  // holds what 1 missed, cannot reach it, and last heard of 0 that it has all.
  void Forgetter() {
    Fault(EventKind::kCrash, 1, 1, 2 * kS, 1'500 * kMs);
    Cut(3, 1, 1'900 * kMs, 8'300 * kMs);
    for (int i = 0; i < 12; ++i) {
      Write(3, (2'300 + 20 * i) * kMs, absl::StrCat("set add h", i, " x"));
    }
    Stage(1, 2, kStageJoin, 4'500 * kMs);
    Stage(1, 0, kStageLeave, 4'500 * kMs);
    Fault(EventKind::kCommit, 1, 1, 4'510 * kMs);
    Cut(3, 0, 7 * kS, 16 * kS);
    Stage(0, 0, kStageJoin, 7'990 * kMs);
    Stage(0, 2, kStageLeave, 7'990 * kMs);
    Fault(EventKind::kCommit, 0, 0, 8 * kS);
    Cut(0, 1, 8'010 * kMs, 16 * kS);
    Cut(0, 2, 8'010 * kMs, 16 * kS);
  }

  // Node 0 owns half of everything, and its disk is given for lost. It has it
  // still, and begins to hand it over to the only owner there is now.
  void Alone() {
    for (int i = 0; i < 60; ++i) {
      Write(0, (1'500 + 5 * i) * kMs, absl::StrCat("set add s", i, " a"));
    }
    Stage(1, 0, kStageRemove, 3 * kS);
    Fault(EventKind::kCommit, 1, 1, 3'010 * kMs);
    for (int64_t i = 0; i < 4; ++i) {
      const int64_t at = (4 + 4 * i) * kS + chance_.LogBetween(1 * kMs, 1 * kS);
      Fault(EventKind::kCrash, 0, 0, at, 1'500 * kMs);
    }
  }

  // Objects are to live longer, and one owner never hears of it. Where it is
  // the one that removes what has expired, it has to ask.
  void Extension() {
    for (int i = 0; i < 12; ++i) {
      const int64_t at = (1'000 + 50 * i) * kMs;
      Write(cast_[1], at,
            absl::StrCat("batch { set add y", i, " e1 ; expire y", i,
                         ":set 1500ms }"),
            WayOf(WayLevel::kAll));
      Write(cast_[1], at + 500 * kMs,
            absl::StrCat("expire y", i, ":set 600000ms"),
            WayOf(WayLevel::kQuorum));
      Withhold(cast_[0], at + 500 * kMs);
    }
  }

  // Many read the first element of a set of which one owner has not seen that
  // all of it is gone.
  void Pages() {
    const uint32_t lacks = cast_[0], knows = cast_[1];
    std::string elements;
    const int64_t count = chance_.Between(500, 900);
    for (int64_t i = 0; i < count; ++i) absl::StrAppend(&elements, " d", i);
    Write(knows, 1 * kS, absl::StrCat("set add crowd", elements));
    Write(knows, 3 * kS, "set clear crowd");
    Withhold(lacks, 3 * kS);
    const int64_t readers = chance_.Between(15, 25);
    for (int64_t i = 0; i < readers; ++i) {
      Operation(lacks, 3'050 * kMs + i * kMs, "set read crowd limit=1 r=1",
                WayOf(WayLevel::kAll), 2 * kS);
    }
  }

  void Unreadable() {
    const uint32_t writer = cast_[0], reader = cast_[1];
    std::string all;
    for (const char* key : {"a", "b", "c", "d"}) {
      absl::StrAppend(&all, all.empty() ? "" : " ; ", "set add \"{t}", key,
                      "\" ");
      absl::StrAppend(&all, "x");
    }
    Write(writer, 1 * kS, absl::StrCat("batch { ", all, " }"));
    const int64_t at = 2 * kS;
    Fault(EventKind::kClog, writer, reader, at, 500 * kMs);
    for (int i = 0; i < 3; ++i) {
      Fault(EventKind::kReadError, reader, reader, at + 499 * kMs, 2 * kS);
    }
    for (int i = 0; i < 6; ++i) {
      const int64_t then = at + 100 * kMs + i * 20 * kMs;
      Write(writer, then, absl::StrCat("set add \"{t}a\" y", i));
      Write(writer, then + 10 * kMs, absl::StrCat("batch { ", all, i, " }"));
    }
  }

 private:
  void LargeSets(uint32_t node) {
    for (int i = 0; i < 6; ++i) {
      std::string elements;
      for (int e = 10; e < 40; ++e) absl::StrAppend(&elements, " m", e);
      Write(node, (1'000 + 10 * i) * kMs,
            absl::StrCat("set add large", i, elements));
    }
  }
  void ChangeTheirBeginning(uint32_t node) {
    for (int i = 0; i < 6; ++i) {
      const int64_t at = (2'000 + 10 * i) * kMs;
      Write(node, at, absl::StrCat("set remove large", i, " m10"));
      Write(node, at + 100 * kMs, absl::StrCat("set add large", i, " a1"));
    }
  }

  void Write(uint32_t node, int64_t at_us, const std::string& sentence,
             int64_t way = 0, int64_t for_us = 2 * kS) {
    Operation(node, at_us, absl::StrCat(sentence, " w=1"), way, for_us);
  }

  void Operation(uint32_t node, int64_t at_us, const std::string& sentence,
                 int64_t way, int64_t for_us) {
    AddOperation(plan_, node, at_us, sentence, way, for_us);
  }

  void Fault(EventKind kind, uint32_t node, uint32_t peer, int64_t at_us,
             int64_t for_us = 0) {
    AddFault(plan_, kind, node, peer, at_us, for_us);
  }

  void Cut(uint32_t one, uint32_t other, int64_t from_us, int64_t until_us) {
    Fault(EventKind::kCutPair, one, other, from_us, until_us - from_us);
  }

  // The write at that time never reaches it, before all heals.
  void Withhold(uint32_t peer, int64_t write_at_us) {
    Fault(EventKind::kWithhold, peer, peer, 0);
    plan_.events.back().value = write_at_us;
  }

  void Stage(uint32_t at, uint32_t subject, int64_t change, int64_t at_us) {
    Fault(EventKind::kStage, at, subject, at_us);
    plan_.events.back().value = change;
  }

  Plan& plan_;
  Stream chance_;
  std::vector<uint32_t> cast_;  // the nodes, in any order
};

// A small cluster in good weather, which notices soon what happens.
void DrawGoodWeather(Stream& chance, PlanOptions& options) {
  options.delay_min_us = chance.LogBetween(50, 1'000);
  options.delay_mean_us = chance.LogBetween(50, 2'000);
  options.detect_us = chance.LogBetween(10 * kMs, 100 * kMs);
  options.step_us = chance.LogBetween(1, 50);
  options.commit_us = chance.LogBetween(1, 100);
  options.fsync_us = chance.LogBetween(1, 1'000);
  options.background_fsync = 1;
  options.fsync_period_us = chance.LogBetween(10 * kMs, 200 * kMs);
  options.sync_period_min_us = chance.LogBetween(100 * kMs, 300 * kMs);
  options.sync_period_max_us =
      options.sync_period_min_us * chance.Between(1, 3);
  options.requests_in_flight_max = PlanOptions().requests_in_flight_max;
  options.duration_us = 25 * kS;
  options.probe_permille = chance.Between(100, 400);
  options.log_bytes_max = PlanOptions().log_bytes_max;
  options.log_age_max_us = PlanOptions().log_age_max_us;
}

void DrawLongRanges(Stream& chance, PlanOptions& options) {
  // Logs are empty soon, and what comes by ranges takes seconds.
  options.checkpoint_deltas = 1;
  options.truncate_entries_per_turn = 2048;
  options.range_chunk_bytes = chance.LogBetween(1, 300);
  options.transfer_bytes_per_second = chance.LogBetween(2'000, 40'000);
  options.big_leaf_rows = chance.Between(2, 6);
  options.piece_bits = chance.Below(2);
  options.inline_leaves_max = chance.Between(1, 4);
  // A pass takes 40 s: longer than what it is to miss.
  options.scrub_rows_per_round = 100 * options.partitions;
}

}  // namespace

void DrawCornerOptions(Plan& plan) {
  Stream chance(plan.seed, "corner-options");
  PlanOptions& options = plan.options;
  DrawGoodWeather(chance, options);
  options.nodes = 3;
  options.owners = options.ring = options.owners_far = options.joiners = 0;
  options.regions = options.zones = 1;
  options.partitions = int64_t{1} << chance.Below(3);
  options.shards = 1;
  switch (CornerOf(plan)) {
    case Corner::kRanges:
    case Corner::kEdges:
    case Corner::kDamage:
      return DrawLongRanges(chance, options);
    case Corner::kWord:
      options.nodes = 4;
      options.owners = 3;
      options.ring = options.joiners = 1;
      options.gossip_period_us = chance.LogBetween(100 * kMs, 500 * kMs);
      return;
    case Corner::kLag:
      options.nodes = 5;
      options.owners = 3;
      options.ring = 1;
      options.joiners = 2;
      options.gossip_period_us = chance.LogBetween(1 * kS, 5 * kS);
      // Who is asked may answer sooner than the news come.
      options.delay_min_us = 50;
      options.delay_mean_us = chance.LogBetween(200, 2'000);
      options.step_us = options.commit_us = 1;
      return;
    case Corner::kForgetter:
      options.nodes = 4;
      options.owners = 2;
      options.ring = 1;
      options.joiners = 2;
      options.gossip_period_us = chance.LogBetween(100 * kMs, 200 * kMs);
      return;
    case Corner::kAlone:
      options.nodes = 2;
      options.owners = options.ring = 1;
      options.gossip_period_us = chance.LogBetween(100 * kMs, 200 * kMs);
      options.checkpoint_deltas = 1;
      options.truncate_entries_per_turn = 2048;
      options.range_chunk_bytes = chance.LogBetween(1, 300);
      options.transfer_bytes_per_second = chance.LogBetween(500, 2'000);
      return;
    case Corner::kExtension:
      options.expiry_agreement_ms = chance.LogBetween(100, 300);
      options.expiry_grace_ms = options.expiry_agreement_ms * 5;
      return;
    case Corner::kPages:
      options.delay_min_us = 50;
      options.delay_mean_us = chance.LogBetween(50, 100);
      options.step_us = options.commit_us = 1;
      return;
    case Corner::kUnreadable:
      options.nodes = chance.Between(2, 3);
      options.partitions = 1;
      options.row_cache_bytes = 0;
      options.probe_permille = 0;  // one would find it out before
      options.turn_inputs_max = 256;
      return;
  }
}

void DrawCorner(Plan& plan) {
  CornerDrawer drawer(plan);
  const Corner corner = CornerOf(plan);
  switch (corner) {
    case Corner::kRanges:
    case Corner::kEdges:
    case Corner::kDamage:
      return drawer.Ranges(corner);
    case Corner::kWord:
      return drawer.Word();
    case Corner::kLag:
      return drawer.Lag();
    case Corner::kForgetter:
      return drawer.Forgetter();
    case Corner::kAlone:
      return drawer.Alone();
    case Corner::kExtension:
      return drawer.Extension();
    case Corner::kPages:
      return drawer.Pages();
    case Corner::kUnreadable:
      return drawer.Unreadable();
  }
}

}  // namespace dovetail::sim
