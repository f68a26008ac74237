// What the dovetail command says to words that it cannot take.
#include <doctest/doctest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "src/cli/forms.h"
#include "tests/client/shell.h"

namespace dovetail::cli {
namespace {

using absl::StrContains;

TEST_CASE("dovetail: data that begins with a dash is named, and its way in") {
  Shell shell;
  for (const std::string word :
       {"-hello", "-x", "-é", "--foo", "--version", "-1x", "-"}) {
    CAPTURE(word);
    const bool is_data = word == "-1x" || word == "-";
    const Ran ran = shell.With({"register", "write", "b", "k", word});
    CHECK(ran.exit == (is_data ? 0 : 2));
    CHECK(ran.out.empty() != is_data);
    if (is_data) continue;
    CHECK(StrContains(
        ran.error,
        absl::StrCat("\"", word,
                     "\" begins with a dash and is not an option of `dovetail "
                     "register write`; if it is data, put it after a double "
                     "dash: dovetail register write ... -- ",
                     word, "\n")));
    CHECK(shell.With({"register", "write", "b", "k", "--", word}).exit == 0);
    CHECK(shell.Out("register read b k --raw") == word);
  }
  CHECK(shell.Out("register write --help").find("VALUE") != std::string::npos);
}

TEST_CASE("dovetail: a type without that verb says which it has") {
  Shell shell;
  const auto said = [&](const std::string& words) {
    const Ran ran = shell.Do(words);
    CHECK(ran.exit == 2);
    return ran.error.substr(0, ran.error.find('\n'));
  };
  CHECK(said("gset remove b k x") ==
        "dovetail: `dovetail gset` has no subcommand \"remove\"; choose one "
        "of: add, "
        "read, contains");
  CHECK(said("gset") ==
        "dovetail: `dovetail gset` needs one of: add, read, contains");
  CHECK(StrContains(said("cluster stat"),
                    "has no subcommand \"stat\"; choose one of: status"));
  CHECK(StrContains(said("sett add b k x"),
                    "`dovetail` has no subcommand \"sett\"; choose one of: "
                    "json, register, mv, set"));
  CHECK(StrContains(said("set add b"), "KEY is required"));
  CHECK(StrContains(said("set read b k x"), "x"));
  CHECK(said("register write b k") ==
        "dovetail: `write` takes one value, not 0; use --file FILE to read it "
        "from a file");
}

TEST_CASE("dovetail --version: in front of commands, for data is data") {
  const Ran ran = Run({"--version"});
  CHECK(ran.exit == 0);
  CHECK(absl::StartsWith(ran.out, "dovetail "));
  CHECK(ran.out.size() > 10);
  CHECK(Run({"set", "add", "b", "k", "--version"}).exit == 2);
}

TEST_CASE("dovetail: an empty element is taken, and said") {
  Shell shell;
  const Ran ran = shell.With({"gset", "add", "b", "k", ""});
  CHECK(ran.exit == 0);
  CHECK(ran.out == "ok, 1 acknowledgement\n");
  CHECK(ran.error == "dovetail: note: an element is empty\n");
  CHECK(shell.With({"gset", "add", "b", "k", "x"}).error.empty());
}

TEST_CASE("dovetail map: a name may have a slash in it") {
  Shell shell;
  const std::string path = R"(["types:map","text/html:register"])";
  CHECK(shell.With({"map", "b", "k", path, "write", "x"}).exit == 0);
  CHECK(shell.With({"map", "b", "k", path, "read", "--raw"}).out == "x");
  CHECK(shell.Out("map b k types:map read") == "{text/html:register: \"x\"}\n");
  shell.Out("map b k types:map remove text/html:register");
  CHECK(shell.Out("map read b k") == "{}\n");
  const Ran wrong = shell.Do("map b k text/html:register write x");
  CHECK(wrong.exit == 2);
  CHECK(StrContains(wrong.error, R"('["text/html:register"]')"));
  for (const char* list : {"[]", "[1]", "[\"x\"]", "[\"a:set\",]"}) {
    CAPTURE(list);
    CHECK(absl::IsInvalidArgument(ParsePath(list).status()));
  }
  CHECK(ParsePath("[a:set")->front().name == "[a");
}

TEST_CASE("dovetail words: errors are in English") {
  CHECK(StrContains(ParseAmount("1.5").status().message(), "not an amount: "));
  CHECK(StrContains(ParseLevel("x").status().message(), "not a level: "));
}

// Closes each connection at once, as a node does at its port for other nodes.
class Closer {
 public:
  Closer() : socket_(socket(AF_INET, SOCK_STREAM, 0)) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof(address);
    auto* const generic = reinterpret_cast<sockaddr*>(&address);
    REQUIRE(bind(socket_, generic, size) == 0);
    REQUIRE(listen(socket_, 8) == 0);
    REQUIRE(getsockname(socket_, generic, &size) == 0);
    address_ = absl::StrCat("127.0.0.1:", ntohs(address.sin_port));
    thread_ = std::thread([this] {
      for (int one = 0; (one = accept(socket_, nullptr, nullptr)) >= 0;) {
        close(one);
      }
    });
  }
  ~Closer() {
    shutdown(socket_, SHUT_RDWR);
    thread_.join();
    close(socket_);
  }
  const std::string& address() const { return address_; }

 private:
  const int socket_;
  std::string address_;
  std::thread thread_;
};

TEST_CASE("dovetail: addresses as people write them, or why they are none") {
  Shell shell;
  const std::string node = shell.node.address();
  CHECK(Run({"--node", " " + node + " , " + node, "get", "b", "k"}).exit == 0);
  const Ran url = Run({"--node", "http://" + node, "get", "b", "k"});
  CHECK(url.exit == 2);
  CHECK(StrContains(url.error, "it must not be a URL; leave out http://"));
  // Of IPv6, too, the address is what is looked at, and not its brackets.
  const Ran port = Run({"--node", "[::1]:99999", "get", "b", "k"});
  CHECK(port.exit == 2);
  CHECK(StrContains(port.error, "the port must be a number from 0 to 65535"));
  const Closer peers;
  const Ran ran = Run({"--node", peers.address(), "get", "b", "k"});
  CHECK(ran.exit == 3);
  CHECK(StrContains(ran.error, "the peer port"));
}

}  // namespace
}  // namespace dovetail::cli
