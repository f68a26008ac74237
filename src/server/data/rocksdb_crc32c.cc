// Debian builds RocksDB without SSE 4.2, so it checksums the write-ahead log
// and blob files in software. The linker redirects those calls here (--wrap).
#include <nmmintrin.h>

#include <cstddef>
#include <cstdint>
#include <cstring>

// Also in CMakeLists.txt.
#define DOVETAIL_CRC32C_SYMBOL "_ZN7rocksdb6crc32c6ExtendEjPKcm"

namespace dovetail::server {
namespace {

[[gnu::target("sse4.2")]] uint32_t HardwareCrc32c(uint32_t crc,
                                                  const char* data,
                                                  size_t size) {
  uint64_t wide = ~crc;
  for (uint64_t word = 0; size >= sizeof word; size -= sizeof word) {
    std::memcpy(&word, data, sizeof word);
    wide = _mm_crc32_u64(wide, word);
    data += sizeof word;
  }
  crc = static_cast<uint32_t>(wide);
  for (; size > 0; --size)
    crc = _mm_crc32_u8(crc, static_cast<uint8_t>(*data++));
  return ~crc;
}

}  // namespace

// rocksdb::crc32c::Extend, and its replacement.
uint32_t PortableCrc32c(uint32_t crc, const char* data,
                        size_t size) asm("__real_" DOVETAIL_CRC32C_SYMBOL);
[[gnu::used]] uint32_t Crc32c(uint32_t crc, const char* data, size_t size) asm(
    "__wrap_" DOVETAIL_CRC32C_SYMBOL);

uint32_t Crc32c(uint32_t crc, const char* data, size_t size) {
  return __builtin_cpu_supports("sse4.2") ? HardwareCrc32c(crc, data, size)
                                          : PortableCrc32c(crc, data, size);
}

}  // namespace dovetail::server
