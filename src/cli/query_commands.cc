#include "src/cli/query_commands.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <array>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/text.h"
#include "replica/query/matcher.h"
#include "src/cli/forms.h"
#include "src/cli/guard.h"
#include "src/cli/omissions.h"
#include "src/cli/progress.h"
#include "src/client/connection/steady_clock.h"
#include "src/client/operations/queries.h"

namespace dovetail::cli {
namespace {

constexpr char kFindFooter[] = R"(
OP is ==, !=, <, <=, >, >= or contains, and VALUE is JSON: a string needs its quotes.
In a pointer, ~* is any element of an array, as in '/lines/~*/sku'.
Each result is a line with the key and the document.
  dovetail index create shop /due
  dovetail json find shop --where /due '<' '"2027"' --where /status == '"open"')";

struct QueryWords {
  std::string bucket;
  ListOptions range;
  std::optional<std::string> after;
  std::string after_type;
  std::optional<uint64_t> limit;
  std::vector<std::array<std::string, 3>> where;
  DocumentQuery query;
  std::string deadline;
  bool count = false;
  bool stats = false;
  std::string field;
  IndexOptions index;
  bool no_wait = false;

  void UnguardAll() {
    for (std::string* word : {&bucket, &range.prefix, &range.start, &range.end})
      Unguard(*word);
    if (after) Unguard(*after);
    for (auto& predicate : where) Unguard(predicate.back());
  }
};

ReadOptions ReadOptionsOf(const CallOptions& call) {
  return {call.read, call.timeout, false, call.quorums, call.here};
}

Bucket BucketOf(Caller& caller, const QueryWords& words) {
  return Bucket(internal::PlaceOfBucket(caller, words.bucket));
}

// `value` is JSON text.
void PrintObject(const ObjectId& object, const std::string& value,
                 const Output& output) {
  std::string line = output.json ? ObjectJson(object)
                                 : absl::StrCat(crdt::Word(object.key), " ",
                                                crdt::TypeName(object.type));
  if (!value.empty() && output.json)
    line.insert(line.size() - 1, ",\"value\":" + value);
  if (!value.empty() && !output.json) line += " " + value;
  output.out << line << "\n";
}

Exit RunKeys(Caller& caller, QueryWords words, const CallOptions& call,
             const Output& output) {
  constexpr uint64_t kKeysPerPage = 1000;
  ListOptions& range = words.range;
  uint64_t left = words.limit.value_or(UINT64_MAX);
  bool more = true;
  Omissions omissions(output.error);
  while (more && left > 0) {
    range.limit = static_cast<uint32_t>(std::min(left, kKeysPerPage));
    const auto page = BucketOf(caller, words).List(range, ReadOptionsOf(call));
    if (!page.ok()) return Fail(output, OperationKind::kRead, page.status());
    caller.NoteHeld(page->held);
    omissions.Add(page->unreadable);
    for (size_t i = 0; i < page->objects.size(); ++i) {
      const ObjectId& object = page->objects[i];
      if (words.after_type.empty() && object.key == words.after) continue;
      left -= std::min<uint64_t>(left, 1);
      PrintObject(object,
                  range.values ? cli::ViewJson(page->values[i].value) : "",
                  output);
    }
    more = page->more && !page->objects.empty();
    if (!page->objects.empty()) range.after = page->objects.back();
  }
  if (more && range.after && !output.json) {
    output.error << "more results: --after " << crdt::Word(range.after->key)
                 << " --after-type " << crdt::TypeName(range.after->type)
                 << "\n";
  }
  return omissions.Finish();
}

absl::StatusOr<Job> KeysJob(QueryWords words, const CallOptions& call) {
  Type after_type = Type::kMap;  // the last that every cluster knows
  if (!words.after_type.empty()) {
    DOVETAIL_ASSIGN_OR_RETURN(after_type, ParseType(words.after_type));
    if (!words.after)
      return absl::InvalidArgumentError("--after-type needs --after");
  }
  if (words.after) words.range.after = {words.bucket, *words.after, after_type};
  return [words, call](Caller& caller, const Output& output) {
    return RunKeys(caller, words, call, output);
  };
}

void PrintFound(const QueryWords& words, const FoundDocuments& page,
                const Output& output) {
  const bool has_sum = !words.query.sum.empty();
  if (words.query.totals && output.json) {
    // A double would round the sum.
    output.out << "{\"count\":" << page.count
               << (has_sum ? ",\"sum\":" + page.sum : "") << "}\n";
  } else if (words.query.totals) {
    if (words.count) output.out << page.count << (has_sum ? " " : "");
    output.out << (has_sum ? page.sum : "") << "\n";
  }
  for (const FoundDocument& it : page.documents) {
    if (output.json)
      PrintObject({words.bucket, it.key, Type::kJson}, it.text, output);
    if (!output.json)
      output.out << crdt::Word(it.key) << " " << it.text << "\n";
  }
}

Exit RunFind(Caller& caller, QueryWords words, const CallOptions& call,
             const Output& output) {
  DocumentQuery& query = words.query;
  const absl::Duration ends_at = internal::SteadyNow() + query.deadline;
  uint64_t left = words.limit.value_or(UINT64_MAX);
  uint64_t candidates = 0;
  Omissions omissions(output.error);
  do {
    query.limit = left > UINT32_MAX ? 0 : static_cast<uint32_t>(left);
    if (!words.deadline.empty()) {
      query.deadline =
          std::max(ends_at - internal::SteadyNow(), absl::Nanoseconds(1));
    }
    const auto page = BucketOf(caller, words).Find(query, ReadOptionsOf(call));
    if (!page.ok()) return Fail(output, OperationKind::kRead, page.status());
    caller.NoteHeld(page->held);
    omissions.Add(page->unreadable);
    PrintFound(words, *page, output);
    left -= page->documents.size();
    candidates += page->candidates;
    query.after = page->cursor;
  } while (!query.after.empty() && left > 0 && output.out.good());
  if (!query.after.empty())
    output.error << "more results: --after " << query.after << "\n";
  if (words.stats) output.error << "candidates read: " << candidates << "\n";
  return omissions.Finish();
}

absl::StatusOr<Job> FindJob(QueryWords words, const CallOptions& call) {
  for (const auto& [field, op, value] : words.where) {
    double number = 0;
    const bool is_word = !crdt::ParsedJson::Parse(value).ok() &&
                         value.find_first_of("{[\"") == std::string::npos &&
                         !absl::SimpleAtod(value, &number);
    if (is_word) {
      return absl::InvalidArgumentError(absl::StrCat(
          crdt::Word(value),
          " is not JSON; a string needs its quotes, as in '\"text\"'"));
    }
    words.query.where.push_back({field, op, value});
  }
  words.query.prefix = words.range.prefix;
  words.query.totals = words.count || !words.query.sum.empty();
  if (words.query.totals && words.limit) words.query.limit = 1;  // is refused
  if (!words.deadline.empty() &&
      (!absl::ParseDuration(words.deadline, &words.query.deadline) ||
       words.query.deadline <= absl::ZeroDuration())) {
    return absl::InvalidArgumentError(
        "--deadline takes a duration with a unit, such as 500ms or 10s");
  }
  DOVETAIL_RETURN_IF_ERROR(
      replica::Matcher::Compile(words.bucket, words.query).status());
  return [words, call](Caller& caller, const Output& output) {
    return RunFind(caller, words, call, output);
  };
}

Exit PrintIndexes(const absl::StatusOr<std::vector<IndexStatus>>& indexes,
                  const Output& output) {
  if (!indexes.ok())
    return Fail(output, OperationKind::kRead, indexes.status());
  if (indexes->empty() && !output.json) output.out << "no indexes\n";
  for (const auto& [index, percent] : *indexes) {
    output.out << (output.json
                       ? Dump({{"field", index.field},
                               {"per_tag", index.per_tag},
                               {"descending", index.descending},
                               {"built_percent", percent}})
                       : absl::StrCat(
                             crdt::Word(index.field),
                             index.per_tag ? " --per-tag" : "",
                             index.descending ? " --descending" : "", ": ",
                             percent == 100 ? "ready"
                                            : absl::StrCat(percent, "% built")))
               << "\n";
  }
  return Exit::kOk;
}

Exit CreateIndex(Caller& caller, const QueryWords& words,
                 const Output& output) {
  absl::StatusOr<IndexStatus> index =
      BucketOf(caller, words).BeginIndex(words.field, words.index);
  if (!index.ok()) return PrintIndexes(index.status(), output);
  output.NoteEffect();
  if (!words.no_wait && index->built_percent < 100) {
    ProgressLog log;
    const absl::Status built = internal::CreateIndexAndWait(
        caller.lister(), index->index, [&](uint32_t percent) {
          if (log.IsDue()) output.error << "building: " << percent << "%\n";
        });
    if (!built.ok()) return PrintIndexes(built, output);
    index->built_percent = 100;
  }
  return PrintIndexes(std::vector{*index}, output);
}

absl::StatusOr<Job> IndexJob(const std::string& verb, const QueryWords& words) {
  if (verb != "list") {
    DOVETAIL_RETURN_IF_ERROR(
        Validate(replica::IndexDefinition{words.bucket, words.field}));
  }
  return [verb, words](Caller& caller, const Output& output) {
    const Bucket bucket = BucketOf(caller, words);
    if (verb == "create") return CreateIndex(caller, words, output);
    if (verb == "list") return PrintIndexes(bucket.Indexes(), output);
    const auto left = bucket.DropIndex(words.field, words.index);
    if (replica::IsMissingIndex(left.status())) {
      return PrintIndexes(
          absl::FailedPreconditionError(absl::StrCat(
              left.status().message(),
              "; --per-tag and --descending are part of an index's name")),
          output);
    }
    if (!left.ok()) return PrintIndexes(left, output);
    output.NoteEffect();
    output.out << (output.json ? Dump({{"ok", true}}) : "dropped") << "\n";
    return Exit::kOk;
  };
}

void AddKeysOptions(CLI::App& keys, QueryWords& words) {
  keys.add_option("--prefix", words.range.prefix,
                  "list only keys with this prefix");
  keys.add_option("--start", words.range.start,
                  "list only keys from this one on");
  keys.add_option("--end", words.range.end, "list only keys before this one");
  keys.add_option("--after", words.after, "list only keys after this one");
  keys.add_option("--after-type", words.after_type,
                  "with --after: also list this key's types after this one");
  keys.add_option("--limit", words.limit, "list at most this many objects")
      ->check(CLI::PositiveNumber);
  keys.add_flag("--values", words.range.values,
                "also print each value, as JSON");
  keys.add_flag("--partial", words.range.partial, kPartialHelp);
}

void AddFindOptions(CLI::App& find, QueryWords& words) {
  DocumentQuery& query = words.query;
  find.add_option("--where", words.where,
                  "a predicate; repeatable, and all must hold")
      ->type_name("POINTER OP VALUE")
      ->allow_extra_args(false);
  find.add_option("--prefix", words.range.prefix, "only keys with this prefix");
  find.add_option(
      "--order-by", query.order_by,
      "a pointer; default: the field of the first range, or the key");
  find.add_flag("--descending", query.descending, "greatest value first");
  find.add_option("--limit", words.limit, "print at most this many documents")
      ->check(CLI::PositiveNumber);
  find.add_option("--after", query.after, "the cursor of the previous page");
  find.add_flag("--scan", query.scan, "read every document, and need no index");
  find.add_flag("--count", words.count, "print only how many documents match");
  find.add_option("--sum", query.sum,
                  "print only the sum of the numbers at this pointer");
  find.add_option("--deadline", words.deadline,
                  "fail if the whole query takes longer, e.g. 10s");
  find.add_flag("--partial", query.partial, kPartialHelp);
  find.add_flag("--stats", words.stats,
                "report how many candidates were read, on standard error");
  find.footer(kFindFooter);
}

void AddIndexOptions(CLI::App& command, QueryWords& words) {
  command.add_option("POINTER", words.field, "the field, such as /due")
      ->required();
  command.add_flag("--per-tag", words.index.per_tag,
                   "sorted within each {tag}, for queries with such a prefix");
  command.add_flag("--descending", words.index.descending,
                   "for descending queries");
}

}  // namespace

