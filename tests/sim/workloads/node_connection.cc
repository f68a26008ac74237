#include "tests/sim/workloads/node_connection.h"

#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "net/wire/guarded.h"
#include "net/wire/wire_data.h"
#include "replica/maybe.h"

namespace dovetail::sim {

NodeConnection::NodeConnection(Driver& world, size_t node,
                               std::function<bool()> is_cut,
                               const UploadHooks& hooks)
    : world_(world),
      node_(node),
      process_(world.process(node)),
      id_(world.NewConnection()),
      is_cut_(std::move(is_cut)),
      hooks_(hooks) {}

void NodeConnection::Start(Events events) {
  events_ = std::move(events);
  WatchForBreak();
}

bool NodeConnection::IsBroken() const {
  return is_cut_() || world_.process(node_) != process_;
}

void NodeConnection::WatchForBreak() {
  world_.After(absl::Milliseconds(50), [this, open = std::weak_ptr(open_)] {
    if (open.expired()) return;
    if (!IsBroken()) return WatchForBreak();
    Drop(absl::UnavailableError("the connection was reset"));
  });
}

void NodeConnection::Drop(absl::Status reason) {
  if (std::exchange(open_, nullptr) != nullptr) events_.lost(std::move(reason));
}

void NodeConnection::Defer(std::function<void()> task) {
  world_.After(world_.Between(0, 2),
               [open = std::weak_ptr(open_), task = std::move(task)] {
                 if (!open.expired()) task();
               });
}

void NodeConnection::Call(Method method, size_t /*bytes*/, Fill fill,
                          OnReply done) {
  if (open_ == nullptr || IsBroken()) return;
  capnp::MallocMessageBuilder call;
  fill(call.getRoot<capnp::AnyPointer>());
  const Reply reply = [this, open = std::weak_ptr(open_), done](Fill results) {
    if (open.expired() || IsBroken()) return;
    const auto message = std::make_shared<capnp::MallocMessageBuilder>();
    results(message->getRoot<capnp::AnyPointer>());
    Defer([message, done] {
      done(message->getRoot<capnp::AnyPointer>().asReader());
    });
  };
  if (method == Method::kHello) return Hello(reply);
  if (method == Method::kExecute)
    return Execute(call.getRoot<net::wire::ExecuteRequest>(), reply);
  if (method == Method::kFollow)
    return Follow(call.getRoot<net::wire::Dovetail::FollowParams>(), reply);
  DOVETAIL_CHECK(method == Method::kFarewell);  // which never comes
}

void NodeConnection::Hello(const Reply& reply) {
  net::Hello hello;
  hello.protocol_version = net::wire::PROTOCOL_VERSION;
  hello.oldest_protocol_version = net::wire::OLDEST_PROTOCOL_VERSION;
  hello.partitions = world_.partitions();
  hello.time_ms = TrueWallMs(world_);
  reply([&hello](capnp::AnyPointer::Builder out) {
    net::EncodeHello(hello, out.initAs<net::wire::HelloReply>());
  });
}

void NodeConnection::Execute(net::wire::ExecuteRequest::Reader request,
                             const Reply& reply) {
  net::ExecuteCall call = net::DecodeExecute(request).value();
  call.options.client = static_cast<replica::ClientTag>(id_);
  const auto results =
      std::make_shared<std::vector<net::ClientResult>>(call.operations.size());
  const auto missing = std::make_shared<size_t>(results->size());
  const bool needs_majority = call.options.write == replica::Level::Quorum();
  for (size_t i = 0; i < results->size(); ++i) {
    const auto& write =
        std::get<replica::WriteRequest>(call.operations[i].value());
    const auto take = [=, &world = world_, &hooks = hooks_,
                       node = node_](const replica::ClientReply& answer) {
      world.Trace(absl::StrCat(
          "edge: ", crdt::ToString(write.operations.front().object), " at n",
          node, ", write ", i, ": ", answer.body.status().ToString()));
      const bool is_minority =
          answer.body.ok() ? !needs_majority
                           : replica::MayHaveTakenEffect(answer.body.status());
      if (is_minority && hooks.on_minority != nullptr) hooks.on_minority(write);
      if (answer.body.ok()) {
        const auto& written = std::get<replica::WriteReply>(*answer.body);
        if (hooks.on_written != nullptr) hooks.on_written(write, written);
        (*results)[i] = written;
      } else {
        (*results)[i] = answer.body.status();
      }
      if (--*missing > 0) return;
      if (hooks.on_results != nullptr) hooks.on_results(*results);
      reply([&results](capnp::AnyPointer::Builder out) {
        net::EncodeResults(*results, out.initAs<net::wire::ExecuteReply>());
      });
    };
    world_.Begin(node_, {{}, call.options, write}, take);
  }
}

void NodeConnection::Follow(net::wire::Dovetail::FollowParams::Reader request,
                            const Reply& reply) {
  replica::FollowAsk ask =
      replica::FollowAsk::Decode(net::AsString(request.getAsk())).value();
  world_.Follow(node_, id_, std::move(ask), [reply](const auto& answer) {
    reply([&answer](capnp::AnyPointer::Builder root) {
      auto out = root.initAs<net::wire::Dovetail::FollowResults>();
      if (answer.ok()) return out.setAnswer(net::AsData(*answer));
      net::EncodeError(answer.status(), out.initError());
    });
  });
}

}  // namespace dovetail::sim
