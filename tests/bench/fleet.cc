// dovetail-fleet NODE WORK KEY FIRST COUNT: synthetic load on the counter KEY
// in bucket "fleet", for tests/bench/fleet.py. WORK is one of
//
//   starts   COUNT writers, numbered from FIRST, each add 1. Nine in ten then
//            end cleanly, and the tenth crashes
//   session  the writer FIRST adds 1, COUNT times
//   adds     COUNT additions without an id
//   reads    COUNT reads at R = 2
//   mixed    the same, with an addition of the writer FIRST after every fourth
//
// A "#" in KEY stands for a number that changes every 32 steps.
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_replace.h"
#include "absl/time/time.h"
#include "crdt/check.h"
#include "crdt/session.h"
#include "replica/hash.h"
#include "src/client/client.h"

namespace dovetail {
namespace {

constexpr uint64_t kFleetStepsPerCall = 100;

struct FleetLoad {
  std::string work;
  std::string key;
  uint64_t first = 0;
  uint64_t count = 0;
};

crdt::SessionWriter FleetWriter(uint64_t number) {
  return crdt::SessionWriter(crdt::MakeActorId(
      crdt::ActorKind::kSession, replica::HashBytes(absl::StrCat(number)).low));
}

absl::Status AddStep(const FleetLoad& load, uint64_t step,
                     crdt::SessionWriter& session,
                     std::vector<Operation>& call) {
  Mutation add;
  add.object = {"fleet",
                absl::StrReplaceAll(load.key, {{"#", absl::StrCat(step / 32)}}),
                Type::kCounter};
  add.verb = crdt::Verb::kAdd;
  add.amount = 1;
  const auto send = [&call](crdt::SessionWriter::Prepared prepared) {
    call.emplace_back(
        replica::WriteRequest{std::move(prepared.operations), prepared.id});
  };
  if (load.work == "starts") {
    crdt::SessionWriter writer = FleetWriter(load.first + step);
    send(writer.Prepare({add}, {}).value());
    if (step % 10 != 0) send(writer.PrepareLastWord().value());
  } else if (load.work == "session") {
    send(session.Prepare({add}, {}).value());
  } else if (load.work == "adds") {
    call.emplace_back(replica::WriteRequest{{add}});
  } else if (load.work == "reads" || load.work == "mixed") {
    replica::ReadRequest read;
    read.spec.object = add.object;
    call.emplace_back(std::move(read));
    if (load.work == "mixed" && step % 4 == 3)
      send(session.Prepare({add}, {}).value());
  } else {
    return absl::InvalidArgumentError(
        absl::StrCat("unknown work: ", load.work));
  }
  return absl::OkStatus();
}

absl::Status RunFleetLoad(const std::string& node, const FleetLoad& load) {
  DOVETAIL_ASSIGN_OR_RETURN(const auto client,
                            Client::Connect({node}, {.route = false}));
  CallOptions options;
  options.timeout = absl::Seconds(60);
  crdt::SessionWriter session = FleetWriter(load.first);
  std::vector<Operation> call;
  for (uint64_t step = 0; step < load.count;) {
    DOVETAIL_RETURN_IF_ERROR(AddStep(load, step++, session, call));
    if (step % kFleetStepsPerCall != 0 && step < load.count) continue;
    for (const Result& result :
         client->Execute(std::exchange(call, {}), options)) {
      DOVETAIL_RETURN_IF_ERROR(result.status());
    }
  }
  return absl::OkStatus();
}

}  // namespace
}  // namespace dovetail

int main(int argc, char** argv) {
  dovetail::FleetLoad load;
  if (argc != 6 || !absl::SimpleAtoi(argv[4], &load.first) ||
      !absl::SimpleAtoi(argv[5], &load.count)) {
    absl::FPrintF(stderr, "usage: dovetail-fleet NODE WORK KEY FIRST COUNT\n");
    return 2;
  }
  load.work = argv[2];
  load.key = argv[3];
  const absl::Status done = dovetail::RunFleetLoad(argv[1], load);
  if (!done.ok()) absl::FPrintF(stderr, "%s\n", done.ToString());
  return done.ok() ? 0 : 1;
}
