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
#include "src/redis/multistep/errands.h"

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
absl::StatusOr<Scan> ParseScan(Errand& errand, size_t at) {
  const Words& words = errand.words();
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
absl::Status StartScan(Errand& errand, size_t cursor_at,
                       void (*read_page)(Errand&, const Scan&)) {
  DOVETAIL_ASSIGN_OR_RETURN(Scan scan, ParseScan(errand, cursor_at));
  Backend& backend = errand.backend();
  scan.after = backend.commons().cursors.Find(scan.cursor);
  const auto go_on = [&errand, scan,
                      read_page](const Backend::Replies& replies) {
    Scan found = scan;
    if (!replies.empty()) found.after = replies.front().front();
    if (found.cursor == 0 || found.after) return read_page(errand, found);
    errand.Fail(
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

void Filter(const std::string& pattern, Errand::Keys& page) {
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

void EndScan(Errand& errand, const Place& last, const std::string& items) {
  Backend& backend = errand.backend();
  const uint64_t cursor =
      last ? backend.commons().cursors.Add(*last, backend.facts().uptime) : 0;
  errand.End(ArrayHeader(2) + Bulk(absl::StrCat(cursor)) + items);
}

void ReadKeyPage(Errand& errand, const Scan& scan) {
  errand.List(FrontOf(scan.pattern), scan.after, scan.count, scan.type,
              [&errand, pattern = scan.pattern](Errand::Keys page) {
                Filter(pattern, page);
                EndScan(errand, page.last, ArrayOf(page.keys));
              });
}

void ReadMemberPage(Errand& errand, const Scan& scan) {
  const char kind = errand.words()[0].front();
  const crdt::Type type = kind == 's'   ? crdt::Type::kSet
                          : kind == 'h' ? crdt::Type::kMap
                                        : crdt::Type::kSortedSet;
  const size_t step = kind == 's' ? 1 : 2;
  errand.Ask(
      {ScanStep(type, errand.words()[1], scan.count, scan.after)},
      [&errand, step,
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
        EndScan(errand, more ? Place(words[i - step]) : std::nullopt,
                ArrayOf(items));
      });
}

absl::Status ScanKeys(Errand& errand) {
  return StartScan(errand, 1, ReadKeyPage);
}

// SSCAN, HSCAN and ZSCAN.
absl::Status ScanMembers(Errand& errand) {
  return StartScan(errand, 2, ReadMemberPage);
}

void CollectKeys(Errand& errand, const Place& after,
                 const std::shared_ptr<std::vector<std::string>>& found) {
  const std::string& pattern = errand.words()[1];
  errand.List(FrontOf(pattern), after, kKeysAtOnce, "",
              [&errand, &pattern, found](Errand::Keys page) {
                Filter(pattern, page);
                found->insert(found->end(), page.keys.begin(), page.keys.end());
                errand.Hold(page.keys);
                if (found->size() > kKeysMax) {
                  return errand.End(Error(absl::StrCat(
                      "ERR more than ", kKeysMax, " keys match: use SCAN")));
                }
                if (page.last) return CollectKeys(errand, page.last, found);
                errand.End(ArrayOf(*found));
              });
}

absl::Status Keys(Errand& errand) {
  DOVETAIL_RETURN_IF_ERROR(CheckPattern(errand.words()[1]));
  CollectKeys(errand, std::nullopt,
              std::make_shared<std::vector<std::string>>());
  return absl::OkStatus();
}

void CountKeys(Errand& errand, const Place& after, uint64_t before) {
  errand.List("", after, kKeysAtOnce, "",
              [&errand, before](const Errand::Keys& page) {
                const uint64_t count = before + page.keys.size();
                page.last ? CountKeys(errand, page.last, count)
                          : errand.End(Count(count));
              });
}

absl::Status DbSize(Errand& errand) {
  CountKeys(errand, std::nullopt, 0);
  return absl::OkStatus();
}

void DrawKey(Errand& errand, const Place& after) {
  errand.List("", after, kKeysAtOnce, "", [&errand](const Errand::Keys& page) {
    if (!page.keys.empty()) {
      errand.End(Bulk(page.keys[errand.backend().Draw() % page.keys.size()]));
    } else {
      page.last ? DrawKey(errand, page.last)
                : errand.End(Nil(errand.protocol()));
    }
  });
}

absl::Status RandomKey(Errand& errand) {
  DrawKey(errand, std::nullopt);
  return absl::OkStatus();
}

// If it is refused, so are the deletes, which tell the client.
void AuditFlush(Errand& errand, std::optional<uint64_t> deleted) {
  errand.backend()
      .gate()
      .Pass(net::MaintenanceRequest(net::NoteBulkChange{
          net::NoteBulkChange::Kind::kClear, errand.bucket(), "", deleted}))
      .IgnoreError();
}

// Of the database that is selected, and then of those from `next` on.
void DeleteKeys(Errand& errand, const Place& after, int next,
                uint64_t deleted = 0) {
  if (!after) AuditFlush(errand, std::nullopt);
  errand.List(
      "", after, kKeysAtOnce, "", [&errand, next, deleted](Errand::Keys page) {
        const auto go_on = [&errand, next, last = page.last,
                            total = deleted + page.keys.size()] {
          if (last) return DeleteKeys(errand, last, next, total);
          AuditFlush(errand, total);
          if (next == replica::kRedisDatabases) return errand.End(kOk);
          errand.Select(next);
          DeleteKeys(errand, std::nullopt, next + 1);
        };
        if (page.keys.empty()) return go_on();
        page.keys.insert(page.keys.begin(), "del");
        errand.Ask({std::move(page.keys)},
                   [go_on](std::vector<std::string>& /*counts*/) { go_on(); });
      });
}

// FLUSHDB and FLUSHALL.
absl::Status Flush(Errand& errand) {
  const Words& words = errand.words();
  if (words.size() > 2 ||
      (words.size() == 2 && !absl::EqualsIgnoreCase(words[1], "sync") &&
       !absl::EqualsIgnoreCase(words[1], "async"))) {
    return SyntaxError();
  }
  if (!errand.backend().facts().may_flush) {
    errand.backend().Warn(Warning::kFlushDisabled);
    return Refusal(absl::StrCat(
        "ERR ", absl::AsciiStrToUpper(words[0]),
        " is not available here: it deletes keys one by one and requires "
        "redis_flush = true in the node's configuration"));
  }
  const bool all = words[0] == "flushall";
  if (all) errand.Select(0);
  DeleteKeys(errand, std::nullopt, all ? 1 : replica::kRedisDatabases);
  return absl::OkStatus();
}

constexpr ErrandRow kScanRows[] = {
    {"dbsize", 1, DbSize},  {"flushall", -1, Flush},
    {"flushdb", -1, Flush}, {"hscan", -3, ScanMembers, false, {}},
    {"keys", 2, Keys},      {"randomkey", 1, RandomKey},
    {"scan", -2, ScanKeys}, {"sscan", -3, ScanMembers, false, {}},
};
constexpr ErrandRow kSortedSetScanRows[] = {
    {"zscan", -3, ScanMembers, false, {}}};

}  // namespace

absl::Span<const ErrandRow> ScanErrands() { return kScanRows; }
absl::Span<const ErrandRow> SortedSetScanErrands() {
  return kSortedSetScanRows;
}

}  // namespace dovetail::redis
