#include "src/cli/admin/ca_commands.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <filesystem>
#include <iterator>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "crdt/check.h"
#include "net/tls/identity.h"
#include "src/ca/authority.h"
#include "src/ca/token_issuer.h"
#include "src/cli/forms.h"
#include "src/cli/guard.h"

namespace dovetail::cli {
namespace {

namespace fs = std::filesystem;

// How folders of authorities end if nobody chooses another name.
constexpr char kFolderEnds[] = "-ca";

std::string Day(absl::Time time) {
  return absl::FormatTime("%Y-%m-%d", time, absl::UTCTimeZone());
}

// The folder that was named, or the only one here that looks like one.
absl::StatusOr<std::string> FolderOf(const CaWords& words) {
  if (!words.directory.empty()) return words.directory;
  std::vector<std::string> found;
  std::error_code error;
  for (const auto& entry : fs::directory_iterator(".", error)) {
    const std::string name = entry.path().filename().string();
    if (absl::EndsWith(name, kFolderEnds) &&
        fs::exists(entry.path() / ca::kKeyFile, error)) {
      found.push_back(name);
    }
  }
  if (found.size() == 1) return found.front();
  return absl::InvalidArgumentError(
      found.empty()
          ? "no certificate authority found in the current directory; specify "
            "one with --dir, or create one with `dovetail ca init`"
          : "multiple certificate authorities found in the current directory; "
            "choose one with --dir");
}

absl::StatusOr<ca::Authority> OpenAuthority(const CaWords& words) {
  DOVETAIL_ASSIGN_OR_RETURN(const std::string folder, FolderOf(words));
  return ca::Authority::Open(folder);
}

void Print(const std::vector<ca::Issued>& issued, const Output& output) {
  size_t width = 0;
  for (const ca::Issued& one : issued) {
    width = std::max(width, one.file.size());
  }
  for (const ca::Issued& one : issued) {
    if (output.json) {
      output.out << Json{{"file", one.file},
                         {"identity", net::UriOf(one.name)},
                         {"hosts", one.hosts},
                         {"ends", absl::FormatTime(absl::RFC3339_sec, one.ends,
                                                   absl::UTCTimeZone())}}
                        .dump()
                 << "\n";
      continue;
    }
    output.out << one.file << std::string(width - one.file.size() + 2, ' ')
               << net::ToString(one.name) << ", "
               << (one.ends < absl::Now() ? "expired on " : "valid until ")
               << Day(one.ends) << (one.hosts.empty() ? "" : ", for ")
               << absl::StrJoin(one.hosts, ", ") << "\n";
  }
  const auto limited = std::ranges::find_if(issued, &ca::Issued::ends_with_ca);
  if (limited == issued.end()) return;
  output.error << "dovetail: warning: the CA is valid only until "
               << Day(limited->ends)
               << ", and renewal cannot extend a certificate beyond that; run "
                  "`dovetail ca rotate`\n";
}

// Of a command that prints what it has issued.
Exit Finish(const absl::StatusOr<std::vector<ca::Issued>>& issued,
            const Output& output) {
  if (!issued.ok()) {
    Fail(output, OperationKind::kRead, issued.status());
    return absl::IsInvalidArgument(issued.status()) ? Exit::kUsage
                                                    : Exit::kFailed;
  }
  output.NoteEffect();
  Print(*issued, output);
  return Exit::kOk;
}

absl::StatusOr<std::vector<ca::Issued>> Init(const CaWords& words) {
  for (const std::string& name : words.names) {
    const absl::Status good = net::CheckIdentityName(name);
    if (good.ok()) continue;
    return absl::InvalidArgumentError(
        absl::StrCat("invalid node name \"", name, "\": ", good.message()));
  }
  DOVETAIL_ASSIGN_OR_RETURN(
      const ca::Authority authority,
      ca::Authority::Create(words.directory.empty()
                                ? absl::StrCat(words.cluster, kFolderEnds)
                                : words.directory,
                            words.cluster));
  std::vector<ca::Issued> issued;
  for (const std::string& name : words.names) {
    DOVETAIL_ASSIGN_OR_RETURN(issued.emplace_back(),
                              authority.Issue(net::Role::kNode, name));
  }
  DOVETAIL_ASSIGN_OR_RETURN(issued.emplace_back(),
                            authority.Issue(net::Role::kAdmin, "admin"));
  return issued;
}

Exit RunInit(const CaWords& words, const Output& output) {
  const auto issued = Init(words);
  const Exit exit = Finish(issued, output);
  if (exit != Exit::kOk || output.json) return exit;
  const std::string& admin = issued->back().file;
  output.out << "Copy each node's file to its machine, and start it with\n"
             << "  dovetaild --identity FILE --data-dir DIR --listen HOST:PORT "
                "--member ...\n"
             << "For the command line:\n"
             << "  export DOVETAIL_IDENTITY=" << fs::absolute(admin).string()
             << "\n"
             << "Keep " << fs::path(admin).parent_path().string() << "/"
             << ca::kKeyFile
             << " away from the nodes: whoever has it can be anybody.\n";
  return exit;
}

absl::StatusOr<std::vector<ca::Issued>> Issue(const CaWords& words) {
  const std::optional<net::Role> role = net::RoleFromName(words.role);
  if (!role) {
    return absl::InvalidArgumentError(absl::StrCat(
        "\"", words.role, "\" is not one of node, client, edge, admin"));
  }
  DOVETAIL_ASSIGN_OR_RETURN(const ca::Authority authority,
                            OpenAuthority(words));
  std::vector<ca::Issued> issued;
  for (const std::string& name : words.names) {
    DOVETAIL_ASSIGN_OR_RETURN(issued.emplace_back(),
                              authority.Issue(*role, name, words.hosts));
  }
  return issued;
}

// All, or those that are named as their files are or as `list` shows them.
absl::StatusOr<std::vector<ca::Issued>> Renew(const CaWords& words) {
  DOVETAIL_ASSIGN_OR_RETURN(const ca::Authority authority,
                            OpenAuthority(words));
  DOVETAIL_ASSIGN_OR_RETURN(const std::vector<ca::Issued> all,
                            authority.List());
  std::vector<ca::Issued> chosen;
  for (const std::string& name : words.names) {
    const size_t before = chosen.size();
    std::ranges::copy_if(
        all, std::back_inserter(chosen), [&](const ca::Issued& one) {
          return name == net::ToString(one.name) || name == one.name.name ||
                 name == fs::path(one.file).filename();
        });
    if (chosen.size() == before) {
      return absl::InvalidArgumentError(absl::StrCat(
          "no identity named \"", name, "\"; see `dovetail ca list`"));
    }
  }
  std::vector<ca::Issued> issued;
  for (const ca::Issued& one : words.names.empty() ? all : chosen) {
    DOVETAIL_ASSIGN_OR_RETURN(issued.emplace_back(),
                              authority.Issue(one.name.role, one.name.name));
  }
  return issued;
}

absl::StatusOr<std::vector<ca::Issued>> Rotate(const CaWords& words) {
  DOVETAIL_ASSIGN_OR_RETURN(ca::Authority authority, OpenAuthority(words));
  return words.finish ? authority.ForgetOldKey() : authority.Rotate();
}

absl::StatusOr<std::vector<ca::Issued>> List(const CaWords& words) {
  DOVETAIL_ASSIGN_OR_RETURN(const ca::Authority authority,
                            OpenAuthority(words));
  return authority.List();
}

absl::StatusOr<std::string> SignToken(const CaWords& words) {
  DOVETAIL_RETURN_IF_ERROR(OpenAuthority(words).status());
  DOVETAIL_ASSIGN_OR_RETURN(const int64_t ttl_ms, ParseTtl(words.ttl));
  ca::TokenContent content{words.subject, absl::Milliseconds(ttl_ms)};
  Unguard(content.subject);
  for (std::string claim : words.claims) {
    Unguard(claim);
    const size_t equals = claim.find('=');
    if (equals == 0 || equals == std::string::npos)
      return absl::InvalidArgumentError("--claim takes NAME=VALUE");
    content.claims[claim.substr(0, equals)].push_back(claim.substr(equals + 1));
  }
  return ca::SignToken(FolderOf(words).value(), content);
}

Exit RunToken(const CaWords& words, const Output& output) {
  const absl::StatusOr<std::string> token = SignToken(words);
  if (!token.ok()) return Finish(token.status(), output);
  output.out << (output.json ? Json{{"token", *token}}.dump() : *token) << "\n";
  return Exit::kOk;
}

}  // namespace

void AddCaCommands(CLI::App& app, CaWords& words,
                   std::function<void(LocalJob)> choose) {
  CLI::App* const group = app.add_subcommand(
      "ca", "manage the certificate authority (CA) for mutual TLS");
  group->fallthrough();
  group->require_subcommand(1, 1);
  const auto add = [&](const char* name, const char* help, LocalJob job) {
    CLI::App* const command = group->add_subcommand(name, help);
    command->fallthrough();
    command->add_option("--dir", words.directory,
                        "CA directory (default: CLUSTER-ca)");
    command->callback([choose, job = std::move(job)] { choose(job); });
    return command;
  };
  const auto print = [&words](auto make) {
    return [&words, make](const Output& output) {
      return Finish(make(words), output);
    };
  };
  CLI::App* const init =
      add("init",
          "create a cluster's CA, and identity files for its nodes and\n"
          "an admin",
          [&words](const Output& output) { return RunInit(words, output); });
  init->add_option("CLUSTER", words.cluster)->required();
  init->add_option("NODE", words.names, "node names");
  CLI::App* const issue =
      add("issue", "issue identity files for nodes, clients, edges or admins",
          print(Issue));
  issue->add_option("ROLE", words.role, "node, client, edge or admin")
      ->required();
  issue->add_option("NAME", words.names)->required();
  issue
      ->add_option("--host", words.hosts,
                   "DNS name or IP address of the node, for Redis clients and\n"
                   "Prometheus to verify; repeat it for several")
      ->allow_extra_args(false)
      ->delimiter(',');
  add("renew", "renew the named certificates (default: all)", print(Renew))
      ->add_option("NAME", words.names);
  add("rotate",
      "rotate the CA key and reissue all identity files; old and new\n"
      "files interoperate until --finish",
      print(Rotate))
      ->add_flag("--finish", words.finish,
                 "after deploying all new files: reissue them so that they no\n"
                 "longer trust the old key");
  CLI::App* const token = add(
      "token",
      "print an end user's token for development; nodes accept it with\n"
      "--jwt-issuer dovetail-ca --jwt-audience dovetail --jwks DIR/jwks.json",
      [&words](const Output& output) { return RunToken(words, output); });
  token->add_option("SUBJECT", words.subject)->required();
  token->add_option("--ttl", words.ttl, "how long it is valid")
      ->capture_default_str();
  token
      ->add_option("--claim", words.claims, "NAME=VALUE; repeat it for several")
      ->allow_extra_args(false);
  add("list", "list issued certificates and their expiration dates",
      print(List));
}

}  // namespace dovetail::cli
