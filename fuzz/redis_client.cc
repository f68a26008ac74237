// Bytes of a client of Redis, through a session and a node that owns
// everything. Whatever they are, the session comes to its end, each batch is
// answered, and the node's rows add up.
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/string_view.h"
#include "crdt/check.h"
#include "replica/hash.h"
#include "src/redis/session.h"
#include "tests/replica/cluster.h"

namespace dovetail::redis {
namespace {

constexpr uint32_t kPartitions = 2;

replica::ShardOptions Options() {
  replica::ShardOptions options;
  options.commands = &Commands();
  options.inline_leaves_max = 3;
  options.order_node_entries = 3;
  return options;
}

class LoneNode final : public Backend {
 public:
  LoneNode() {
    cluster_.at(0).HandleFlags({.redis = true});
    cluster_.Advance(absl::Seconds(1));
  }
  // Whether there was anything to do.
  bool RunNext() {
    if (tasks_.empty()) return false;
    const std::function<void()> task = std::move(tasks_.front());
    tasks_.pop_front();
    task();
    return true;
  }
  replica::Shard& shard() { return cluster_.at(0); }
  bool receipts = false;
  bool of_cluster = false;
  Session* session = nullptr;

  replica::PartitionId PartitionOf(absl::string_view key) const override {
    return replica::PartitionOf("redis:0", key, kPartitions, /*by_slot=*/true);
  }
  void Submit(std::vector<net::CommandPort::Run> runs) override {
    for (net::CommandPort::Run& run : runs) {
      run.batch.bucket = run.commands.front()->bucket;
      for (const auto& command : run.commands) {
        run.batch.commands.push_back(command->words);
      }
      tasks_.emplace_back([this, run = std::move(run)] {
        run.done({{}, cluster_.RunCommands(0, run.partition, run.batch)});
      });
    }
  }
  void List(net::Allowed<net::ListCall> call,
            net::CommandPort::OnListing done) override {
    tasks_.emplace_back([this, call, done] {
      const auto reply = cluster_.Take(cluster_.BeginList(0, call->request));
      DOVETAIL_CHECK(reply.has_value());
      reply->body.ok() ? done(std::get<replica::ListReply>(*reply->body))
                       : done(reply->body.status());
    });
  }
  absl::Status Admit(net::Usage /*usage*/) override { return absl::OkStatus(); }
  net::Gate& gate() override { return gate_; }
  absl::Status CheckEnabled() const override { return absl::OkStatus(); }
  absl::Status LogIn(const std::string& /*user*/,
                     const std::string& /*password*/) override {
    return absl::OkStatus();
  }
  void ForEachConnection(Visit visit) override { visit(0, "here", *session); }
  std::shared_ptr<const SlotMap> slots() override {
    if (!of_cluster) return nullptr;
    return std::make_shared<SlotMap>(SlotMap{{{}, {}}, 0, {0, 1}, 1});
  }
  bool KeepsReceipts() const override { return receipts; }
  Commons& commons() override { return commons_; }
  Channels& channels() override { return channels_; }
  void PassOn(const net::Publication& /*publication*/) override {}
  void Wake() override {}
  void After(absl::Duration /*pause*/, std::function<void()> task) override {
    tasks_.push_back(std::move(task));
  }
  uint64_t Draw() override { return ++drawn_; }
  Facts facts() const override {
    Facts facts;
    facts.may_flush = true;
    facts.replicas = 2;
    facts.partitions = kPartitions;
    return facts;
  }

 private:
  replica::Cluster cluster_{1, kPartitions, Options()};
  net::Gate gate_{nullptr, std::make_shared<net::Rulebook>(),
                  [](const std::string&) {}};
  // The input has ended, so who is blocked leaves at once.
  Commons commons_{"", Cursors(0),
                   std::make_shared<Waiters>(Waiters::Ways{
                       [](const net::CommandPort::Run&) {},
                       [](absl::Duration, const std::function<void()>&) {},
                       absl::ZeroDuration})};
  Channels channels_;
  std::deque<std::function<void()>> tasks_;
  uint64_t drawn_ = 0;
};

}  // namespace
}  // namespace dovetail::redis

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  dovetail::redis::LoneNode node;
  node.receipts = size % 4 == 0;
  node.of_cluster = size % 3 == 0;
  dovetail::redis::Session session(node);
  node.session = &session;
  dovetail::redis::RespParser parser;
  parser.Feed({reinterpret_cast<const char*>(data), size});
  if (size % 5 < 3) parser.ParseAhead();
  session.ReturnParser(std::move(parser));
  session.EndOfInput();
  for (bool moved = true; moved;) {
    std::string out;
    session.Work(out, 0);
    moved = node.RunNext() || !out.empty();
  }
  DOVETAIL_CHECK(session.over());
  DOVETAIL_CHECK(node.shard().VerifyDigests().ok());
  return 0;
}
