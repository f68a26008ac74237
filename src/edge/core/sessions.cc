#include "src/edge/core/sessions.h"

#include <map>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "src/client/sessions/saved_session.h"

namespace dovetail::internal {

absl::Status CheckCluster(const replica::SessionToken& token,
                          uint32_t partitions) {
  if (token.partitions == partitions) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("the session belongs to a cluster with ", token.partitions,
                   " partitions; this one has ", partitions));
}

absl::StatusOr<std::string> AddToSession(EdgeState& state,
                                         absl::string_view session) {
  std::map<replica::PartitionId, replica::SessionToken> tokens;
  if (!session.empty()) {
    DOVETAIL_ASSIGN_OR_RETURN(auto given, ReadSavedSession(session));
    for (auto& token : given) tokens.emplace(token.partition, std::move(token));
  }
  auto lock = state.Lock();
  const std::vector<replica::SessionToken> arrived = state.uploader->Arrived();
  lock.unlock();
  for (const auto& [partition, token] : tokens) {
    if (arrived.empty()) break;
    DOVETAIL_RETURN_IF_ERROR(CheckCluster(token, arrived.front().partitions));
  }
  for (const replica::SessionToken& own : arrived) {
    replica::SessionToken& token = tokens[own.partition];
    token.MergeFrom(own);
    const size_t bytes = token.Encode().size();
    if (bytes <= replica::kSessionTokenBytesMax) continue;
    return absl::ResourceExhaustedError(absl::StrCat(
        "the session would take ", bytes,
        " bytes for one partition; the limit is ",
        replica::kSessionTokenBytesMax, " (kSessionTokenBytesMax)"));
  }
  std::vector<replica::SessionToken> all;
  for (auto& [partition, token] : tokens) all.push_back(std::move(token));
  return replica::EncodeSession(all);
}

}  // namespace dovetail::internal
