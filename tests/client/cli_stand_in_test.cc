// Who vouched for an answer, as the dovetail command shows it.
#include <doctest/doctest.h>

#include "absl/strings/str_cat.h"
#include "src/cli/commands.h"
#include "src/cli/forms.h"

namespace dovetail::cli {
namespace {

using replica::NodeId;

TEST_CASE("dovetail: stand-ins are told from owners, and named in JSON") {
  replica::WriteReply reply;
  reply.not_observed = {false};
  reply.receipt.nodes = {NodeId{1}, NodeId{4}, NodeId{5}};
  CHECK(WrittenText(reply) == "ok, 3 acknowledgements");
  reply.receipt.stand_ins = {NodeId{4}, NodeId{5}};
  CHECK(WrittenText(reply) ==
        "ok, 3 acknowledgements; 2 of them by stand-ins, not owners");
  reply.receipt.stand_ins = {NodeId{6}};
  CHECK(WrittenText(reply) ==
        "ok, 3 acknowledgements; a stand-in answered its read, not an owner");
  reply.receipt.stand_ins = {NodeId{4}};
  reply.receipt.durability = Durability::kFsync;
  reply.not_observed = {true};
  CHECK(WrittenText(reply) ==
        "ok, 3 acknowledgements, on disk; 1 of them by a stand-in, not an "
        "owner; nothing to remove was observed");

  Vouchers vouchers{Vouchers::Shown::kStandIns, [](NodeId id) {
                      return absl::StrCat("n", replica::Index(id));
                    }};
  CHECK(ResultJson(7, OperationKind::kMutation, Result(reply), vouchers) ==
        R"({"line":7,"ok":true,"not_observed":true,"acks":3,)"
        R"("stand_ins":["n4"]})");
  vouchers.shown = Vouchers::Shown::kEverybody;
  CHECK(ResultJson({}, OperationKind::kMutation, Result(reply), vouchers) ==
        R"({"ok":true,"not_observed":true,"acks":3,)"
        R"("nodes":["n1","n4","n5"],"stand_ins":["n4"]})");
  replica::ReadReply read;
  read.receipt = reply.receipt;
  read.result.view.type = Type::kCounter;
  vouchers.shown = Vouchers::Shown::kStandIns;
  CHECK(ResultJson({}, OperationKind::kRead, Result(read), vouchers) ==
        R"({"ok":true,"present":false,"value":0,"stand_ins":["n4"]})");
}

}  // namespace
}  // namespace dovetail::cli
