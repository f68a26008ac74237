#include "src/redis/split.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "src/redis/commands/call.h"

namespace dovetail::redis {
namespace {

using Parts = absl::InlinedVector<std::pair<replica::PartitionId, Words>, 1>;

absl::StatusOr<Parts> Whole(Words words, const Backend& backend) {
  const std::vector<absl::string_view> keys = Commands().KeysOf(words);
  if (keys.empty()) return SyntaxError();
  const replica::PartitionId partition = backend.PartitionOf(keys.front());
  if (AreApart(keys, backend)) {
    return Refusal(
        "CROSSSLOT Keys in request don't hash to the same slot: this command "
        "requires all keys in one partition; use a {tag}");
  }
  Parts one;
  one.emplace_back(partition, std::move(words));
  return one;
}

Parts ByKeys(const CommandRow& row, Words words, const Backend& backend) {
  Parts parts;
  std::map<replica::PartitionId, size_t> places;
  for (auto key = words.begin() + 1; key != words.end(); key += row.keys.step) {
    const replica::PartitionId partition = backend.PartitionOf(*key);
    const size_t place =
        row.across == Across::kEach
            ? parts.size()
            : places.try_emplace(partition, parts.size()).first->second;
    if (place == parts.size()) parts.emplace_back(partition, Words{words[0]});
    std::move(key, key + row.keys.step,
              std::back_inserter(parts[place].second));
  }
  return parts;
}

}  // namespace

absl::StatusOr<Pieces> Split(const CommandRow& row, Words words,
                             const std::string& bucket, Protocol protocol,
                             Backend& backend) {
  if (std::ranges::any_of(words, replica::IsParcel) &&
      std::ranges::any_of(Commands().KeysOf(words), replica::IsParcel)) {
    return Refusal(absl::StrCat("ERR keys that begin with ",
                                replica::kParcelPrefix,
                                " are reserved for internal use"));
  }
  DOVETAIL_ASSIGN_OR_RETURN(Parts parts,
                            row.across == Across::kRefused
                                ? Whole(std::move(words), backend)
                                : ByKeys(row, std::move(words), backend));
  Pieces pieces{&row, protocol, {}};
  for (auto& [partition, its_words] : parts) {
    DOVETAIL_ASSIGN_OR_RETURN(
        net::Allowed<net::CommandCall> call,
        backend.gate().Pass(
            {bucket, std::move(its_words), RightsFor(row.effect)}, Commands()));
    backend.gate().Record(call, Commands());
    pieces.each.push_back({partition, std::move(call)});
  }
  return pieces;
}

absl::Status CheckOpen(const Backend& backend) {
  const absl::Status enabled = backend.CheckEnabled();
  if (enabled.ok()) return enabled;
  // Client libraries retry after LOADING.
  return Refusal(
      absl::StrCat(absl::IsUnavailable(enabled) ? "LOADING" : "ERR",
                   " Redis support is not enabled yet: ", enabled.message()));
}

bool AreApart(const std::vector<absl::string_view>& keys,
              const Backend& backend) {
  if (keys.size() < 2) return false;
  const replica::PartitionId first = backend.PartitionOf(keys.front());
  return std::any_of(keys.begin() + 1, keys.end(), [&](absl::string_view key) {
    return backend.PartitionOf(key) != first;
  });
}

std::string AnswerOf(const absl::Status& error) {
  return IsRefusal(error) ? Error(error.message()) : ErrorOf(error);
}

}  // namespace dovetail::redis
