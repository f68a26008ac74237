#include "src/server/cgroup.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "src/files/files.h"

namespace dovetail::server {

std::vector<std::string> ReadOfCgroups(absl::string_view file,
                                       absl::string_view controller) {
  std::vector<std::string> texts;
  const auto own = files::ReadFile("/proc/self/cgroup");
  if (!own.ok()) return texts;
  for (absl::string_view line : absl::StrSplit(*own, '\n')) {
    line.remove_prefix(line.find(':') + 1);
    if (!absl::ConsumePrefix(&line, absl::StrCat(controller, ":"))) continue;
    std::string path(line);
    while (true) {
      const auto text = files::ReadFile(
          absl::StrCat("/sys/fs/cgroup/", controller, path, "/", file));
      if (text.ok()) texts.push_back(*text);
      if (path.empty()) break;
      path.resize(path.rfind('/'));
    }
  }
  return texts;
}

}  // namespace dovetail::server
