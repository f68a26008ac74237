#include "net/host/turn_shares.h"

#include <doctest/doctest.h>

#include <string>

#include "absl/strings/ascii.h"

namespace dovetail::net {
namespace {

// Letters are of one client and digits of another. A capital takes a slice.
struct Turns {
  std::string Run(const std::string& inputs) {
    std::string ran;
    const auto run = [&](char& input) {
      ran += input;
      if (absl::ascii_isupper(input)) now += TurnShares<char>::kSlice;
    };
    for (const char input : inputs) {
      shares.RunOrKeep(absl::ascii_isdigit(input) ? 1 : 2, input, run);
    }
    shares.EndTurn(run);
    return ran;
  }

  absl::Duration now;
  TurnShares<char> shares{[this] { return now; }};
};

TEST_CASE("TurnShares: small requests all run, as they came") {
  Turns turns;
  CHECK(turns.Run("a1b2c") == "a1b2c");
  CHECK_FALSE(turns.shares.keeps_any());
}

TEST_CASE("TurnShares: dear requests take a turn each, and others pass them") {
  Turns turns;
  CHECK(turns.Run("AB1cD2") == "A12");
  CHECK(turns.Run("e3") == "3B");
  CHECK(turns.Run("") == "cD");
  CHECK(turns.shares.keeps_any());
  CHECK(turns.Run("") == "e");
  CHECK_FALSE(turns.shares.keeps_any());
}

}  // namespace
}  // namespace dovetail::net
