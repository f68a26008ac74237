#include "tests/sim/workloads/queries.h"

#include <algorithm>
#include <deque>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "crdt/hooks.h"
#include "replica/partition/secondary_indexes.h"
#include "replica/query/query_run.h"
#include "tests/sim/workloads/linked_edge.h"
#include "tests/sim/workloads/query_model.h"

namespace dovetail::sim {
namespace {

using replica::FoundDocument;
using replica::IndexChange;
using replica::IndexDefinition;
using Found = absl::StatusOr<std::vector<FoundDocument>>;

std::vector<IndexDefinition> AllIndexes() {
  return {{kQueriesBucket, "/status"},
          {kQueriesBucket, "/status", /*per_tag=*/true},
          {kQueriesBucket, "/due"},
          {kQueriesBucket, "/due", /*per_tag=*/false, /*descending=*/true},
          {kQueriesBucket, "/due", /*per_tag=*/true, /*descending=*/true},
          {kQueriesBucket, "/tags"},
          {kQueriesBucket, "/address/zip"}};
}

std::string KeysOf(const Found& found) {
  if (!found.ok()) return found.status().ToString();
  return absl::StrJoin(
      *found, " ", [](std::string* out, const auto& it) { *out += it.key; });
}

// All pages of a query, as the libraries fetch them.
class Pages : public std::enable_shared_from_this<Pages> {
 public:
  using Body = decltype(replica::ClientRequest::body);
  using Ask = std::function<void(Body, Driver::OnReply)>;

  Pages(replica::DocumentQuery query, Ask ask, std::function<void(Found)> done)
      : query_(std::move(query)),
        ask_(std::move(ask)),
        done_(std::move(done)) {}

  void BeginPage() {
    run_.emplace(replica::Matcher::Compile(kQueriesBucket, query_).value());
    Step();
  }

 private:
  template <class Reply>
  static absl::StatusOr<Reply> As(const replica::ClientReply& reply) {
    if (!reply.body.ok()) return reply.body.status();
    return std::get<Reply>(*reply.body);
  }

  void Step() {
    replica::QueryStep step = run_->Next();
    if (step.empty()) return EndPage();
    const auto self = shared_from_this();
    if (step.list) {
      return ask_(*std::move(step.list), [self](const auto& reply) {
        self->run_->OnPage(As<replica::ListReply>(reply));
        self->Step();
      });
    }
    unanswered_ = step.reads.size();
    for (const crdt::ObjectId& object : step.reads) {
      replica::ReadRequest read;
      read.spec.object = object;
      ask_(read, [self, object](const auto& reply) {
        self->run_->OnRead(object, As<replica::ReadReply>(reply));
        if (--self->unanswered_ == 0) self->Step();
      });
    }
  }

  void EndPage() {
    const auto page = run_->Result();
    if (!page.ok()) return done_(page.status());
    found_.insert(found_.end(), page->documents.begin(), page->documents.end());
    query_.after = page->cursor;
    query_.after.empty() ? done_(found_) : BeginPage();
  }

  replica::DocumentQuery query_;
  const Ask ask_;
  const std::function<void(Found)> done_;
  std::optional<replica::QueryRun> run_;
  size_t unanswered_ = 0;
  std::vector<FoundDocument> found_;
};

Excuse ExcuseForMiss(const Driver& world) {
  const History& history = world.sim().history();
  if (history.unsafe_rings() > 0) return "a ring was forced";
  if (history.undetected_loss()) return "a disk lost data undetected";
  if (history.disks_lost() > history.fewest_replicas() / 2)
    return "a quorum may have lost its disks";
  return {};
}

class QueryWorkload final : public Workload {
 public:
  explicit QueryWorkload(Driver& world) : world_(world), edge_(world, actors_) {
    DOVETAIL_CHECK(mirror().Subscribe({kQueriesBucket, ""}).ok());
  }

