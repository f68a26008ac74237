#include "src/cli/inspection_commands.h"

#include <CLI/CLI.hpp>
#include <cstddef>
#include <cstdint>
#include <memory>

#include "src/cli/admin/console_command.h"
#include "src/cli/admin/explain_command.h"
#include "src/cli/admin/top_command.h"
#include "src/cli/guard.h"

namespace dovetail::cli {

void AddInspectionCommands(CLI::App& app, const SharedOptions& shared,
                           const std::function<void(Job)>& choose) {
  const auto add = [&](const char* name, const char* help, ClientJob run) {
    return app.add_subcommand(name, help)
        ->fallthrough()
        ->callback([choose, run] { choose(OfClient(run)); });
  };
  add("status", "show the state of the connected node", RunStatus);
  add("digest",
      "show digests of the partitions on the connected node;\n"
      "replicas with the same data have equal digests",
      RunDigest);

  const auto rows = std::make_shared<size_t>(10);
  add("top", "show the busiest keys, partitions, buckets and identities",
      [rows](Client& client, const Output& output) {
        return RunTop(client, *rows, output);
      })
      ->add_option("--limit", *rows, "rows of each table")
      ->capture_default_str()
      ->check(CLI::Range(size_t{1}, replica::kTrafficRowsMax));

  const auto object = std::make_shared<ObjectId>();
  CLI::App* const explain = add(
      "explain", "show what each replica holds under a key, and how it merges",
      [object](Client& client, const Output& output) {
        Unguard(object->bucket);
        Unguard(object->key);
        return RunExplain(client, object->bucket, object->key, output);
      });
  explain->add_option("BUCKET", object->bucket)->required();
  explain->add_option("KEY", object->key)->required();

  const auto port = std::make_shared<uint16_t>();
  add("console", "serve the web console on this machine, with your identity",
      [&shared, port](Client&, const Output& output) {
        return RunConsole(shared.Nodes(), *port, output);
      })
      ->add_option("--port", *port,
                   "port on 127.0.0.1 (default: any free one)");
}

}  // namespace dovetail::cli
