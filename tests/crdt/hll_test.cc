// Sketches, and the type that keeps one. The laws run over it, too.
#include "crdt/types/hll.h"

#include <doctest/doctest.h>

#include <cmath>
#include <limits>
#include <random>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/crdt/toy_replica.h"

namespace dovetail::crdt::testing {
namespace {

std::vector<std::string> Numbers(int first, int end) {
  std::vector<std::string> numbers;
  for (int i = first; i < end; ++i) numbers.push_back(absl::StrCat(i));
  return numbers;
}

Sketch SketchOfNumbers(int first, int end) {
  Sketch sketch;
  for (const std::string& number : Numbers(first, end)) sketch.Add(number);
  return sketch;
}

Operation AddNumbers(int first, int end) {
  return Elements(Type::kHll, Verb::kAdd, Numbers(first, end));
}

ReadResult ReadHll(const ToyReplica& replica) {
  ReadSpec spec;
  spec.object = Object(Type::kHll);
  spec.want_token = true;
  return replica.Read(spec);
}

// The counts are those of PFCOUNT at redis-server 7.0.15.
TEST_CASE("Sketch: it counts as Redis does, and is read as it was written") {
  const std::pair<int, int64_t> rows[] = {
      {0, 0},         {1, 1},           {100, 100},
      {7'700, 7'652}, {50'000, 50'354}, {1'000'000, 1'009'972}};
  for (const auto& [elements, counted] : rows) {
    const Sketch sketch = SketchOfNumbers(0, elements);
    CHECK(sketch.Count() == counted);
    CHECK(Sketch::Decode(sketch.Encode()) == sketch);
    CHECK(sketch.Encode().size() <= 13 << 10);
  }
}

TEST_CASE("Sketch: bytes are refused, or are the one form of a sketch") {
  std::mt19937_64 random(1);
  size_t refused = 0;
  for (const int elements : {3, 7'700, 20'000}) {
    const std::string whole = SketchOfNumbers(0, elements).Encode();
    for (int i = 0; i < 500; ++i) {
      std::string bytes = whole;
      bytes[random() % bytes.size()] = static_cast<char>(random());
      if (i % 5 == 0) bytes.resize(random() % bytes.size());
      const std::optional<Sketch> sketch = Sketch::Decode(bytes);
      refused += sketch ? 0 : 1;
      if (sketch) REQUIRE(sketch->Encode() == bytes);
    }
  }
  CHECK(refused > 500);
}

TEST_CASE("Sketch: registers that are made up count as much as can be said") {
  std::string bytes;
  for (char part = 0; part < 16; ++part) {
    bytes += {part, '\x80', '\x08'};  // 1,024 registers, all of them 51
    for (int i = 0; i < 256; ++i) bytes += "\xcf\x3c\xf3";
  }
  CHECK(Sketch::Decode(bytes).value().Count() ==
        std::numeric_limits<int64_t>::max());
}

TEST_CASE("Hll: replicas count the union, and one write a part folds them") {
  ToyReplica a(1);
  ToyReplica b(2);
  a.Do(AddNumbers(0, 600));
  b.Do(AddNumbers(300, 900));
  a.Merge(b);
  CHECK(ReadHll(a).view.values.at(0) == SketchOfNumbers(0, 900).Encode());
  a.Do(AddNumbers(0, 200));
  CHECK(ReadHll(a).view.number == SketchOfNumbers(0, 900).Count());
  for (const auto& [path, leaf] : a.store.children()) CHECK(leaf.size() == 1);
}

TEST_CASE("Hll: an add beside a delete keeps its own part, and no other") {
  ToyReplica a(1);
  ToyReplica b(2);
  a.Do(WriteOf(Type::kHll, Verb::kWrite, SketchOfNumbers(0, 500'000).Encode()));
  b.Merge(a);
  a.Do(Op(Type::kHll, Verb::kDelete));
  CHECK(b.Do(AddNumbers(7, 8))->Encode().size() < 1'000);
  a.Merge(b);
  CHECK(std::abs(ReadHll(a).view.number - 1'060) < 10);
}

TEST_CASE("Hll: a write that carries what it has seen replaces just that") {
  ToyReplica a(1);
  ToyReplica b(2);
  a.Do(AddNumbers(0, 300));
  const ReadResult seen = ReadHll(a);
  b.Do(AddNumbers(1'000, 1'300));
  a.Merge(b);
  Operation add = AddNumbers(300, 600);
  CarrySketch(*Sketch::Decode(seen.view.values.at(0)), *seen.token, add);
  a.Do(add);
  Sketch all = SketchOfNumbers(0, 600);
  all.Unite(SketchOfNumbers(1'000, 1'300));
  CHECK(ReadHll(a).view.values.at(0) == all.Encode());
  for (const auto& [path, leaf] : a.store.children()) CHECK(leaf.size() == 2);
}

TEST_CASE("Hll: writes with an old token end while it can still be read") {
  ToyReplica a(1);
  Operation write =
      WriteOf(Type::kHll, Verb::kWrite, SketchOfNumbers(0, 100'000).Encode());
  write.observed = ReadHll(a).token;
  for (int i = 0; i < 110; ++i) a.Do(write);
  CHECK(absl::IsResourceExhausted(a.Try({write}).status()));
  CHECK(ReadHll(a).view.values.at(0) == write.value);
  a.Do(AddNumbers(0, 1'000));
  CHECK(a.Try({write}).ok());
}

TEST_CASE("Hll: it is no field, and takes nothing but a sketch") {
  ToyReplica a(1);
  for (const Operation& wrong : {In({{"f", Type::kHll}}, AddNumbers(0, 1)),
                                 WriteOf(Type::kHll, Verb::kWrite, "HYLL")}) {
    CHECK(absl::IsInvalidArgument(a.Try({wrong}).status()));
  }
  a.Do(WriteOf(Type::kHll, Verb::kWrite, ""));
  CHECK(ReadHll(a).view.present);
  CHECK(a.Show(Type::kHll) == "0");
}

}  // namespace
}  // namespace dovetail::crdt::testing
