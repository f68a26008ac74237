#include "replica/store/rocks_manifest.h"

#include <charconv>
#include <cstddef>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "replica/store/rocks_log.h"

namespace dovetail::replica {
namespace {

// The last digits of a session, in base 36, are its low 62 bits.
constexpr size_t kSessionDigits = 12;
constexpr char kTableIdBytes = 16;

bool NamesSession(const std::string& records, const std::string& session) {
  if (session.size() < kSessionDigits) return false;
  const char* const end = session.data() + session.size();
  uint64_t bits = 0;
  if (std::from_chars(end - kSessionDigits, end, bits, 36).ptr != end) {
    return false;
  }
  std::string id(1, kTableIdBytes);
  for (int byte = 0; byte < 7; ++byte, bits >>= 8) {
    id.push_back(static_cast<char>(bits));
  }
  return absl::StrContains(records, id);
}

}  // namespace

rocksdb::Status ManifestIds::Read(rocksdb::Env& env,
                                  const std::string& directory) {
  std::string name, blocks;
  rocksdb::Status read =
      rocksdb::ReadFileToString(&env, directory + "/CURRENT", &name);
  if (!read.ok()) return read;
  read = rocksdb::ReadFileToString(
      &env, absl::StrCat(directory, "/", absl::StripAsciiWhitespace(name)),
      &blocks);
  // Each block begins with a header, also in the middle of a record.
  for (size_t at = kLogHeaderBytes; at < blocks.size(); at += kLogBlockBytes) {
    records_.append(blocks, at, kLogBlockBytes - kLogHeaderBytes);
  }
  return read;
}

bool ManifestIds::Has(uint64_t table,
                      const rocksdb::TableProperties& properties) {
  const auto [known, is_new] = sessions_.try_emplace(properties.db_session_id);
  if (is_new) known->second = NamesSession(records_, known->first);
  return known->second && properties.orig_file_number == table;
}

}  // namespace dovetail::replica
