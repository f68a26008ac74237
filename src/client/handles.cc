#include "src/client/handles.h"

#include <memory>
#include <type_traits>
#include <variant>

#include "crdt/types/score.h"
#include "net/new_position.h"
#include "src/client/connection/awaited.h"
#include "src/client/json.h"
#include "src/client/operations/answers.h"
#include "src/client/operations/handle_calls.h"
#include "src/client/operations/list_insert.h"
#include "src/client/operations/queries.h"

namespace dovetail {
namespace {

using crdt::Verb;
using internal::Fetch;
using internal::Mutate;
using internal::NewMutation;
using internal::NewRead;
using internal::Place;

template <Mode M>
typename M::template Answer<Written> MutateElements(
    const Place& place, Verb verb, std::vector<std::string> elements,
    const typename M::MutationOptions& options) {
  Mutation mutation = NewMutation(place, verb);
  mutation.elements = std::move(elements);
  return Mutate<M>(place, std::move(mutation), options);
}

template <Mode M>
typename M::template Answer<Written> MutateValue(
    const Place& place, Verb verb, absl::string_view value,
    const typename M::MutationOptions& options) {
  Mutation mutation = NewMutation(place, verb);
  mutation.value = std::string(value);
  return Mutate<M>(place, std::move(mutation), options);
}

Place Below(Place place, absl::string_view name, Type type) {
  place.fields.push_back({std::string(name), type});
  return place;
}

replica::ReadRequest NewReadOfFields(const Place& place, const Page& page,
                                     Type of_fields,
                                     const ReadOptions& options) {
  replica::ReadRequest request = NewRead(place, options);
  if (page.after) request.spec.after_field = {*page.after, of_fields};
  request.spec.limit = page.limit;
  return request;
}

template <Mode M>
typename M::template Answer<Written> InsertItem(
    const Place& list, internal::ListInsert insert,
    const typename M::MutationOptions& options) {
  if constexpr (Reads<M>) {
    const auto start = [&](absl::AnyInvocable<void(Result)> done) {
      internal::InsertIntoList(*list.submitter, std::move(insert), options,
                               std::move(done));
    };
    return internal::Answer<M, Written>(list, start, &internal::ToWritten);
  }
}

std::vector<std::string> One(absl::string_view element) {
  return {std::string(element)};
}

}  // namespace

// --- All handles -----------------------------------------------------------

template <Mode M>
auto Handle<M>::Delete(const Options& options) const -> Mutated {
  return Mutate<M>(place_, NewMutation(place_, Verb::kDelete), options);
}

template <Mode M>
auto Handle<M>::ExpireIn(absl::Duration ttl, const Options& options) const
    -> Mutated {
  Mutation mutation = internal::NewExpiry(place_.object, ttl);
  mutation.fields = place_.fields;
  return Mutate<M>(place_, std::move(mutation), options);
}

template <Mode M>
auto Handle<M>::ExpireAt(absl::Time time, const Options& options) const
    -> Mutated {
  Mutation mutation = NewMutation(place_, Verb::kExpireAt);
  mutation.amount = absl::ToUnixMillis(time);
  return Mutate<M>(place_, std::move(mutation), options);
}

template <Mode M>
auto Handle<M>::Persist(const Options& options) const -> Mutated {
  return Mutate<M>(place_, NewMutation(place_, Verb::kPersist), options);
}

// --- Registers -------------------------------------------------------------

template <Mode M>
auto BasicRegister<M>::Write(absl::string_view value,
                             const Options& options) const -> Mutated {
  return MutateValue<M>(this->place_, Verb::kWrite, value, options);
}

template <Mode M>
auto BasicRegister<M>::Clear(const Options& options) const -> Mutated {
  return Mutate<M>(this->place_, NewMutation(this->place_, Verb::kClear),
                   options);
}

template <Mode M>
auto BasicRegister<M>::Read(const ReadOptions& options) const
    -> ReadingOf<std::optional<std::string>>
requires Reads<M> {
  return Fetch<M>(this->place_, NewRead(this->place_, options), options,
                  &internal::ToRegister);
}

template <Mode M>
auto BasicMultiValue<M>::Write(absl::string_view value,
                               const Options& options) const -> Mutated {
  return MutateValue<M>(this->place_, Verb::kWrite, value, options);
}

template <Mode M>
auto BasicMultiValue<M>::WriteBlind(absl::string_view value,
                                    const Options& options) const -> Mutated {
  return MutateValue<M>(this->place_, Verb::kWriteBlind, value, options);
}

template <Mode M>
auto BasicMultiValue<M>::Clear(const Options& options) const -> Mutated {
  return Mutate<M>(this->place_, NewMutation(this->place_, Verb::kClear),
                   options);
}

template <Mode M>
auto BasicMultiValue<M>::Read(const ReadOptions& options) const
    -> ReadingOf<std::vector<std::string>>
requires Reads<M> {
  return Fetch<M>(this->place_, NewRead(this->place_, options), options,
                  &internal::ToValues);
}

// --- Sets ------------------------------------------------------------------

template <Mode M>
auto BasicGrowSet<M>::Add(absl::string_view element,
                          const Options& options) const -> Mutated {
  return AddAll(One(element), options);
}

template <Mode M>
auto BasicGrowSet<M>::AddAll(std::vector<std::string> elements,
                             const Options& options) const -> Mutated {
  return MutateElements<M>(this->place_, Verb::kAdd, std::move(elements),
                           options);
}

template <Mode M>
auto BasicGrowSet<M>::Read(const Page& page, const ReadOptions& options) const
    -> ReadingOf<std::vector<std::string>>
requires Reads<M> {
  replica::ReadRequest request = NewRead(this->place_, options);
  request.spec.after_element = page.after;
  request.spec.limit = page.limit;
  return Fetch<M>(this->place_, std::move(request), options,
                  &internal::ToValues);
}

template <Mode M>
auto BasicGrowSet<M>::Contains(absl::string_view element,
                               const ReadOptions& options) const
    -> ReadingOf<bool>
requires Reads<M> {
  replica::ReadRequest request = NewRead(this->place_, options);
  request.spec.element = std::string(element);
  return Fetch<M>(this->place_, std::move(request), options, &internal::ToFlag);
}

template <Mode M, Type kType>
auto BasicSet<M, kType>::Remove(absl::string_view element,
                                const Options& options) const -> Mutated {
  return RemoveAll(One(element), options);
}

template <Mode M, Type kType>
auto BasicSet<M, kType>::RemoveAll(std::vector<std::string> elements,
                                   const Options& options) const -> Mutated {
  return MutateElements<M>(this->place_, Verb::kRemove, std::move(elements),
                           options);
}

template <Mode M, Type kType>
auto BasicSet<M, kType>::Clear(const Options& options) const -> Mutated {
  return Mutate<M>(this->place_, NewMutation(this->place_, Verb::kClear),
                   options);
}

// --- Flags and counters ----------------------------------------------------

template <Mode M, Type kType>
auto BasicFlag<M, kType>::Enable(const Options& options) const -> Mutated {
  return Mutate<M>(this->place_, NewMutation(this->place_, Verb::kEnable),
                   options);
}

template <Mode M, Type kType>
auto BasicFlag<M, kType>::Disable(const Options& options) const -> Mutated {
  return Mutate<M>(this->place_, NewMutation(this->place_, Verb::kDisable),
                   options);
}

template <Mode M, Type kType>
auto BasicFlag<M, kType>::Read(const ReadOptions& options) const
    -> ReadingOf<bool>
requires Reads<M> {
  return Fetch<M>(this->place_, NewRead(this->place_, options), options,
                  &internal::ToFlag);
}

template <Mode M>
auto BasicCounter<M>::Add(int64_t amount, const Options& options) const
    -> Mutated {
  Mutation mutation = NewMutation(this->place_, Verb::kAdd);
  mutation.amount = amount;
  return Mutate<M>(this->place_, std::move(mutation), options);
}

template <Mode M>
auto BasicCounter<M>::Reset(const Options& options) const -> Mutated {
  return Mutate<M>(this->place_, NewMutation(this->place_, Verb::kReset),
                   options);
}

template <Mode M>
auto BasicCounter<M>::Read(const ReadOptions& options) const
    -> ReadingOf<int64_t>
requires Reads<M> {
  return Fetch<M>(this->place_, NewRead(this->place_, options), options,
                  &internal::ToNumber);
}

template <Mode M>
auto BasicString<M>::Add(int64_t amount, const Options& options) const
    -> Mutated {
  return BasicCounter<M>(this->place_).Add(amount, options);
}

// --- Sorted sets and lists -------------------------------------------------

template <Mode M>
auto BasicSortedSet<M>::Add(absl::string_view member, double score,
                            const Options& options) const -> Mutated {
  return MutateValue<M>(Below(this->place_, member, Type::kScore), Verb::kWrite,
                        crdt::ScoreText(score), options);
}

template <Mode M>
auto BasicSortedSet<M>::AddMillionths(absl::string_view member,
                                      int64_t millionths,
                                      const Options& options) const -> Mutated {
  return BasicCounter<M>(Below(this->place_, member, Type::kScore))
      .Add(millionths, options);
}

template <Mode M>
auto BasicSortedSet<M>::Remove(absl::string_view member,
                               const Options& options) const -> Mutated {
  return BasicMap<M>(this->place_)
      .Remove({std::string(member), Type::kScore}, options);
}

template <Mode M>
auto BasicSortedSet<M>::Clear(const Options& options) const -> Mutated {
  return BasicMap<M>(this->place_).Clear(options);
}

template <Mode M>
auto BasicSortedSet<M>::Score(absl::string_view member,
                              const ReadOptions& options) const
    -> ReadingOf<std::optional<double>>
requires Reads<M> {
  return Fetch<M>(this->place_,
                  NewRead(Below(this->place_, member, Type::kScore), options),
                  options, &internal::ToScore);
}

template <Mode M>
auto BasicSortedSet<M>::Read(const Page& page, const ReadOptions& options) const
    -> ReadingOf<std::vector<ScoredMember>>
requires Reads<M> {
  return Fetch<M>(this->place_,
                  NewReadOfFields(this->place_, page, Type::kScore, options),
                  options, &internal::ToScoredMembers);
}

template <Mode M>
auto BasicList<M>::PushBack(absl::string_view value,
                            const Options& options) const -> Mutated {
  return Mutate<M>(this->place_,
                   net::NewPush(this->place_.object, crdt::End::kBack, value),
                   options);
}

template <Mode M>
auto BasicList<M>::PushFront(absl::string_view value,
                             const Options& options) const -> Mutated {
  return Mutate<M>(this->place_,
                   net::NewPush(this->place_.object, crdt::End::kFront, value),
                   options);
}

template <Mode M>
auto BasicList<M>::Insert(int64_t index, absl::string_view value,
                          const Options& options) const
    -> Mutated requires Reads<M> {
  return InsertItem<M>(this->place_,
                       {this->place_.object, "", index, std::string(value)},
                       options);
}

template <Mode M>
auto BasicList<M>::InsertAfter(absl::string_view position,
                               absl::string_view value,
                               const Options& options) const
    -> Mutated requires Reads<M> {
  return InsertItem<M>(
      this->place_,
      {this->place_.object, std::string(position), 0, std::string(value)},
      options);
}

template <Mode M>
auto BasicList<M>::Write(absl::string_view position, absl::string_view value,
                         const Options& options) const -> Mutated {
  return MutateValue<M>(Below(this->place_, position, Type::kRegister),
                        Verb::kWrite, value, options);
}

template <Mode M>
auto BasicList<M>::Remove(absl::string_view position,
                          const Options& options) const -> Mutated {
  return BasicMap<M>(this->place_)
      .Remove({std::string(position), Type::kRegister}, options);
}

template <Mode M>
auto BasicList<M>::Clear(const Options& options) const -> Mutated {
  return BasicMap<M>(this->place_).Clear(options);
}

template <Mode M>
auto BasicList<M>::Read(const Page& page, const ReadOptions& options) const
    -> ReadingOf<std::vector<ListItem>>
requires Reads<M> {
  return Fetch<M>(this->place_,
                  NewReadOfFields(this->place_, page, Type::kRegister, options),
                  options, &internal::ToListItems);
}

// --- HyperLogLogs ----------------------------------------------------------

template <Mode M>
auto BasicHll<M>::Add(absl::string_view element, const Options& options) const
    -> Mutated {
  return AddAll(One(element), options);
}

template <Mode M>
auto BasicHll<M>::AddAll(std::vector<std::string> elements,
                         const Options& options) const -> Mutated {
  return BasicGrowSet<M>(this->place_).AddAll(std::move(elements), options);
}

template <Mode M>
auto BasicHll<M>::Merge(absl::string_view sketch, const Options& options) const
    -> Mutated {
  Options without_token = options;  // with one it would replace
  without_token.token.reset();
  return MutateValue<M>(this->place_, Verb::kWrite, sketch, without_token);
}

template <Mode M>
auto BasicHll<M>::Count(const ReadOptions& options) const -> ReadingOf<int64_t>
requires Reads<M> {
  return Fetch<M>(this->place_, NewRead(this->place_, options), options,
                  &internal::ToNumber);
}

template <Mode M>
auto BasicHll<M>::Sketch(const ReadOptions& options) const
    -> ReadingOf<std::optional<std::string>>
requires Reads<M> {
  return Fetch<M>(this->place_, NewRead(this->place_, options), options,
                  &internal::ToRegister);
}

// --- Maps and buckets ------------------------------------------------------

template <Mode M>
auto BasicMap<M>::Remove(const Field& field, const Options& options) const
    -> Mutated {
  Mutation mutation = NewMutation(this->place_, Verb::kRemoveField);
  mutation.child = field;
  return Mutate<M>(this->place_, std::move(mutation), options);
}

template <Mode M>
auto BasicMap<M>::Clear(const Options& options) const -> Mutated {
  return Mutate<M>(this->place_, NewMutation(this->place_, Verb::kClear),
                   options);
}

template <Mode M>
auto BasicMap<M>::Read(const FieldPage& page, const ReadOptions& options) const
    -> ReadingOf<View>
requires Reads<M> {
  replica::ReadRequest request = NewRead(this->place_, options);
  request.spec.after_field = page.after;
  request.spec.limit = page.limit;
  return Fetch<M>(this->place_, std::move(request), options, &internal::ToView);
}

template <Mode M>
Place BasicMap<M>::ChildAt(absl::string_view name, Type type) const {
  return Below(this->place_, name, type);
}

template <Mode M>
Place BasicBucket<M>::ChildAt(absl::string_view name, Type type) const {
  Place child = place_;
  child.object.key = std::string(name);
  child.object.type = type;
  return child;
}

template <Mode M>
BasicSortedSet<M> BasicBucket<M>::zset(absl::string_view key) const {
  return BasicSortedSet<M>(ChildAt(key, Type::kSortedSet));
}
template <Mode M>
BasicList<M> BasicBucket<M>::list(absl::string_view key) const {
  return BasicList<M>(ChildAt(key, Type::kList));
}
template <Mode M>
BasicHll<M> BasicBucket<M>::hll(absl::string_view key) const {
  return BasicHll<M>(ChildAt(key, Type::kHll));
}
template <Mode M>
BasicJson<M> BasicBucket<M>::json(absl::string_view key) const {
  return BasicJson<M>(ChildAt(key, Type::kJson));
}

template <Mode M>
BasicRegister<M> Children<M>::reg(absl::string_view name) const {
  return BasicRegister<M>(ChildAt(name, Type::kRegister));
}
template <Mode M>
BasicMultiValue<M> Children<M>::mv(absl::string_view name) const {
  return BasicMultiValue<M>(ChildAt(name, Type::kMultiValue));
}
template <Mode M>
BasicSet<M, Type::kSet> Children<M>::set(absl::string_view name) const {
  return BasicSet<M, Type::kSet>(ChildAt(name, Type::kSet));
}
template <Mode M>
BasicSet<M, Type::kRemoveSet> Children<M>::rwset(absl::string_view name) const {
  return BasicSet<M, Type::kRemoveSet>(ChildAt(name, Type::kRemoveSet));
}
template <Mode M>
BasicGrowSet<M> Children<M>::gset(absl::string_view name) const {
  return BasicGrowSet<M>(ChildAt(name, Type::kGrowSet));
}
template <Mode M>
BasicFlag<M, Type::kEnableFlag> Children<M>::ewflag(
    absl::string_view name) const {
  return BasicFlag<M, Type::kEnableFlag>(ChildAt(name, Type::kEnableFlag));
}
template <Mode M>
BasicFlag<M, Type::kDisableFlag> Children<M>::dwflag(
    absl::string_view name) const {
  return BasicFlag<M, Type::kDisableFlag>(ChildAt(name, Type::kDisableFlag));
}
template <Mode M>
BasicCounter<M> Children<M>::counter(absl::string_view name) const {
  return BasicCounter<M>(ChildAt(name, Type::kCounter));
}
template <Mode M>
BasicString<M> Children<M>::string(absl::string_view name) const {
  return BasicString<M>(ChildAt(name, Type::kString));
}
template <Mode M>
BasicMap<M> Children<M>::map(absl::string_view name) const {
  return BasicMap<M>(ChildAt(name, Type::kMap));
}

template <Mode M>
auto BasicBucket<M>::List(const ListOptions& range,
                          const ReadOptions& options) const -> AnswerOf<Listing>
requires Reads<M> {
  return internal::Await<M, Listing>(place_, [&](auto done) {
    internal::StartListing(*place_.submitter, place_.object.bucket, range,
                           internal::AsCallOptions(options), std::move(done));
  });
}

template <Mode M>
auto BasicBucket<M>::Find(const DocumentQuery& query,
                          const ReadOptions& options) const
    -> AnswerOf<FoundDocuments>
requires Reads<M> {
  return internal::Await<M, FoundDocuments>(place_, [&](auto done) {
    internal::StartQuery(*place_.submitter, place_.object.bucket, query,
                         internal::AsCallOptions(options), std::move(done));
  });
}

template <Mode M>
auto BasicBucket<M>::BeginIndex(absl::string_view field,
                                const IndexOptions& options) const
    -> AnswerOf<IndexStatus>
requires Reads<M> {
  return internal::Await<M, IndexStatus>(place_, [&](auto done) {
    internal::StartIndex(place_.submitter->lister(),
                         internal::IndexOf(place_, field, options),
                         std::move(done));
  });
}

template <Mode M>
absl::Status BasicBucket<M>::CreateIndex(
    absl::string_view field,
    const IndexOptions& options) const requires std::same_as<M, Blocking> {
  place_.submitter->CheckMayBlock();
  return internal::CreateIndexAndWait(place_.submitter->lister(),
                                      internal::IndexOf(place_, field, options),
                                      [](uint32_t) {});
}

template <Mode M>
auto BasicBucket<M>::DropIndex(absl::string_view field,
                               const IndexOptions& options) const
    -> AnswerOf<std::vector<IndexStatus>>
requires Reads<M> {
  return internal::Await<M, std::vector<IndexStatus>>(place_, [&](auto done) {
    internal::StartIndexRequest(place_.submitter->lister(),
                                {replica::IndexChange::kDrop,
                                 internal::IndexOf(place_, field, options)},
                                std::move(done));
  });
}

template <Mode M>
auto BasicBucket<M>::Indexes() const -> AnswerOf<std::vector<IndexStatus>>
requires Reads<M> {
  return internal::Await<M, std::vector<IndexStatus>>(place_, [&](auto done) {
    internal::StartIndexRequest(
        place_.submitter->lister(),
        {replica::IndexChange::kNone, internal::IndexOf(place_, "", {})},
        std::move(done));
  });
}

// The header declares, this file defines: every class in every mode.
#define DOVETAIL_INSTANTIATE(mode)                    \
  template class Handle<mode>;                        \
  template class BasicRegister<mode>;                 \
  template class BasicMultiValue<mode>;               \
  template class BasicGrowSet<mode>;                  \
  template class BasicSet<mode, Type::kSet>;          \
  template class BasicSet<mode, Type::kRemoveSet>;    \
  template class BasicFlag<mode, Type::kEnableFlag>;  \
  template class BasicFlag<mode, Type::kDisableFlag>; \
  template class BasicCounter<mode>;                  \
  template class BasicString<mode>;                   \
  template class BasicSortedSet<mode>;                \
  template class BasicList<mode>;                     \
  template class BasicHll<mode>;                      \
  template class Children<mode>;                      \
  template class BasicMap<mode>;                      \
  template class BasicBucket<mode>
DOVETAIL_INSTANTIATE(Blocking);
DOVETAIL_INSTANTIATE(Async);
DOVETAIL_INSTANTIATE(Batched);
#undef DOVETAIL_INSTANTIATE

}  // namespace dovetail
