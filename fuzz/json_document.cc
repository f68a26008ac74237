// The first byte chooses what the rest is:
// - 0: JSON text. If it is accepted, nlohmann/json reads the same value.
// - 1: a patch. It is rejected, or leaves a document that can be read.
// - 2: an edit from a client. Likewise, and it has only one encoding.
// - 3: a schedule for three replicas, which must agree with the model.
#include <cstdint>
#include <string>

#include "crdt/check.h"
#include "crdt/json/collect.h"
#include "crdt/json/edit.h"
#include "crdt/json/read.h"
#include "crdt/json/value.h"
#include "fuzz/choices.h"
#include "tests/crdt/json_world.h"

namespace dovetail::crdt {
namespace {

void ParseText(const std::string& text) {
  const auto json = ParsedJson::Parse(text);
  if (!json.ok()) return;
  const std::string printed = ToJson(json->root());
  DOVETAIL_CHECK(nlohmann::json::parse(text) == nlohmann::json::parse(printed));
  const std::string indented = ToIndentedJson(json->root());
  DOVETAIL_CHECK(ToJson(ParsedJson::Parse(indented)->root()) == printed);
}

void Change(Verb verb, const std::string& bytes) {
  model::JsonWorld world([](size_t) { return 0; });
  DOVETAIL_CHECK(world.Write(0, R"({"a":[1,{"id":2},[]],"b":{"":3}})").ok());
  Operation operation;
  operation.verb = verb;
  operation.value = bytes;
  if (!world.Mutate(1, {operation}).ok() && !world.Mutate(0, {operation}).ok())
    return;
  world.DeliverAll();
  const Leaf& leaf = world.at(2).leaf;
  DOVETAIL_CHECK(leaf == world.at(0).leaf);
  const auto read = ReadDocument(leaf, AtomicPointers::kList);
  DOVETAIL_CHECK(read.ok() || verb == Verb::kEdit);
  if (read.ok() && *read) DOVETAIL_CHECK(ParsedJson::Parse((*read)->text).ok());
  ReadConflicts(leaf).IgnoreError();
  DOVETAIL_CHECK(DescribeEntries(leaf).size() == leaf.size());
  DOVETAIL_CHECK(RootsOf(FitDocument(leaf, 16)) == RootsOf(leaf));
  // Whatever it holds, the document can be edited further, and replaced.
  world.Patch(2, R"([{"op":"insert","path":"/a/1","value":0},{"op":"purge"}])")
      .IgnoreError();
  DOVETAIL_CHECK(world.Write(2, "{}").ok() && world.at(2).Read() == "{}");
  if (verb != Verb::kEdit) return;
  const JsonEdit edit = JsonEdit::Decode(bytes).value();
  DOVETAIL_CHECK(edit.Encode() == bytes && !edit.ToText().empty());
}

void RunSchedule(fuzz::Choices& choices) {
  model::JsonWorld world([&](size_t count) { return choices.Below(count); });
  for (int step = 0; step < 100 && !choices.empty(); ++step) {
    if (choices.Flip()) {
      world.Communicate();
    } else {
      DOVETAIL_CHECK(world.EditAtRandom(choices.Below(3)).empty());
    }
  }
  DOVETAIL_CHECK(world.CheckAgainstModel().empty() &&
                 world.CheckLaws().empty());
}

}  // namespace
}  // namespace dovetail::crdt

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  namespace crdt = dovetail::crdt;
  dovetail::fuzz::Choices choices(data, size);
  const uint32_t kind = choices.Below(4);
  const std::string rest(choices.rest());
  if (kind == 0) crdt::ParseText(rest);
  if (kind == 1) crdt::Change(crdt::Verb::kPatch, rest);
  if (kind == 2) crdt::Change(crdt::Verb::kEdit, rest);
  if (kind == 3) crdt::RunSchedule(choices);
  return 0;
}
