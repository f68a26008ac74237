#include "src/backup/manifest.h"

#include <algorithm>
#include <filesystem>
#include <system_error>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "crdt/check.h"
#include "src/backup/backup.h"
#include "src/files/files.h"

namespace dovetail::backup {
namespace {

constexpr absl::string_view kLayout = "dovetail backup, layout 1";
constexpr absl::string_view kClusterLayout =
    "dovetail cluster backup, layout 1";
constexpr absl::string_view kCheck = "check ";

std::string WithCheck(absl::string_view body) {
  return absl::StrCat(body, kCheck, HexOf(replica::HashBytes(body)), "\n");
}

// Empty if the last line does not match.
absl::string_view WithoutCheck(absl::string_view text) {
  const absl::string_view body =
      text.substr(0, text.rfind(absl::StrCat("\n", kCheck)) + 1);
  return text == WithCheck(body) ? body : "";
}

// "KEY VALUE", or nothing.
bool Take(const std::vector<std::string>& lines, size_t& at,
          absl::string_view key, std::string& value) {
  if (at >= lines.size()) return false;
  absl::string_view line = lines[at];
  if (!absl::StartsWith(line, key)) return false;
  line.remove_prefix(key.size());
  if (line.empty() || line[0] != ' ') return false;
  value = std::string(line.substr(1));
  ++at;
  return true;
}

bool ParseFile(const std::string& text, File& file) {
  const std::vector<std::string> words = absl::StrSplit(text, ' ');
  if (words.size() != 3 || !absl::SimpleAtoi(words[1], &file.bytes)) {
    return false;
  }
  file.name = words[0];
  file.hash = words[2];
  // Never out of the folder.
  return !file.name.empty() && !absl::StrContains(file.name, "/") &&
         file.name != "." && file.name != "..";
}

}  // namespace

uint64_t Manifest::bytes() const {
  uint64_t sum = 0;
  for (const File& file : files) sum += file.bytes;
  return sum;
}

std::string HexOf(const replica::Hash128& hash) {
  return absl::StrCat(absl::Hex(hash.high, absl::kZeroPad16),
                      absl::Hex(hash.low, absl::kZeroPad16));
}

absl::Status CheckName(absl::string_view name) {
  const bool fits =
      !name.empty() && name.size() <= kNameBytesMax && name[0] != '.' &&
      std::all_of(name.begin(), name.end(), [](char c) {
        return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '.' ||
               c == '_' || c == '-';
      });
  if (fits) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(
      "\"", name.substr(0, kNameBytesMax),
      "\" is not a valid backup name; use 1 to ", kNameBytesMax,
      " letters, digits, '.', '_' or '-', not starting with '.': each node "
      "creates a directory with this name in its backup_dir"));
}

std::string Encode(const Manifest& manifest) {
  const Origin& origin = manifest.origin;
  std::string text = absl::StrCat(
      kLayout, "\ncluster ", origin.cluster, "\nnode ", origin.node,
      "\npartitions ", origin.partitions, "\ntime_ms ", origin.time_ms, "\n");
  for (const File& file : manifest.files) {
    absl::StrAppend(&text, "file ", file.name, " ", file.bytes, " ", file.hash,
                    "\n");
  }
  return WithCheck(text);
}

std::optional<Manifest> Decode(absl::string_view text) {
  const absl::string_view body = WithoutCheck(text);
  const std::vector<std::string> lines =
      absl::StrSplit(body, '\n', absl::SkipEmpty());
  Manifest manifest;
  size_t at = 1;
  std::string partitions, time_ms, file_text;
  if (lines.empty() || lines[0] != kLayout ||
      !Take(lines, at, "cluster", manifest.origin.cluster) ||
      !Take(lines, at, "node", manifest.origin.node) ||
      !Take(lines, at, "partitions", partitions) ||
      !absl::SimpleAtoi(partitions, &manifest.origin.partitions) ||
      !Take(lines, at, "time_ms", time_ms) ||
      !absl::SimpleAtoi(time_ms, &manifest.origin.time_ms)) {
    return std::nullopt;
  }
  while (Take(lines, at, "file", file_text)) {
    File file;
    if (!ParseFile(file_text, file)) return std::nullopt;
    manifest.files.push_back(std::move(file));
  }
  if (at != lines.size()) return std::nullopt;
  return manifest;
}

