#include "tests/sim/workloads/doors.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "crdt/check.h"
#include "replica/hash.h"

namespace dovetail::sim {
namespace {

replica::PartitionId PartitionIn(const Driver& world, absl::string_view key) {
  return replica::PartitionOf("redis:0", key, world.partitions(),
                              /*by_slot=*/true);
}

// What a node's port does, for as long as its process runs.
struct Port {
  Driver& world;
  size_t node = 0;
  crdt::ActorId process = world.process(node);

  bool runs() const {
    return world.runs(node) && world.process(node) == process;
  }
  void Submit(net::CommandPort::Run run) const {
    if (!runs()) return;
    run.batch.bucket = run.commands.front()->bucket;
    for (const auto& command : run.commands) {
      run.batch.commands.push_back(command->words);
    }
    world.Send(node, run.partition, std::move(run.batch), std::move(run.done));
  }
  void List(const net::ListCall& call, net::CommandPort::OnListing done) const {
    if (!runs()) return;
    world.Begin(node, {{}, call.options, call.request},
                [done = std::move(done)](const replica::ClientReply& reply) {
                  reply.body.ok()
                      ? done(std::get<replica::ListReply>(*reply.body))
                      : done(reply.body.status());
                });
  }
};

redis::Commons CommonsAt(const Port& port) {
  Driver& world = port.world;
  return {"", redis::Cursors(0),
          std::make_shared<redis::Waiters>(redis::Waiters::Ways{
              [port](auto run) { port.Submit(std::move(run)); },
              [&world](auto pause, auto task) { world.After(pause, task); },
              [&world] { return world.now(); }})};
}

}  // namespace

Connection::Connection(Driver& world, size_t node)
    : world_(world),
      node_(node),
      process_(world.process(node)),
      commons_(CommonsAt({world, node})) {}

bool Connection::is_open() const {
  return Port{world_, node_, process_}.runs() && batches_left != 0U;
}

template <class... Args>
std::function<void(Args...)> Connection::WhileOpen(
    std::function<void(Args...)> task) {
  return [weak = weak_from_this(), task = std::move(task)](Args... args) {
    const std::shared_ptr<Connection> self = weak.lock();
    if (self == nullptr || !self->is_open()) return;
    task(std::move(args)...);
    self->Work();
  };
}

void Connection::Work() {
  std::string answer;
  session_.Work(answer, 0);
  if (answer.empty()) return;
  answer = absl::StrReplaceAll(answer, {{"\r\n", " "}});
  answer.pop_back();
  std::exchange(done_, nullptr)(std::move(answer));
}

void Connection::Say(const std::string& command,
                     std::function<void(std::string)> done) {
  done_ = [&world = world_, done = std::move(done),
           asked =
               absl::StrCat("at ", node_, ": ", command)](std::string said) {
    world.Trace(absl::StrCat(asked, " -> ", said));
    done(std::move(said));
  };
  session_.Feed(command + "\n");
  Wake();
}

std::string Connection::Do(const std::string& command) {
  std::string answer = "(closed)";
  Say(command, [&](std::string said) { answer = std::move(said); });
  const absl::Duration deadline = world_.now() + absl::Minutes(2);
  while (is_busy() && is_open()) {
    DOVETAIL_CHECK(world_.now() < deadline);  // it is never answered
    world_.RunFor(absl::Milliseconds(1));
  }
  return answer;
}

replica::PartitionId Connection::PartitionOf(absl::string_view key) const {
  return PartitionIn(world_, key);
}

void Connection::Submit(std::vector<net::CommandPort::Run> runs) {
  for (net::CommandPort::Run& run : runs) {
    if (!is_open()) return;
    if (batches_left) --*batches_left;
    run.done = WhileOpen(std::move(run.done));
    Port{world_, node_}.Submit(std::move(run));
  }
}

void Connection::List(net::Allowed<net::ListCall> call,
                      net::CommandPort::OnListing done) {
  Port{world_, node_}.List(*call, WhileOpen(std::move(done)));
}

void Connection::After(absl::Duration pause, std::function<void()> task) {
  world_.After(pause, WhileOpen(std::move(task)));
}

redis::Facts Connection::facts() const {
  redis::Facts facts;
  facts.uptime = world_.now();
  facts.replicas = world_.sim().placement().replicas({});
  facts.partitions = world_.partitions();
  return facts;
}

Sweeps::Sweeps(Driver& world) : world_(world), of_(world.size()) {
  FollowStarts();
}

void Sweeps::FollowStarts() {
  world_.After(absl::Milliseconds(100), [this] { FollowStarts(); });
  for (size_t node = 0; node < of_.size(); ++node) {
    const Port port{world_, node};
    if (!port.runs() || of_[node].first == port.process) continue;
    of_[node] = {
        port.process,
        redis::ParcelSweep::Start(
            {[] { return true; },
             [this](const std::string& key) {
               return PartitionIn(world_, key);
             },
             [port](auto run) { port.Submit(std::move(run)); },
             [port](auto call, auto done) {
               port.List(*call, std::move(done));
             },
             [this](auto pause, auto task) { world_.After(pause, task); },
             [this](const std::string& line) {
               world_.Trace(line);
               put_back_ += line.starts_with("cannot") ? 0 : 1;
             }})};
  }
}

size_t Sweeps::CountParcels() {
  replica::RequestOptions options;
  options.read = replica::Level::All();
  const replica::ListRequest all{replica::RedisBucket(0),
                                 std::string(replica::kParcelPrefix),
                                 std::nullopt};
  const replica::ClientReply reply = world_.Ask(0, {{}, options, all});
  return static_cast<size_t>(std::ranges::count_if(
      std::get<replica::ListReply>(reply.body.value()).objects,
      [](const crdt::ObjectId& object) {
        return object.type != crdt::Type::kRegister;
      }));
}

}  // namespace dovetail::sim