  void SendOne(size_t node) override {
    const uint64_t kind = Below(32);
    if (kind < 11) return Write(node);
    if (kind < 20) return Query(node);
    if (kind < 22) return ChangeIndex(node, DrawIndexChange());
    if (kind == 22) return WriteOnEdge();
    // Dropping one that is not there fails.
    if (kind == 23)
      return mirror().indexes().Change(DrawIndexChange()).IgnoreError();
    if (kind == 24 && Below(3) == 0) return edge_.Restart();
    DOVETAIL_CHECK(mirror().indexes().Step().ok());
  }

  void Finish() override {
    if (!edge_.Sync()) return world_.Violate("an edge never catches up");
    world_.RunFor(absl::Seconds(20));  // all TTLs pass, and replicas converge
    if (!edge_.Sync()) return world_.Violate("an edge never catches up");
    for (const IndexDefinition& index : AllIndexes()) {
      ChangeIndex(0, {IndexChange::kCreate, index});
      DOVETAIL_CHECK(
          mirror().indexes().Change({IndexChange::kCreate, index}).ok());
    }
    if (!AwaitEntries(AllIndexes())) return;
    for (int i = 0; i < 8; ++i) CompareWithScan(DrawnQuery(world_.random()));
    std::vector<IndexDefinition> kept = AllIndexes();
    ChangeIndex(0, {IndexChange::kDrop, kept.back()});
    kept.pop_back();
    AwaitEntries(kept);
  }

 private:
  uint64_t Below(size_t count) { return world_.random().Below(count); }
  replica::Mirror& mirror() { return edge_.mirror(); }

  replica::IndexRequest DrawIndexChange() {
    const IndexChange change =
        Below(5) == 0 ? IndexChange::kDrop : IndexChange::kCreate;
    return {change, AllIndexes()[Below(AllIndexes().size())]};
  }
  void ChangeIndex(size_t node, const replica::IndexRequest& request) {
    const absl::Status changed =
        world_.Do(node, [&](replica::Cluster& cluster, absl::Duration now) {
          return cluster.ChangeIndex(request, edge_.wall_ms(), now);
        });
    world_.Trace(absl::StrCat(
        "queries: n", node,
        request.change == IndexChange::kDrop ? " drops " : " creates ",
        ToString(request.index), ": ", changed.ToString()));
  }

  // Mostly a recent one, so that older ones stay as they are.
  PossibleDocument& DrawDocument() {
    if (documents_.size() < 4 || Below(5) == 0) {
      constexpr const char* kTags[] = {"{a}:", "{b}:", ""};
      return documents_.emplace_back(crdt::ObjectId{
          kQueriesBucket, absl::StrCat(kTags[Below(3)], documents_.size()),
          crdt::Type::kJson});
    }
    const size_t among = Below(4) == 0 ? documents_.size() : 4;
    return documents_[documents_.size() - 1 - Below(among)];
  }
  PossibleDocument::Change DrawChange(PossibleDocument& document) {
    PossibleDocument::Change change =
        document.Draw(world_.random(), world_.sim().options().queries > 1);
    change.begun = world_.now();
    world_.Trace(absl::StrCat("queries: ", document.object().key, " ",
                              crdt::VerbName(change.operations[0].verb), " ",
                              change.operations[0].value));
    return change;
  }
  static replica::RequestOptions At(replica::Level level) {
    const bool is_one = level == replica::Level::One();
    return {level, level,
            is_one ? replica::Quorums::kSloppy : replica::Quorums::kStrict,
            replica::Durability::kFsync, absl::Seconds(2)};
  }

