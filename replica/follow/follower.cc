#include "replica/follow/follower.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/hooks.h"
#include "replica/causality/fold.h"
#include "replica/causality/seal.h"
#include "replica/retry_after.h"

namespace dovetail::replica {

void FollowCursor::AppendTo(crdt::Writer& out) const {
  shown.AppendTo(out);
  unseen.AppendTo(out);
  out.Byte(compares ? 1 : 0);
  AppendPlace(out, from);
  out.Varint(compared_ms);
}

FollowCursor FollowCursor::ReadFrom(crdt::Reader& in) {
  return {ReadEventSet(in), ReadEventSet(in), in.Byte() != 0, ReadPlace(in),
          in.Varint()};
}

Follower::Follower(const FollowCursors& cursors, const FollowerOptions& options)
    : cursors_(cursors),
      new_cursor_(),
      options_(options),
      page_bytes_(options.page_bytes_min) {}

const FollowCursor& Follower::CursorOf(PartitionId partition) const {
  const auto it = cursors_.find(partition);
  return it == cursors_.end() ? new_cursor_ : it->second;
}

void Follower::Follow(std::vector<Subscription> subscriptions,
                      uint32_t partitions) {
  AbandonIf([](const Flight&) { return true; });
  subscriptions_ = std::move(subscriptions);
  partitions_ = partitions;
  std::map<PartitionId, Track> before = std::exchange(tracks_, {});
  const auto follow = [&](PartitionId partition) {
    Track& track = tracks_.emplace(partition, before[partition]).first->second;
    track.level_at = track.compare_at = 0;
  };
  for (const Subscription& one : subscriptions_) {
    if (const auto only = one.OnlyPartition(partitions)) {
      follow(*only);
      continue;
    }
    for (uint32_t p = 0; p < partitions; ++p) {
      follow(PartitionId{static_cast<uint16_t>(p)});
    }
    break;
  }
}

void Follower::Void(PartitionId partition) {
  const auto it = tracks_.find(partition);
  if (it == tracks_.end() || it->second.call == 0) return;
  it->second.voided = true;
  if (flights_.at(it->second.call).IsHeld()) Abandon(it->second.call);
}

void Follower::OnMoreShown(PartitionId partition) {
  Void(partition);
  if (Follows(partition)) tracks_.at(partition).position = 0;
}

void Follower::Abandon(uint64_t call) {
  const auto flight = flights_.extract(call);
  std::erase(answered_, call);
  for (const FollowAsk::Part& part : flight.mapped().ask.parts) {
    tracks_.at(part.partition).call = 0;
  }
}

void Follower::AbandonIf(absl::FunctionRef<bool(const Flight&)> is_over) {
  for (auto it = flights_.begin(); it != flights_.end();) {
    const auto& [call, flight] = *it++;
    if (is_over(flight)) Abandon(call);
  }
}

void Follower::OnLinkChanged() {
  AbandonIf([](const Flight& flight) { return !flight.answer; });
  page_bytes_ = options_.page_bytes_min;
  failures_ = 0;
}

uint64_t Follower::TryAll() {
  AbandonIf([](const Flight& flight) { return flight.IsHeld(); });
  for (auto& [partition, track] : tracks_) {
    track.due = -absl::InfiniteDuration();
  }
  return wanted_ = next_call_;
}

size_t Follower::CountBehind(uint64_t call) const {
  return static_cast<size_t>(std::count_if(
      tracks_.begin(), tracks_.end(),
      [call](const auto& it) { return it.second.level_at < call; }));
}

absl::Status Follower::trouble() const {
  absl::Status first;
  for (const auto& [partition, track] : tracks_) first.Update(track.trouble);
  return first;
}

bool Follower::HasFetched(PartitionId partition, const crdt::EventSet& seen) {
  Track::Seals& known = tracks_.at(partition).seals;
  const FollowCursor& cursor = CursorOf(partition);
  crdt::EventSet opaque = SealsIn(seen);
  opaque.UnionWith(FoldsIn(seen));
  if (HasFolds(cursor.shown))
    opaque.UnionWith(seen.OfClients().Minus(cursor.shown));
  if (!opaque.IsSubsetOf(known.opened)) {
    known.wanted.UnionWith(opaque);
    return false;
  }
  return !cursor.compares && !HasFolds(cursor.unseen) &&
         seen.Minus(opaque).IsSubsetOf(cursor.shown.Minus(cursor.unseen)) &&
         (opaque.empty() || known.unseen.Intersect(cursor.unseen).empty());
}

void Follower::ForgetSeals() {
  for (auto& [partition, track] : tracks_) track.seals = {};
}

// --- Questions ---

bool Follower::HasRoomForCall() const {
  const auto busy =
      std::count_if(flights_.begin(), flights_.end(),
                    [](const auto& it) { return !it.second.IsHeld(); });
  return static_cast<size_t>(busy) < options_.calls_max;
}

absl::Duration Follower::NextTurn() const {
  absl::Duration next = absl::InfiniteDuration();
  if (!HasRoomForCall()) return next;
  for (const auto& [partition, track] : tracks_) {
    if (track.call == 0) next = std::min(next, track.due);
  }
  return next;
}

std::vector<NumberedAsk> Follower::Next(
    absl::Duration now, absl::FunctionRef<absl::Status(FollowAsk&)> complete) {
  std::vector<NumberedAsk> calls;
  // Each leads in its turn: one without an owner in reach holds up no other.
  auto it = tracks_.upper_bound(last_lead_);
  for (size_t left = tracks_.size(); left > 0; --left, ++it) {
    if (it == tracks_.end()) it = tracks_.begin();
    if (it->second.call != 0 || it->second.due > now) continue;
    if (!HasRoomForCall()) break;
    last_lead_ = it->first;
    FollowAsk ask = AskAbout(last_lead_, now);
    const absl::Status completed = complete(ask);
    if (ask.compare &&
        std::ranges::none_of(ask.compare->cuts, &HeldCut::total)) {
      for (FollowAsk::Part& part : ask.parts) part.fetched = {};
    }
    const uint64_t id = next_call_;
    Launch(ask, now);
    if (completed.ok()) {
      calls.push_back({id, std::move(ask)});
    } else {
      OnFailed(id, completed, now);
    }
  }
  return calls;
}

void Follower::Launch(FollowAsk ask, absl::Duration now) {
  for (FollowAsk::Part& part : ask.parts) {
    Track& track = tracks_.at(part.partition);
    track.call = next_call_;
    track.voided = false;

    part = {part.partition, part.position};
  }
  if (ask.compare) ask.compare->cuts = std::vector<HeldCut>();
  flights_[next_call_++] = {std::move(ask), now, std::nullopt};
}

bool Follower::IsOversized(PartitionId partition) const {
  return CursorOf(partition).shown.client_interval_count() >
         options_.cursor_intervals_max;
}

FollowAsk::Part Follower::PartOf(PartitionId partition) {
  Track& track = tracks_.at(partition);
  const FollowCursor& cursor = CursorOf(partition);
  FollowAsk::Part part{partition};
  track.piece = track.seals.asked = {};
  if (track.seals.wanted.empty()) part.position = track.position;
  if (part.position == 0 && IsOversized(partition) &&
      !std::exchange(track.sends_whole, false)) {
    cursor.shown.OfClients().ForEachRun([&](const crdt::DotRun& run) {
      track.piece.InsertRun(run);
      return track.piece.interval_count() <= options_.cursor_intervals_max / 4;
    });
    part.shown = track.piece;
    return part;
  }
  if (part.position == 0) part.shown = cursor.shown;
  if (!cursor.compares) part.unseen = cursor.unseen;
  track.seals.asked = track.seals.wanted;
  part.required = track.seals.asked;
  if (track.fetched.empty() || (!cursor.compares && cursor.unseen.empty()))
    track.fetched = cursor.shown.Minus(cursor.unseen);
  if (cursor.compares && WireBytesOf(track.fetched) < kFollowEventBytesMax)
    part.fetched = track.fetched;
  return part;
}

FollowAsk Follower::AskAbout(PartitionId lead, absl::Duration now) {
  const Track& leader = tracks_.at(lead);
  const FollowCursor& leads = CursorOf(lead);
  FollowAsk ask;
  ask.lead = lead;
  ask.node = leader.node;
  ask.attempt = leader.attempt;
  ask.journal = leader.journal;
  ask.page_bytes = page_bytes_;
  if (leads.compares) ask.compare = {leads.from, std::nullopt, {}};
  bool holds = !leads.compares && leader.journal != 0;
  // A shard holds one call of a follower, so this one takes over what is there.
  AbandonIf([&](const Flight& flight) {
    return holds && flight.IsHeld() && flight.ask.journal == ask.journal;
  });
  size_t event_bytes = 0;
  for (const auto& [partition, track] : tracks_) {
    if (track.call != 0 || track.due > now) continue;
    const FollowCursor& cursor = CursorOf(partition);
    if (partition != lead &&
        (track.journal != leader.journal || cursor.compares != leads.compares ||
         cursor.from != leads.from || event_bytes > kFollowEventBytesMax)) {
      continue;
    }
    if (partition != lead && (track.asks_alone || leader.asks_alone ||
                              IsOversized(partition) || IsOversized(lead)))
      continue;
    const FollowAsk::Part& part = ask.parts.emplace_back(PartOf(partition));
    event_bytes += WireBytesOf(part.shown) + WireBytesOf(part.unseen) +
                   WireBytesOf(part.fetched);
    holds = holds && track.level_at >= wanted_ && part.position != 0 &&
            cursor.unseen.empty();
  }
  if (holds) ask.wait = options_.wait;
  for (const Subscription& one : subscriptions_) {
    if (ask.Find(one.OnlyPartition(partitions_).value_or(lead)) != nullptr) {
      ask.subscriptions.push_back(one);
    }
  }
  return ask;
}

// --- Answers ---

void Follower::OnAnswer(uint64_t call,
                        const absl::StatusOr<std::string>& answer,
                        absl::Duration now) {
  const auto it = flights_.find(call);
  if (it == flights_.end()) return;  // abandoned
  if (!answer.ok()) return OnFailed(call, answer.status(), now);
  absl::StatusOr<FollowAnswer> decoded =
      DecodeAnswerTo(it->second.ask, *answer);
  if (!decoded.ok()) return OnFailed(call, decoded.status(), now);
  // That owner may lack the rest of the cursor.
  if (!tracks_.at(it->second.ask.lead).piece.empty()) decoded->objects.clear();
  it->second.answer = *std::move(decoded);
  answered_.push_back(call);
}

absl::Duration Follower::PauseAfter(uint64_t failures) const {
  return std::min(options_.pause_min * (1 << std::min<uint64_t>(failures, 16)),
                  options_.pause_max);
}

void Follower::OnFailed(uint64_t call, const absl::Status& why,
                        absl::Duration now) {
  const FollowAsk ask = flights_.at(call).ask;
  Abandon(call);
  const std::optional<absl::Duration> wait = RetryAfterOf(why);
  const bool is_invalid = absl::IsInvalidArgument(why);
  if (!wait) failures_ += is_invalid ? kFailuresPerGateway : 1;
  const absl::Duration pause =
      is_invalid ? options_.pause_max / 2
      : wait     ? std::max(*wait, options_.pause_min)
                 : std::min(PauseAfter(failures_), options_.pause_max / 8);
  for (const FollowAsk::Part& part : ask.parts) {
    Track& track = tracks_.at(part.partition);
    track.due = now + pause;
    if (!wait) track.Displace();
    if (part.partition != ask.lead) continue;
    track.trouble = why;
    if (!wait) track.due = now + std::max(pause, PauseAfter(++track.attempt));
  }
}

Follower::Answered Follower::Oldest() {
  Flight& flight = flights_.at(answered_.front());
  return {flight.ask, *flight.answer};
}

FollowCursors Follower::CursorsAfterOldest(uint64_t wall_ms) {
  using Verdict = FollowAnswer::Verdict;
  const auto [ask, answer] = Oldest();
  FollowCursors cursors;
  for (const FollowAnswer::Part& part : answer.parts) {
    if (tracks_.at(part.partition).voided ||
        (part.verdict != Verdict::kTold && part.verdict != Verdict::kCompare)) {
      continue;
    }
    FollowCursor& cursor = cursors[part.partition] = CursorOf(part.partition);
    if (const crdt::EventSet& piece = tracks_.at(part.partition).piece;
        !piece.empty()) {
      if (!part.applied) continue;
      cursor.shown.Subtract(piece);
      cursor.shown.UnionWith(*part.applied);
      cursor.BeginComparing();
      continue;
    }
    if (part.applied) cursor.shown = *part.applied;
    cursor.shown.UnionWith(part.events);
    if (part.verdict == Verdict::kCompare) {
      cursor.BeginComparing();
    } else if (!ask.compare) {
      cursor.unseen = part.unseen;
    } else {
      // What happens during a comparison may lie in pages that are over.
      if (!ask.compare->from) {
        cursor.unseen = {};
      } else if (!DOVETAIL_MUTANT("edge: a comparison covers what it meets")) {
        cursor.unseen.UnionWith(part.unseen);
      }
      cursor.from = answer.next;
      cursor.compares = answer.next.has_value();
      cursor.compared_ms = wall_ms;
    }
  }
  return cursors;
}

FollowCursors Follower::TookOldest(absl::Duration now) {
  const uint64_t call = answered_.front();
  const Flight& flight = flights_.at(call);
  std::set<PartitionId> here;
  FollowCursors set_back;
  for (const FollowAnswer::Part& part : flight.answer->parts) {
    here.insert(part.partition);
    if (tracks_.at(part.partition).voided) continue;
    if (part.verdict != FollowAnswer::Verdict::kBehind) {
      MoveTrack(call, part, now);
    } else if (auto shown = OnBehind(flight, part, now)) {
      FollowCursor& cursor = set_back[part.partition] =
          CursorOf(part.partition);
      cursor.shown = *std::move(shown);
      cursor.BeginComparing();
    }
  }
  for (const FollowAsk::Part& part : flight.ask.parts) {
    if (!here.contains(part.partition)) tracks_.at(part.partition).Displace();
  }
  page_bytes_ = std::min(2 * page_bytes_, options_.page_bytes_max);
  Abandon(call);
  return set_back;
}

void Follower::MoveTrack(uint64_t call, const FollowAnswer::Part& part,
                         absl::Duration now) {
  const Flight& flight = flights_.at(call);
  const FollowAnswer& answer = *flight.answer;
  Track& track = tracks_.at(part.partition);
  if (!track.piece.empty()) {
    track.sends_whole = !part.applied || track.piece.IsSubsetOf(*part.applied);
    return;
  }
  track.node = answer.node;
  track.journal = answer.journal;
  track.position = answer.position;
  if (part.verdict == FollowAnswer::Verdict::kSendEvents) {
    track.position = 0;
    return;
  }
  failures_ = track.attempt = 0;
  track.asks_alone = false;
  track.lacking.clear();
  track.trouble = absl::OkStatus();
  if (flight.ask.compare && !flight.ask.compare->from) track.compare_at = call;
  const FollowCursor& cursor = CursorOf(part.partition);
  if (!track.seals.asked.empty()) {
    track.seals.wanted.Subtract(track.seals.asked);
    track.seals.opened.UnionWith(track.seals.asked);
    track.seals.unseen.UnionWith(cursor.unseen);
  }
  if (part.verdict == FollowAnswer::Verdict::kCompare) {
    // Where the journal outruns each comparison, these come with pauses.
    if (track.level_at >= wanted_ && track.level_at == track.compare_at &&
        flight.ask.Find(part.partition)->position != 0) {
      track.due = now + options_.pause_max;
    }
  } else if (cursor.compares) {
    return;
  } else if (flight.ask.compare) {
    track.level_at = std::max(track.level_at, track.compare_at);
  } else if (cursor.unseen.empty()) {
    track.level_at = call;
  }
  // A node that does not hold calls is not asked without end.
  if (flight.ask.wait > absl::ZeroDuration() && answer.objects.empty()) {
    track.due = std::max(track.due, flight.sent + 10 * options_.pause_min);
  }
}

std::optional<crdt::EventSet> Follower::OnBehind(const Flight& flight,
                                                 const FollowAnswer::Part& part,
                                                 absl::Duration now) {
  Track& track = tracks_.at(part.partition);
  track.Displace();
  if (part.partition == flight.ask.lead) {
    ++track.attempt;
    ++failures_;
  }
  track.due = now + PauseAfter(track.attempt);
  track.trouble = absl::UnavailableError(absl::StrCat(
      "the reachable replicas of partition ", Index(part.partition),
      " are missing previously seen writes; waiting for a replica that has "
      "them"));
  if (track.lacking.empty()) track.lacking_since = now;
  track.lacking[flight.answer->node] = part;
  track.asks_alone = part.owners.empty();
  crdt::EventSet lost = part.owners.empty() ? crdt::EventSet() : part.events;
  crdt::EventSet shown = CursorOf(part.partition).shown;
  lost = lost.Intersect(shown);  // the rest is a session's
  size_t silent = 0;
  for (const NodeId owner : part.owners) {
    const auto said = track.lacking.find(owner);
    if (said == track.lacking.end()) {
      ++silent;
    } else {
      lost = lost.Intersect(said->second.events);
    }
  }
  const bool majority_suffices =
      2 * silent < part.owners.size() &&
      now - track.lacking_since >= options_.majority_suffices_after;
  if (lost.empty() || (silent > 0 && !majority_suffices &&
                       !DOVETAIL_MUTANT("edge: lost on the word of one owner")))
    return {};
  shown.Subtract(lost);
  for (const NodeId owner : part.owners) {
    const std::optional<crdt::EventSet>& applied = track.lacking[owner].applied;
    if (applied && HasFolds(lost)) shown.UnionWith(*applied);
  }
  track.seals.opened = {};
  track.lacking.clear();
  track.level_at = 0;
  track.due = now;
  return shown;
}

}  // namespace dovetail::replica
