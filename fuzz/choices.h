// The input of a target, read as a row of decisions. Past its end all are 0.
#ifndef DOVETAIL_FUZZ_CHOICES_H_
#define DOVETAIL_FUZZ_CHOICES_H_

#include <cstddef>
#include <cstdint>

#include "absl/strings/string_view.h"

namespace dovetail::fuzz {

// Borrows its bytes.
class Choices {
 public:
  explicit Choices(absl::string_view bytes) : rest_(bytes) {}
  Choices(const uint8_t* data, size_t size)
      : rest_(reinterpret_cast<const char*>(data), size) {}

  absl::string_view Take(size_t bytes) {
    const absl::string_view taken = rest_.substr(0, bytes);
    rest_.remove_prefix(taken.size());
    return taken;
  }
  uint8_t Byte() { return empty() ? 0 : static_cast<uint8_t>(Take(1)[0]); }
  // Requires: count > 0. Reaches the first 65,536.
  uint32_t Below(size_t count) {
    size_t drawn = Byte();
    if (count > 256) drawn = drawn << 8 | Byte();
    return static_cast<uint32_t>(drawn % count);
  }
  bool Flip() { return Below(2) == 1; }

  bool empty() const { return rest_.empty(); }
  absl::string_view rest() const { return rest_; }

 private:
  absl::string_view rest_;
};

}  // namespace dovetail::fuzz

#endif  // DOVETAIL_FUZZ_CHOICES_H_
