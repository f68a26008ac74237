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

// A page that grows by those of others. `known`: all that the owners of the
// pages so far know of the object.
struct Joined {
  ObjectKey key;
  LeafPage page;
  crdt::Context known;

  [[nodiscard]] crdt::JoinResult Add(const LeafPage& theirs,
                                     const crdt::Context& context) {
    if (theirs.truncated && (!page.truncated || theirs.end < page.end)) {
      page.truncated = true;
      page.end = theirs.end;
    }
    const crdt::JoinResult result =
        DOVETAIL_MUTANT("read: joins under the events alone")
            ? crdt::Join(page.leaves, known.applied, theirs.leaves,
                         context.applied)
            : crdt::JoinLeaves(
                  page.leaves, known, theirs.leaves, context,
                  [&](const crdt::Path& path) { return key.LeafKey(path); });
    known.UnionWith(context);
    return result;
  }

  // Takes away what only some have said something about.
  void CutAtEnd() {
    if (!page.truncated) return;
    DOVETAIL_MARK("read: the joined page ends at the least end");
    crdt::Store cut;
    for (const auto& [path, leaf] : page.leaves.children()) {
      if (page.Covers(path)) cut.Set(path, leaf);
    }
    page.leaves = std::move(cut);
  }
};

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
  return HashBytes(bytes);
}

