#include "tests/sim/judge/edge_watch.h"

#include <algorithm>
#include <map>
#include <vector>

#include "absl/strings/str_cat.h"
#include "crdt/types/counter.h"
#include "replica/hash.h"
#include "tests/sim/judge/checker.h"
#include "tests/sim/workloads/linked_edge.h"
#include "tests/sim/world/seat.h"

namespace dovetail::sim {
namespace {

constexpr int64_t kEdgeSums = 4;
constexpr int64_t kEdgeAdditionsMax = 30 * kEdgeSums;

crdt::ObjectId EdgeSum(int64_t addition) {
  return {EdgeWatch::kBucket, absl::StrCat("sum", addition % kEdgeSums),
          crdt::Type::kCounter};
}
int64_t ShiftOfAddition(int64_t addition) { return addition / kEdgeSums * 2; }
crdt::ObjectId EdgeList() {
  return {EdgeWatch::kBucket, "list", crdt::Type::kSet};
}

using LeavesByPath = std::map<crdt::Path, crdt::Leaf>;

LeavesByPath LeavesAt(LinkedEdge& device, const crdt::ObjectId& object) {
  LeavesByPath leaves;
  const auto add = [&](const crdt::Path& path, const crdt::Leaf& leaf) {
    return leaves.emplace(path, leaf).second;
  };
  DOVETAIL_CHECK(
      device.mirror().rows().objects().Scan(object, {}, {}, add).ok());
  return leaves;
}

int64_t TimesCounted(int64_t addition, const LeavesByPath& sum) {
  const int64_t value =
      sum.empty() ? 0 : crdt::CounterValue(sum.begin()->second);
  return value >> ShiftOfAddition(addition) & 3;
}

std::vector<std::string> ElementsAt(LinkedEdge& device) {
  std::vector<std::string> elements;
  for (const auto& [path, leaf] : LeavesAt(device, EdgeList())) {
    elements.push_back(
        *crdt::ParseLeafPath(crdt::Type::kSet, path.bytes())->element);
  }
  return elements;
}

// Those of the subscribed objects on `disk` that show anything.
std::map<crdt::ObjectId, LeavesByPath> VisibleOn(
    SimDisk disk, const replica::KeyRange& range,
    const replica::SubscribedKeys& keys) {
  SimStorage storage(disk);
  replica::RowStore rows(storage, 0);
  std::map<crdt::ObjectId, LeavesByPath> visible;
  const auto add = [&](const crdt::ObjectId& object, const crdt::Path& path,
                       const crdt::Leaf& leaf) {
    if (keys.Has(object.bucket, object.key) &&
        crdt::IsVisible(crdt::LeafTypeOf(object.type, path.bytes()), leaf)) {
      // A comparison passes by a counter that is wholly reset, and of a wide
      // one only the later changes are sent.
      crdt::Leaf& live = visible[object][path] = leaf;
      for (const crdt::Dot dot : crdt::ResetEntries(leaf)) {
        if (crdt::IsClient(dot.actor)) live.Erase(dot);
      }
    }
  };
  DOVETAIL_CHECK(replica::ForEachLeaf(rows, range, add).ok());
  return visible;
}

}  // namespace

replica::PartitionId EdgeWatch::Home(const crdt::ObjectId& object) const {
  return replica::PartitionOf(object.bucket, object.key, cluster_.partitions());
}

uint32_t EdgeWatch::OwnerOf(replica::PartitionId partition) const {
  return SeatOf(cluster_.placement().Owners(partition).front());
}

void EdgeWatch::Memory::LosePower() {
  own = synced;
  additions = {synced.lower_bound(kept_from), synced.end()};
  seen = gone = {};
}

crdt::Operation EdgeWatch::NextAddition() {
  crdt::Operation edit;
  edit.verb = crdt::Verb::kAdd;
  edit.object = EdgeSum(additions_);
  edit.amount = int64_t{1} << ShiftOfAddition(additions_++);
  return edit;
}

std::optional<crdt::Operation> EdgeWatch::DrawAddition() {
  if (additions_ >= kEdgeAdditionsMax) return std::nullopt;
  return NextAddition();
}

std::optional<crdt::Operation> EdgeWatch::DrawReaction(
    const std::set<crdt::ObjectId>& changed) {
  const int64_t end = std::min(additions_ + kEdgeSums, kEdgeAdditionsMax);
  for (int64_t next = additions_; next < end; ++next) {
    if (!changed.contains(EdgeSum(next))) continue;
    additions_ = next;
    return NextAddition();
  }
  return std::nullopt;
}

void EdgeWatch::OnSweeping(LinkedEdge& device, Memory& memory) const {
  if (!device.mirror().subscriptions().left().contains({kBucket, ""})) return;
  memory.kept_from = additions_;
  memory.additions = {};
  memory.seen = memory.gone = {};
}

std::optional<crdt::Operation> EdgeWatch::DrawEdit(LinkedEdge& device,
                                                   Stream& chance) {
  crdt::Operation edit;
  edit.verb = crdt::Verb::kAdd;
  if (chance.OneIn(10)) {  // half of the sums are reset now and then
    const int64_t sum = chance.Between(0, 1);
    edit.object = EdgeSum(sum);
    edit.verb = crdt::Verb::kReset;
    const LeavesByPath leaves = LeavesAt(device, edit.object);
    for (int64_t addition = sum; addition < additions_; addition += kEdgeSums) {
      if (TimesCounted(addition, leaves) > 0) taken_back_.insert(addition);
    }
    return edit;
  }
  const uint64_t what = chance.Below(3);
  if (what == 0 && additions_ < kEdgeAdditionsMax) return NextAddition();
  edit.object = EdgeList();
  if (what != 2) {
    edit.elements = {absl::StrCat("e", ++elements_)};
    return edit;
  }
  const std::vector<std::string> there = ElementsAt(device);
  if (there.empty()) return std::nullopt;
  edit.verb = crdt::Verb::kRemove;
  edit.elements = {chance.Pick(there)};
  return edit;
}

void EdgeWatch::OnEdited(const crdt::Operation& edit, bool fsync,
                         Memory& memory) const {
  if (edit.verb == crdt::Verb::kReset) return;
  if (edit.object.type == crdt::Type::kCounter) {
    memory.additions.insert(additions_ - 1);
    memory.own.insert(additions_ - 1);
  } else {
    memory.seen.insert(edit.elements.front());
    if (edit.verb == crdt::Verb::kRemove) memory.gone.insert(edit.elements[0]);
  }
  if (fsync) memory.synced = memory.own;
}

void EdgeWatch::Judge(LinkedEdge& device,
                      const std::set<crdt::ObjectId>& changed, Memory& memory,
                      Stream& chance) {
  if (device.downloader().Counts().anew > 0) {
    may_go_back_ = true;
    if (!checker_.MayLoseSynced()) {
      return checker_.OnViolation(
          "a device takes events for lost, and no disk was");
    }
  }
  for (const crdt::ObjectId& object : changed) JudgeByOracle(device, object);
  for (const crdt::ObjectId& object : checker_.SomeObjects(chance)) {
    JudgeByOracle(device, object);
  }
  JudgeEdits(device, memory);
}

void EdgeWatch::JudgeByOracle(LinkedEdge& device,
                              const crdt::ObjectId& object) {
  const replica::Subscriptions& book = device.mirror().subscriptions();
  const replica::FollowCursor& cursor = book.CursorOf(Home(object));
  if (book.HeldOf(object.bucket, object.key) != replica::Held::kWhole ||
      cursor.compares || !cursor.unseen.empty() ||
      checker_.MayHaveStrayed(Home(object))) {
    return;
  }
  const std::optional<std::string> expected =
      checker_.ViewAfter(object, cluster_.Expanded(Home(object), cursor.shown));
  if (!expected) return;
  crdt::ReadSpec spec;
  spec.object = object;
  const auto read = device.mirror().Read(spec, /*wall_ms=*/0);
  if (!read.ok()) return checker_.OnViolation(read.status().ToString());
  if (read->more || crdt::ToString(read->view) == *expected) return;
  checker_.OnViolation(absl::StrCat("a device shows ", crdt::ToString(object),
                                    " as ", crdt::ToString(read->view),
                                    "; the events say ", *expected));
}

void EdgeWatch::JudgeEdits(LinkedEdge& device, Memory& memory) {
  const bool may_go_back = may_go_back_ || memory.may_go_back;
  for (int64_t sum = 0; sum < kEdgeSums; ++sum) {
    if (checker_.MayHaveStrayed(Home(EdgeSum(sum)))) continue;
    const LeavesByPath leaves = LeavesAt(device, EdgeSum(sum));
    for (int64_t addition = sum; addition < additions_; addition += kEdgeSums) {
      const int64_t times = TimesCounted(addition, leaves);
      const bool due = memory.additions.contains(addition) && !may_go_back &&
                       !taken_back_.contains(addition);
      if (times > 1 || (times == 0 && due)) {
        return checker_.OnViolation(absl::StrCat(
            "a device counts addition ", addition, " ", times, " times"));
      }
      if (times == 1) memory.additions.insert(addition);
    }
  }
  if (may_go_back || checker_.MayHaveStrayed(Home(EdgeList()))) return;
  const std::vector<std::string> there = ElementsAt(device);
  for (const std::string& element : there) {
    if (memory.gone.contains(element)) {
      return checker_.OnViolation(
          absl::StrCat("a device shows ", element, " again, which it saw go"));
    }
    memory.seen.insert(element);
  }
  for (const std::string& element : memory.seen) {
    if (!std::binary_search(there.begin(), there.end(), element)) {
      memory.gone.insert(element);
    }
  }
}

// --- The end ---

bool EdgeWatch::CanSettle() const {
  for (uint32_t p = 0; p < cluster_.partitions(); ++p) {
    if (checker_.Unfinished(replica::PartitionId{static_cast<uint16_t>(p)})) {
      return false;
    }
  }
  return true;
}

void EdgeWatch::ReadAnewWhatWasDamaged(LinkedEdge& device) const {
  for (uint32_t p = 0; p < device.mirror().partitions(); ++p) {
    const replica::PartitionId partition{static_cast<uint16_t>(p)};
    if (!checker_.MayHaveStrayed(partition)) continue;
    DOVETAIL_CHECK(device.mirror().subscriptions().ReadAnew(partition).ok());
  }
}

std::string EdgeWatch::Lacks(LinkedEdge& device) const {
  // Lies may have taken the room for a removal of what was lost.
  if (device.mirror().pending().counts().writes() +
              device.mirror().pending().counts().last_words >
          0 &&
      !HasLies(plan_.options)) {
    return absl::StrCat("cannot send: ",
                        device.uploader().trouble().ToString());
  }
  if (device.downloader().NextWork() < absl::InfiniteDuration()) return "works";
  for (uint32_t p = 0; p < cluster_.partitions(); ++p) {
    const replica::PartitionId id{static_cast<uint16_t>(p)};
    const replica::FollowCursor& cursor =
        device.mirror().subscriptions().CursorOf(id);
    if (cursor.compares || !cursor.unseen.empty() ||
        cluster_.Expanded(id, cursor.shown) !=
            cluster_.AppliedAt(cluster_.ShardOf(OwnerOf(id), id), id)) {
      return absl::StrCat("is behind in partition ", p, ": ",
                          device.downloader().trouble().ToString());
    }
  }
  return "";
}

void EdgeWatch::JudgeAtTheEnd(LinkedEdge& device, Memory& memory) {
  if (!checker_.MayLoseSynced()) {
    memory.additions.insert(memory.own.begin(), memory.own.end());
    memory.may_go_back = false;
  }
  JudgeEdits(device, memory);
  const replica::SubscribedKeys& keys = device.mirror().subscriptions().keys();
  const uint64_t pending = device.mirror().pending().counts().writes();
  cluster_.history().guarantees().Requires(
      Guarantee::kEdgeUploads,
      pending > 0 ? "forged tokens have taken the room" : "");
  const bool unsent =
      pending > 0 || device.mirror().pending().saved().shown_until <
                         device.mirror().pending().saved().end;
  for (uint32_t p = 0; p < cluster_.partitions(); ++p) {
    const replica::PartitionId id{static_cast<uint16_t>(p)};
    const replica::KeyRange rows =
        replica::RowsOfPartition(id, cluster_.partitions());
    auto here = VisibleOn(device.disk(), rows, keys);
    auto there = VisibleOn(cluster_.node(OwnerOf(id)).disk, rows, keys);
    const auto own = [&](const auto& it) {
      return unsent && it.first.bucket == kBucket;
    };
    std::erase_if(here, own);
    std::erase_if(there, own);
    if (here == there) continue;
    return checker_.OnViolation(absl::StrCat(
        "a device has the events of partition ", p,
        ", and other rows: ", here.size(), " objects for ", there.size()));
  }
}

}  // namespace dovetail::sim
