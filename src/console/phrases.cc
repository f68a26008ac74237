#include "src/console/phrases.h"

#include <cstddef>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/types/span.h"

namespace dovetail::console {

std::string BytesText(uint64_t bytes) {
  constexpr const char* kUnits[] = {"B", "KiB", "MiB", "GiB", "TiB"};
  size_t unit = 0;
  auto value = static_cast<double>(bytes);
  while (value >= 1024 && unit + 1 < std::size(kUnits)) {
    value /= 1024;
    ++unit;
  }
  return absl::StrFormat("%.*f %s", unit == 0 ? 0 : 1, value, kUnits[unit]);
}

std::string DurationText(absl::Duration duration) {
  for (const auto& [unit, name] : {std::pair(absl::Hours(24), " days"),
                                   std::pair(absl::Hours(1), " hours"),
                                   std::pair(absl::Minutes(1), " min"),
                                   std::pair(absl::Seconds(1), " s")}) {
    if (duration >= 2 * unit) return absl::StrCat(duration / unit, name);
  }
  return absl::StrCat(absl::ToInt64Milliseconds(duration), " ms");
}

std::string Counted(uint64_t count, absl::string_view noun) {
  return absl::StrCat(count, " ", noun, count == 1 ? "" : "s");
}

std::string ShortList(const std::vector<std::string>& items) {
  const auto shown = absl::MakeSpan(items).subspan(0, 5);
  std::string text = absl::StrJoin(shown, ", ");
  if (items.size() > shown.size())
    absl::StrAppend(&text, " and ", items.size() - shown.size(), " more");
  return text;
}

}  // namespace dovetail::console
