#include "tests/sim/workloads/offline_writes.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "crdt/check.h"
#include "crdt/expiry.h"
#include "crdt/hooks.h"
#include "replica/store/removals.h"
#include "tests/edge/offline_batch.h"
#include "tests/sim/workloads/linked_edge.h"

namespace dovetail::sim {
namespace {

class OfflineWorkload final : public Workload {
 public:
  explicit OfflineWorkload(Driver& world)
      : world_(world), link_(world, actors_, {Hooks()}) {}

  void SendOne(size_t /*node*/) override {
    link_.SetOnline(writes_left_ == 0);
    if (writes_left_ > 0) {
      if (world_.random().Below(5) == 0) WriteOffline();
    } else if (link_.mirror().pending().counts().writes() == 0) {
      const crdt::Type type =
          crdt::kAllTypes[world_.random().Below(std::size(crdt::kAllTypes))];
      object_ = {kOfflineBucket, absl::StrCat("o", next_key_++), type};
      expires_ms_ = 0;
      writes_left_ = 1 + world_.random().Below(8);
    }
  }

  void Finish() override {
    if (!link_.Sync())
      return world_.Violate("an offline write is never accepted");
    world_.RunFor(kAllExpired);
    if (!world_.Requires(Guarantee::kOfflineWrites,
                         ExcuseForLossWithEdges(world_)))
      return;
    for (const auto& [object, expected] : expected_) {
      replica::ReadRequest read;
      read.spec.object = object;
      replica::RequestOptions options;
      options.read = replica::Level::All();
      auto reply = world_.Ask(0, {{}, options, read}).body;
      // The objects are small, but the simulator shortens some pages.
      while (reply.ok() && std::get<replica::ReadReply>(*reply).result.more)
        reply = world_.Ask(0, {{}, options, read}).body;
      const std::string found =
          reply.ok() ? ValueOf(std::get<replica::ReadReply>(*reply).result)
                     : reply.status().ToString();
      if (found != expected)
        world_.Violate(absl::StrCat(crdt::ToString(object), " ends as ", found,
                                    ", but its edge showed ", expected));
    }
  }

 private:
  static constexpr absl::Duration kAllExpired = absl::Seconds(30);

  UploadHooks Hooks() {
    UploadHooks hooks;
    hooks.on_written = [this](const auto& write, const auto& reply) {
      if (!reply.too_late.empty())
        expected_.erase(write.operations.front().object);
    };
    hooks.on_minority = [this](const replica::WriteRequest& write) {
      const crdt::ObjectId& object = write.operations.front().object;
      if (!after_expiry_.contains({object, write.id->stamp.wall_ms})) return;
      DOVETAIL_MARK("edge: recreates an expired object without a majority");
      expected_.erase(object);
    };
    return hooks;
  }

  static std::string ValueOf(const crdt::ReadResult& read) {
    return read.view.present ? absl::StrCat(crdt::ToString(read.view),
                                            " until ", read.expires_ms)
                             : "absent";
  }

  void WriteOffline() {
    --writes_left_;
    const uint64_t now_ms = link_.wall_ms();
    std::vector<crdt::Operation> batch =
        DrawOfflineBatch(object_.type, world_.random());
    for (crdt::Operation& one : batch) {
      one.object = object_;
      world_.Trace(absl::StrCat("offline: ", crdt::ToString(object_), " ",
                                crdt::VerbName(one.verb), " ", one.amount));
    }
    if (crdt::HasExpired(expires_ms_, now_ms))
      after_expiry_.emplace(object_, now_ms);
    const bool removes = std::ranges::any_of(batch, replica::IsRemoval);
    const absl::Status written = link_.Write(std::move(batch));
    // It has no subscription, so it can remove only what it has written.
    if (removes && absl::IsFailedPrecondition(written)) return;
    DOVETAIL_CHECK(written.ok());
    crdt::ReadSpec spec;
    spec.object = object_;
    const uint64_t later_ms = now_ms + absl::ToInt64Milliseconds(kAllExpired);
    crdt::ReadResult shown;
    do {
      shown = link_.mirror().Read(spec, now_ms).value();
    } while (shown.more);
    expires_ms_ = shown.expires_ms;
    expected_[object_] = ValueOf(
        crdt::HasExpired(expires_ms_, later_ms) ? crdt::ReadResult() : shown);
  }

  Driver& world_;
  uint64_t actors_ = uint64_t{1} << 32;  // beyond those of other edges
  LinkedEdge link_;
  crdt::ObjectId object_;
  uint64_t expires_ms_ = 0;  // of object_, on the edge
  // The times of writes to objects that had expired on the edge.
  std::set<std::pair<crdt::ObjectId, uint64_t>> after_expiry_;
  uint64_t next_key_ = 0;
  size_t writes_left_ = 0;
  std::map<crdt::ObjectId, std::string> expected_;
};

}  // namespace

std::unique_ptr<Workload> NewOfflineWorkload(Driver& world) {
  return std::make_unique<OfflineWorkload>(world);
}

}  // namespace dovetail::sim