  void Write(size_t node) {
    PossibleDocument& document = DrawDocument();
    const PossibleDocument::Change change = DrawChange(document);
    const bool is_safe = Below(12) > 0;
    world_.Begin(
        node,
        {{},
         At(is_safe ? replica::Level::Quorum() : replica::Level::One()),
         replica::WriteRequest{change.operations}},
        [=, this, &document](const replica::ClientReply& reply) {
          std::vector<replica::NodeId> quorum;
          if (is_safe && reply.body.ok())
            quorum = std::get<replica::WriteReply>(*reply.body).receipt.nodes;
          document.OnAnswered(change, std::move(quorum), world_.now());
        });
  }
  void WriteOnEdge() {
    PossibleDocument& document = DrawDocument();
    const PossibleDocument::Change change = DrawChange(document);
    // The target of a patch may be gone.
    edge_.Write(change.operations).IgnoreError();
    document.OnAnswered(change, /*quorum=*/{}, world_.now());
  }

  Pages::Ask AskNode(size_t node, replica::Level level) {
    return [this, node, level](Pages::Body body, Driver::OnReply done) {
      if (world_.runs(node))
        world_.Begin(node, {{}, At(level), std::move(body)}, std::move(done));
    };
  }
  void AskEdge(const Pages::Body& body, const Driver::OnReply& done) {
    replica::ClientReply reply;
    if (const auto* read = std::get_if<replica::ReadRequest>(&body)) {
      reply.body = replica::ReadReply{
          {}, mirror().Read(read->spec, edge_.wall_ms()).value()};
    } else {
      replica::LocalList list{std::get<replica::ListRequest>(body)};
      while (!list.done)
        DOVETAIL_CHECK(mirror().Step(list, edge_.wall_ms()).ok());
      reply.body = std::move(list.page);
    }
    world_.After(absl::ZeroDuration(), [=] { done(reply); });
  }

  void Query(size_t node) {
    const DrawnQuery drawn(world_.random());
    const bool is_safe = Below(6) > 0;
    std::vector<std::pair<const PossibleDocument*, uint64_t>> expected;
    for (const PossibleDocument& it : documents_) {
      if (is_safe && !it.is_changing() && drawn.CertainlyMatches(it))
        expected.emplace_back(&it, it.changes());
    }
    const auto check = [=, this](const Found& found) {
      world_.Trace(absl::StrCat("queries: n", node, " ", drawn.ToString(), ": ",
                                KeysOf(found)));
      if (absl::IsInvalidArgument(found.status()))
        Violate(drawn, found.status().ToString());
      if (!found.ok()) return;
      CheckResults(drawn, *found);
      if (!world_.Requires(Guarantee::kQueries, ExcuseForMiss(world_))) return;
      for (const auto& [document, changes] : expected) {
        if (document->changes() != changes) continue;
        DOVETAIL_MARK("query: a run checks that a match is found");
        const std::string& key = document->object().key;
        if (std::ranges::count(*found, key, &FoundDocument::key) == 0)
          Violate(drawn, absl::StrCat("n", node, " misses ", key));
      }
    };
    std::make_shared<Pages>(drawn.query(),
                            AskNode(node, is_safe ? replica::Level::Quorum()
                                                  : replica::Level::One()),
                            check)
        ->BeginPage();
  }

  void Violate(const DrawnQuery& drawn, const std::string& what) {
    world_.Violate(absl::StrCat(drawn.ToString(), ": ", what));
  }
  void CheckResults(const DrawnQuery& drawn,
                    const std::vector<FoundDocument>& found) {
    for (size_t i = 0; i < found.size(); ++i) {
      if (!drawn.Matches(found[i].key, NumbersIn(found[i].text)))
        Violate(drawn, "this does not match: " + found[i].text);
      if (i > 0 && !drawn.Precedes(found[i - 1], found[i]))
        Violate(drawn, "out of order: " + KeysOf(found));
    }
  }

  Found Await(const replica::DocumentQuery& query, Pages::Ask ask) {
    std::optional<Found> result;
    std::make_shared<Pages>(query, std::move(ask), [&](Found found) {
      result = std::move(found);
    })->BeginPage();
    DOVETAIL_CHECK(
        world_.RunUntil([&] { return result.has_value(); }, absl::Hours(1)));
    return *std::move(result);
  }

