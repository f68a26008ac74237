#include "tests/sim/workloads/linked_edge.h"

#include <memory>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"

namespace dovetail::sim {

LinkedEdge::LinkedEdge(Driver& world, uint64_t& actors, OnWritten on_written)
    : world_(world),
      device_(std::make_unique<MemoryDisk>(), actors),
      on_written_(std::move(on_written)) {
  DOVETAIL_CHECK(device_.Start().ok());
}

uint64_t LinkedEdge::wall_ms() const {
  return kEpochMs + absl::ToInt64Milliseconds(world_.now());
}

bool LinkedEdge::Sync() {
  const auto run_until = [this](const std::function<bool()>& done) {
    return world_.RunUntil(
        [&] {
          RetryIfIdle();
          Exchange(world_.random().Below(world_.size()));
          return done();
        },
        absl::Minutes(2));
  };
  if (!run_until([this] { return device_.counts().writes() == 0; }))
    return false;
  const auto all = device_.downloader->TryAll();
  return run_until([&] { return device_.downloader->IsLevel(all); });
}

void LinkedEdge::HangUp() {
  connection_ = 0;
  device_.downloader->OnLinkChanged();
}

void LinkedEdge::Restart() {
  connection_ = 0;
  device_.Stop();
  DOVETAIL_CHECK(device_.Start().ok());
}

void LinkedEdge::RetryIfIdle() {
  if (connection_ != 0 && !device_.uploader->HasWork(world_.now()))
    device_.uploader->TryAll();
}

void LinkedEdge::Exchange(size_t node) {
  const replica::Now now{world_.now(), wall_ms()};
  device_.WorkOff(now);
  if (connection_ == 0 || world_.process(gateway_) != process_ ||
      device_.uploader->WantsOtherGateway(now.steady) ||
      device_.downloader->WantsOtherGateway()) {
    HangUp();
    if (!world_.runs(node)) return;
    process_ = world_.process(gateway_ = node);
    connection_ = world_.NewConnection();
    DOVETAIL_CHECK(device_.Connect(world_.partitions(), now.steady).ok());
  }
  const auto uploads = device_.uploader->Next(now.steady);
  for (const replica::UploadCall& call : uploads.value()) Send(call);
  const auto follows = device_.downloader->Next(now);
  for (const replica::NumberedAsk& call : follows.value()) {
    world_.Follow(
        gateway_, connection_, call.ask,
        [this, id = call.id, sent_on = connection_](const auto& answer) {
          if (sent_on == connection_)
            device_.downloader->OnAnswer(id, answer, world_.now());
        });
  }
}

void LinkedEdge::Send(const replica::UploadCall& sent) {
  const auto call = std::make_shared<replica::UploadCall>(sent);
  // As for all calls of one connection to a node.
  call->options.client = static_cast<replica::ClientTag>(connection_);
  const auto results =
      std::make_shared<std::vector<absl::Status>>(call->writes.size());
  const auto missing = std::make_shared<size_t>(results->size());
  for (size_t i = 0; i < results->size(); ++i) {
    world_.Begin(gateway_, {{}, call->options, call->writes[i]},
                 [this, call, results, missing, i,
                  sent_on = connection_](const replica::ClientReply& reply) {
                   (*results)[i] = reply.body.status();
                   if (reply.body.ok() && on_written_ != nullptr)
                     on_written_(call->writes[i],
                                 std::get<replica::WriteReply>(*reply.body));
                   if (sent_on != connection_) return;
                   OnReply(*call, i, reply);
                   if (--*missing == 0)
                     device_.uploader->OnAnswer(call->id, *results,
                                                world_.now());
                 });
  }
}

void LinkedEdge::OnReply(const replica::UploadCall& call, size_t index,
                         const replica::ClientReply& reply) {
  world_.Trace(absl::StrCat(
      "edge: ", crdt::ToString(call.writes[index].operations.front().object),
      " at n", gateway_, ", write ", index, ": ",
      reply.body.status().ToString()));
  if (!reply.body.ok()) return;
  DOVETAIL_CHECK(
      device_.mirror->lost_edits()
          .Add(*device_.uploader->FindSent(call.id, index),
               std::get<replica::WriteReply>(*reply.body).lost_entries)
          .ok());
}

}  // namespace dovetail::sim
