#include "src/cli/admin/console_command.h"

#include <openssl/crypto.h>
#include <unistd.h>

#include <boost/asio/io_context.hpp>
#include <boost/asio/signal_set.hpp>
#include <csignal>
#include <optional>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "src/cli/forms.h"
#include "src/console/console.h"

namespace dovetail::cli {
namespace {

std::string NewSecret() {
  std::string bytes(24, '\0');
  DOVETAIL_CHECK(getentropy(bytes.data(), bytes.size()) == 0);
  return absl::BytesToHexString(bytes);
}

absl::Status CheckBearer(const net::HttpRequest& request,
                         const std::string& secret) {
  const std::string expected = "Bearer " + secret;
  const std::string given = request.Header("authorization");
  if (given.size() == expected.size() &&
      CRYPTO_memcmp(given.data(), expected.data(), given.size()) == 0)
    return absl::OkStatus();
  return absl::PermissionDeniedError(
      "each link works once; open the last one that `dovetail console` has "
      "printed");
}

}  // namespace

Exit RunConsole(const std::vector<std::string>& nodes, uint16_t port,
                const Output& output) {
  net::EventLoop loop;
  const std::string session = NewSecret();
  console::Console console(
      loop, {nodes, std::nullopt, {}, [&](const auto& request, auto&) {
               return CheckBearer(request, session);
             }});
  std::string address;
  std::string token;
  const auto print_link = [&](const char* label) {
    token = NewSecret();
    const std::string link =
        absl::StrCat("http://", address, "/#token=", token);
    output.out << (output.json ? Dump({{"link", link}}) : label + link)
               << std::endl;
  };
  const auto handle = [&](const net::HttpRequest& request, auto respond) {
    if (request.path != "/api/session")
      return console.Handle(request, std::move(respond));
    absl::Status allowed = console.CheckSite(request);
    allowed.Update(CheckBearer(request, token));
    if (!allowed.ok()) return respond(console::ErrorResponse(allowed));
    respond({200, Dump({{"session", session}}), "application/json"});
    print_link("that link was opened; for another tab: ");
  };
  const auto server = net::HttpServer::Open(
      loop, {"127.0.0.1", port},
      {.request_bytes_max = console::kRequestBytesMax}, handle);
  if (!server.ok()) return Fail(output, OperationKind::kRead, server.status());
  boost::asio::signal_set signals(loop.context(), SIGINT, SIGTERM);
  signals.async_wait([&loop](const auto& error, int) {
    if (!error) loop.Stop();
  });
  address = ToString((*server)->endpoint());
  print_link("serving until Ctrl-C; this link works once: ");
  loop.Run();
  return Exit::kOk;
}

}  // namespace dovetail::cli
