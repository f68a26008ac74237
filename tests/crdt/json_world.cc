#include "tests/crdt/json_world.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/json/collect.h"
#include "crdt/json/read.h"
#include "crdt/mutate.h"
#include "crdt/query.h"
#include "tests/crdt/json_model.h"

namespace dovetail::crdt::model {
namespace {

using nlohmann::json;

const char* DrawName(const DrawBelow& below) {
  constexpr const char* kNames[] = {"a", "b", "id", "", "~/"};
  return kNames[below(std::size(kNames))];
}

json DrawJson(const DrawBelow& below, int depth) {
  const uint32_t kind = below(depth < 3 ? 8 : 5);
  if (kind < 2) return below(3);
  if (kind < 5) return json::array({nullptr, "x\n", 1.5})[kind - 2];
  json value = kind == 5 ? json::array() : json::object();
  for (uint32_t left = below(4); left > 0; --left) {
    json child = DrawJson(below, depth + 1);
    (value.is_array() ? value.emplace_back() : value[DrawName(below)]) = child;
  }
  return value;
}

json::json_pointer DrawContainer(const json& root, const DrawBelow& below) {
  json::json_pointer at;
  while (true) {
    std::vector<std::string> inner;
    for (const auto& child : root[at].items()) {
      if (child.value().is_structured()) inner.push_back(child.key());
    }
    if (inner.empty() || below(3) == 0) return at;
    at /= inner[below(inner.size())];
  }
}

// Changes `root`, and returns the step that says the same.
json DrawStep(json& root, const DrawBelow& below) {
  const json::json_pointer at = DrawContainer(root, below);
  json& container = root[at];
  const bool is_array = container.is_array();
  const size_t index = below(container.size() + 1);
  const std::string name = is_array ? absl::StrCat(index) : DrawName(below);
  const std::string path = (at / name).to_string();
  const bool exists =
      is_array ? index < container.size() : container.contains(name);
  const json value = DrawJson(below, 1);
  const uint32_t kind = below(4);
  if (kind == 0 && exists) {
    is_array ? container.erase(index) : void(container.erase(name));
    return {{"op", "remove"}, {"path", path}};
  }
  if (kind == 1 && (exists ? root[at / name].is_number_integer() : !is_array)) {
    root[at / name] = (exists ? root[at / name].get<int64_t>() : 0) + 7;
    return {{"op", "increment"}, {"path", path}, {"value", 7}};
  }
  if (kind == 2 && exists && is_array) {
    const json moved = container[index];
    const uint32_t to = below(container.size());
    container.erase(index);
    container.insert(container.begin() + to, moved);
    return {{"op", "move"}, {"from", path}, {"path", (at / to).to_string()}};
  }
  if (is_array && (!exists || below(2) == 0)) {
    container.insert(container.begin() + static_cast<ptrdiff_t>(index), value);
    return {{"op", "insert"}, {"path", path}, {"value", value}};
  }
  root[at / name] = value;
  return {{"op", "set"}, {"path", path}, {"value", value}};
}

JsonReplica JoinedWith(JsonReplica a, const JsonReplica& b) {
  a.Join(b);
  return a;
}

}  // namespace

const ObjectId JsonWorld::kObject{"b", "k", Type::kJson};

json DrawDocument(const DrawBelow& below) {
  json document = json::object();
  for (uint32_t left = below(5); left > 0; --left) {
    json value = DrawJson(below, 0);
    document[DrawName(below)] = std::move(value);
  }
  return document;
}

void JsonReplica::Join(const JsonReplica& other) {
  DOVETAIL_CHECK(crdt::Join(leaf, known, other.leaf, other.known) ==
                 JoinResult::kOk);
  known.UnionWith(other.known);
  reached.insert(other.reached.begin(), other.reached.end());
  DOVETAIL_CHECK(CollectGarbage(leaf, [this](Dot dot) {
                   return known.Contains(dot);
                 }).ok());
}

std::string JsonReplica::Read() const {
  return ReadDocument(leaf).value().value_or(JsonText{"null"}).text;
}

ObservedToken JsonReplica::Token() const {
  Store store;
  store.Set({}, leaf);
  StoreView view(store);
  ReadSpec spec;
  spec.object = JsonWorld::kObject;
  spec.want_token = true;
  return ObservedToken::Decode(Query(view, spec)->token->Encode()).value();
}

absl::Status JsonWorld::Mutate(size_t replica,
                               std::vector<Operation> operations) {
  Store store;
  store.Set({}, replicas_[replica].leaf);
  StoreView view(store);
  const Timestamp stamp{10 + ++steps_ - below_(8), 0};
  const auto clock = [stamp](Timestamp) { return stamp; };
  DeltaBuilder builder(
      view, {MakeActorId(ActorKind::kNode, replica + 1), events_[replica] + 1},
      clock);
  uint32_t count = steps_ * 1000;
  for (Operation& operation : operations) {
    operation.object = kObject;
    operation.positions = {static_cast<uint32_t>(replica + 1), count += 100,
                           stamp.wall_ms * 1000};
    DOVETAIL_RETURN_IF_ERROR(builder.Add(operation).status());
  }
  const std::optional<Delta> delta = builder.Finish();
  if (!delta) return absl::OkStatus();
  if (admit) DOVETAIL_RETURN_IF_ERROR(admit(replicas_[replica], *delta));
  events_[replica] += delta->events.count;
  DOVETAIL_ASSIGN_OR_RETURN(deltas_.emplace_back(),
                            Delta::Decode(delta->Encode()));
  if (deltas_.back() != *delta)
    return absl::InternalError("decoded differently");
  Deliver(deltas_.size() - 1, replicas_[replica]);
  return absl::OkStatus();
}

absl::Status JsonWorld::Patch(size_t replica, const std::string& steps) {
  Operation patch;
  patch.verb = Verb::kPatch;
  patch.value = steps;
  return Mutate(replica, {patch});
}

absl::Status JsonWorld::Write(size_t replica, const std::string& text) {
  Operation write;
  write.verb = Verb::kWrite;
  write.value = text;
  return Mutate(replica, {write});
}

void JsonWorld::Deliver(size_t index, JsonReplica& to) const {
  JsonReplica delta{{}, {}, {index}};
  delta.known.InsertRun(deltas_[index].events);
  for (const DeltaLeaf& leaf : deltas_[index].leaves) {
    delta.leaf = leaf.store;
    for (const Dot dot : leaf.superseded) delta.known.Insert(dot);
  }
  to.Join(delta);
}

void JsonWorld::Communicate() {
  JsonReplica& to = replicas_[below_(kReplicas)];
  if (below_(4) == 0) return to.Join(JsonReplica(replicas_[below_(kReplicas)]));
  if (deltas_.empty()) return;
  const size_t recent = std::min<size_t>(deltas_.size(), 6);
  Deliver(deltas_.size() - 1 - below_(recent), to);
}

void JsonWorld::DeliverAll() {
  for (JsonReplica& replica : replicas_) {
    for (size_t left = deltas_.size(); left > 0; --left)
      Deliver(left - 1, replica);
  }
}

std::string JsonWorld::EditAtRandom(size_t replica) {
  json expected = json::parse(at(replica).Read());
  json steps = json::array();
  const uint32_t kind = below_(16);
  absl::Status status;
  if (kind == 0) {
    Operation removal;
    removal.verb = Verb::kDelete;
    status = Mutate(replica, {removal});
    expected = nullptr;
  } else if (kind == 1) {
    status = Write(replica, (expected = DrawDocument(below_)).dump());
  } else if (kind < 4 || expected.is_null()) {
    const json changes = DrawDocument(below_);
    expected.merge_patch(changes);
    steps.push_back({{"op", "update"}, {"value", changes}, {"create", true}});
  } else {
    for (uint32_t left = 1 + below_(3); left > 0; --left)
      steps.push_back(DrawStep(expected, below_));
    if (kind < 9) steps = json::array({{{"op", "save"}, {"value", expected}}});
    if (below_(20) == 0) steps.push_back({{"op", "purge"}});
  }
  if (!steps.empty()) status = Patch(replica, steps.dump());
  if (status.ok() && at(replica).Read() == expected.dump()) return "";
  return absl::StrCat(steps.dump(), " gives ", at(replica).Read(), ", not ",
                      expected.dump(), ": ", status.ToString());
}

std::string JsonWorld::CheckAgainstModel() const {
  for (const JsonReplica& replica : replicas_) {
    std::vector<const Delta*> reached;
    for (const size_t index : replica.reached)
      reached.push_back(&deltas_[index]);
    if (replica.leaf != ExpectedEntries(reached))
      return absl::StrCat("wrong entries under ", replica.Read());
    if (const json value = ExpectedValue(replica.leaf);
        value.dump() != replica.Read())
      return absl::StrCat("read ", replica.Read(), ", not ", value.dump());
  }
  return "";
}

std::string JsonWorld::CheckLaws() const {
  const auto& [a, b, c] = replicas_;
  if (JoinedWith(a, a) != a) return "the join is not idempotent";
  if (JoinedWith(a, b) != JoinedWith(b, a))
    return "the join is not commutative";
  if (JoinedWith(JoinedWith(a, b), c) != JoinedWith(a, JoinedWith(b, c)))
    return "the join is not associative";
  return "";
}

}  // namespace dovetail::crdt::model
