// The files of page/ and the chart library, embedded by CMakeLists.txt.
#ifndef DOVETAIL_SRC_CONSOLE_PAGE_FILES_H_
#define DOVETAIL_SRC_CONSOLE_PAGE_FILES_H_

#include "absl/strings/string_view.h"
#include "absl/types/span.h"

namespace dovetail::console {

struct PageFile {
  absl::string_view path;
  const char* type;
  absl::string_view content;
};

absl::Span<const PageFile> PageFiles();

}  // namespace dovetail::console

#endif  // DOVETAIL_SRC_CONSOLE_PAGE_FILES_H_
