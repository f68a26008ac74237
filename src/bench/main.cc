// dovetail-bench: loads records, runs a workload, reports.
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <cmath>
#include <functional>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "crdt/check.h"
#include "src/bench/other_store.h"
#include "src/bench/runner.h"
#include "src/bench/workload.h"
#include "src/cli/forms.h"

namespace dovetail::bench {
namespace {

using Json = nlohmann::ordered_json;

constexpr char kFooter[] = R"(
First loads the records, then runs the workload on them, and reports each phase.
Workloads:
  a b c d e f   the YCSB core workloads, on registers; e lists keys
  update        write registers
  set-add       add elements to sets
  counter-add   add to counters
  map-update    write fields of maps
Without --rate, the next operation starts when one ends. With --rate, operations
start on time however slow the cluster is, and the latency of each counts from the
time at which it was due.
Exit codes:
  0  done
  1  operations failed, or the report could not be written
  2  invalid command line; nothing was sent
  3  no node could be reached
Example:
  dovetail-bench --nodes 127.0.0.1:7101,127.0.0.1:7102 --workload a \
    --records 100000 --seconds 30 --server-pids 4711,4712 --json)";

struct Words {
  std::string nodes = "127.0.0.1:7101";
  std::string store = "dovetail";
  std::string workload = "a";
  std::string r = "default";
  std::string w = "default";
  std::string durability = "fsync";
  std::string timeout;
  std::string pids;
  uint64_t records = 10'000;
  double seconds = 0;
  bool uniform = false;
  bool skip_load = false;
  bool skip_run = false;
  bool json = false;
};

double Micros(absl::Duration duration) {
  return absl::ToDoubleMicroseconds(duration);
}

double PerOperation(absl::Duration cpu, uint64_t operations) {
  return operations == 0 ? 0 : Micros(cpu) / static_cast<double>(operations);
}

Json LatencyJson(const Histogram& latency) {
  return {{"count", latency.count()},
          {"mean", Micros(latency.mean())},
          {"p50", Micros(latency.Percentile(50))},
          {"p95", Micros(latency.Percentile(95))},
          {"p99", Micros(latency.Percentile(99))},
          {"p99.9", Micros(latency.Percentile(99.9))},
          {"max", Micros(latency.max())}};
}

Json ReportJson(const std::string& phase, const Report& report,
                const RunOptions& options, const Words& words) {
  const double seconds = absl::ToDoubleSeconds(report.elapsed);
  const Loop loop =
      options.rate > 0 && phase == "run" ? Loop::kOpen : Loop::kClosed;
  Json errors = Json::object();
  for (const auto& [code, count] : report.errors) errors[code] = count;
  Json kinds = Json::object();
  for (size_t i = 0; i < kKinds; ++i) {
    if (report.by_kind[i].count() == 0) continue;
    kinds[std::string(KindName(static_cast<Kind>(i)))] =
        LatencyJson(report.by_kind[i]);
  }
  Json out = {{"workload", words.workload},
              {"phase", phase},
              {"loop", loop == Loop::kOpen ? "open" : "closed"},
              {"connections", options.connections},
              {"in_flight", options.InFlight(loop)},
              {"route", options.route},
              {"records", words.records},
              {"value_bytes", options.value_bytes},
              {"r", words.r},
              {"w", words.w},
              {"durability", words.durability},
              {"operations", report.operations},
              {"errors", errors},
              {"first_error", report.first_error},
              {"not_found", report.not_found},
              {"seconds", seconds},
              {"operations_per_second",
               static_cast<double>(report.operations) / seconds},
              {"latency_us", LatencyJson(report.all)},
              {"by_kind_us", kinds},
              {"client_cpu_us_per_operation",
               PerOperation(report.client_cpu, report.operations)}};
  if (loop == Loop::kOpen) out["rate"] = options.rate;
  if (!options.server_pids.empty()) {
    out["server_cpu_us_per_operation"] =
        PerOperation(report.server_cpu, report.operations);
    out["server_cpu_seconds"] = absl::ToDoubleSeconds(report.server_cpu);
  }
  return out;
}

void PrintLatency(absl::string_view name, const Histogram& latency) {
  std::cout << absl::StrFormat(
      "  %-18s %9d  p50 %8.0f  p95 %8.0f  p99 %8.0f  p99.9 %8.0f  max %8.0f "
      "us\n",
      name, latency.count(), Micros(latency.Percentile(50)),
      Micros(latency.Percentile(95)), Micros(latency.Percentile(99)),
      Micros(latency.Percentile(99.9)), Micros(latency.max()));
}

void PrintReport(const std::string& phase, const Report& report,
                 const RunOptions& options, const Words& words) {
  if (words.json) {
    std::cout << ReportJson(phase, report, options, words)
                     .dump(-1, ' ', false, Json::error_handler_t::replace)
              << std::endl;
    return;
  }
  const double seconds = absl::ToDoubleSeconds(report.elapsed);
  std::cout << absl::StrFormat(
      "%s %s: %d operations in %.1f s, %.0f a second\n", phase, words.workload,
      report.operations, seconds,
      static_cast<double>(report.operations) / seconds);
  for (size_t i = 0; i < kKinds; ++i) {
    if (report.by_kind[i].count() == 0) continue;
    PrintLatency(KindName(static_cast<Kind>(i)), report.by_kind[i]);
  }
  std::cout << absl::StrFormat(
      "  CPU per operation: client %.1f us",
      PerOperation(report.client_cpu, report.operations));
  if (!options.server_pids.empty()) {
    std::cout << absl::StrFormat(
        ", servers %.1f us",
        PerOperation(report.server_cpu, report.operations));
  }
  std::cout << "\n";
  for (const auto& [code, count] : report.errors) {
    std::cout << "  " << count << " failed with " << code << "\n";
  }
  if (!report.first_error.empty())
    std::cout << "  first error: " << report.first_error << "\n";
  if (report.not_found > 0)
    std::cout << "  " << report.not_found << " reads found no record\n";
  std::cout << std::flush;
}

absl::Status Finish(const Words& words, RunOptions& options) {
  options.nodes = absl::StrSplit(words.nodes, ',', absl::SkipWhitespace());
  if (options.nodes.empty()) {
    return absl::InvalidArgumentError("--nodes must list at least one node");
  }
  for (absl::string_view pid :
       absl::StrSplit(words.pids, ',', absl::SkipWhitespace())) {
    if (!absl::SimpleAtoi(pid, &options.server_pids.emplace_back()))
      return absl::InvalidArgumentError(
          absl::StrCat("--server-pids: ", pid, " is not a process id"));
  }
  if (!std::isfinite(options.rate) || !std::isfinite(words.seconds))
    return absl::InvalidArgumentError("--rate and --seconds must be finite");
  if (words.seconds > 0 && words.seconds < 0.001)
    return absl::InvalidArgumentError("--seconds must be at least 0.001");
  DOVETAIL_ASSIGN_OR_RETURN(options.call.read, cli::ParseLevel(words.r));
  DOVETAIL_ASSIGN_OR_RETURN(options.call.write, cli::ParseLevel(words.w));
  DOVETAIL_ASSIGN_OR_RETURN(options.call.durability,
                            cli::ParseDurability(words.durability));
  if (!words.timeout.empty()) {
    DOVETAIL_ASSIGN_OR_RETURN(options.call.timeout,
                              cli::ParseTimeout(words.timeout));
  }
  options.duration = absl::Seconds(words.seconds);
  if (options.operations == 0 && options.duration == absl::ZeroDuration()) {
    options.duration = absl::Seconds(10);
  }
  return absl::OkStatus();
}

void AddLoadOptions(CLI::App& app, Words& words, RunOptions& options) {
  app.add_option("--workload", words.workload, "workload to run (see below)")
      ->capture_default_str();
  app.add_option("--records", words.records, "number of records to load")
      ->capture_default_str()
      ->check(CLI::Range(uint64_t{1}, uint64_t{1} << 32));
  app.add_option("--operations", options.operations,
                 "stop after this many operations; 0: no limit")
      ->check(CLI::Range(int64_t{0}, INT64_MAX));
  app.add_option("--seconds", words.seconds,
                 "stop after this many seconds (default or 0: 10, or no limit\n"
                 "with --operations)")
      ->check(CLI::NonNegativeNumber);
  app.add_option("--connections", options.connections,
                 "number of connections, spread over the nodes")
      ->capture_default_str()
      ->check(CLI::Range(1, 10'000));
  app.add_option("--in-flight", options.in_flight,
                 "concurrent operations per connection (default: 64, or up to\n"
                 "4096 with --rate)")
      ->check(CLI::Range(1, 65'536));
  app.add_option("--rate", options.rate,
                 "operations to start per second, across all connections;\n"
                 "0: start the next operation when one completes")
      ->capture_default_str()
      ->check(CLI::NonNegativeNumber);
  app.add_option("--value-bytes", options.value_bytes,
                 "size of the values to write, in bytes")
      ->capture_default_str()
      ->check(CLI::Range(0, 1 << 20));
  app.add_option("--bucket", options.bucket,
                 "bucket for the records; they are not deleted afterwards")
      ->capture_default_str();
  app.add_option("--key-prefix", options.key_prefix,
                 "text before every key, such as a {tag}");
  app.add_option("--seed", options.seed, "random seed, for reproducible runs")
      ->capture_default_str();
  app.add_flag("--uniform", words.uniform,
               "choose keys uniformly, so that caches help little");
  app.add_flag("--skip-load", words.skip_load,
               "use the records of an earlier run instead of loading them");
  app.add_flag("--skip-run", words.skip_run,
               "load the records, and do not run the workload")
      ->excludes("--skip-load");
}

void AddOptions(CLI::App& app, Words& words, RunOptions& options) {
  app.footer(kFooter);
  app.add_option("--node,--nodes", words.nodes,
                 "nodes to connect to, HOST:PORT[,...]")
      ->envname("DOVETAIL_NODES")
      ->capture_default_str();
  app.add_option(
         "--store", words.store,
         "system under test: dovetail; door (its Redis listener); http (its\n"
         "HTTP listener); or, for comparison, redis (a primary; each write\n"
         "waits for one replica) or etcd")
      ->capture_default_str();
  AddLoadOptions(app, words, options);
  app.add_flag("--route", options.route,
               "send each operation directly to an owner of its key");
  app.add_option(
         "--r", words.r,
         "replicas that must answer a read: default, one, quorum, all,\n"
         "local_one, local_quorum, each_quorum, or a number")
      ->capture_default_str();
  app.add_option("--w", words.w,
                 "replicas that must acknowledge a write (values as for --r)")
      ->capture_default_str();
  app.add_option("--durability", words.durability,
                 "when to acknowledge a write: wal (in the log, which is\n"
                 "fsynced within a second) or fsync (on disk)")
      ->capture_default_str();
  app.add_option("--timeout", words.timeout,
                 "timeout per operation, e.g. 500ms or 2s");
  app.add_option(
      "--server-pids", words.pids,
      "process ids of nodes on this machine, PID[,...]: also report\n"
      "the CPU time that they use");
  app.add_flag("--json", words.json, "print one JSON object for each phase");
}

// Clients fail over silently, which would hide what was measured.
void WarnOfUnreachable(const std::vector<std::string>& nodes) {
  for (const std::string& node : nodes) {
    if (const auto client = Client::Connect({node}); !client.ok())
      std::cerr << "dovetail-bench: warning: running without " << node << ": "
                << client.status().message() << "\n";
  }
}

// The two phases, at whatever store.
struct Phases {
  std::function<absl::StatusOr<Report>()> load;
  std::function<absl::StatusOr<Report>()> run;
};

absl::StatusOr<Phases> PhasesOf(const Words& words, const Workload& workload,
                                const RunOptions& options) {
  const uint64_t records = words.records;
  if (words.store != "dovetail") {
    DOVETAIL_ASSIGN_OR_RETURN(const OtherStore store,
                              OtherStoreFor(words.store, workload, options));
    return Phases{[=] { return LoadOther(store, options, workload, records); },
                  [=] { return RunOther(store, options, workload, records); }};
  }
  DOVETAIL_ASSIGN_OR_RETURN(const std::shared_ptr<Runner> runner,
                            Runner::Open(options));
  if (options.nodes.size() > 1) WarnOfUnreachable(options.nodes);
  return Phases{[=] { return runner->Load(workload, records); },
                [=] { return runner->Run(workload, records); }};
}

int Main(int argc, char** argv) {
  CLI::App app{"dovetail-bench: measure a Dovetail cluster", "dovetail-bench"};
  Words words;
  RunOptions options;
  AddOptions(app, words, options);
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : 2;
  }
  const auto fail = [](const absl::Status& status) {
    std::cerr << "dovetail-bench: " << status.message() << "\n";
    return absl::IsUnavailable(status) ? 3 : 2;
  };
  auto workload = WorkloadByName(words.workload);
  if (!workload.ok()) return fail(workload.status());
  if (words.uniform) workload->spread = Spread::kUniform;
  if (const auto status = Finish(words, options); !status.ok()) {
    return fail(status);
  }
  const auto phases = PhasesOf(words, *workload, options);
  if (!phases.ok()) return fail(phases.status());
  bool failed = false;
  for (const bool loads : {true, false}) {
    if (loads ? words.skip_load : words.skip_run) continue;
    const absl::StatusOr<Report> report =
        loads ? phases->load() : phases->run();
    if (!report.ok()) return fail(report.status());
    PrintReport(loads ? "load" : "run", *report, options, words);
    failed = failed || !report->errors.empty();
    if (!std::cout) {
      std::cerr << "dovetail-bench: cannot write to standard output\n";
      return 1;
    }
    if (failed && report->operations == 0) break;
  }
  return failed ? 1 : 0;
}

}  // namespace
}  // namespace dovetail::bench

int main(int argc, char** argv) { return dovetail::bench::Main(argc, argv); }
