#include "src/server/data/cluster_file.h"

#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/codec.h"
#include "replica/hash.h"
#include "src/files/files.h"

namespace dovetail::server {
namespace {

constexpr absl::string_view kLayout = "dovetail cluster, layout 1\n";
constexpr absl::string_view kFeaturesLayout = "dovetail features, layout 1\n";
constexpr absl::string_view kVotesLayout = "dovetail votes, layout 1\n";
constexpr size_t kTextBytesMax = 4 << 10;
constexpr size_t kStateBytesMax = 16 << 20;

absl::StatusOr<replica::MemberRecord> ReadRecord(crdt::Reader& in) {
  const absl::string_view bytes = in.Bytes(kTextBytesMax);
  DOVETAIL_RETURN_IF_ERROR(in.status());
  return replica::DecodeMemberRecord(bytes);
}

std::string WithChecksum(absl::string_view layout, const std::string& body) {
  std::string bytes(layout);
  crdt::Writer file(&bytes);
  file.Bytes(body);
  const replica::Hash128 hash = replica::HashBytes(body);
  file.Fixed64(hash.high);
  file.Fixed64(hash.low);
  return bytes;
}

absl::StatusOr<absl::string_view> CheckedBody(absl::string_view layout,
                                              absl::string_view bytes) {
  if (!absl::StartsWith(bytes, layout)) {
    return absl::InvalidArgumentError("unknown format");
  }
  bytes.remove_prefix(layout.size());
  crdt::Reader file(bytes);
  const absl::string_view body = file.Bytes(kStateBytesMax);
  const replica::Hash128 hash{file.Fixed64(), file.Fixed64()};
  DOVETAIL_RETURN_IF_ERROR(file.Finish());
  if (replica::HashBytes(body) != hash) {
    return absl::InvalidArgumentError("checksum mismatch");
  }
  return body;
}

// For a file that matches its checksum but does not decode. Without it, the
// node would start on data that it cannot read.
absl::Status WrittenByLaterRelease(const std::string& path,
                                   const absl::Status& why) {
  return absl::FailedPreconditionError(absl::StrCat(
      path, " is intact, but this release cannot read it (", why.message(),
      "); keep the file, and start the release that wrote it"));
}

absl::StatusOr<replica::Announcements> DecodeAnnouncements(
    absl::string_view bytes, uint64_t incarnation) {
  DOVETAIL_ASSIGN_OR_RETURN(const absl::string_view body,
                            CheckedBody(kFeaturesLayout, bytes));
  crdt::Reader in(body);
  in.ExpectVersion();
  const bool stale = in.Varint() < incarnation;
  const auto announcements = replica::Announcements::ReadFrom(in);
  DOVETAIL_RETURN_IF_ERROR(in.Finish());
  return stale ? replica::Announcements() : announcements;
}

}  // namespace

std::string EncodeClusterState(const ClusterState& state) {
  std::string body;
  crdt::Writer out(&body);
  out.Byte(crdt::kCodecVersion);
  out.Varint(state.incarnation);
  out.Bytes(state.listen);
  out.Bytes(state.peer_listen);
  out.Bytes(replica::EncodeMemberRecord(state.self));
  out.Bytes(replica::EncodeClusterConfig(state.config));
  out.Varint(state.peers.size());
  for (const replica::MemberRecord& peer : state.peers) {
    out.Bytes(replica::EncodeMemberRecord(peer));
  }
  return WithChecksum(kLayout, body);
}

absl::StatusOr<ClusterState> DecodeClusterState(absl::string_view bytes) {
  DOVETAIL_ASSIGN_OR_RETURN(const absl::string_view body,
                            CheckedBody(kLayout, bytes));
  crdt::Reader in(body);
  in.ExpectVersion();
  ClusterState state;
  state.incarnation = in.Varint();
  state.listen = std::string(in.Bytes(kTextBytesMax));
  state.peer_listen = std::string(in.Bytes(kTextBytesMax));
  DOVETAIL_ASSIGN_OR_RETURN(state.self, ReadRecord(in));
  const absl::string_view config = in.Bytes(replica::kClusterConfigBytesMax);
  DOVETAIL_RETURN_IF_ERROR(in.status());
  DOVETAIL_ASSIGN_OR_RETURN(state.config, replica::DecodeClusterConfig(config));
  if (!state.config.ring.has_value()) in.Fail("no ring");
  const size_t peers = in.Count(1);
  for (size_t i = 0; i < peers && in.ok(); ++i) {
    DOVETAIL_ASSIGN_OR_RETURN(replica::MemberRecord peer, ReadRecord(in));
    state.peers.push_back(std::move(peer));
  }
  DOVETAIL_RETURN_IF_ERROR(in.Finish());
  return state;
}

absl::StatusOr<std::optional<ClusterState>> LoadClusterState(
    const std::string& data_dir) {
  const std::string path = absl::StrCat(data_dir, "/", kClusterFile);
  DOVETAIL_ASSIGN_OR_RETURN(const std::optional<std::string> bytes,
                            files::ReadFileIfAny(path));
  if (!bytes.has_value()) return std::nullopt;
  auto state = DecodeClusterState(*bytes);
  if (!state.ok()) {
    if (CheckedBody(kLayout, *bytes).ok())
      return WrittenByLaterRelease(path, state.status());
    return absl::DataLossError(
        absl::StrCat(path, " is corrupt: ", state.status().message(),
                     "; move it aside and restart with --join, or with the "
                     "original --member list"));
  }
  return *std::move(state);
}

absl::Status SaveClusterState(const std::string& data_dir,
                              const ClusterState& state) {
  return files::WriteFile(absl::StrCat(data_dir, "/", kClusterFile),
                          EncodeClusterState(state));
}

absl::StatusOr<replica::Announcements> LoadAnnouncements(
    const std::string& data_dir, uint64_t incarnation) {
  const std::string path = absl::StrCat(data_dir, "/", kFeaturesFile);
  DOVETAIL_ASSIGN_OR_RETURN(const std::optional<std::string> bytes,
                            files::ReadFileIfAny(path));
  if (!bytes.has_value()) return replica::Announcements();
  auto announcements = DecodeAnnouncements(*bytes, incarnation);
  if (announcements.ok()) return announcements;
  return absl::DataLossError(
      absl::StrCat(path, " is damaged: ", announcements.status().message(),
                   "; remove it, and the node rebuilds it from its peers"));
}

absl::Status SaveAnnouncements(const std::string& data_dir,
                               uint64_t incarnation,
                               const replica::Announcements& announcements) {
  std::string body;
  crdt::Writer out(&body);
  out.Byte(crdt::kCodecVersion);
  out.Varint(incarnation);
  announcements.AppendTo(out);
  return files::WriteFile(absl::StrCat(data_dir, "/", kFeaturesFile),
                          WithChecksum(kFeaturesLayout, body));
}

absl::StatusOr<replica::VoteState> LoadVoteState(const std::string& data_dir) {
  const std::string path = absl::StrCat(data_dir, "/", kVotesFile);
  DOVETAIL_ASSIGN_OR_RETURN(const std::optional<std::string> bytes,
                            files::ReadFileIfAny(path));
  if (!bytes.has_value()) return replica::VoteState();
  const absl::StatusOr<absl::string_view> body =
      CheckedBody(kVotesLayout, *bytes);
  crdt::Reader in(body.value_or(""));
  replica::VoteState state = replica::VoteState::ReadFrom(in);
  const absl::Status read = body.ok() ? in.Finish() : body.status();
  if (read.ok()) return state;
  if (body.ok()) return WrittenByLaterRelease(path, read);
  return absl::DataLossError(
      absl::StrCat(path, " is corrupt: ", read.message(),
                   "; remove it once all other members are up and show the "
                   "same epoch in `dovetail cluster status`"));
}

absl::Status SaveVoteState(const std::string& data_dir,
                           const replica::VoteState& state) {
  std::string body;
  crdt::Writer out(&body);
  state.AppendTo(out);
  return files::WriteFile(absl::StrCat(data_dir, "/", kVotesFile),
                          WithChecksum(kVotesLayout, body));
}

}  // namespace dovetail::server
