// Quantities and lists in text for operators.
#ifndef DOVETAIL_SRC_CONSOLE_PHRASES_H_
#define DOVETAIL_SRC_CONSOLE_PHRASES_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "absl/time/time.h"

namespace dovetail::console {

// "734 B", "12.3 KiB", "4.0 GiB"
std::string BytesText(uint64_t bytes);
// Rounded down to one unit: "250 ms", "90 s", "5 min", "3 days".
std::string DurationText(absl::Duration duration);
// "1 partition", "2 partitions"
std::string Counted(uint64_t count, absl::string_view noun);
// "a, b, c, d, e and 7 more"
std::string ShortList(const std::vector<std::string>& items);

}  // namespace dovetail::console

#endif  // DOVETAIL_SRC_CONSOLE_PHRASES_H_