// A page is a peer's word: before anything trusts its paths, each must be that
// of a leaf that was read, with payloads of that leaf's type, and it must end
// where the read can go on.
absl::Status CheckPage(const crdt::ReadSpec& spec, const LeafPage& page) {
  const crdt::Type type = spec.object.type;
  if (page.truncated && !SpecAfter(spec, page.end)) {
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
      if (!crdt::PayloadMatches(parsed->leaf_type, entry.second)) {
        return absl::InvalidArgumentError(
            "a peer returned a payload of the wrong type");
      }
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<LeafPage> ReadCoordinator::LocalPage(
    PartitionId partition, const crdt::ReadSpec& spec) {
  Partition& mine = core_.Get(partition);
  DOVETAIL_RETURN_IF_ERROR(core_.MayAnswer(partition));
  absl::StatusOr<LeafPage> page =
      crdt::CollectPage(mine.rows().objects(), spec);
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
      !core_.MayAnswer(partition).ok() ||
      DOVETAIL_BUGGIFY("read: a small row by the long way")) {
    return std::nullopt;
  }
  return SmallRow::Find(core_.rows, core_.KeyOf(partition, spec.object));
}

absl::Status ReadCoordinator::TakeLocalPage(Job& job) {
  const crdt::Type type = job.spec.object.type;
  const std::optional<SmallRow> row = RowOfWholePage(job.partition, job.spec);
  // Damage is reported by the long way.
  if (auto leaves = row ? row->Leaves(type) : std::nullopt) {
    job.page = {};
    job.page.leaves = *std::move(leaves);
    job.digest = DigestOfRow(*row);
    return absl::OkStatus();
  }
  DOVETAIL_ASSIGN_OR_RETURN(job.page, LocalPage(job.partition, job.spec));
  job.digest = DigestOf(type, job.page);
  return absl::OkStatus();
}

bool ReadCoordinator::IsSameInMemory(PartitionId partition,
                                     const ReadQuery& query) {
  const std::optional<SmallRow> row = RowOfWholePage(partition, query.spec);
  return row && DigestOfRow(*row) == query.digest;
}

crdt::Context ReadCoordinator::ContextOf(PartitionId partition,
                                         const crdt::ObjectId& object) {
  const crdt::Context& all = core_.Get(partition).context();
  crdt::Context context{all.applied, {}};
  if (!all.superseded.empty()) {
    const std::string begin = core_.KeyOf(partition, object).prefix;
    context.superseded = all.superseded.Between(begin, RangeEnd(begin));
  }
  return context;
}

// Pages of two replicas that have applied the same events: what only one of
// them holds nobody has removed, so the other has lost it. All is kept. Returns
// where they differ first.
std::optional<crdt::Path> ReadCoordinator::UnitePages(LeafPage& mine,
                                                      const LeafPage& theirs) {
  std::optional<crdt::Path> differs;
  const auto look = [&](const crdt::Path& path) {
    const crdt::Leaf* const here = mine.leaves.Find(path);
    const crdt::Leaf* const there = theirs.leaves.Find(path);
    const bool same = here != nullptr && there != nullptr && *here == *there;
    if (same || !mine.Covers(path) || !theirs.Covers(path)) return;
    if (!differs || path < *differs) differs = path;
  };
  for (const auto& [path, leaf] : mine.leaves.children()) look(path);
  for (const auto& [path, leaf] : theirs.leaves.children()) look(path);
  for (const auto& [path, leaf] : theirs.leaves.children()) {
    crdt::Leaf all = leaf;
    if (const crdt::Leaf* const here = mine.leaves.Find(path)) {
      for (const auto& [dot, payload] : here->entries()) all.Set(dot, payload);
    }
    mine.leaves.Set(path, std::move(all));
  }
  if (theirs.truncated && (!mine.truncated || theirs.end < mine.end)) {
    mine.truncated = true;
    mine.end = theirs.end;
  }
  return differs;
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

absl::StatusOr<LeafPage> ReadCoordinator::JoinPages(const Job& job) {
  // The local page anew: it and the context it is joined under must be of one
  // moment, and replicas only grow.
  std::vector<Answer> states(1);
  DOVETAIL_ASSIGN_OR_RETURN(states.front().page,
                            LocalPage(job.partition, job.spec));
  states.front().context = ContextOf(job.partition, job.spec.object);
  states.front().exact = core_.Get(job.partition).repair().exact();
  const ObjectKey key = core_.KeyOf(job.partition, job.spec.object);
  for (const auto& [peer, answer] : job.different) {
    const auto same = std::find_if(
        states.begin(), states.end(), [&theirs = answer](const Answer& it) {
          return it.exact && theirs.exact && it.context == theirs.context;
        });
    if (same == states.end() ||
        DOVETAIL_MUTANT("read: what is lost counts as removed")) {
      states.push_back(answer);
      continue;
    }
    if (const auto differs = UnitePages(same->page, answer.page)) {
      HaveLookedAt(peer, job.partition, key.LeafKey(*differs));
    }
  }
  Joined joined{key, std::move(states.front().page),
                std::move(states.front().context)};
  if (DOVETAIL_MUTANT("read: joins without contexts")) joined.known = {};
  crdt::JoinResult result = crdt::JoinResult::kOk;
  // Theirs was the same as the page at the start, not as the one of now.
  if (job.same && !DOVETAIL_MUTANT("read: \"the same\" says nothing more")) {
    result = joined.Add(job.page, *job.same);
  }
  for (size_t i = 1; i < states.size(); ++i) {
    if (result == crdt::JoinResult::kDotReuse) break;
    result = joined.Add(states[i].page, states[i].context);
  }
  if (result == crdt::JoinResult::kDotReuse) {
    ++core_.stats.corruptions;
    return absl::DataLossError(
        absl::StrCat("replicas hold different values for the same dot at ",
                     crdt::ToString(job.spec.object)));
  }
  joined.CutAtEnd();
  return std::move(joined.page);
}

// All of this page is deleted somewhere. An empty page would leave the client
// without a place to go on from, so the read goes on by itself: with pages of
// twice the size each time, or a read of one element would take a round for
// each of a million that some replica has not seen removed yet.
void ReadCoordinator::PassOver(Jobs::iterator it, const LeafPage& page) {
  Job rest = std::move(it->second);
  EraseJob(it, rest.patience);
  if (rest.session) rest.session->passed_over = BasisOf(rest);
  std::optional<crdt::ReadSpec> after =
      SpecAfter(std::move(rest.spec), page.end);
  DOVETAIL_CHECK(after.has_value());  // CheckPage
  rest.spec = *std::move(after);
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
