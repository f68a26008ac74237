#include "src/cli/admin/backup_commands.h"

#include <CLI/CLI.hpp>
#include <memory>
#include <utility>
#include <vector>

#include "src/cli/admin/backup_catalog.h"
#include "src/cli/admin/backup_create.h"
#include "src/cli/admin/backup_fetch.h"
#include "src/cli/admin/backup_restore.h"

namespace dovetail::cli {
namespace {

using ChooseLocal = std::function<void(LocalJob)>;

CLI::App* AddBackupCommand(CLI::App& group, const char* name,
                           const char* help) {
  return group.add_subcommand(name, help)->fallthrough();
}

void AddCreate(
    CLI::App& group,
    std::function<void(std::function<absl::StatusOr<ClientJob>()>)> choose) {
  const auto words = std::make_shared<FetchOptions>();
  CLI::App* create =
      AddBackupCommand(group, "create", "take an online backup of the cluster");
  create
      ->add_option("NAME", words->name,
                   "backup name; without --to, a new directory in each node's\n"
                   "backup_dir")
      ->required();
  CLI::Option* to = create->add_option(
      "--to", words->repository,
      "fetch it into this repository on this machine, copying\n"
      "only the files that it lacks");
  create
      ->add_option("--mb-per-second", words->mb_per_second,
                   "rate limit of --to; 0: none")
      ->capture_default_str()
      ->check(CLI::Range(0, 1 << 20))
      ->needs(to);
  create->callback([choose, words, to] {
    choose([words, to]() -> absl::StatusOr<ClientJob> {
      if (to->count() > 0 && words->repository.empty())
        return absl::InvalidArgumentError("--to needs a directory");
      return [words](Client& client, const Output& output) {
        return words->repository.empty()
                   ? RunBackupOnNodes(client, words->name, output)
                   : RunBackupFetch(client, *words, output);
      };
    });
  });
}

void AddCatalog(CLI::App& group, const ChooseLocal& choose) {
  const auto words = std::make_shared<CatalogOptions>();
  const auto add = [&](const char* name, const char* help,
                       Exit (*run)(const CatalogOptions&, const Output&)) {
    return AddBackupCommand(group, name, help)->callback([choose, words, run] {
      choose(std::bind_front(run, *words));
    });
  };
  add("list", "list the backups in a repository", RunBackupList)
      ->add_option("DIR", words->repository, "repository")
      ->required();
  CLI::App* verify =
      add("verify", "read an entire backup and check it for corruption",
          RunBackupVerify);
  verify
      ->add_option("DIR", words->directories,
                   "a repository, a node's backup, or a directory of those")
      ->required();
  verify
      ->add_option("--name", words->names,
                   "backup in the repository (default: all)")
      ->allow_extra_args(false);
  verify->add_flag("--partial", words->partial,
                   "succeed even if some partitions have no complete copy");
  CLI::App* prune =
      add("prune", "remove backups and unused files from a repository",
          RunBackupPrune);
  prune->add_option("DIR", words->repository, "repository")->required();
  prune
      ->add_option(
          "--keep", words->keep,
          "remove all except this many of each cluster's newest backups")
      ->check(CLI::Range(1, 1 << 20));
  prune
      ->add_option("--name", words->names,
                   "remove this backup; can be repeated")
      ->allow_extra_args(false);
}

void AddRestore(CLI::App& group, const std::string& nodes,
                const ChooseLocal& choose_local) {
  const auto words = std::make_shared<RestoreOptions>();
  CLI::App* restore = AddBackupCommand(
      group, "restore", "restore a backup into a running cluster");
  restore
      ->add_option(
          "DIR", words->directories,
          "a repository, a node's backup, or a directory with the backups\n"
          "of all nodes")
      ->required();
  restore->add_option("--name", words->name,
                      "backup in the repository (default: the newest)");
  restore->add_option(
      "--data-dir", words->data_dir,
      "directory for a temporary copy of the backup (default: inside\n"
      "DIR, which must then be writable); on the same file system\n"
      "the copy needs no extra space");
  restore
      ->add_option("--listen", words->listen,
                   "client address of the temporary restore node, HOST:PORT;\n"
                   "port 0 picks a free port and logs it")
      ->capture_default_str();
  restore
      ->add_option("--peer-listen", words->peer_listen,
                   "HOST:PORT where the members can reach the temporary node;\n"
                   "port 0 picks a free port")
      ->capture_default_str();
  restore->add_flag(
      "--failback", words->failback,
      "the backup's cluster was restored from this one, or has the same\n"
      "original; apply its deletes and overwrites here");
  restore->add_flag("--partial", words->partial,
                    "restore even if some partitions have no complete copy");
  restore->add_flag("--insecure", words->insecure,
                    "allow plaintext on non-loopback addresses");
  restore->add_option(
      "--node-identity", words->node_identity,
      "identity file for the temporary node, if the cluster uses\n"
      "mutual TLS: dovetail ca issue node NAME");
  restore->callback([choose_local, words, &nodes] {
    choose_local([words, &nodes](const Output& output) {
      return RunRestore(nodes, *words, output);
    });
  });
}

}  // namespace

void AddBackupCommands(
    CLI::App& app, const std::string& nodes,
    std::function<void(std::function<absl::StatusOr<ClientJob>()>)> choose,
    std::function<void(std::function<Exit(const Output&)>)> choose_local) {
  CLI::App* group =
      app.add_subcommand("backup", "create, verify and restore backups");
  group->fallthrough();
  group->require_subcommand(1, 1);
  AddCreate(*group, std::move(choose));
  AddCatalog(*group, choose_local);
  AddRestore(*group, nodes, choose_local);
}

}  // namespace dovetail::cli
