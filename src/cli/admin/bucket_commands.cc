#include "src/cli/admin/bucket_commands.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "crdt/text.h"
#include "replica/cluster/cluster_config.h"
#include "src/cli/admin/regions.h"
#include "src/cli/admin/space_commands.h"
#include "src/cli/bucket_text.h"
#include "src/cli/forms.h"
#include "src/cli/help.h"

namespace dovetail::cli {
namespace {

using replica::BucketProperty;

Json ViewJson(const BucketView& view) {
  Json json = {{"bucket", view.bucket}, {"configured", view.configured}};
  Json properties = Json::object();
  for (const PropertyRow& row : RowsOf(view.settings)) {
    if (row.value != "default") properties[row.name] = row.value;
  }
  json["properties"] = properties;
  if (view.configured) json["changed_ms"] = view.changed_ms;
  return json;
}

// One line: what is not default.
std::string ViewText(const BucketView& view) {
  if (!view.configured) return "(no properties)";
  return PropertiesText(view.settings);
}

Exit RunBucketChange(Client& client, const BucketRequest& request,
                     const Output& output) {
  const auto page = client.Buckets(request);
  if (!page.ok()) return Fail(output, OperationKind::kMutation, page.status());
  output.NoteEffect();
  if (page->buckets.empty()) {
    output.out << (output.json ? "{\"ok\":true}" : "deleted") << "\n";
    return Exit::kOk;
  }
  const BucketView& view = page->buckets.front();
  if (output.json) {
    output.out << Dump(ViewJson(view)) << "\n";
  } else {
    output.out << crdt::Word(view.bucket) << " " << ViewText(view) << "\n";
  }
  return Exit::kOk;
}

// How many replicas a key has, as the ring says: "3", or by region.
absl::StatusOr<replica::RingSpec> RingOf(Client& client) {
  DOVETAIL_ASSIGN_OR_RETURN(const ClusterView view, client.Cluster());
  DOVETAIL_ASSIGN_OR_RETURN(const replica::ClusterConfig config,
                            replica::DecodeClusterConfig(view.config));
  if (!config.ring)
    return absl::FailedPreconditionError("the node has no ring");
  return config.ring->ring();
}

Exit RunBucketDescribe(Client& client, const std::string& bucket,
                       const Output& output) {
  const auto page = client.Buckets(net::DescribeBucket{bucket});
  if (!page.ok()) return Fail(output, OperationKind::kRead, page.status());
  const auto ring = RingOf(client);
  if (!ring.ok()) return Fail(output, OperationKind::kRead, ring.status());
  const BucketView view = page->buckets.empty() ? BucketView{bucket, false, {}}
                                                : page->buckets.front();
  if (output.json) {
    Json json = ViewJson(view);
    json["replicas"] = ring->replicas;
    Json regions = Json::object();
    for (const auto& [region, replicas] : ring->replicas_in_region) {
      regions[region] = replicas;
    }
    json["replicas_in_region"] = regions;
    json["owners_by_region"] = OwnersByRegion(*ring);
    output.out << Dump(json) << "\n";
    return Exit::kOk;
  }
  output.out << crdt::Word(bucket)
             << (view.configured ? ""
                                 : ": no properties; the nodes' defaults apply")
             << "\n";
  for (const PropertyRow& row : RowsOf(view.settings)) {
    output.out << "  " << row.name << " " << row.value << "\n";
  }
  output.out << "  replicas " << ring->replicas << " (N, set by the ring";
  for (const auto& [region, replicas] : ring->replicas_in_region) {
    output.out << "; " << region << " " << replicas;
  }
  output.out << ")\n";
  const std::string by_region = RegionsText(*ring);
  if (!by_region.empty()) output.out << "  " << by_region << "\n";
  if (view.configured) {
    output.out << "  changed "
               << absl::FormatTime("%Y-%m-%d %H:%M:%S",
                                   absl::FromUnixMillis(
                                       static_cast<int64_t>(view.changed_ms)),
                                   absl::UTCTimeZone())
               << " UTC\n";
  }
  return Exit::kOk;
}

Exit RunBucketList(Client& client, bool in_use, const Output& output) {
  net::ListBuckets request{std::nullopt, in_use};
  bool more = true;
  while (more) {
    const auto page = client.Buckets(request);
    if (!page.ok()) return Fail(output, OperationKind::kRead, page.status());
    for (const BucketView& view : page->buckets) {
      if (output.json) {
        output.out << Dump(ViewJson(view)) << "\n";
      } else {
        output.out << crdt::Word(view.bucket) << " " << ViewText(view) << "\n";
      }
      request.after = view.bucket;
    }
    more = page->more && !page->buckets.empty();
  }
  if (!output.json && !in_use) {
    output.error << "(only buckets with properties; --in-use also lists those "
                    "without)\n";
  }
  return Exit::kOk;
}

// What the options of `bucket` itself were parsed into.
struct Flags {
  bool sloppy = false;
  bool strict = false;
  std::string value_bytes_max;
  std::string ttl;
  std::optional<std::string> quota;
  std::optional<std::string> audit;
  bool in_use = false;
  bool keep_objects = false;
};

absl::StatusOr<ClientJob> ChangeJob(BucketChange::Kind kind,
                                    const std::string& bucket,
                                    BucketWords words, const Flags& flags) {
  if (flags.sloppy || flags.strict) {
    if (words.quorums) {
      return absl::InvalidArgumentError(
          "use only one of --quorums, --sloppy and --strict");
    }
    words.quorums = flags.sloppy ? "sloppy" : "strict";
  }
  if (!flags.value_bytes_max.empty()) {
    words.value_bytes_max = flags.value_bytes_max;
  }
  if (!flags.ttl.empty()) words.ttl = flags.ttl;
  words.quota = flags.quota;
  words.audit = flags.audit;
  DOVETAIL_ASSIGN_OR_RETURN(BucketSettings settings, ParseSettings(words));
  if (kind == BucketChange::Kind::kUpdate && settings.empty()) {
    return absl::InvalidArgumentError(
        "`bucket update` needs at least one property; see --help");
  }
  return [change = BucketChange{kind, bucket, std::move(settings)}](
             Client& client, const Output& output) {
    return RunBucketChange(client, change, output);
  };
}

// 0 for "default".
absl::StatusOr<uint64_t> ParseQuota(const std::string& word) {
  if (word == "default") return 0;
  const std::map<std::string, double> units = {
      {"", 1},         {"b", 1},       {"kb", 1e3},     {"mb", 1e6},
      {"gb", 1e9},     {"tb", 1e12},   {"kib", 0x1p10}, {"mib", 0x1p20},
      {"gib", 0x1p30}, {"tib", 0x1p40}};
  const std::string digits =
      word.substr(0, word.find_first_not_of("0123456789. "));
  const auto unit =
      units.find(absl::AsciiStrToLower(word.substr(digits.size())));
  double count = 0;
  const double bytes = unit != units.end() && absl::SimpleAtod(digits, &count)
                           ? count * unit->second
                           : 0;
  if (bytes >= 1 && bytes < 0x1p63) return static_cast<uint64_t>(bytes);
  return absl::InvalidArgumentError(
      absl::StrCat("not a quota: ", crdt::QuoteJson(word),
                   "; use a size such as 500MB or 1.5GiB, or default"));
}

void AddPropertyOptions(CLI::App* command, Flags* flags) {
  CLI::Option* sloppy =
      command->add_flag("--sloppy", flags->sloppy, "same as --quorums sloppy");
  command->add_flag("--strict", flags->strict, "same as --quorums strict")
      ->excludes(sloppy);
  command->add_option("--value-bytes-max", flags->value_bytes_max,
                      "maximum value or element size in bytes, or default");
  command->add_option(
      "--ttl", flags->ttl,
      "TTL for new objects written without --ttl: 90s, 24h, 30d,\n"
      "or default (no expiration)");
  command->add_option(
      "--quota", flags->quota,
      "soft limit on the size that `bucket usage` shows: 500MB,\n"
      "2GiB, or default (none)");
  command->add_option(
      "--audit", flags->audit,
      "log each of these requests with its identity and key: deletes,\n"
      "writes (which includes deletes), or default (none)");
}

}  // namespace

absl::StatusOr<BucketSettings> ParseSettings(const BucketWords& words) {
  if (words.here) {
    return absl::InvalidArgumentError("--here is not a bucket property");
  }
  BucketSettings settings;
  if (words.r) {
    DOVETAIL_ASSIGN_OR_RETURN(const Level level, ParseLevel(*words.r));
    settings[BucketProperty::kRead] = replica::LevelNumber(level);
  }
  if (words.w) {
    DOVETAIL_ASSIGN_OR_RETURN(const Level level, ParseLevel(*words.w));
    settings[BucketProperty::kWrite] = replica::LevelNumber(level);
  }
  if (words.quorums) {
    DOVETAIL_ASSIGN_OR_RETURN(const Quorums quorums,
                              ParseQuorums(*words.quorums));
    settings[BucketProperty::kQuorums] = static_cast<uint64_t>(quorums);
  }
  if (words.durability) {
    uint64_t& value = settings[BucketProperty::kDurability];
    if (*words.durability != "default") {
      DOVETAIL_ASSIGN_OR_RETURN(const Durability durability,
                                ParseDurability(*words.durability));
      value = 1 + static_cast<uint64_t>(durability);
    }
  }
  if (words.timeout) {
    uint64_t& value = settings[BucketProperty::kTimeout];
    if (*words.timeout != "default") {
      DOVETAIL_ASSIGN_OR_RETURN(const absl::Duration timeout,
                                ParseTimeout(*words.timeout));
      value = static_cast<uint64_t>(absl::ToInt64Milliseconds(
          absl::Ceil(timeout, absl::Milliseconds(1))));
    }
  }
  if (words.value_bytes_max) {
    uint32_t value = 0;
    if (*words.value_bytes_max != "default" &&
        (!absl::SimpleAtoi(*words.value_bytes_max, &value) || value == 0)) {
      return absl::InvalidArgumentError(absl::StrCat(
          "not a number of bytes: ", crdt::QuoteJson(*words.value_bytes_max)));
    }
    settings[BucketProperty::kValueBytesMax] = value;
  }
  if (words.ttl) {
    uint64_t& value = settings[BucketProperty::kTtl];
    if (*words.ttl != "default") {
      DOVETAIL_ASSIGN_OR_RETURN(const int64_t ttl, ParseTtl(*words.ttl));
      value = static_cast<uint64_t>(ttl);
    }
  }
  if (words.quota) {
    DOVETAIL_ASSIGN_OR_RETURN(settings[BucketProperty::kQuota],
                              ParseQuota(*words.quota));
  }
  if (words.audit) {
    const auto* const named = std::ranges::find(kAuditNames, *words.audit);
    if (named == kAuditNames.end())
      return absl::InvalidArgumentError(
          "--audit takes deletes, writes or default");
    settings[BucketProperty::kAudit] =
        static_cast<uint64_t>(named - kAuditNames.begin());
  }
  return settings;
}

void AddBucketCommands(
    CLI::App& app, std::string& bucket, std::function<BucketWords()> said,
    std::function<void(std::function<absl::StatusOr<ClientJob>()>)> choose) {
  const auto flags = std::make_shared<Flags>();
  CLI::App* group = app.add_subcommand(
      "bucket", "manage buckets: request defaults, quotas and sizes");
  group->fallthrough();
  group->require_subcommand(1, 1);
  const auto add = [&](const char* name, const char* help) {
    CLI::App* command = group->add_subcommand(name, help);
    command->fallthrough();
    return command;
  };
  const auto change = [&](const char* name, const char* help,
                          BucketChange::Kind kind) {
    CLI::App* command = add(name, help);
    command->add_option("BUCKET", bucket)->required();
    AddPropertyOptions(command, flags.get());
    command->footer(kBucketFooter);
    command->callback([choose, kind, &bucket, said, flags] {
      choose([kind, &bucket, said, flags] {
        return ChangeJob(kind, bucket, said(), *flags);
      });
    });
  };
  change("create", "set the properties of a bucket that has none",
         BucketChange::Kind::kCreate);
  change("update", "update the given bucket properties; others are unchanged",
         BucketChange::Kind::kUpdate);
  const auto run = [&](CLI::App* command, ClientJob job) {
    command->callback([choose, job = std::move(job)] {
      choose([job]() -> absl::StatusOr<ClientJob> { return job; });
    });
  };
  CLI::App* describe = add("describe", "show the properties of a bucket");
  describe->add_option("BUCKET", bucket)->required();
  run(describe, [&bucket](Client& client, const Output& output) {
    return RunBucketDescribe(client, bucket, output);
  });
  CLI::App* remove =
      add("delete", "delete the properties of a bucket, but not its objects");
  remove->add_option("BUCKET", bucket)->required();
  remove->add_flag("--keep-objects", flags->keep_objects,
                   "delete the properties even if the bucket has objects; the\n"
                   "objects stay, and the nodes' defaults apply to them");
  run(remove, [&bucket, flags](Client& client, const Output& output) {
    return RunBucketChange(
        client, net::DeleteBucket{bucket, flags->keep_objects}, output);
  });
  CLI::App* usage =
      add("usage", "show the approximate objects and bytes of buckets");
  usage->add_option("BUCKET", bucket, "default: all");
  run(usage, [&bucket](Client& client, const Output& output) {
    return RunBucketUsage(client, bucket, output);
  });
  CLI::App* list = add("list", "list the buckets that have properties");
  list->add_flag("--in-use", flags->in_use,
                 "also list buckets without properties that have objects on\n"
                 "the connected node");
  run(list, [flags](Client& client, const Output& output) {
    return RunBucketList(client, flags->in_use, output);
  });
}

}  // namespace dovetail::cli