  void CompareWithScan(const DrawnQuery& drawn) {
    const Found all =
        Await({.scan = true}, AskNode(0, replica::Level::Quorum()));
    if (!all.ok()) return Violate(drawn, "the scan fails: " + KeysOf(all));
    std::vector<FoundDocument> expected;
    for (const FoundDocument& it : *all) {
      if (drawn.Matches(it.key, NumbersIn(it.text))) expected.push_back(it);
    }
    std::ranges::sort(expected, std::bind_front(&DrawnQuery::Precedes, &drawn));
    const auto compare = [&](const std::string& where, Pages::Ask ask) {
      const Found found = Await(drawn.query(), std::move(ask));
      if (found.ok() && *found == expected) return;
      Violate(drawn, absl::StrCat(where, " finds ", KeysOf(found),
                                  "; a scan finds ", KeysOf(expected)));
    };
    const size_t node = Below(world_.size());
    compare(absl::StrCat("n", node), AskNode(node, replica::Level::One()));
    if (world_.Requires(Guarantee::kQueries, ExcuseForLossWithEdges(world_)))
      compare("the edge", std::bind_front(&QueryWorkload::AskEdge, this));
  }

  // "" if each node has exactly the entries of its rows in these indexes.
  std::string WrongEntry(const std::vector<IndexDefinition>& definitions) {
    replica::FieldIndexes indexes;
    for (const IndexDefinition& it : definitions)
      indexes.push_back(std::make_shared<const replica::FieldIndex>(it));
    for (size_t node = 0; node < world_.size(); ++node) {
      std::vector<std::string> entries;
      for (const auto& [key, row] :
           world_.disk(node).keys(replica::Family::kRows))
        replica::AppendEntriesOfRow(indexes, key, row, entries);
      std::set<std::string> missing(entries.begin(), entries.end());
      const auto wrong = [node](const char* what, const std::string& entry) {
        return absl::StrCat("n", node, what, absl::CHexEscape(entry));
      };
      for (const auto& [key, value] :
           world_.disk(node).keys(replica::Family::kIndex)) {
        if (key >= replica::SecondaryIndexRange().begin &&
            key < replica::SecondaryIndexRange().end && missing.erase(key) == 0)
          return wrong(" keeps the stale index entry ", key);
      }
      if (!missing.empty())
        return wrong(" lacks the index entry ", *missing.begin());
    }
    return "";
  }
  bool AwaitEntries(const std::vector<IndexDefinition>& indexes) {
    std::string wrong;
    for (int seconds = 0; seconds < 120; seconds += 5) {
      world_.RunFor(absl::Seconds(5));
      if (wrong = WrongEntry(indexes); wrong.empty()) wrong = Unbuilt(indexes);
      if (wrong.empty()) return true;
    }
    world_.Violate(wrong);
    return false;
  }
  std::string Unbuilt(const std::vector<IndexDefinition>& indexes) {
    for (const IndexDefinition& it : indexes) {
      replica::ListRequest list{it.bucket, "", std::nullopt};
      list.index = {.field = it.field,
                    .per_tag = it.per_tag,
                    .descending = it.descending,
                    .progress = true};
      const auto reply = world_.Ask(0, {{}, {}, list}).body;
      if (!reply.ok()) return reply.status().ToString();
      if (std::get<replica::ListReply>(*reply).built_percent < 100)
        return ToString(it) + " is never built";
    }
    return "";
  }

  Driver& world_;
  std::deque<PossibleDocument> documents_;
  uint64_t actors_ = uint64_t{3} << 32;  // beyond those of other edges
  LinkedEdge edge_;
};

}  // namespace

std::unique_ptr<Workload> NewQueryWorkload(Driver& world) {
  return std::make_unique<QueryWorkload>(world);
}

}  // namespace dovetail::sim
