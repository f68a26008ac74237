// dovetail-writers NODE FIRST DEVICES ACTORS RATE: what so many devices upload,
// 20 new sets each, numbered from FIRST on. With fewer ACTORS than devices the
// rows are the same, and contexts stay small. RATE: writes a second; 0: no
// limit. For tests/bench/many_writers.py.
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "crdt/check.h"
#include "crdt/dot.h"
#include "net/io/steady_now.h"
#include "replica/hash.h"
#include "replica/ids.h"
#include "replica/request.h"
#include "src/client/client.h"

namespace dovetail {
namespace {

constexpr uint32_t kPartitions = 256;
constexpr int kObjectsEach = 20;
constexpr size_t kWritesAtOnce = 2000;

struct Devices {
  uint64_t first = 0;
  uint64_t count = 0;
  uint64_t actors = 0;
  uint64_t rate = 0;
};
using Numbers =
    std::map<std::pair<crdt::ActorId, replica::PartitionId>, uint64_t>;

void AddWrites(const Devices& devices, uint64_t device, Numbers& numbers,
               std::vector<Operation>& writes) {
  const uint64_t name = devices.first + device % devices.actors;
  const crdt::ActorId actor = crdt::MakeActorId(
      crdt::ActorKind::kSession, replica::HashBytes(absl::StrCat(name)).low);
  for (int i = 0; i < kObjectsEach; ++i) {
    Mutation add;
    add.object = {"devices", absl::StrCat(devices.first + device, "/", i),
                  Type::kSet};
    add.verb = crdt::Verb::kAdd;
    add.elements = {"x"};
    const replica::PartitionId partition =
        replica::PartitionOf(add.object.bucket, add.object.key, kPartitions);
    const crdt::OperationId id{{actor, ++numbers[{actor, partition}]}, {}};
    writes.emplace_back(replica::WriteRequest{{std::move(add)}, id});
  }
}

absl::Status Upload(const std::string& node, const Devices& devices) {
  DOVETAIL_ASSIGN_OR_RETURN(const auto client,
                            Client::Connect({node}, {.route = false}));
  const absl::Duration began = net::SteadyNow();
  CallOptions options;
  options.timeout = absl::Seconds(60);
  Numbers numbers;
  std::vector<Operation> writes;
  for (uint64_t device = 0; device < devices.count;) {
    if (devices.actors >= devices.count) numbers.clear();
    AddWrites(devices, device++, numbers, writes);
    if (devices.rate > 0) {
      absl::SleepFor(began - net::SteadyNow() +
                     absl::Seconds(device * kObjectsEach) /
                         static_cast<double>(devices.rate));
    } else if (writes.size() < kWritesAtOnce && device < devices.count) {
      continue;
    }
    for (const Result& result :
         client->Execute(std::exchange(writes, {}), options)) {
      DOVETAIL_RETURN_IF_ERROR(result.status());
    }
  }
  return absl::OkStatus();
}

}  // namespace
}  // namespace dovetail

int main(int argc, char** argv) {
  dovetail::Devices devices;
  if (argc != 6 || !absl::SimpleAtoi(argv[2], &devices.first) ||
      !absl::SimpleAtoi(argv[3], &devices.count) ||
      !absl::SimpleAtoi(argv[4], &devices.actors) || devices.actors == 0 ||
      !absl::SimpleAtoi(argv[5], &devices.rate)) {
    absl::FPrintF(stderr,
                  "usage: dovetail-writers NODE FIRST DEVICES ACTORS RATE\n");
    return 2;
  }
  const absl::Status done = dovetail::Upload(argv[1], devices);
  if (!done.ok()) absl::FPrintF(stderr, "%s\n", done.ToString());
  return done.ok() ? 0 : 1;
}
