#include "src/server/system/cgroup.h"

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "src/files/files.h"

namespace dovetail::server {

std::vector<std::string> ReadOfCgroups(absl::string_view file,
                                       absl::string_view controller) {
  std::vector<std::string> texts;
  const auto own = files::ReadFile("/proc/self/cgroup");
  if (!own.ok()) return texts;
  for (absl::string_view line : absl::StrSplit(*own, '\n')) {
    const std::vector<std::string> fields =
        absl::StrSplit(line, absl::MaxSplits(':', 2));
    // Controllers may share a hierarchy, as in "cpu,cpuacct".
    if (fields.size() != 3 ||
        !absl::StrContains(absl::StrCat(",", fields[1], ","),
                           absl::StrCat(",", controller, ",")))
      continue;
    std::string path = fields[2];
    while (true) {
      const auto read = [&](absl::string_view mount) {
        return files::ReadFile(
            absl::StrCat("/sys/fs/cgroup/", mount, path, "/", file));
      };
      auto text = read(controller);
      if (!text.ok()) text = read(fields[1]);
      if (text.ok()) texts.push_back(*text);
      if (path.empty()) break;
      path.resize(path.rfind('/'));
    }
  }
  return texts;
}

}  // namespace dovetail::server