void AddQueryCommands(
    CLI::App& app, const SharedOptions& shared,
    const std::function<void(std::function<absl::StatusOr<Job>()>)>& choose) {
  const auto words = std::make_shared<QueryWords>();
  const auto add = [&](CLI::App& group, const std::string& verb,
                       const char* help) -> CLI::App& {
    CLI::App& command = *group.add_subcommand(verb, help)->fallthrough();
    command.footer("")->add_option("BUCKET", words->bucket)->required();
    const auto make_job = [&shared, words, verb]() -> absl::StatusOr<Job> {
      DOVETAIL_ASSIGN_OR_RETURN(const CallOptions call, shared.Call());
      words->UnguardAll();
      if (verb == "keys") return KeysJob(*words, call);
      return verb == "find" ? FindJob(*words, call) : IndexJob(verb, *words);
    };
    return *command.callback([choose, make_job] { choose(make_job); });
  };
  AddKeysOptions(
      add(app, "keys",
          "list the objects in a bucket, sorted by key and type, at\n"
          "consistency level --r"),
      *words);
  AddFindOptions(add(*app.get_subcommand("json"), "find",
                     "print the documents whose fields match"),
                 *words);
  CLI::App& index =
      *app.add_subcommand("index", "secondary indexes, for `json find`");
  index.footer("")->fallthrough()->require_subcommand(1, 1);
  CLI::App& create =
      add(index, "create", "create an index, and wait until it is built");
  AddIndexOptions(create, *words);
  create.add_flag("--no-wait", words->no_wait, "leave the build to the nodes");
  AddIndexOptions(add(index, "drop", "drop an index"), *words);
  add(index, "list",
      "show the indexes of a bucket, and how far they are built");
}

}  // namespace dovetail::cli
