// What goes through the keys of a database, or the members of a key.
#include <charconv>
#include <memory>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "replica/hash.h"
#include "src/redis/commands/call.h"
#include "src/redis/commands/collection.h"
#include "src/redis/glob.h"
#include "src/redis/multistep/multi_step_command.h"

namespace dovetail::redis {
namespace {

using Place = std::optional<std::string>;

constexpr size_t kKeysMax = 100'000;
constexpr size_t kKeysAtOnce = 1'000;
// Of pattern × names in one round of the loop, which all clients share.
constexpr size_t kMatchWorkMax = 32 << 20;

struct Scan {
  uint64_t cursor = 0;
  Place after;
  std::string pattern = "*";
  size_t count = 10;
  std::string type;
};

absl::Status CheckPattern(const std::string& pattern) {
  if (pattern.size() <= kPatternBytesMax) return absl::OkStatus();
  return Refusal(absl::StrCat("ERR the pattern is too long; the limit is ",
                              kPatternBytesMax, " bytes (kPatternBytesMax)"));
}

// The cursor is word `at`, and options follow it.
absl::StatusOr<Scan> ParseScan(MultiStepCommand& multi, size_t at) {
  const Words& words = multi.words();
  const char* const end = words[at].data() + words[at].size();
  uint64_t cursor = 0;
  const auto [stop, error] = std::from_chars(words[at].data(), end, cursor);
  if (error != std::errc() || stop != end) return Refusal("ERR invalid cursor");
  Scan scan;
  for (size_t i = at + 1; i < words.size(); i += 2) {
    if (i + 1 == words.size()) return SyntaxError();
    const std::string option = absl::AsciiStrToLower(words[i]);
    if (option == "match") {
      DOVETAIL_RETURN_IF_ERROR(CheckPattern(scan.pattern = words[i + 1]));
    } else if (option == "type" && at == 1) {
      scan.type = absl::AsciiStrToLower(words[i + 1]);
    } else if (option == "count") {
      DOVETAIL_ASSIGN_OR_RETURN(const int64_t count,
                                ParseInteger(words[i + 1]));
      if (count < 1) return SyntaxError();
      scan.count = static_cast<size_t>(count);
    } else {
      return SyntaxError();
    }
  }
  scan.cursor = cursor;
  return scan;
}

// Calls `read_page` once it is known where the cursor points. Behind a load
// balancer another node may have issued it.
absl::Status StartScan(MultiStepCommand& multi, size_t cursor_at,
                       void (*read_page)(MultiStepCommand&, const Scan&)) {
  DOVETAIL_ASSIGN_OR_RETURN(Scan scan, ParseScan(multi, cursor_at));
  Backend& backend = multi.backend();
  scan.after = backend.commons().cursors.Find(scan.cursor);
  const auto go_on = [&multi, scan,
                      read_page](const Backend::Replies& replies) {
    Scan found = scan;
    if (!replies.empty()) found.after = replies.front().front();
    if (found.cursor == 0 || found.after) return read_page(multi, found);
    multi.Fail(
        Refusal("ERR the cursor belongs to another node that cannot be asked, "
                "or is older than ten minutes; restart the scan from 0"));
  };
  if (scan.cursor == 0 || scan.after ||
      !backend.AskPeers(
          {"cursor", backend.commons().identity, absl::StrCat(scan.cursor)},
          go_on)) {
    go_on({});
  }
  return absl::OkStatus();
}

// Of one page.
class Matcher {
 public:
  explicit Matcher(const std::string& pattern) : pattern_(pattern) {}
  // A page that would take too long ends early.
  bool is_spent() const { return work_ > kMatchWorkMax; }
  bool Takes(absl::string_view name) {
    work_ += pattern_.size() * name.size();
    return Matches(pattern_, name);
  }

