// When an object expires: what settings come to that meet, and what takes them
// away.
#include "crdt/expiry.h"

#include <string>

#include "crdt/limits.h"
#include "crdt/session.h"
#include "tests/crdt/toy_replica.h"

namespace dovetail::crdt::testing {
namespace {

Operation ExpireAt(Type type, int64_t at_ms) {
  Operation operation = Op(type, Verb::kExpireAt);
  operation.amount = at_ms;
  return operation;
}
Operation Add(std::vector<std::string> elements) {
  return Elements(Type::kSet, Verb::kAdd, std::move(elements));
}

// What makes an object of `type` that a reader is shown.
Operation Begin(Type type) {
  switch (type) {
    case Type::kRegister:
    case Type::kMultiValue:
    case Type::kString:
      return WriteOf(type, Verb::kWrite, "v");
    case Type::kSet:
    case Type::kRemoveSet:
    case Type::kGrowSet:
    case Type::kHll:
      return Elements(type, Verb::kAdd, {"x"});
    case Type::kEnableFlag:
      return Op(type, Verb::kEnable);
    case Type::kDisableFlag:
      return Op(type, Verb::kDisable);
    case Type::kCounter:
      return Amount(type, 5);
    case Type::kMap:
      return In({{"f", Type::kCounter}}, Amount(type, 5));
    case Type::kSortedSet:
      return In({{"m", Type::kScore}}, WriteOf(type, Verb::kWrite, "1.5"));
    case Type::kList:
      return In({{std::string(32, '8'), Type::kRegister}},
                WriteOf(type, Verb::kWrite, "v"));
    case Type::kJson:
      return WriteOf(type, Verb::kWrite, R"({"a":[1]})");
    case Type::kScore:
    case Type::kExpiry:
      break;  // of no object
  }
  return {};
}

// What the same operations come to under an operation id.
SessionDelta Once(const std::vector<Operation>& operations) {
  const OperationId id{{MakeActorId(ActorKind::kSession, 7), 1}, {1, 0}};
  absl::StatusOr<SessionDelta> built =
      BuildSessionDelta(operations, id, [](Timestamp) {
        return Timestamp{1, 0};
      });
  REQUIRE_MESSAGE(built.ok(), built.status().ToString());
  return *std::move(built);
}

ReadResult ReadAt(const ToyReplica& replica, Type type, uint64_t now_ms) {
  ReadSpec spec;
  spec.object = Object(type);
  spec.want_token = true;
  StoreView view(replica.store);
  absl::StatusOr<ReadResult> result = Query(view, spec, now_ms);
  REQUIRE(result.ok());
  return *std::move(result);
}
uint64_t ExpiresAt(const ToyReplica& replica, Type type) {
  return ReadAt(replica, type, 0).expires_ms;
}

TEST_CASE("Expiry: of concurrent settings the longest wins") {
  ToyReplica a(1), b(2);
  a.Do(Add({"x"}));
  b.Merge(a);
  a.Do(ExpireAt(Type::kSet, 5000));
  b.Do(ExpireAt(Type::kSet, 9000));
  a.Merge(b);
  b.Merge(a);
  CHECK(ExpiresAt(a, Type::kSet) == 9000);
  CHECK(ExpiresAt(b, Type::kSet) == 9000);
  CHECK(a.SameAs(b));
}

TEST_CASE("Expiry: an observed setting is replaced, by a shorter one too") {
  ToyReplica a(1), b(2);
  a.Do({Add({"x"}), ExpireAt(Type::kSet, 9000)});
  b.Merge(a);
  b.Do(ExpireAt(Type::kSet, 5000));
  a.Merge(b);
  CHECK(ExpiresAt(a, Type::kSet) == 5000);
}

TEST_CASE("Expiry: persist takes what it observed and no more") {
  ToyReplica a(1), b(2);
  a.Do({Add({"x"}), ExpireAt(Type::kSet, 5000)});
  b.Merge(a);
  a.Do(Op(Type::kSet, Verb::kPersist));
  CHECK(ExpiresAt(a, Type::kSet) == 0);
  b.Do(ExpireAt(Type::kSet, 9000));
  a.Merge(b);
  CHECK(ExpiresAt(a, Type::kSet) == 9000);
  a.Do(Op(Type::kSet, Verb::kPersist));
  b.Merge(a);
  CHECK(ExpiresAt(b, Type::kSet) == 0);
  a.Do(Op(Type::kSet, Verb::kPersist));
  CHECK(a.outcome.not_observed);
}

TEST_CASE("Expiry: an expired object is absent to the millisecond") {
  ToyReplica a(1);
  a.Do({Add({"x", "y"}), ExpireAt(Type::kSet, 5000)});
  CHECK(ToString(ReadAt(a, Type::kSet, 4999).view) == "{x, y}");
  CHECK_FALSE(ReadAt(a, Type::kSet, 4999).expired);
  const ReadResult gone = ReadAt(a, Type::kSet, 5000);
  CHECK(gone.expired);
  CHECK_FALSE(gone.view.present);
  CHECK(ToString(gone.view) == "{}");
  CHECK(gone.token->leaves.empty());
  // Nobody has passed a time: it is shown.
  CHECK(ToString(ReadAt(a, Type::kSet, 0).view) == "{x, y}");
}

TEST_CASE("Expiry: an expired dwflag reads as one that was never written") {
  ToyReplica a(1);
  a.Do({Op(Type::kDisableFlag, Verb::kDisable),
        ExpireAt(Type::kDisableFlag, 5000)});
  CHECK_FALSE(ReadAt(a, Type::kDisableFlag, 4999).view.flag);
  CHECK(ReadAt(a, Type::kDisableFlag, 5000).view.flag);
}

TEST_CASE("Expiry: it is no part of the value, of any type") {
  for (const Type type : kAllTypes) {
    CAPTURE(TypeName(type));
    ToyReplica a(1);
    a.Do(Begin(type));
    const std::string before = a.Show(type);
    a.Do(ExpireAt(type, 5000));
    CHECK(a.Show(type) == before);
    CHECK(ReadAt(a, type, 0).view.present);
    StoreView view(a.store);
    ReadSpec spec;
    spec.object = Object(type);
    const absl::StatusOr<LeafPage> page = CollectPage(view, spec);
    REQUIRE(page.ok());
    CHECK(page->leaves.Find(Path::OfExpiry()) != nullptr);
    a.Do(Op(type, Verb::kDelete));
    CHECK(a.store.children().empty());
  }
}

TEST_CASE("Expiry: every page of an object has it, and covers it") {
  ToyReplica a(1);
  a.Do({Add({"", "a", std::string("\0x", 2)}), ExpireAt(Type::kSet, 5000)});
  StoreView view(a.store);
  ReadSpec spec;
  spec.object = Object(Type::kSet);
  spec.limit = 1;
  for (const std::string after : {"", "a"}) {
    const absl::StatusOr<LeafPage> page = CollectPage(view, spec);
    REQUIRE(page.ok());
    CHECK(page->leaves.Find(Path::OfExpiry()) != nullptr);
    CHECK(page->Covers(Path::OfExpiry()));
    spec.after_element = after;
  }
  spec.after_element.reset();
  CHECK(ReadAt(a, Type::kSet, 0).view.values.size() == 3);
}

TEST_CASE(
    "Expiry: deleting, clearing and resetting the object takes it along") {
  for (const auto& [type, verb] : {std::pair{Type::kSet, Verb::kDelete},
                                   {Type::kSet, Verb::kClear},
                                   {Type::kCounter, Verb::kReset},
                                   {Type::kMap, Verb::kClear}}) {
    ToyReplica a(1);
    a.Do({Begin(type), ExpireAt(type, 5000)});
    a.Do(Op(type, verb));
    CHECK_FALSE(a.outcome.not_observed);
    CHECK(ExpiresAt(a, type) == 0);
  }
}

TEST_CASE("Expiry: taking the last element or field away leaves it") {
  ToyReplica a(1);
  a.Do({Add({"x"}), ExpireAt(Type::kSet, 5000)});
  a.Do(Elements(Type::kSet, Verb::kRemove, {"x"}));
  CHECK(ExpiresAt(a, Type::kSet) == 5000);
  a.Do(Add({"y"}));
  CHECK(ReadAt(a, Type::kSet, 5000).expired);
}

TEST_CASE("Expiry: a write beside a setting leaves it alone") {
  ToyReplica a(1), b(2);
  a.Do(WriteOf(Type::kRegister, Verb::kWrite, "v1"));
  b.Merge(a);
  a.Do(ExpireAt(Type::kRegister, 5000));
  b.Do(WriteOf(Type::kRegister, Verb::kWrite, "v2"));
  a.Merge(b);
  CHECK(a.Show(Type::kRegister) == "\"v2\"");
  CHECK(ExpiresAt(a, Type::kRegister) == 5000);
}

TEST_CASE("Expiry: a delete of what it observed leaves a later write alone") {
  ToyReplica a(1), b(2);
  a.Do({Add({"x"}), ExpireAt(Type::kSet, 5000)});
  b.Merge(a);
  a.Do(Op(Type::kSet, Verb::kDelete));
  b.Do(Add({"y"}));
  a.Merge(b);
  CHECK(a.Show(Type::kSet) == "{y}");
  CHECK(ExpiresAt(a, Type::kSet) == 0);
}

TEST_CASE("Expiry: a large object stays expired while it is deleted in parts") {
  ToyReplica a(1);
  a.Do({Add({"0-0"}), ExpireAt(Type::kSet, 5000)});
  for (int i = 0; i < 3; ++i) {
    std::vector<std::string> elements;
    for (int j = 0; j < 900; ++j) {
      elements.push_back(std::to_string(i) + "-" + std::to_string(j));
    }
    a.Do(Add(elements));
  }
  int deltas = 1;
  a.Do(Op(Type::kSet, Verb::kDelete));
  while (a.outcome.more) {
    CHECK(ExpiresAt(a, Type::kSet) == 5000);
    a.Do(Op(Type::kSet, Verb::kDelete), Path(a.outcome.resume_after));
    ++deltas;
  }
  CHECK(deltas == 3);
  CHECK(a.store.children().empty());
}

TEST_CASE("Expiry: an operation with a token acts on what that observed") {
  ToyReplica a(1);
  a.Do({Add({"x"}), ExpireAt(Type::kSet, 5000)});
  const ObservedToken token = a.Token(Type::kSet);
  a.Do(ExpireAt(Type::kSet, 7000));
  // The one that replaced what was read is concurrent to this.
  a.Do(With(token, ExpireAt(Type::kSet, 6000)));
  CHECK(ExpiresAt(a, Type::kSet) == 7000);
  a.Do(With(token, Op(Type::kSet, Verb::kDelete)));
  CHECK(a.Show(Type::kSet) == "{}");
  CHECK(ExpiresAt(a, Type::kSet) == 7000);
}

// A late keep-alive after a logout: were its time to stay, the next login would
// be gone when it comes.
TEST_CASE("Expiry: where nothing is nothing is set, however it is said") {
  for (const Type type : kAllTypes) {
    CAPTURE(TypeName(type));
    ToyReplica a(1);
    const Operation expire = ExpireAt(type, 5000);
    const auto sets_nothing = [&] {
      CHECK_FALSE(a.Do(expire).has_value());
      CHECK(a.outcome.not_observed);
      CHECK_FALSE(a.Do(With(a.Token(type), expire)).has_value());
      CHECK(a.outcome.not_observed);
      CHECK_FALSE(a.Do({Op(type, Verb::kPersist), expire}).has_value());
    };
    sets_nothing();
    for (const Operation& once : {expire, With(a.Token(type), expire)}) {
      const SessionDelta built = Once({once});
      CHECK_FALSE(built.delta.has_value());
      CHECK(built.not_observed.front());
    }
    a.Do(Begin(type));
    a.Do(Op(type, Verb::kDelete));
    sets_nothing();
    a.Do(Begin(type));
    CHECK(ExpiresAt(a, type) == 0);
  }
}

// Rows are there, and a reader is shown nothing: a removal that wins, what a
// writer elsewhere had counted.
TEST_CASE("Expiry: what only rows know of is not there") {
  ToyReplica a(1);
  a.Do(Begin(Type::kRemoveSet));
  a.Do(Elements(Type::kRemoveSet, Verb::kRemove, {"x"}));
  a.Do(ExpireAt(Type::kRemoveSet, 5000));
  CHECK(a.outcome.not_observed);
  a.Do(With(a.Token(Type::kRemoveSet), ExpireAt(Type::kRemoveSet, 5000)));
  CHECK(a.outcome.not_observed);

  ToyReplica c(3), d(4);
  c.Do(Begin(Type::kCounter));
  d.Merge(c);
  d.Do(Op(Type::kCounter, Verb::kReset));
  CHECK_FALSE(d.store.empty());
  for (const Operation& expire :
       {ExpireAt(Type::kCounter, 5000),
        With(d.Token(Type::kCounter), ExpireAt(Type::kCounter, 5000))}) {
    d.Do(expire);
    CHECK(d.outcome.not_observed);
    CHECK(Once({With(d.Token(Type::kCounter), expire)}).not_observed.front());
  }
}

TEST_CASE("Expiry: in a batch it acts on what the operations before it left") {
  for (const Type type : kAllTypes) {
    CAPTURE(TypeName(type));
    ToyReplica a(1), b(2);
    const Operation expire = ExpireAt(type, 5000);
    const ObservedToken nothing = a.Token(type);
    a.Do({Begin(type), expire});
    CHECK(ExpiresAt(a, type) == 5000);
    // No token can know of what its batch writes.
    b.Do({Begin(type), With(nothing, expire)});
    CHECK(ExpiresAt(b, type) == 5000);
    CHECK_FALSE(Once({Begin(type), With(nothing, expire)}).not_observed.back());

    const ObservedToken token = a.Token(type);
    const Operation gone = Op(type, Verb::kDelete);
    a.Do({gone, expire});
    CHECK(a.outcome.not_observed);
    CHECK(a.store.empty());
    CHECK(Once({With(token, gone), With(token, expire)}).not_observed.back());
    b.Do({gone, expire, Begin(type)});
    CHECK(ExpiresAt(b, type) == 0);
  }
}

TEST_CASE("Expiry: a time to live becomes a time, and no later than can be") {
  Operation operation = Op(Type::kSet, Verb::kExpireIn);
  operation.amount = 60'000;
  MakeAbsolute(operation, 1'000'000);
  CHECK(operation.verb == Verb::kExpireAt);
  CHECK(operation.amount == 1'060'000);
  MakeAbsolute(operation, 1'000'000);
  CHECK(operation.amount == 1'060'000);
  Operation far = Op(Type::kSet, Verb::kExpireIn);
  far.amount = static_cast<int64_t>(kExpiresMsMax);
  MakeAbsolute(far, 1'000'000);
  CHECK(far.amount == static_cast<int64_t>(kExpiresMsMax));
  CHECK(Validate(far).ok());
  Operation past = Op(Type::kSet, Verb::kExpireIn);
  past.amount = -1;
  MakeAbsolute(past, 1'000'000);
  CHECK_FALSE(Validate(past).ok());
}

TEST_CASE("Expiry: times that cannot be are refused") {
  for (const int64_t at_ms :
       {int64_t{0}, int64_t{-1}, static_cast<int64_t>(kExpiresMsMax) + 1}) {
    CHECK(Validate(ExpireAt(Type::kSet, at_ms)).code() ==
          absl::StatusCode::kInvalidArgument);
  }
  Operation below = ExpireAt(Type::kMap, 5000);
  below.fields = {{"f", Type::kSet}};
  CHECK(Validate(below) ==
        absl::InvalidArgumentError("expire-at takes no fields"));
  ToyReplica a(1);
  Operation relative = Op(Type::kSet, Verb::kExpireIn);
  relative.amount = 1;
  CHECK(a.Try({relative}).status().code() ==
        absl::StatusCode::kInvalidArgument);
}

}  // namespace
}  // namespace dovetail::crdt::testing