bool HasFileIds(const Manifest& manifest) {
  return std::ranges::all_of(
      manifest.files, [](const File& file) { return IsFileId(file.hash); });
}

bool IsFileId(absl::string_view text) {
  return text.size() == 32 &&
         text.find_first_not_of("0123456789abcdef") == text.npos;
}

uint64_t ClusterManifest::bytes() const {
  uint64_t sum = 0;
  for (const Manifest& node : nodes) sum += node.bytes();
  return sum;
}

std::string Encode(const ClusterManifest& manifest) {
  std::string text = absl::StrCat(
      kClusterLayout, "\nsequence ", manifest.sequence, "\ntime_ms ",
      manifest.time_ms, "\nsources ", absl::StrJoin(manifest.sources, " "),
      "\norigin ", manifest.origin, "\n");
  for (const Manifest& node : manifest.nodes) text += Encode(node);
  return WithCheck(text);
}

std::optional<ClusterManifest> DecodeClusterManifest(absl::string_view text) {
  const std::vector<absl::string_view> parts =
      absl::StrSplit(WithoutCheck(text), kLayout);
  const std::vector<std::string> lines =
      absl::StrSplit(parts.front(), '\n', absl::SkipEmpty());
  ClusterManifest manifest;
  size_t at = 1;
  std::string sequence, time_ms, sources;
  if (lines.size() != 5 || lines[0] != kClusterLayout ||
      !Take(lines, at, "sequence", sequence) ||
      !absl::SimpleAtoi(sequence, &manifest.sequence) ||
      !Take(lines, at, "time_ms", time_ms) ||
      !absl::SimpleAtoi(time_ms, &manifest.time_ms) ||
      !Take(lines, at, "sources", sources) ||
      !Take(lines, at, "origin", manifest.origin) ||
      !CheckName(manifest.origin).ok()) {
    return std::nullopt;
  }
  for (const absl::string_view word : absl::StrSplit(sources, ' ')) {
    size_t& source = manifest.sources.emplace_back();
    if (!absl::SimpleAtoi(word, &source) || source >= parts.size() - 1)
      return std::nullopt;
  }
  for (size_t i = 1; i < parts.size(); ++i) {
    std::optional<Manifest> node = Decode(absl::StrCat(kLayout, parts[i]));
    if (!node || !HasFileIds(*node) ||
        node->origin.partitions != manifest.sources.size())
      return std::nullopt;
    manifest.nodes.push_back(*std::move(node));
  }
  return manifest;
}

absl::Status WriteManifest(const std::string& directory,
                           const Manifest& manifest) {
  const std::string path = absl::StrCat(directory, "/", kBackupFile);
  return files::WriteFile(path, Encode(manifest));
}

absl::StatusOr<Manifest> ReadManifest(const std::string& directory) {
  const std::string path = absl::StrCat(directory, "/", kBackupFile);
  std::error_code error;
  if (!std::filesystem::exists(path, error)) {
    return absl::FailedPreconditionError(
        absl::StrCat(directory, " is not a backup, or is incomplete: ",
                     error ? error.message()
                           : absl::StrCat("it has no ", kBackupFile, " file")));
  }
  DOVETAIL_ASSIGN_OR_RETURN(const std::string content, files::ReadFile(path));
  std::optional<Manifest> manifest = Decode(content);
  if (!manifest) {
    return absl::DataLossError(
        absl::StrCat(path, " is corrupt or was written by a newer version"));
  }
  return *std::move(manifest);
}

}  // namespace dovetail::backup
