// ReadCoordinator: the pages of leaves that answers are made of. They are taken
// here, checked, joined, and passed over where nothing of them is left.
#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/fixed_array.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/codec.h"
#include "crdt/dot_codec.h"
#include "crdt/expiry.h"
#include "crdt/hooks.h"
#include "replica/hash.h"
#include "replica/requests/read_coordinator.h"
#include "replica/store/keys.h"

namespace dovetail::replica {

using crdt::LeafPage;

namespace {

// Up to so many elements or fields a page grows by itself; as many as fit into
// a reply come to less, if they are not tiny.
constexpr uint64_t kPassOverLimitMax = 1 << 16;

// A read waits for its coordinator to catch up about as long as the entries
// would take to join.
constexpr absl::Duration kJoinTimePerEntry = absl::Microseconds(2);
constexpr absl::Duration kPostponedMin = absl::Microseconds(250);

// `spec` from after the unit that a page of it ended with; nullopt if that is
// no unit of what was read, or none that comes after where it began.
std::optional<crdt::ReadSpec> SpecAfter(crdt::ReadSpec spec,
                                        const crdt::Path& end) {
  const crdt::Path place = crdt::Path::OfFields(spec.fields);
  if (!end.HasPrefix(place)) return std::nullopt;
  absl::string_view rest = end.bytes();
  rest.remove_prefix(place.bytes().size());
  std::optional<std::string> name = crdt::ConsumeEscaped(rest);
  if (!name) return std::nullopt;
  const crdt::Type type =
      spec.fields.empty() ? spec.object.type : spec.fields.back().type;
  if (crdt::HasElements(type)) {
    if (!rest.empty() || (spec.after_element && *name <= *spec.after_element)) {
      return std::nullopt;
    }
    spec.after_element = *std::move(name);
    return spec;
  }
  if (!crdt::HasFields(type) || rest.size() != 1) return std::nullopt;
  const std::optional<crdt::Type> field_type =
      crdt::TypeFromByte(static_cast<uint8_t>(rest.front()));
  if (!field_type) return std::nullopt;
  crdt::Field field{*std::move(name), *field_type};
  if (spec.after_field && end <= place.ChildField(*spec.after_field)) {
    return std::nullopt;
  }
  spec.after_field = std::move(field);
  return spec;
}

bool IsCancelled(crdt::Type type, const LeafPage& page) {
  return crdt::ExpiryTimes::Of(type, page.leaves).IsCancelled(page.written);
}

constexpr size_t kUsualPageBytes = 512;

// DigestOf the page that has all of its leaves: a row encodes them alike.
Hash128 DigestOfRow(const SmallRow& row) {
  const absl::string_view leaves = row.encoded_leaves();
  absl::FixedArray<char, kUsualPageBytes> bytes(2 + leaves.size());
  bytes[0] = bytes[1] = 0;  // not truncated, and so without an end
  leaves.copy(&bytes[2], leaves.size());
  return HashBytes({bytes.data(), bytes.size()});
}

}  // namespace

Hash128 DigestOf(crdt::Type type, const LeafPage& page) {
  std::string bytes;
  bytes.reserve(kUsualPageBytes);
  crdt::Writer out(&bytes);
  out.Byte(page.truncated ? 1 : 0);
  out.Bytes(page.truncated ? page.end.bytes() : std::string());
  for (const auto& [path, leaf] : page.leaves.children()) {
    out.Bytes(path.bytes());
    crdt::AppendLeaf(out, crdt::LeafTypeOf(type, path.bytes()), leaf);
  }
  if (page.entries_end) crdt::AppendDot(out, *page.entries_end);
  // Write times may differ among equal replicas; only their effect counts.
  if (IsCancelled(type, page)) out.Byte(1);
  return HashBytes(bytes);
}

// A page is a peer's word: before anything trusts its paths, each must be that
// of a leaf that was read, with payloads of that leaf's type, and it must end
// where the read can go on.
absl::Status CheckPage(const crdt::ReadSpec& spec, const LeafPage& page,
                       std::optional<crdt::Dot> entries_from) {
  const crdt::Type type = spec.object.type;
  if ((page.truncated && !SpecAfter(spec, page.end)) ||
      (page.entries_end &&
       (!entries_from || page.entries_end <= entries_from))) {
    return absl::InvalidArgumentError(
        "a peer answered with a page that ends outside the range of the read");
  }
  const crdt::Path place = crdt::Path::OfFields(spec.fields);
  for (const auto& [path, leaf] : page.leaves.children()) {
    if (!path.HasPrefix(place) && !path.IsExpiry()) {
      return absl::InvalidArgumentError(
          "a peer returned a leaf that was not requested");
    }
    absl::StatusOr<crdt::ParsedPath> parsed =
        crdt::ParseLeafPath(type, path.bytes());
    if (!parsed.ok()) return parsed.status();
    for (const crdt::Leaf::Entry& entry : leaf.entries()) {
      if (entry.first == crdt::kTotalDot && !entries_from &&
          crdt::HasTallies(parsed->leaf_type))
        continue;
      if (!crdt::PayloadMatches(parsed->leaf_type, entry.second)) {
        return absl::InvalidArgumentError(
            "a peer returned a payload of the wrong type");
      }
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<LeafPage> ReadCoordinator::LocalPage(
    PartitionId partition, const crdt::ReadSpec& spec,
    std::optional<crdt::Dot> entries_from) {
  Partition& mine = core_.Get(partition);
  DOVETAIL_RETURN_IF_ERROR(core_.quorum.MayAnswer(partition));
  absl::StatusOr<LeafPage> page =
      crdt::CollectPage(mine.rows().objects(), spec);
  if (page.ok() && entries_from) {
    absl::Status opened = crdt::OpenWindow(mine.rows().objects(), spec.object,
                                           *entries_from, *page);
    if (!opened.ok()) page = std::move(opened);
  }
  if (!page.ok() && absl::IsDataLoss(page.status())) {
    ++core_.stats.corruptions;
    mine.Note(page.status());
  }
  return page;
}

std::optional<SmallRow> ReadCoordinator::RowOfWholePage(
    PartitionId partition, const crdt::ReadSpec& spec) {
  const crdt::Type type = spec.object.type;
  if (crdt::HasElements(type) || crdt::HasFields(type) ||
      !core_.quorum.MayAnswer(partition).ok() ||
      DOVETAIL_BUGGIFY("read: a small row by the long way")) {
    return std::nullopt;
  }
  return SmallRow::Find(core_.rows, core_.KeyOf(partition, spec.object));
}

absl::Status ReadCoordinator::TakeLocalPage(Job& job) {
  const crdt::Type type = job.spec.object.type;
  const std::optional<SmallRow> row = RowOfWholePage(job.partition, job.spec);
  // Damage is reported by the long way.
  if (auto leaves =
          row && job.windows == nullptr ? row->Leaves(type) : std::nullopt) {
    job.page = {};
    job.page.leaves = *std::move(leaves);
    job.digest = DigestOfRow(*row);
    return absl::OkStatus();
  }
  DOVETAIL_ASSIGN_OR_RETURN(
      job.page, LocalPage(job.partition, job.spec, job.entries_from()));
  job.digest = DigestOf(type, job.page);
  return absl::OkStatus();
}

bool ReadCoordinator::IsSameInMemory(PartitionId partition,
                                     const ReadQuery& query) {
  const std::optional<SmallRow> row = RowOfWholePage(partition, query.spec);
  return row && !query.entries_from && DigestOfRow(*row) == query.digest;
}

crdt::Context ReadCoordinator::ContextOf(PartitionId partition,
                                         const crdt::ObjectId& object) {
  const crdt::Context& all = core_.Get(partition).context().compact();
  crdt::Context context{all.applied, {}};
  if (!all.superseded.empty()) {
    const std::string begin = core_.KeyOf(partition, object).prefix;
    context.superseded = all.superseded.Between(begin, RangeEnd(begin));
  }
  return context;
}

// One of the two has a damaged disk, which no checksum may tell. Whoever is
// asked for rows compares them with its digest first; so does this node.
void ReadCoordinator::HaveLookedAt(NodeId peer, PartitionId partition,
                                   const std::string& row_key) {
  DOVETAIL_MARK("read: the same events, and not the same rows");
  const KeyRange row{row_key, row_key + '\0'};
  Partition& mine = core_.Get(partition);
  mine.Note(mine.rows().Vouch(row));
  core_.Send(peer, partition,
             RangeQuery{{core_.identity.actor, 0},  // nobody waits for it
                        0,
                        0,
                        {AskRows{row, kPrintBytesWhole, {}}}});
}

absl::StatusOr<std::optional<LeafPage>> ReadCoordinator::JoinAnswers(
    const Job& job) {
  const Partition& mine = core_.Get(job.partition);
  // The local page anew: it and the context it is joined under must be of one
  // moment, and replicas only grow.
  std::vector<ReplicaPage> all(1);
  DOVETAIL_ASSIGN_OR_RETURN(
      all.front().page, LocalPage(job.partition, job.spec, job.entries_from()));
  all.front().context =
      FoldedContext(ContextOf(job.partition, job.spec.object));
  all.front().exact = mine.repair().exact();
  for (const auto& [peer, answer] : job.different) all.push_back(answer);
  // Theirs was the same as the page at the start, not as the one of now.
  if (job.same && !DOVETAIL_MUTANT("read: \"the same\" says nothing more"))
    all.push_back({job.page, *job.same});
  if (!TotalsAgree(all)) {
    const LeafPage* const newest = NewestPage(mine.folds(), all);
    return newest == nullptr ? std::nullopt : std::optional(*newest);
  }

  const ObjectKey key = core_.KeyOf(job.partition, job.spec.object);
  std::vector<ReplicaPage> states;
  for (size_t i = 0; i < all.size(); ++i) {
    const auto same =
        std::ranges::find_if(states, [&theirs = all[i]](const ReplicaPage& it) {
          return it.exact && theirs.exact && it.context == theirs.context;
        });
    if (same == states.end() ||
        DOVETAIL_MUTANT("read: what is lost counts as removed")) {
      states.push_back(std::move(all[i]));
    } else if (const auto differs = UnitePages(same->page, all[i].page)) {
      HaveLookedAt(job.different[i - 1].first, job.partition,
                   key.LeafKey(*differs));
    }
  }
  absl::StatusOr<LeafPage> joined =
      JoinPages(mine.folds(), job.spec.object, key, std::move(states));
  if (absl::IsDataLoss(joined.status())) ++core_.stats.corruptions;
  if (!joined.ok()) return joined.status();
  return *std::move(joined);
}

std::optional<LeafPage> ReadCoordinator::ResolveDifferent(Jobs::iterator it) {
  Job& job = it->second;
  DOVETAIL_MARK("read: replicas differ");
  if (!job.postponed_at) ++core_.stats.read_mismatches;
  absl::StatusOr<std::optional<LeafPage>> joined = JoinAnswers(job);
  const bool lacks_folds = absl::IsUnavailable(joined.status()) &&
                           core_.quorum.MayAnswer(job.partition).ok();
  if (!joined.ok() && !lacks_folds) {
    Fail(it, joined.status());
    return std::nullopt;
  }
  uint64_t entries = crdt::CountHiddenEntries(job.page);
  for (const auto& [peer, answer] : job.different) {
    nudge_(peer, job.partition);
    entries = std::max(entries, crdt::CountHiddenEntries(answer.page));
  }
  const bool owner = core_.IsOwner(job.partition);
  const absl::Duration waited =
      core_.steady - job.postponed_at.value_or(core_.steady);
  const auto has_same_leaves = [&job](const auto& answer) {
    return answer.second.page.leaves == job.page.leaves;
  };
  // Waiting does not reconcile write times, but the reaper's event does.
  if (std::holds_alternative<ForReaper>(job.asker) &&
      !(joined.ok() && joined->has_value() &&
        std::ranges::all_of(job.different, has_same_leaves))) {
    // A leaf that is wide at one replica and narrow at another stays so, and
    // only its entries can be compared.
    if (entries > 0 && job.windows == nullptr &&
        !DOVETAIL_MUTANT("ttl: the reaper compares the layouts of a counter")) {
      NextWindow(it);
    } else {
      Fail(it, absl::UnavailableError("replicas differ"));
    }
  } else if (lacks_folds && owner) {
    job.last_error = joined.status();
    Postpone(it);
  } else if (lacks_folds) {
    if (!LeaveToOwner(it)) Fail(it, joined.status());
  } else if (joined->has_value()) {
    return *std::move(joined);
  } else if (owner && waited < std::min(kJoinTimePerEntry * entries,
                                        job.options.timeout / 4)) {
    Postpone(it);
  } else {
    NextWindow(it);
  }
  return std::nullopt;
}

std::optional<LeafPage> ReadCoordinator::Resolve(Jobs::iterator it) {
  Job& job = it->second;
  std::optional<LeafPage> page =
      job.different.empty() ? job.page : ResolveDifferent(it);
  if (!page) return page;
  if (job.windows == nullptr) {
    if (!job.spec.needs_entries() || crdt::CountHiddenEntries(*page) == 0)
      return page;
    NextWindow(it);
    return std::nullopt;
  }
  // The last window may be joined again, with the answer of a further replica.
  std::optional<crdt::WindowedPage> last;
  if (!page->entries_end) last = *job.windows;
  if (absl::Status added =
          (last ? *last : *job.windows).Add(job.spec.object, *page);
      !added.ok()) {
    Fail(it, std::move(added));
  } else if (last) {
    return std::move(*last).Finish();
  } else {
    NextWindow(it);
  }
  return std::nullopt;
}

void ReadCoordinator::Postpone(Jobs::iterator it) {
  DOVETAIL_MARK("read: waits for its coordinator to catch up");
  Job& job = it->second;
  if (!job.postponed_at) job.postponed_at = core_.steady;
  for (const auto& [peer, answer] : job.different) pull_(peer, job.partition);
  job.hedge_at =
      core_.steady +
      std::max(kPostponedMin, (core_.steady - *job.postponed_at) / 2);
  SetAlarm(it->first, job);
}

void ReadCoordinator::NextWindow(Jobs::iterator it) {
  DOVETAIL_MARK("read: a wide leaf is joined entry by entry");
  Job job = std::move(it->second);
  EraseJob(it, job.patience);
  if (job.windows == nullptr) {
    ++core_.stats.windowed_reads;
    job.windows =
        std::make_unique<crdt::WindowedPage>(job.spec.needs_entries());
  } else if (job.session) {
    job.session->passed_over = BasisOf(job);
  }
  Launch(std::move(job));
}

bool ReadCoordinator::LeaveToOwner(Jobs::iterator it) {
  const Job& job = it->second;
  const auto* const id = std::get_if<RequestId>(&job.asker);
  if (id == nullptr || job.only) return false;
  ReadRequest read;
  read.spec = job.spec;
  read.spec.limit = job.limit;
  if (job.session) read.session = job.session->seen;
  ClientRequest request{*id, job.options, std::move(read)};
  request.options.here = false;
  request.options.timeout =
      std::max(absl::Milliseconds(1), job.patience.deadline - core_.steady);
  if (!forwarder_.Start(request, job.partition, core_.time)) return false;
  DOVETAIL_MARK("read: left to an owner, which has the fold table");
  EraseJob(it, job.patience);
  return true;
}

// All of this page is deleted somewhere. An empty page would leave the client
// without a place to go on from, so the read goes on by itself: with pages of
// twice the size each time, or a read of one element would take a round for
// each of a million that some replica has not seen removed yet.
void ReadCoordinator::PassOver(Jobs::iterator it, const crdt::Path& end) {
  // First, since `end` may be part of the job.
  std::optional<crdt::ReadSpec> after = SpecAfter(it->second.spec, end);
  Job rest = std::move(it->second);
  EraseJob(it, rest.patience);
  if (rest.session) rest.session->passed_over = BasisOf(rest);
  DOVETAIL_CHECK(after.has_value());  // CheckPage
  rest.spec = *std::move(after);
  rest.windows.reset();
  if (rest.spec.limit < kPassOverLimitMax &&
      !DOVETAIL_MUTANT("read: passes over one page like the other")) {
    rest.spec.limit *= 2;
  }
  if (!rest.dear) return Launch(std::move(rest));
  rest.page = {};
  rest.different.clear();
  between_pages_.push_back(std::move(rest));
}

void ReadCoordinator::LaunchNextPages(Now now) {
  std::set<ClientTag> served;
  std::list<Job> due;
  for (auto next = between_pages_.begin(); next != between_pages_.end();) {
    const auto job = next++;
    if (job->patience.deadline <= now.steady) {
      Tell(job->asker, absl::DeadlineExceededError(
                           absl::StrCat(crdt::ToString(job->spec.object),
                                        ": timed out while skipping removed "
                                        "elements; increase the timeout")));
      between_pages_.erase(job);
    } else if (served.insert(job->options.client).second) {
      due.splice(due.end(), between_pages_, job);
    }
  }
  for (Job& job : due) Launch(std::move(job));
}

}  // namespace dovetail::replica
