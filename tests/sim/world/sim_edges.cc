#include "tests/sim/world/sim_edges.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"

namespace dovetail::sim {

SimEdges::SimEdges(const Plan& plan, Scheduler& scheduler, Trace& trace,
                   hooks::Run& hooks, SimCluster& cluster, Checker& checker)
    : plan_(plan),
      scheduler_(scheduler),
      trace_(trace),
      hooks_(hooks),
      cluster_(cluster),
      checker_(checker),
      chance_(plan.seed, "edges"),
      watch_(plan, cluster, checker) {}

void SimEdges::Start() {
  if (plan_.options.edges == 0) return;
  cluster_.Listen({[this](const auto& reply) { OnReply(reply); },
                   [this](const auto& reply) { OnFollowed(reply); }});
  for (uint32_t i = 0; i < plan_.options.edges; ++i) {
    Seat& seat = seats_.emplace_back(i, actors_);
    Device& device = seat.device;
    device.options.partitions_guess = 1u << chance_.Below(6);
    device.upload.gateways = cluster_.size();
    device.download.page_bytes_min = size_t{64} << chance_.Below(9);
    device.download.page_bytes_max = 4 * device.download.page_bytes_min;
    device.options.narrow_entries_max =
        static_cast<size_t>(plan_.options.narrow_entries_max) + i % 2;
    if (plan_.options.edges_are_old != 0)
      device.download.version_max = replica::FollowVersion::k1;
    Expect(device.Start());
    if (!Strikes(plan_.options.edges_roam, 2))
      Toggle(seat, {EdgeWatch::kBucket, ""});
    if (!chance_.OneIn(3)) Expect(device.mirror->Subscribe({"b", ""}));
    Wake(seat, 0);
  }
  scheduler_.After(0, [this] { Act(); });
}

// A device whose disk is full says so, and that is all.
void SimEdges::Expect(const absl::Status& status) {
  if (status.ok() || absl::IsResourceExhausted(status)) return;
  checker_.OnViolation(absl::StrCat("a device fails: ", status.ToString()));
}

replica::Now SimEdges::NowAt(const Seat& seat) const {
  const int64_t us = scheduler_.now_us();
  return {absl::Microseconds(us),
          NodeClock{seat.device.clock_offset_ms, 0}.WallMs(us)};
}

// --- What happens to them ---

void SimEdges::Act() {
  const int64_t now = scheduler_.now_us();
  const int64_t duration = plan_.options.duration_us;
  if (now >= duration) return;
  scheduler_.After(1 + chance_.Exponential(duration / 120), [this] { Act(); });
  Seat& seat = seats_[chance_.Below(seats_.size())];
  hooks_.SetNode(cluster_.size() + seat.number, 1);
  const uint64_t what = chance_.Below(100);
  trace_.Add(now, "edge", seat.number, what, 0,
             [&] { return absl::StrCat("device ", seat.number, ": ", what); });
  if (what < 55) {
    for (int left = Strikes(plan_.options.edges_hurry, 12) ? 24 : 1; left > 0;
         --left) {
      Write(seat, watch_.DrawEdit(seat.device, chance_));
    }
  } else if (what < 72) {
    HangUp(seat);
    if (what < 62)
      seat.offline_until_us = now + chance_.Below32(4) * duration / 12;
  } else if (what < 80) {
    ChangeSubscription(seat);
  } else if (what < 92) {
    Restart(seat);
  } else if (what < 96) {
    seat.device.downloader->TryAll();
  } else if (what < 98) {
    constexpr int64_t kTenYearsMs = int64_t{3650} * 86'400'000;
    seat.device.clock_offset_ms = chance_.Between(-1, 1) * kTenYearsMs;
  } else if (plan_.options.edges_fill_disks != 0) {
    seat.memory.was_full = true;
    static_cast<MemoryDisk&>(*seat.device.disk)
        .disk()
        .FailCommit(1 + chance_.Below(3),
                    absl::ResourceExhaustedError("the disk is full"));
  }
  Wake(seat, now);
}

bool SimEdges::Strikes(int64_t habit, uint64_t times) {
  return habit != 0 && scheduler_.now_us() < plan_.options.duration_us &&
         chance_.OneIn(times);
}

void SimEdges::Write(Seat& seat, const std::optional<crdt::Operation>& edit) {
  if (!edit) return;
  const bool fsync = chance_.OneIn(4);
  const absl::Status written = seat.device
                                   .Write({*edit}, NowAt(seat).wall_ms,
                                          fsync ? replica::Durability::kFsync
                                                : replica::Durability::kWal)
                                   .status();
  Expect(written);
  if (written.ok()) watch_.OnEdited(*edit, fsync, seat.memory);
}

void SimEdges::ChangeSubscription(Seat& seat) {
  if (Strikes(plan_.options.edges_roam, 3))
    return Toggle(seat, {EdgeWatch::kBucket, ""});
  Toggle(seat, {"b", chance_.Pick<std::string>({"", "k", "k1", "u", "exact"})});
}

void SimEdges::Toggle(Seat& seat, const replica::Subscription& subscription) {
  replica::Mirror& mirror = *seat.device.mirror;
  Expect(mirror.subscriptions().all().contains(subscription)
             ? mirror.Unsubscribe(subscription)
             : mirror.Subscribe(subscription));
}

void SimEdges::Restart(Seat& seat) {
  HangUp(seat);
  if (chance_.Half()) Expect(seat.device.mirror->EndWriter());
  seat.device.Stop();
  const uint64_t how = chance_.Below(5);
  if (how == 0) {
    seat.device.disk->CrashLosingDeltas(kAllBatches);
    seat.memory.LosePower();
  } else if (how == 1 && seat.image != nullptr) {
    seat.device.disk = seat.image->Copy();
    seat.memory = seat.in_image;
  } else if (how == 2) {
    const Seat& other = seats_[chance_.Below(seats_.size())];
    seat.device.disk = other.device.disk->Copy();
    seat.memory = other.memory;
  } else {
    seat.image = seat.device.disk->Copy();
    seat.in_image = seat.memory;
  }
  seat.memory.may_go_back = seat.memory.was_full;
  if (Strikes(plan_.options.edges_are_old, 4))
    seat.device.download.version_max = replica::FollowVersion::k2;
  Expect(seat.device.Start());
  for (int64_t i = 0; i < plan_.options.edges_count; ++i)
    Write(seat, watch_.DrawAddition());
}

// --- Their links ---

void SimEdges::HangUp(Seat& seat) {
  seat.gateway.reset();
  seat.link = 0;
  seat.uploads.clear();
  seat.device.downloader->OnLinkChanged();
}

void SimEdges::Wake(Seat& seat, int64_t at_us) {
  at_us = std::max(at_us, scheduler_.now_us() + 200);
  if (at_us >= seat.wake_at_us) return;
  seat.wake_at_us = at_us;
  scheduler_.At(at_us, [this, &seat, at_us] {
    if (seat.wake_at_us != at_us) return;
    seat.wake_at_us = kNever;
    Turn(seat);
  });
}

void SimEdges::Turn(Seat& seat) {
  hooks_.SetNode(cluster_.size() + seat.number, 1);
  Device& device = seat.device;
  const replica::Now now = NowAt(seat);
  const bool works = device.downloader->NextWork() <= now.steady;
  watch_.OnSweeping(device, seat.memory);
  const std::set<crdt::ObjectId> changed = device.downloader->Work(now);
  if (works) watch_.Judge(device, changed, seat.memory, chance_);
  const bool away =
      !device.mirror->subscriptions().keys().Has(EdgeWatch::kBucket, "");
  if (!changed.empty() && Strikes(plan_.options.edges_hurry, away ? 1 : 12)) {
    Write(seat, watch_.DrawReaction(changed));
  }
  if (seat.gateway) {
    const Node& node = cluster_.node(*seat.gateway);
    if (!node.running() || node.starts != seat.gateway_starts ||
        device.uploader->WantsOtherGateway(now.steady) ||
        (device.downloader->WantsOtherGateway() && seat.uploads.empty())) {
      HangUp(seat);
    }
  }
  if (!seat.gateway && scheduler_.now_us() >= seat.offline_until_us) {
    const uint32_t node = chance_.Below32(cluster_.size());
    if (cluster_.node(node).running()) {
      seat.gateway = node;
      seat.gateway_starts = cluster_.node(node).starts;
      seat.link = ++links_;
      Expect(device.Connect(cluster_.partitions(), now.steady));
      // It could not note the number of partitions.
      if (device.mirror->partitions() == 0) HangUp(seat);
    }
  }
  absl::Duration next =
      std::min(now.steady + absl::Seconds(1), device.downloader->NextWork());
  if (seat.gateway) {
    Send(seat);
    next = std::min({next, device.uploader->NextTurn(now.steady),
                     device.downloader->NextTurn()});
  }
  Wake(seat, absl::ToInt64Microseconds(std::max(next, now.steady)) + 1);
}

replica::RequestId SimEdges::NewRequest(const Seat& seat, uint64_t call,
                                        size_t index) {
  const replica::RequestId id{next_request_++};
  sent_[id] = {seat.number, seat.link, call, index};
  return id;
}

void SimEdges::Send(Seat& seat) {
  const replica::Now now = NowAt(seat);
  auto uploads = seat.device.uploader->Next(now.steady);
  Expect(uploads.status());
  for (replica::UploadCall& call :
       std::move(uploads).value_or(std::vector<replica::UploadCall>())) {
    const size_t count = call.writes.size();
    seat.uploads[call.id] = {std::vector<absl::Status>(count), count};
    call.options.here = true;  // the judge follows forwards of the plan alone
    for (size_t i = 0; i < count; ++i) {
      // The oracle does not model a coordinator's corrections, which
      // tests/edge/offline_test.cc compares with a client's results instead.
      call.writes[i].offline.reset();
      cluster_.Submit(*seat.gateway, {NewRequest(seat, call.id, i),
                                      call.options, std::move(call.writes[i])});
    }
  }
  const auto follows = seat.device.downloader->Next(now);
  Expect(follows.status());
  if (!follows.ok()) return;
  for (const replica::NumberedAsk& call : *follows) {
    auto ask = replica::FollowAsk::Decode(call.ask.Encode());
    Expect(ask.status());
    if (!ask.ok()) continue;
    cluster_.Follow(*seat.gateway,
                    {NewRequest(seat, call.id, 0), seat.link, *std::move(ask)});
  }
}

SimEdges::Seat* SimEdges::Arrive(replica::RequestId id, Sent& sent) {
  const auto found = sent_.extract(id);
  if (found.empty()) return nullptr;
  sent = found.mapped();
  Seat& seat = seats_[sent.seat];
  if (seat.link != sent.link) return nullptr;
  hooks_.SetNode(cluster_.size() + seat.number, 1);
  Wake(seat, scheduler_.now_us() + chance_.Exponential(3'000));
  return &seat;
}

void SimEdges::OnReply(const replica::ClientReply& reply) {
  Sent sent;
  Seat* const seat = Arrive(reply.id, sent);
  if (seat == nullptr) return;
  Upload& upload = seat->uploads.at(sent.call);
  upload.results[sent.index] =
      Strikes(plan_.options.edges_hurry, 5)
          ? absl::DeadlineExceededError("the owners have not answered in time")
          : reply.body.status();
  if (--upload.missing > 0) return;
  seat->device.uploader->OnAnswer(sent.call, upload.results,
                                  NowAt(*seat).steady);
  if (Strikes(plan_.options.edges_roam, upload.results.size() > 4 ? 1 : 4)) {
    Toggle(*seat, {EdgeWatch::kBucket, ""});
  }
  seat->uploads.erase(sent.call);
  // The next node may lack what has just become safe.
  if (Strikes(plan_.options.edges_roam, 2)) HangUp(*seat);
}

void SimEdges::OnFollowed(const replica::FollowReply& reply) {
  Sent sent;
  Seat* const seat = Arrive(reply.id, sent);
  if (seat == nullptr) return;
  trace_.Add(scheduler_.now_us(), "followed", sent.seat, sent.call,
             HashOf(reply.answer.value_or("")), [&] {
               return absl::StrCat("device ", sent.seat, ": ",
                                   reply.answer.value_or("").size(), " bytes, ",
                                   reply.answer.status().ToString());
             });
  seat->device.downloader->OnAnswer(sent.call, reply.answer,
                                    NowAt(*seat).steady);
}

std::string SimEdges::Unsettled() {
  if (seats_.empty() || !watch_.CanSettle()) return "";
  const bool first = !std::exchange(read_anew_, true);
  std::string lacks;
  for (Seat& seat : seats_) {
    Device& device = seat.device;
    static_cast<MemoryDisk&>(*device.disk).disk().ClearFaults();
    Expect(device.mirror->Subscribe({EdgeWatch::kBucket, ""}));
    if (first) watch_.ReadAnewWhatWasDamaged(device);
    std::string its = watch_.Lacks(device);
    if (its.empty()) continue;
    lacks = absl::StrCat("device ", seat.number, " ", its);
    device.downloader->DoubtSaved();
    device.downloader->TryAll();
    device.uploader->TryAll();
    Wake(seat, scheduler_.now_us());
  }
  if (!lacks.empty()) return lacks;
  for (Seat& seat : seats_) watch_.JudgeAtTheEnd(seat.device, seat.memory);
  return "";
}

}  // namespace dovetail::sim
