// Identity files: as people save them, and as they must not be.
#include "net/tls/identity.h"

#include <doctest/doctest.h>
#include <sys/stat.h>

#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_replace.h"
#include "src/files/files.h"
#include "tests/security/forger.h"
#include "tests/security/meeting.h"

namespace dovetail::net {
namespace {

std::string PemOf(const Town& town, Role role, const std::string& name) {
  auto pem = files::ReadFile(town.File(role, name));
  REQUIRE(pem.ok());
  return *pem;
}

// From a line that begins a part to the one that ends it.
std::string PartOf(const std::string& pem, const std::string& kind,
                   size_t from) {
  const size_t begin = pem.find("-----BEGIN " + kind, from);
  const std::string last = "-----END " + kind + "-----\n";
  REQUIRE(begin != std::string::npos);
  return pem.substr(begin, pem.find(last, begin) + last.size() - begin);
}

TEST_CASE("Identity: a file says who it is of, however it was saved") {
  const Town town;
  const std::string pem = PemOf(town, Role::kNode, "a");
  const std::vector<std::string> saved = {
      pem, absl::StrReplaceAll(pem, {{"\n", "\r\n"}}), "\xef\xbb\xbf" + pem,
      "of node a\n\n" + pem + "\n\n"};
  for (const std::string& text : saved) {
    const std::string file = town.directory() + "/saved.pem";
    REQUIRE(files::WriteFile(file, text).ok());
    const auto identity = ReadIdentity(file);
    REQUIRE(identity.ok());
    CHECK(UriOf(identity->name) == "spiffe://shop/node/a");
    CHECK(identity->authorities.size() == 1);
  }
}

TEST_CASE("Identity: what is no identity is refused with the reason") {
  const Town town, other;
  const std::string pem = PemOf(town, Role::kNode, "a");
  const std::string key = PartOf(pem, "PRIVATE KEY", 0);
  const std::string certificate = PartOf(pem, "CERTIFICATE", 0);
  const std::string authority =
      PartOf(pem, "CERTIFICATE", pem.find(certificate) + 1);
  const std::string theirs = PemOf(other, Role::kNode, "a");
  const std::string their_authority =
      PartOf(theirs, "CERTIFICATE", theirs.find("-----END CERTIFICATE"));
  const struct {
    std::string text;
    std::string reason;
  } cases[] = {
      {"", "private key is missing"},
      {certificate + authority, "private key is missing"},
      {key, "must contain a certificate"},
      {key + certificate, "must contain a certificate"},
      {key + authority + certificate, "must be CA certificates"},
      {key + certificate + certificate, "must be CA certificates"},
      {PartOf(theirs, "PRIVATE KEY", 0) + certificate + authority,
       "does not match the private key"},
      {key + certificate + their_authority, "cannot be verified by any CA"},
      {key + absl::StrReplaceAll(certificate, {{"M", "\x01"}}) + authority,
       "malformed"},
      {pem.substr(0, pem.size() / 2), "malformed"},
  };
  for (const auto& one : cases) {
    const auto identity = ParseIdentity(one.text);
    INFO(one.reason, " / ", std::string(identity.status().message()));
    CHECK(absl::IsInvalidArgument(identity.status()));
    CHECK(absl::StrContains(identity.status().message(), one.reason));
  }
}

TEST_CASE("Identity: a key that others can read is not used") {
  const Town town;
  const std::string file = town.File(Role::kNode, "a");
  const struct {
    mode_t mode;
    bool taken;
  } cases[] = {{0600, true},  {0400, true},  {0640, true},  {0440, true},
               {0660, false}, {0644, false}, {0604, false}, {0777, false}};
  for (const auto& one : cases) {
    // Only where root owns it may a group read it.
    if ((one.mode & 0040) != 0 && geteuid() != 0) continue;
    REQUIRE(chmod(file.c_str(), one.mode) == 0);
    const auto identity = ReadIdentity(file);
    INFO("mode ", one.mode);
    CHECK(identity.ok() == one.taken);
    if (one.taken) continue;
    CHECK(absl::StrContains(identity.status().message(), "chmod 600 " + file));
  }
  for (const std::string& path : {town.directory(), std::string("/nowhere")}) {
    CHECK(absl::IsFailedPrecondition(ReadIdentity(path).status()));
  }
}

TEST_CASE(
    "Identity: a file that was replaced counts from the next connection") {
  const Town town;
  const std::string file = town.File(Role::kNode, "a");
  const auto trust = Trust::Open(file);
  REQUIRE(trust.ok());
  const auto before = (*trust)->context();
  const std::string good = PemOf(town, Role::kNode, "a");
  for (const std::string& bad :
       {std::string(), good.substr(0, 300), PemOf(town, Role::kNode, "b")}) {
    REQUIRE(files::WriteFile(file, bad).ok());
    CHECK_FALSE((*trust)->Reload().ok());
    CHECK((*trust)->context() == before);
  }
  REQUIRE(files::WriteFile(file, good).ok());
  CHECK((*trust)->Reload().ok());
  CHECK((*trust)->context() != before);
}

TEST_CASE("Identity: names are one way to write one thing") {
  for (const char* uri : {"",
                          "spiffe://",
                          "spiffe://shop",
                          "spiffe://shop/node",
                          "spiffe://shop/node/",
                          "spiffe://shop/node/a/",
                          "spiffe://shop/node/a/b",
                          "spiffe://shop//a",
                          "spiffe:///node/a",
                          "spiffe://shop/Node/a",
                          "spiffe://shop/peer/a",
                          "SPIFFE://shop/node/a",
                          "https://shop/node/a",
                          "spiffe://shop/node/..",
                          "spiffe://../node/a",
                          "spiffe://shop/node/a%2fb",
                          "spiffe://shop/node/a b",
                          "spiffe://shop/node/a?b",
                          "spiffe://shop/node/a#b",
                          " spiffe://shop/node/a",
                          "spiffe://shop:7101/node/a",
                          "spiffe://me@shop/node/a"}) {
    INFO(uri);
    CHECK_FALSE(ParseIdentityUri(uri).ok());
  }
  CHECK_FALSE(ParseIdentityUri({"spiffe://shop/node/a\0", 21}).ok());
  CHECK_FALSE(
      ParseIdentityUri("spiffe://shop/node/" + std::string(65, 'a')).ok());
  const auto name = ParseIdentityUri("spiffe://Shop.1/edge/till-7_b");
  REQUIRE(name.ok());
  CHECK(*name == IdentityName{"Shop.1", Role::kEdge, "till-7_b"});
}

}  // namespace
}  // namespace dovetail::net
