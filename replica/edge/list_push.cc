#include "replica/edge/list_push.h"

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "crdt/check.h"
#include "crdt/path.h"
#include "crdt/types/position.h"

namespace dovetail::replica {
namespace {

constexpr size_t kPositionsPerProbe = 64;

// Up to `limit` positions of `list` after `after`, which may be empty.
absl::StatusOr<std::vector<std::string>> PositionsAfter(
    crdt::StateView& rows, const crdt::ObjectId& list, const std::string& after,
    size_t limit) {
  std::vector<std::string> positions;
  const crdt::Path from =
      after.empty() ? crdt::Path()
                    : crdt::Path().ChildField({after, crdt::Type::kRegister});
  DOVETAIL_RETURN_IF_ERROR(
      rows.Scan(list, {}, from, [&](const crdt::Path& path, const crdt::Leaf&) {
        absl::string_view bytes = path.bytes();
        if (auto name = crdt::ConsumeEscaped(bytes))
          positions.push_back(*std::move(name));
        return positions.size() < limit;
      }));
  return positions;
}

// The last position, or "" if all are older than `now_us`. Rows cannot be
// scanned backwards, so a long tail is searched by bisecting the time.
absl::StatusOr<std::string> LastPosition(crdt::StateView& rows,
                                         const crdt::ObjectId& list,
                                         uint64_t now_us) {
  uint64_t low = now_us;
  uint64_t high = uint64_t{1} << 63;
  for (uint64_t probe = low;; probe = low + (high - low) / 2) {
    const size_t limit = high - low > 1 ? kPositionsPerProbe
                                        : std::numeric_limits<size_t>::max();
    DOVETAIL_ASSIGN_OR_RETURN(
        const std::vector<std::string> tail,
        PositionsAfter(rows, list,
                       *crdt::PositionAt(crdt::End::kBack, "", probe, 0),
                       limit));
    if (tail.empty() && probe == low) return "";
    if (!tail.empty() && tail.size() < limit) return tail.back();
    (tail.empty() ? high : low) = probe;
  }
}

}  // namespace

absl::Status PositionPushes(crdt::StateView& rows, uint64_t now_ms,
                            std::vector<crdt::Operation>& operations) {
  std::map<std::pair<crdt::ObjectId, crdt::End>, std::string> ends;
  for (crdt::Operation& one : operations) {
    const std::optional<crdt::End> end = std::exchange(one.push, std::nullopt);
    if (!end || one.object.type != crdt::Type::kList || one.fields.empty())
      continue;
    std::string& position = one.fields.front().name;
    const crdt::PushedAt given = crdt::ParsePushed(*end, position);
    // A clock that is right also has the microseconds.
    const uint64_t now_us =
        given.now_us / 1000 == now_ms ? given.now_us : now_ms * 1000;
    std::string& outermost = ends[{one.object, *end}];
    if (outermost.empty() && end == crdt::End::kBack) {
      DOVETAIL_ASSIGN_OR_RETURN(outermost,
                                LastPosition(rows, one.object, now_us));
    } else if (outermost.empty()) {
      DOVETAIL_ASSIGN_OR_RETURN(const auto first,
                                PositionsAfter(rows, one.object, "", 1));
      if (!first.empty()) outermost = first.front();
    }
    DOVETAIL_ASSIGN_OR_RETURN(
        position, crdt::PositionAt(*end, outermost, now_us, given.tag));
    outermost = position;
  }
  return absl::OkStatus();
}

}  // namespace dovetail::replica
