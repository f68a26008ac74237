#include "replica/requests/follow_page.h"

#include <algorithm>
#include <string>
#include <utility>

#include "crdt/check.h"
#include "crdt/dot_codec.h"
#include "crdt/hooks.h"
#include "crdt/json/collect.h"
#include "crdt/limits.h"
#include "crdt/siblings.h"
#include "replica/hash.h"
#include "replica/partition/documents.h"
#include "replica/partition/leaf_parts.h"
#include "replica/store/keys.h"
#include "replica/store/subscribed_index.h"

namespace dovetail::replica {
namespace {

// So many names or entries of an index cost what a row does.
constexpr size_t kNamesPerRow = 16;
// Likewise entries of a wide leaf, when they are looked up and when scanned.
constexpr size_t kLookedUpEntriesPerRow = 2;
constexpr size_t kScannedEntriesPerRow = 4;
constexpr size_t kUsualTallyEntryBytes = 13;
// Intervals of events that a guess goes by: a week of 1,000 starts a day.
constexpr size_t kGuessedRunsMax = 16'384;
// Of objects that are sent whole for the sake of leaves that show nothing.
constexpr size_t kSmallLeavesMax = 32;
constexpr size_t kWholeBytesMax = 32 << 10;
// What a delta has changed arrives in one page, up to this size.
constexpr size_t kPageBytesHardMax = kFollowBytesMax - 3 * kFollowEventBytesMax;

// Of concurrent values that no answer could hold, those that fit: a write of
// the follower then replaces just these.
crdt::Leaf FitForAnswer(const crdt::Leaf& leaf) {
  if (leaf.size() < 2) return leaf;
  if (std::holds_alternative<crdt::JsonEntry>(leaf.entries().front().second))
    return crdt::FitDocument(leaf, crdt::kFollowedLeafBytesMax);
  return crdt::FitSiblings(leaf);
}

size_t BytesOfName(const crdt::ObjectId& object) {
  return object.bucket.size() + object.key.size() + 8;
}

bool IsByPath(const FollowedLeaf& a, const FollowedLeaf& b) {
  return a.path < b.path;
}

}  // namespace

FollowPage::FollowPage(ShardCore& core, const FollowAsk& ask,
                       FollowAnswer& answer)
    : core_(core), ask_(ask), answer_(answer), keys_(ask.subscriptions) {}

bool FollowPage::IsFull() const {
  return bytes_ >= ask_.page_bytes || work_ >= kPageWorkMax;
}

// --- By the journal ---

absl::Status FollowPage::AddChanges(FollowAnswer::Part& part) {
  if (part.unseen.empty() || IsFull()) return absl::OkStatus();
  Partition& partition = core_.Get(part.partition);
  const size_t bytes_before = bytes_;
  const crdt::EventSet sought = part.unseen;
  Changed changed;
  named_.clear();
  absl::Status status;
  size_t names = 0;
  // A fold that was too much to open stands for events that are long past.
  const bool reaches =
      !HasFolds(sought) &&
      core_.journal.ForEachOf(
          part.partition, sought, [&](const Journal::Entry& entry) {
            entry.ForEachName([&](const Journal::Name& name) {
              if (++names % kNamesPerRow == 0) ++work_;
              if (!status.ok() || bytes_ > kPageBytesHardMax) return;
              if (!keys_.Has(name.bucket, name.key)) return;
              status = AddName(partition, name, changed);
            });
            part.unseen.EraseRun(entry.events);
            return status.ok() && !IsFull();
          });
  for (auto& [object, followed] : changed) {
    if (ask_.names_only) break;
    if (status.ok()) status = AddEntries(partition, followed);
    if (status.ok()) status = AddHidden(partition, followed);
  }
  partition.Note(status);
  DOVETAIL_RETURN_IF_ERROR(status);
  if (!reaches || bytes_ > kPageBytesHardMax) {
    DOVETAIL_MARK("follow: the journal does not reach");
    ++core_.stats.journal_misses;
    bytes_ = bytes_before;
    work_ += kPageWorkMax / 64;
    part.verdict = FollowAnswer::Verdict::kCompare;
    part.unseen = {};
    return absl::OkStatus();
  }
  for (auto& [object, followed] : changed) {
    Finish(partition, std::move(followed));
  }
  if (DOVETAIL_MUTANT("follow: a full page is all there is")) part.unseen = {};
  return absl::OkStatus();
}

absl::Status FollowPage::AddName(Partition& partition,
                                 const Journal::Name& name, Changed& changed) {
  const crdt::ObjectId object{std::string(name.bucket), std::string(name.key),
                              name.type};
  const auto [it, fresh] = changed.try_emplace(object, FollowedObject{object});
  if (fresh) bytes_ += BytesOfName(object);
  if (ask_.names_only) return absl::OkStatus();
  FollowedObject& followed = it->second;
  const auto [found, first] = named_.try_emplace({&followed, name.path});
  Named& named = found->second;
  if (first) {
    named.index = followed.leaves.size();
    DOVETAIL_ASSIGN_OR_RETURN(
        named.entry_rows,
        AddLeaf(partition, crdt::Path::FromTrustedBytes(std::string(name.path)),
                followed));
  }
  if (!followed.leaves[named.index].scope) return absl::OkStatus();
  for (const crdt::Dot dot : name.Dots()) {
    if (!crdt::IsClient(dot.actor) || !named.dots.insert(dot).second) continue;
    bytes_ += kUsualTallyEntryBytes;
    if (named.dots.size() % kLookedUpEntriesPerRow == 0) ++work_;
  }
  return absl::OkStatus();
}

absl::StatusOr<uint64_t> FollowPage::AddLeaf(Partition& partition,
                                             crdt::Path path,
                                             FollowedObject& followed) {
  ObjectRows& rows = partition.rows().objects();
  DOVETAIL_ASSIGN_OR_RETURN(crdt::Leaf leaf, rows.Get(followed.object, path));
  const uint64_t entry_rows =
      crdt::TotalOf(leaf) == nullptr ? 0 : crdt::TotalOf(leaf)->count;
  FollowedLeaf one{std::move(path)};
  if (entry_rows > 0) {
    DOVETAIL_MARK("follow: an excerpt of a wide leaf");
    leaf.Erase(crdt::kTotalDot);
    one.scope = {true, {}};
  }
  one.leaf = FitForAnswer(leaf);
  const size_t bytes = Weigh(followed.object.type, one.path, one.leaf).bytes;
  bytes_ += bytes;
  work_ += 1 + (bytes >> 10);
  followed.leaves.push_back(std::move(one));
  return entry_rows;
}

absl::Status FollowPage::AddEntries(Partition& partition,
                                    FollowedObject& followed) {
  for (FollowedLeaf& one : followed.leaves) {
    if (!one.scope) continue;
    crdt::Scope named;
    for (const crdt::Dot dot : named_.at({&followed, one.path.bytes()}).dots)
      named.spans.push_back({dot, dot});
    DOVETAIL_ASSIGN_OR_RETURN(const crdt::Leaf entries,
                              partition.rows().objects().GetExcerpt(
                                  followed.object, one.path, named));
    bytes_ += Weigh(followed.object.type, one.path, entries).bytes -
              kUsualTallyEntryBytes * entries.size();
    one.leaf = crdt::Merged(one.leaf, entries);
    std::erase_if(named.spans, [&](const crdt::DotSpan& span) {
      return entries.Contains(span.first);
    });
    one.scope->spans = std::move(named.spans);
  }
  return absl::OkStatus();
}

// A comparison passes by an object of which nothing is visible. If it has
// become visible since, the follower needs the rest of it too: when it expires,
// and removals that win over later additions.
absl::Status FollowPage::AddHidden(Partition& partition,
                                   FollowedObject& followed) {
  DOVETAIL_ASSIGN_OR_RETURN(
      ObjectRows::Expiring its,
      partition.rows().objects().ExpiryOf(followed.object));
  const uint64_t rows = its.leaves;
  // Entries that were reset win over nothing.
  for (const FollowedLeaf& one : followed.leaves)
    its.leaves -= named_.at({&followed, one.path.bytes()}).entry_rows;
  const bool expires = its.times.latest_ms != 0;
  const bool hides = its.leaves > its.visible + (expires ? 1 : 0);
  // Of a larger object that is known only if all that it shows has changed.
  const bool may_be_new =
      its.leaves <= kSmallLeavesMax ||
      (its.visible <= followed.leaves.size() && its.leaves <= kPageWorkMax);
  if (hides && may_be_new && work_ < 16 * kPageWorkMax &&
      bytes_ < 4 * kFollowPageBytesMax &&
      !DOVETAIL_MUTANT("follow: hidden leaves are never sent")) {
    if (rows > its.leaves) return AddInvisible(partition, followed);
    DOVETAIL_ASSIGN_OR_RETURN(
        Run run, ReadRun(partition, {followed.object, {}}, {}, kWholeBytesMax));
    if (!run.cut_short) {
      bytes_ += run.bytes;
      followed = std::move(run.followed);
      return absl::OkStatus();
    }
  }
  const crdt::Path time = crdt::Path::OfExpiry();
  if (!expires || named_.contains({&followed, time.bytes()})) {
    return absl::OkStatus();
  }
  return AddLeaf(partition, time, followed).status();
}

absl::Status FollowPage::AddInvisible(Partition& partition,
                                      FollowedObject& followed) {
  const size_t end = bytes_ + kWholeBytesMax;
  const crdt::Type root = followed.object.type;
  return partition.rows().objects().Scan(
      followed.object, {}, {},
      [&](const crdt::Path& path, const crdt::Leaf& leaf) {
        ++work_;
        if (crdt::IsVisible(crdt::LeafTypeOf(root, path.bytes()), leaf) ||
            crdt::TotalOf(leaf) != nullptr ||
            named_.contains({&followed, path.bytes()}))
          return true;
        bytes_ += Weigh(root, path, leaf).bytes;
        followed.leaves.push_back({path, leaf});
        return bytes_ < end;
      });
}

// --- By comparing ---

absl::Status FollowPage::AddDifferences(
    const std::set<PartitionId>& partitions) {
  const HeldPage& held = *ask_.compare;
  const LeafPlace from = held.from.value_or(LeafPlace());
  const auto wanted = [&](const crdt::ObjectId& object) {
    return partitions.contains(
        PartitionOf(object.bucket, object.key, core_.placement.partitions()));
  };
  DOVETAIL_ASSIGN_OR_RETURN(const IndexedObjects here,
                            ScanSubscribed(core_.storage, {}, keys_,
                                           from.object, kPageWorkMax, wanted));
  std::optional<LeafPlace> until = held.until;
  if (here.next && (!until || *here.next <= until->object)) {
    until = {*here.next, {}};
  }
  // An object that the follower does not name is one cut without leaves.
  std::map<crdt::ObjectId, std::vector<HeldCut>> objects;
  for (const HeldCut& cut : held.cuts) {
    if (wanted(cut.object)) objects[cut.object].push_back(cut);
  }
  for (const crdt::ObjectId& object : here.objects) {
    const bool ends = until && until->object == object;
    objects.try_emplace(object, 1,
                        HeldCut{object, ends ? until->after : crdt::Path(), 0});
  }
  answer_.next = until;
  for (const auto& [object, cuts] : objects) {
    LeafPlace place = object == from.object ? from : LeafPlace{object, {}};
    if (until && place >= *until) break;
    for (const HeldCut& cut : cuts) {
      DOVETAIL_ASSIGN_OR_RETURN(const bool goes_on, CompareCut(place, cut));
      if (!goes_on) return absl::OkStatus();
      place.after = cut.last;
    }
  }
  work_ += kPageWorkMax / 4;  // for the index
  return absl::OkStatus();
}

absl::StatusOr<bool> FollowPage::CompareCut(const LeafPlace& from,
                                            const HeldCut& cut) {
  if (IsFull()) {
    answer_.next = from;
    return false;
  }
  if (ask_.names_only) {
    bytes_ += BytesOfName(cut.object);
    answer_.objects.push_back({cut.object});
    return true;
  }
  Partition& partition = core_.Get(PartitionOf(
      cut.object.bucket, cut.object.key, core_.placement.partitions()));
  if (cut.total) {
    absl::StatusOr<bool> goes_on = CompareTotal(partition, cut);
    partition.Note(goes_on.status());
    return goes_on;
  }
  absl::StatusOr<Run> run = ReadRun(partition, from, cut.last, ask_.page_bytes);
  partition.Note(run.status());
  DOVETAIL_RETURN_IF_ERROR(run.status());
  if (run->cut_short) {
    DOVETAIL_MARK("follow: a page ends inside an object");
    answer_.next = {cut.object, run->followed.last};
  } else if (run->sum == cut.sum) {
    return true;
  }
  bytes_ += BytesOfName(cut.object) + run->bytes + from.after.bytes().size() +
            run->followed.last.bytes().size();
  Finish(partition, std::move(run->followed));
  return !run->cut_short;
}

absl::StatusOr<std::optional<crdt::Scope>> FollowPage::RecentWriters(
    const Partition& partition) {
  const crdt::EventSet& fetched = ask_.Find(partition.id())->fetched;
  const uint64_t reads = partition.folds().reads();
  DOVETAIL_ASSIGN_OR_RETURN(
      const crdt::EventSet recent,
      Coverage(fetched, partition.folds())
          .MissingEvents(partition.applied().compact(), kGuessedRunsMax));
  work_ += (recent.interval_count() + partition.folds().reads() - reads) /
           kNamesPerRow;
  if (HasFolds(recent) ||
      recent.interval_count() + ask_.writers.size() > 2 * kGuessedRunsMax)
    return std::nullopt;
  std::vector<crdt::DotSpan> spans;
  recent.OfClients().ForEachRun([&spans](const crdt::DotRun& run) {
    spans.push_back(crdt::DotsOf(run.actor));
    return true;
  });
  for (const crdt::ActorId writer : ask_.writers)
    spans.push_back(crdt::DotsOf(writer));
  return crdt::Scope::Of(/*base=*/false, std::move(spans));
}

// Mostly the totals differ by what has been added since the follower had
// everything. So those entries are sent, with the hash of the others.
absl::StatusOr<bool> FollowPage::CompareTotal(Partition& partition,
                                              const HeldCut& cut) {
  ObjectRows& rows = partition.rows().objects();
  const crdt::Path path = crdt::ParseEntryPath(cut.last)->leaf;
  const auto hash_of = [&](const crdt::Leaf& entries) {
    return ChangeOfLeaf(rows.KeyOf(cut.object).prefix, path, {}, entries)
        .sum.low;
  };
  DOVETAIL_ASSIGN_OR_RETURN(const crdt::Leaf held, rows.Get(cut.object, path));
  work_ += 1 + held.size() / kNamesPerRow;
  const crdt::Total* const total = crdt::TotalOf(held);
  const uint64_t hash = total != nullptr
                            ? total->hash_low
                            : hash_of(crdt::Outside({true, {}}, held));
  if (hash == cut.sum) return true;

  const auto [known, first] = recent_writers_.try_emplace(partition.id());
  std::optional<crdt::Scope>& recent = known->second;
  if (first) {
    DOVETAIL_ASSIGN_OR_RETURN(recent, RecentWriters(partition));
  }
  FollowedLeaf guess{path};
  size_t bytes = 0;
  if (recent) {
    // A scan is cheaper than more seeks than there are entries.
    const bool scans = total != nullptr && total->count < recent->spans.size();
    DOVETAIL_ASSIGN_OR_RETURN(
        guess.leaf, crdt::ExcerptOf(rows, cut.object, path, held,
                                    scans ? crdt::Scope::All() : *recent));
    guess.leaf = crdt::Inside(*recent, guess.leaf);
    work_ +=
        (scans ? total->count : recent->spans.size()) / kLookedUpEntriesPerRow;
    bytes = Weigh(cut.object.type, path, guess.leaf).bytes +
            2 * crdt::kDotBytesMax * ask_.writers.size();
  }
  if (!recent || bytes > 2 * kFollowPageBytesMax) {
    answer_.next = {cut.object, crdt::EntryPath(path, kBeforeEntries)};
    return false;
  }
  DOVETAIL_MARK("follow: a guess at a wide leaf");
  guess.rest = hash - hash_of(guess.leaf);
  guess.scope.emplace();
  for (const crdt::ActorId writer : ask_.writers)
    guess.scope->spans.push_back(crdt::DotsOf(writer));
  bytes_ += BytesOfName(cut.object) + bytes;
  Finish(partition, {.object = cut.object, .leaves = {std::move(guess)}});
  return true;
}

absl::StatusOr<FollowPage::Run> FollowPage::ReadRun(Partition& partition,
                                                    const LeafPlace& from,
                                                    const crdt::Path& last,
                                                    size_t bytes_max) {
  Run run{{from.object, true, from.after, last}};
  std::vector<FollowedLeaf>& leaves = run.followed.leaves;
  ++work_;
  crdt::Path end;
  size_t entries = 0;  // of wide leaves
  const auto add = [&](const LeafPart& part) {
    run.cut_short =
        end != crdt::Path() &&
        (leaves.size() + entries / kScannedEntriesPerRow >= kPageWorkMax ||
         run.bytes >= bytes_max);
    if (run.cut_short) return false;
    crdt::Leaf fit = FitForAnswer(part.leaf);
    const LeafWeight weight = Weigh(from.object.type, part.path, fit);
    run.sum += weight.sum;
    run.bytes += weight.bytes;
    end = part.end;
    if (leaves.empty() || leaves.back().path != part.path) {
      leaves.push_back({part.path, std::move(fit)});
      return true;
    }
    entries += fit.size();
    for (const auto& [dot, tally] : fit.entries())
      leaves.back().leaf.Set(dot, tally);
    return true;
  };
  DOVETAIL_RETURN_IF_ERROR(ForEachLeafPart(partition.rows().objects(),
                                           from.object, from.after, last,
                                           WideLeaves::kEntries, add));
  work_ +=
      leaves.size() / 2 + entries / kScannedEntriesPerRow + (run.bytes >> 10);
  if (run.cut_short) run.followed.last = std::move(end);
  return run;
}

void FollowPage::Finish(const Partition& partition, FollowedObject followed) {
  std::vector<FollowedLeaf>& leaves = followed.leaves;
  std::sort(leaves.begin(), leaves.end(), IsByPath);
  const crdt::Superseded& superseded = partition.context().superseded();
  if (!superseded.empty() &&
      !DOVETAIL_MUTANT("follow: what is superseded early is not told")) {
    const std::string rows =
        partition.rows().KeyOf(followed.object).LeafKey({});
    const auto add = [&](absl::string_view row_key, crdt::Dot dot) {
      const FollowedLeaf gone{crdt::Path::FromTrustedBytes(
          std::string(row_key.substr(rows.size())))};
      auto it = std::lower_bound(leaves.begin(), leaves.end(), gone, IsByPath);
      if (bytes_ > kPageBytesHardMax) return;  // forged tokens made so many
      if (gone.path == AwaitedParentsPath()) return;
      if (it == leaves.end() || it->path != gone.path) {
        const bool inside =
            followed.complete &&
            (gone.path > followed.after ||
             !ScopeBetween(gone.path, followed.after, {}).base) &&
            (followed.last == crdt::Path() || gone.path <= followed.last);
        if (!inside) return;
        it = leaves.insert(it, gone);
      }
      it->superseded.push_back(dot);
      bytes_ += crdt::kDotBytesMax + gone.path.bytes().size();
    };
    superseded.Between(rows, RangeEnd(rows)).ForEach(add);
  }
  answer_.objects.push_back(std::move(followed));
}

}  // namespace dovetail::replica
