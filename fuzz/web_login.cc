// What a stranger controls at the web port: the bytes of a WebSocket after its
// handshake, and a token. No input logs in, unless the issuer has signed it.
#include <sys/socket.h>

#include <array>
#include <boost/asio/io_context.hpp>
#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/strings/str_split.h"
#include "crdt/check.h"
#include "net/rpc/rpc_server.h"
#include "src/web/token_check.h"
#include "tests/security/token_signer.h"

namespace dovetail::fuzz {
namespace {

struct Issuer {
  absl::StatusOr<net::User> Check(absl::string_view token) const {
    const auto accepted =
        web::CheckToken(token, {"i", {"a"}}, keys, absl::UnixEpoch());
    if (!accepted.ok()) return accepted.status();
    return accepted->user;
  }

  const web::TokenSigner signer;
  const web::KeySet keys = web::KeySet::Parse(signer.KeySetJson()).value();
};

// The input is a header, claims and a signature, each on one line.
void CheckTokens(const Issuer& issuer, const std::string& input) {
  DOVETAIL_CHECK(!issuer.Check(input).ok());
  const std::array<std::string, 3> lines = [&] {
    std::array<std::string, 3> some;
    size_t count = 0;
    for (const absl::string_view line :
         absl::StrSplit(input, absl::MaxSplits('\n', 2)))
      some[count++] = std::string(line);
    return some;
  }();
  DOVETAIL_CHECK(
      !issuer.Check(web::Unsigned(lines[0], lines[1]) + lines[2]).ok());
  if (lines[1].empty()) return;
  // An issuer may copy a user's input into any claim.
  const auto user = issuer.Check(issuer.signer.Sign(lines[1]));
  if (!user.ok()) return;
  DOVETAIL_CHECK(replica::IsEncodedClaim(user->name.name));
  const replica::RightsOf rights(
      {{{"user/*", "b", "{u:$sub}"}, replica::kAllRights}},
      ToString(user->name), user->claims);
  DOVETAIL_CHECK(rights.May(replica::Right::kRead, "b", "{u:ann}") ==
                 (user->name.name == "ann"));
}

// The server has no backend, so a call that got past the login would abort.
void ServeWebSocket(const Issuer& issuer, const std::string& input) {
  net::EventLoop loop;
  net::RpcServer::Backend backend;
  backend.log = [](absl::string_view line) {
    DOVETAIL_CHECK(line.find('\n') == absl::string_view::npos);
  };
  const auto server =
      net::RpcServer::Open(loop, {"127.0.0.1", 0}, {}, backend).value();
  std::array<int, 2> ends{};
  DOVETAIL_CHECK(socketpair(AF_UNIX, SOCK_STREAM, 0, ends.data()) == 0);
  net::Socket stranger(loop.context(), boost::asio::ip::tcp::v4(), ends[0]);
  stranger.non_blocking(true);
  boost::system::error_code error;
  stranger.write_some(boost::asio::buffer(input), error);
  stranger.shutdown(net::Socket::shutdown_send, error);
  bool is_open = false;
  net::WebSocket::Accept(
      loop, net::Socket(loop.context(), boost::asio::ip::tcp::v4(), ends[1]),
      {{"host", "h"},
       {"connection", "upgrade"},
       {"upgrade", "websocket"},
       {"sec-websocket-key", "AAAAAAAAAAAAAAAAAAAAAA=="},
       {"sec-websocket-version", "13"}},
      absl::Minutes(1), [&](absl::StatusOr<net::Channel> channel) {
        is_open = true;
        server->AdmitWebSocket(
            std::move(channel).value(),
            [&issuer](const std::string& token, const auto& done) {
              done(issuer.Check(token));
            });
      });
  while (!is_open || server->connections() > 0) {
    std::array<char, 4096> replies{};
    stranger.read_some(boost::asio::buffer(replies), error);
    loop.Stop();
    loop.Run();
    DOVETAIL_CHECK(server->users().connections == 0);
  }
}

}  // namespace
}  // namespace dovetail::fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  static const dovetail::fuzz::Issuer issuer;
  const std::string input(reinterpret_cast<const char*>(data), size);
  // Frames have the high bit set in one of their first two bytes.
  if (size >= 2 && (data[0] | data[1]) >= 0x80) {
    dovetail::fuzz::ServeWebSocket(issuer, input);
  } else {
    dovetail::fuzz::CheckTokens(issuer, input);
    dovetail::web::KeySet::Parse(input).status().IgnoreError();
  }
  return 0;
}
