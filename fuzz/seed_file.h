// Puts one seed of a corpus on the disk.
#ifndef DOVETAIL_FUZZ_SEED_FILE_H_
#define DOVETAIL_FUZZ_SEED_FILE_H_

#include <filesystem>
#include <fstream>
#include <string>

#include "crdt/check.h"

namespace dovetail::fuzz {

inline void Write(const std::filesystem::path& file, const std::string& bytes) {
  std::filesystem::create_directories(file.parent_path());
  std::ofstream out(file, std::ios::binary);
  out << bytes;
  out.close();
  DOVETAIL_CHECK(out.good());
}

// The seeds of calls, replies, configurations, stored bytes and lies.
void WriteNodeSeeds(const std::filesystem::path& root);

}  // namespace dovetail::fuzz

#endif  // DOVETAIL_FUZZ_SEED_FILE_H_
