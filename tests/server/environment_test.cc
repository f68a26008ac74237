// Settings from the environment, and the addresses that a node advertises.
#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "src/server/joining/advertise.h"
#include "src/server/joining/start.h"
#include "src/server/settings/settings.h"

namespace dovetail::server {
namespace {

absl::Status Export(Config& config, const std::string& assignment) {
  const std::string variable = "DOVETAILD_" + assignment;
  const char* const environment[] = {"OTHER=1", variable.c_str(), nullptr};
  return ApplyEnvironment(config, environment);
}

Config InContainer(const std::string& more) {
  Config config;
  for (const char* const it :
       {"CLUSTER=c", "NODE=a", "DATA_DIR=/data", "INSECURE=true",
        "LISTEN=0.0.0.0:1", "PEER_LISTEN=0.0.0.0:2", "METRICS_LISTEN=0.0.0.0:3",
        more.c_str()})
    REQUIRE(Export(config, it).ToString() == "OK");
  return config;
}

std::string AdvertisedBy(Config config, Known& known) {
  REQUIRE(FillIn(config, known).ok());
  REQUIRE(Check(config).ToString() == "OK");
  known.state = StartState(config, known, 1, [](auto) {}).value();
  const Advertised all =
      ChooseAdvertised(config, known.state->self, {"10.0.0.9"});
  return absl::StrCat(ToString(all.client), " ", ToString(all.peer), " ",
                      ToString(*all.metrics));
}

TEST_CASE("Environment: every setting has a variable") {
  for (const Setting& setting : SettingTable()) {
    const std::string name = absl::AsciiStrToUpper(setting.key);
    INFO(name);
    CHECK_FALSE(absl::StrContains(name, "_PORT"));  // it would be ignored
    for (const std::string value : {"1", "true", "?"}) {
      Config config;
      CHECK(Export(config, absl::StrCat(name, "=", value)).ok() ==
            setting.set(config, value).ok());
    }
  }
}

TEST_CASE("Environment: a mistake names its variable") {
  Config config;
  for (const std::string bad :
       {"DATADIR=x", "SHARDS=many", "LOG_FORMAT=xml", "ADVERTISE=0.0.0.0",
        "ADVERTISE=http://a", "ADVERTISE=$(POD_IP)", "MEMBERS=a=a:1,b=b:1"}) {
    INFO(bad);
    CHECK(absl::StrContains(Export(config, bad).message(),
                            "DOVETAILD_" + bad.substr(0, bad.find('='))));
  }
  for (const char* const fine : {"SHARDS=", "SHARDS=2\r", "PORT=tcp://a:1",
                                 "SERVICE_HOST=a", "PORT_7101_TCP_ADDR=a"})
    CHECK(Export(config, fine).ToString() == "OK");
}

TEST_CASE("Advertise: a wildcard address is never advertised") {
  const std::pair<const char*, const char*> cases[] = {
      {"ZONE=", "10.0.0.9:1 10.0.0.9:2 10.0.0.9:3"},
      {"ADVERTISE=pod", "pod:1 pod:2 pod:3"},
      {"ADVERTISE=pod:9", "pod:9 pod:2 pod:3"},
      {"ADVERTISE=fd00::1", "[fd00::1]:1 [fd00::1]:2 [fd00::1]:3"},
      {"PEER_ADVERTISE=pod:9", "pod:1 pod:9 pod:3"},
      {"METRICS_ADVERTISE=web:80", "10.0.0.9:1 10.0.0.9:2 web:80"},
      {"MEMBERS=a=pod:9", "pod:1 pod:9 pod:3"}};
  for (const auto& [setting, expected] : cases) {
    Known known;
    CHECK(AdvertisedBy(InContainer(setting), known) == expected);
  }
}

TEST_CASE("Advertise: the setting overrides a remembered address") {
  Known known;
  AdvertisedBy(InContainer("MEMBERS=a=old:2"), known);
  CHECK(AdvertisedBy(InContainer("ZONE="), known) == "old:1 old:2 old:3");
  CHECK(AdvertisedBy(InContainer("ADVERTISE=new"), known) ==
        "new:1 new:2 new:3");
}

}  // namespace
}  // namespace dovetail::server