 private:
  const std::string& pattern_;
  size_t work_ = 0;
};

void Filter(const std::string& pattern, MultiStepCommand::Keys& page) {
  Matcher matcher(pattern);
  std::vector<std::string> taken;
  for (const std::string& key : page.keys) {
    if (matcher.Takes(key)) taken.push_back(key);
    if (!matcher.is_spent()) continue;
    page.last = key;
    break;
  }
  page.keys = std::move(taken);
}

void EndScan(MultiStepCommand& multi, const Place& last,
             const std::string& items) {
  Backend& backend = multi.backend();
  const uint64_t cursor =
      last ? backend.commons().cursors.Add(*last, backend.facts().uptime) : 0;
  multi.End(ArrayHeader(2) + Bulk(absl::StrCat(cursor)) + items);
}

void ReadKeyPage(MultiStepCommand& multi, const Scan& scan) {
  multi.List(FrontOf(scan.pattern), scan.after, scan.count, scan.type,
             [&multi, pattern = scan.pattern](MultiStepCommand::Keys page) {
               Filter(pattern, page);
               EndScan(multi, page.last, ArrayOf(page.keys));
             });
}

void ReadMemberPage(MultiStepCommand& multi, const Scan& scan) {
  const char kind = multi.words()[0].front();
  const crdt::Type type = kind == 's'   ? crdt::Type::kSet
                          : kind == 'h' ? crdt::Type::kMap
                                        : crdt::Type::kSortedSet;
  const size_t step = kind == 's' ? 1 : 2;
  multi.Ask(
      {ScanStep(type, multi.words()[1], scan.count, scan.after)},
      [&multi, step,
       pattern = scan.pattern](std::vector<std::string>& answers) {
        const std::vector<absl::string_view> words = BulksIn(answers.front());
        Matcher matcher(pattern);
        std::vector<absl::string_view> items;
        size_t i = 1;
        for (; i + step <= words.size() && !matcher.is_spent(); i += step) {
          if (!matcher.Takes(words[i])) continue;
          items.insert(items.end(), &words[i], &words[i] + step);
        }
        const bool more = i > 1 && (words[0] == "1" || i < words.size());
        EndScan(multi, more ? Place(words[i - step]) : std::nullopt,
                ArrayOf(items));
      });
}

absl::Status ScanKeys(MultiStepCommand& multi) {
  return StartScan(multi, 1, ReadKeyPage);
}

// SSCAN, HSCAN and ZSCAN.
absl::Status ScanMembers(MultiStepCommand& multi) {
  return StartScan(multi, 2, ReadMemberPage);
}

void CollectKeys(MultiStepCommand& multi, const Place& after,
                 const std::shared_ptr<std::vector<std::string>>& found) {
  const std::string& pattern = multi.words()[1];
  multi.List(FrontOf(pattern), after, kKeysAtOnce, "",
             [&multi, &pattern, found](MultiStepCommand::Keys page) {
               Filter(pattern, page);
               found->insert(found->end(), page.keys.begin(), page.keys.end());
               multi.Hold(page.keys);
               if (found->size() > kKeysMax) {
                 return multi.End(Error(absl::StrCat("ERR more than ", kKeysMax,
                                                     " keys match: use SCAN")));
               }
               if (page.last) return CollectKeys(multi, page.last, found);
               multi.End(ArrayOf(*found));
             });
}

absl::Status Keys(MultiStepCommand& multi) {
  DOVETAIL_RETURN_IF_ERROR(CheckPattern(multi.words()[1]));
  CollectKeys(multi, std::nullopt,
              std::make_shared<std::vector<std::string>>());
  return absl::OkStatus();
}

void CountKeys(MultiStepCommand& multi, const Place& after, uint64_t before) {
  multi.List("", after, kKeysAtOnce, "",
             [&multi, before](const MultiStepCommand::Keys& page) {
               const uint64_t count = before + page.keys.size();
               page.last ? CountKeys(multi, page.last, count)
                         : multi.End(Count(count));
             });
}

absl::Status DbSize(MultiStepCommand& multi) {
  CountKeys(multi, std::nullopt, 0);
  return absl::OkStatus();
}

void DrawKey(MultiStepCommand& multi, const Place& after) {
  multi.List(
      "", after, kKeysAtOnce, "", [&multi](const MultiStepCommand::Keys& page) {
        if (!page.keys.empty()) {
          multi.End(Bulk(page.keys[multi.backend().Draw() % page.keys.size()]));
        } else {
          page.last ? DrawKey(multi, page.last)
                    : multi.End(Nil(multi.protocol()));
        }
      });
}

absl::Status RandomKey(MultiStepCommand& multi) {
  DrawKey(multi, std::nullopt);
  return absl::OkStatus();
}

// If it is refused, so are the deletes, which tell the client.
void AuditFlush(MultiStepCommand& multi, std::optional<uint64_t> deleted) {
  multi.backend()
      .gate()
      .Pass(net::MaintenanceRequest(net::NoteBulkChange{
          net::NoteBulkChange::Kind::kClear, multi.bucket(), "", deleted}))
      .IgnoreError();
}

// Of the database that is selected, and then of those from `next` on.
void DeleteKeys(MultiStepCommand& multi, const Place& after, int next,
                uint64_t deleted = 0) {
  if (!after) AuditFlush(multi, std::nullopt);
  multi.List("", after, kKeysAtOnce, "",
             [&multi, next, deleted](MultiStepCommand::Keys page) {
               const auto go_on = [&multi, next, last = page.last,
                                   total = deleted + page.keys.size()] {
                 if (last) return DeleteKeys(multi, last, next, total);
                 AuditFlush(multi, total);
                 if (next == replica::kRedisDatabases) return multi.End(kOk);
                 multi.Select(next);
                 DeleteKeys(multi, std::nullopt, next + 1);
               };
               if (page.keys.empty()) return go_on();
               page.keys.insert(page.keys.begin(), "del");
               multi.Ask(
                   {std::move(page.keys)},
                   [go_on](std::vector<std::string>& /*counts*/) { go_on(); });
             });
}

// FLUSHDB and FLUSHALL.
absl::Status Flush(MultiStepCommand& multi) {
  const Words& words = multi.words();
  if (words.size() > 2 ||
      (words.size() == 2 && !absl::EqualsIgnoreCase(words[1], "sync") &&
       !absl::EqualsIgnoreCase(words[1], "async"))) {
    return SyntaxError();
  }
  if (!multi.backend().facts().may_flush) {
    multi.backend().Warn(Warning::kFlushDisabled);
    return Refusal(absl::StrCat(
        "ERR ", absl::AsciiStrToUpper(words[0]),
        " is not available here: it deletes keys one by one and requires "
        "redis_flush = true in the node's configuration"));
  }
  const bool all = words[0] == "flushall";
  if (all) multi.Select(0);
  DeleteKeys(multi, std::nullopt, all ? 1 : replica::kRedisDatabases);
  return absl::OkStatus();
}

constexpr MultiStepRow kScanRows[] = {
    {"dbsize", 1, DbSize},  {"flushall", -1, Flush},
    {"flushdb", -1, Flush}, {"hscan", -3, ScanMembers, false, {}},
    {"keys", 2, Keys},      {"randomkey", 1, RandomKey},
    {"scan", -2, ScanKeys}, {"sscan", -3, ScanMembers, false, {}},
};
constexpr MultiStepRow kSortedSetScanRows[] = {
    {"zscan", -3, ScanMembers, false, {}}};

}  // namespace

absl::Span<const MultiStepRow> ScanMultiStepRows() { return kScanRows; }
absl::Span<const MultiStepRow> SortedSetScanMultiStepRows() {
  return kSortedSetScanRows;
}

}  // namespace dovetail::redis
