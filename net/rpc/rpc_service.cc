#include "net/rpc/rpc_service.h"

#include <algorithm>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "net/admin/bucket_admin.h"
#include "net/io/promised.h"
#include "net/io/repeated_log.h"
#include "net/io/steady_now.h"
#include "net/rpc/execute_call.h"
#include "net/rpc/follow_service.h"
#include "net/rpc/member_lookups.h"
#include "net/wire/client_codec.h"
#include "net/wire/guarded.h"
#include "net/wire/health_codec.h"
#include "net/wire/maintenance_codec.h"
#include "net/wire/wire_data.h"

namespace dovetail::net {
namespace {

// What is kept of the name that a client gives itself: more than is shown.
constexpr size_t kClientNameBytesMax = 1 << 10;

// Empty if the client is no edge. A client with an identity cannot choose its
// name, so it cannot crowd out the registry.
std::string EdgeName(const std::optional<IdentityName>& who,
                     const Owed& connection) {
  constexpr size_t kEdgeNameBytesMax = 64;
  absl::string_view claimed = connection.client;
  if (!absl::ConsumePrefix(&claimed, kEdgeClientName)) return "";
  if (who && who->role != Role::kAdmin) return ToString(*who);
  claimed = absl::StripAsciiWhitespace(claimed).substr(0, kEdgeNameBytesMax);
  if (!who && !claimed.empty()) return absl::StrCat("edge/", claimed);
  return absl::StrCat(who ? ToString(*who) : "unnamed", " at ",
                      connection.address);
}

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wnon-virtual-dtor"

class Service final : public wire::Dovetail::Server {
 public:
  Service(Serving& serving, std::shared_ptr<Owed> owed,
          std::shared_ptr<ClientShare> share, std::shared_ptr<Gate> gate)
      : serving_(serving),
        owed_(std::move(owed)),
        share_(std::move(share)),
        rates_(share_->is_user() ? serving.user_rates : serving.rates),
        limited_(rates_.Limits(*share_)),
        gate_(std::move(gate)) {
    source_->number = line_;
  }

  // Counts a call until it goes, which may be after its connection went.
  auto Counted() {
    ++owed_->calls;
    return kj::defer([owed = owed_] { --owed->calls; });
  }

  kj::Promise<void> hello(HelloContext context) override {
    const auto name = context.getParams().getClient();
    owed_->client.assign(name.begin(),
                         std::min(name.size(), kClientNameBytesMax));
    edge_name_ = EdgeName(gate_->identity(), *owed_);
    NoteContact({});
    const Hello hello = NewHello(context.getParams().getEdge());
    EncodeHello(hello, context.getResults());
    // Writes that wait for a lookup belong to the previous session.
    return lookups_.InOrder({}, [this, context](const Memberships&) mutable {
      const auto secret = context.getParams().getSessionSecret().asChars();
      gate_->OnSessionSecret({secret.begin(), secret.size()});
      return kj::Promise<void>(kj::READY_NOW);
    });
  }

  kj::Promise<void> farewell(FarewellContext) override {
    owed_->leaves = true;
    if (serving_.drains || owed_->closed) return kj::READY_NOW;
    auto paf = kj::newPromiseAndFulfiller<void>();
    owed_->farewell = kj::mv(paf.fulfiller);
    return kj::mv(paf.promise);
  }

  kj::Promise<void> execute(ExecuteContext context) override {
    const absl::Status room = Admit();
    if (!room.ok()) {
      context.releaseParams();
      EncodeFailure(room, context.getResults());
      return kj::READY_NOW;
    }
    const replica::RingStamp theirs = RingOf(context.getParams());
    return CaughtUp(
               theirs,
               [this, context, theirs, bytes = owed_->frame_bytes]() mutable {
                 return Execute(context, theirs, bytes);
               })
        .attach(share_->Hold(owed_->frame_bytes));
  }

  kj::Promise<void> list(ListContext context) override {
    const absl::Status room = Admit();
    if (!room.ok()) {
      context.releaseParams();
      EncodeListReply(room, context.getResults());
      return kj::READY_NOW;
    }
    const replica::RingStamp theirs = RingOf(context.getParams());
    return CaughtUp(
        theirs, [this, context, theirs, bytes = owed_->frame_bytes]() mutable {
          return List(context, theirs, bytes);
        });
  }

  // Nothing is owed for it: a held call keeps no place from another client.
  kj::Promise<void> follow(FollowContext context) override {
    NoteContact({});
    absl::StatusOr<replica::FollowAsk> ask = AdmitFollow(context.getParams());
    const uint8_t watch = context.getParams().getWatch();
    context.releaseParams();
    if (!ask.ok()) return AnswerFollow(ask.status(), context);
    return follows_.Follow(*std::move(ask), watch)
        .then([this, context](absl::StatusOr<std::string>&& answer) mutable {
          return AnswerFollow(std::move(answer), context);
        });
  }

  kj::Promise<void> status(StatusContext context) override {
    return Aside([this, context]() mutable -> kj::Promise<void> {
      auto allowed = gate_->Pass(AskStatus());
      if (!allowed.ok()) {
        EncodeError(allowed.status(), context.getResults().initError());
        return kj::READY_NOW;
      }
      return Promised<NodeStatus>([&](auto done) {
               serving_.backend.status(*std::move(allowed), std::move(done));
             })
          .then([context](NodeStatus&& status) mutable {
            EncodeStatus(status, context.getResults().initStatus());
          });
    });
  }

  kj::Promise<void> cluster(ClusterContext context) override {
    return Aside([this, context]() mutable -> kj::Promise<void> {
      return Promised<ClusterView>([&](auto done) {
               serving_.backend.cluster(gate_->Pass(AskCluster()),
                                        std::move(done));
             })
          .then([context](ClusterView&& view) mutable {
            EncodeClusterView(view, context.getResults().initCluster());
          });
    });
  }

  kj::Promise<void> clusterAdmin(ClusterAdminContext context) override {
    return Aside([this, context]() mutable -> kj::Promise<void> {
      auto admin = Passed(DecodeClusterAdmin(context.getParams()));
      context.releaseParams();
      if (!admin.ok()) {
        EncodeClusterAdminReply(admin.status(), context.getResults());
        return kj::READY_NOW;
      }
      return Promised<absl::StatusOr<PlanView>>([&](auto done) {
               serving_.backend.admin(*std::move(admin), std::move(done));
             })
          .then([context](absl::StatusOr<PlanView>&& plan) mutable {
            EncodeClusterAdminReply(plan, context.getResults());
          })
          .attach(Counted());
    });
  }

  kj::Promise<void> buckets(BucketsContext context) override {
    return Aside([this, context]() mutable -> kj::Promise<void> {
      auto request = Passed(DecodeBucketRequest(context.getParams()));
      context.releaseParams();
      if (!request.ok()) {
        EncodeBucketReply(request.status(), context.getResults());
        return kj::READY_NOW;
      }
      const auto* gone = std::get_if<DeleteBucket>(&**request);
      if (gone == nullptr || gone->keep_objects) {
        return Buckets(*std::move(request), context);
      }
      // Whether it holds an object, as a listing finds out.
      const replica::ListRequest first{gone->bucket, "", std::nullopt, 1};
      auto listing = gate_->Pass(ListCall{{}, first});
      if (!listing.ok()) {
        EncodeBucketReply(listing.status(), context.getResults());
        return kj::READY_NOW;
      }
      return serving_.calls.List(*std::move(listing), *source_)
          .then([this, request = *std::move(request),
                 context](absl::StatusOr<replica::ListReply>&& page) mutable {
            const absl::Status empty = CheckEmpty(page);
            if (empty.ok()) return Buckets(std::move(request), context);
            EncodeBucketReply(empty, context.getResults());
            return kj::Promise<void>(kj::READY_NOW);
          })
          .attach(Counted());
    });
  }

  kj::Promise<void> backup(BackupContext context) override {
    const auto text = context.getParams().getName();
    auto backup = Passed<MakeBackup>(MakeBackup{{text.begin(), text.end()}});
    context.releaseParams();
    if (!backup.ok()) {
      EncodeBackupReply(backup.status(), context.getResults());
      return kj::READY_NOW;
    }
    return Promised<absl::StatusOr<BackupMade>>([&](auto done) {
             serving_.backend.backup(*std::move(backup), std::move(done));
           })
        .then([context](absl::StatusOr<BackupMade>&& made) mutable {
          EncodeBackupReply(made, context.getResults());
        })
        .attach(Counted());
  }

  kj::Promise<void> rights(RightsContext context) override {
    auto request = Passed(DecodeRightsRequest(context.getParams()));
    context.releaseParams();
    EncodeRightsReply(request.ok()
                          ? serving_.backend.rights(*std::move(request))
                          : request.status(),
                      context.getResults());
    return kj::READY_NOW;
  }

  kj::Promise<void> digest(DigestContext context) override {
    return Aside([this, context]() mutable -> kj::Promise<void> {
      const uint32_t first = context.getParams().getFirst();
      auto allowed = gate_->Pass(AskDigests());
      if (!allowed.ok()) {
        EncodeError(allowed.status(), context.getResults().initError());
        return kj::READY_NOW;
      }
      return Promised<NodeDigests>([&](auto done) {
               serving_.backend.digests(*std::move(allowed), std::move(done));
             })
          .then([first, context](NodeDigests&& digests) mutable {
            EncodeDigests(digests, first, context.getResults().initDigests());
          });
    });
  }

  kj::Promise<void> edges(EdgesContext context) override {
    return Aside([this, context]() mutable -> kj::Promise<void> {
      if (const auto allowed = gate_->Pass(AskStatus()); !allowed.ok()) {
        EncodeEdgesReply(allowed.status(), context.getResults());
        return kj::READY_NOW;
      }
      EdgePage page =
          serving_.edges.List(AsString(context.getParams().getFilter()));
      if (!gate_->MayReadAll()) {
        for (EdgeContact& edge : page.edges) edge.last_refusal.clear();
      }
      EncodeEdgesReply(page, context.getResults());
      return kj::READY_NOW;
    });
  }

  kj::Promise<void> inspect(InspectContext context) override {
    return Aside([this, context]() mutable -> kj::Promise<void> {
      auto ask = Passed(Guarded([&]() -> absl::StatusOr<AskInspect> {
        DOVETAIL_ASSIGN_OR_RETURN(
            auto token, crdt::ObservedToken::Decode(
                            AsString(context.getParams().getToken())));
        DOVETAIL_RETURN_IF_ERROR(crdt::ValidateTarget(token.object, {}));
        return AskInspect{std::move(token)};
      }));
      if (!ask.ok()) {
        EncodeInspectReply(ask.status(), context.getResults());
        return kj::READY_NOW;
      }
      using Copy = absl::StatusOr<replica::ObjectCopy>;
      return Promised<Copy>([&](auto done) {
               serving_.backend.inspect(*std::move(ask), std::move(done));
             })
          .then([context](Copy&& copy) mutable {
            EncodeInspectReply(copy, context.getResults());
          });
    });
  }

  kj::Promise<void> maintain(MaintainContext context) override {
    return Aside([this, context]() mutable -> kj::Promise<void> {
      auto request = Passed(DecodeMaintenanceRequest(context.getParams()));
      if (!request.ok()) {
        EncodeMaintenanceReply(request.status(), context.getResults());
        return kj::READY_NOW;
      }
      using Reply = absl::StatusOr<MaintenanceReply>;
      return Promised<Reply>([&](auto done) {
               serving_.backend.maintain(*std::move(request), std::move(done));
             })
          .then([context, gate = gate_](Reply&& reply) mutable {
            if (reply.ok()) HideKeys(gate->ReadableKeys(), reply->traffic);
            EncodeMaintenanceReply(reply, context.getResults());
          });
    });
  }

 private:
  Hello NewHello(bool is_for_edge) {
    const RpcServer::Backend& backend = serving_.backend;
    Hello hello = backend.hello;
    hello.epoch = backend.ring().epoch;
    if (backend.time_ms) hello.time_ms = backend.time_ms();
    hello.own_time_ms = WallMs();
    if (!backend.edge_info) return hello;
    const auto info = backend.edge_info();
    if (info->origin && !info->provisional)
      hello.origin = info->origin->History();
    if (is_for_edge)
      hello.edge = gate_->VisiblePartOf(*(owed_->edge_info = info));
    return hello;
  }

  void NoteContact(absl::Span<const ClientResult> results) {
    if (!edge_name_.empty())
      serving_.edges.OnContact(edge_name_, owed_->address, WallMs(), results);
  }

  absl::Status Admit() {
    DOVETAIL_RETURN_IF_ERROR(gate_->CheckLogin());
    return serving_.memory.Admit(*share_);
  }

  // Reads go on when an end user's budget is spent.
  void ChargeUploads(ExecuteCall& call, size_t bytes) {
    std::optional<absl::Status> charged;
    for (auto& one : call.operations) {
      if (!one.ok() || !std::holds_alternative<replica::WriteRequest>(*one))
        continue;
      if (!charged) {
        charged = serving_.uploads.Charge(
            share_->who(), static_cast<int64_t>(bytes), SteadyNow());
        serving_.users.calls_refused += charged->ok() ? 0 : 1;
      }
      if (!charged->ok()) one = *charged;
    }
  }

  // What the gate says of a request, unless it makes no sense or comes too
  // late.
  template <class Request>
  absl::StatusOr<Allowed<Request>> Passed(absl::StatusOr<Request> request) {
    if (!request.ok()) return request.status();
    if (serving_.drains) return Stopping();
    DOVETAIL_RETURN_IF_ERROR(gate_->CheckLogin());
    return gate_->Pass(*std::move(request));
  }

  template <class Call>
  kj::Promise<void> Aside(Call call) {
    return share_->Aside(kj::mv(call)).attach(Counted());
  }

  // Goes on once this node has heard of the client's ring, or has waited for it
  // long enough.
  template <class Go>
  kj::Promise<void> CaughtUp(const replica::RingStamp& theirs, Go go) {
    if (!IsNewerRing(theirs, serving_.backend.ring())) return go();
    return Promised<bool>([&](auto done) {
             serving_.backend.catch_up(theirs, [done] { done(true); });
           })
        .then([go = kj::mv(go)](bool) mutable { return go(); })
        .attach(Counted());
  }

  // Beside an answer, to who goes by an older ring than this node.
  template <class Reply>
  void TellNewerRing(const replica::RingStamp& theirs, Reply reply) {
    const replica::RingStamp mine = serving_.backend.ring();
    if (theirs.epoch == 0 || !IsNewerRing(mine, theirs)) return;
    EncodeRing(mine, reply.initNewerRing());
  }

  // Lets a call of so many bytes in, if its client is within its rate.
  absl::Status AdmitByRate(size_t bytes) {
    if (!limited_) return absl::OkStatus();
    DOVETAIL_RETURN_IF_ERROR(rates_.Admit(share_->who(), SteadyNow()));
    Charge({.bytes = static_cast<int64_t>(bytes)});
    return absl::OkStatus();
  }
  void Charge(Usage usage) { rates_.Charge(share_->who(), usage, SteadyNow()); }
  // When an answer may leave: well within the `timeout` of its call, or the
  // client would not learn what became of a write.
  template <class Reply>
  kj::Promise<void> Paced(Reply reply, absl::Duration timeout) {
    if (!limited_) return kj::READY_NOW;
    Charge({.bytes = static_cast<int64_t>(reply.totalSize().wordCount *
                                          sizeof(capnp::word))});
    absl::Duration hold = rates_.HoldAnswer(share_->who(), SteadyNow());
    if (hold == absl::ZeroDuration()) return kj::READY_NOW;
    hold = std::min(hold, timeout / 2);
    return Promised<bool>([&](auto done) {
             serving_.loop.After(hold, [done] { done(true); });
           })
        .ignoreResult();
  }

  kj::Promise<void> List(ListContext context, const replica::RingStamp& theirs,
                         size_t bytes) {
    const absl::Status rate = AdmitByRate(bytes);
    auto decoded = rate.ok() ? DecodeList(context.getParams()) : rate;
    context.releaseParams();
    if (serving_.drains) decoded = Stopping();
    if (!decoded.ok()) {
      EncodeListReply(decoded.status(), context.getResults());
      return kj::READY_NOW;
    }
    if (limited_) Charge({.operations = 1});
    const SetChoices sets = gate_->SetsFor(*decoded);
    return lookups_
        .InOrder(sets,
                 [this, context, theirs, call = *std::move(decoded)](
                     const Memberships& known) mutable {
                   return RunList(std::move(call), known, context, theirs);
                 })
        .attach(Counted());
  }

  kj::Promise<void> RunList(ListCall call, const Memberships& known,
                            ListContext context,
                            const replica::RingStamp& theirs) {
    const absl::Duration timeout = TimeLimitOf(call.options);
    const RpcServerOptions& options = serving_.options;
    replica::ListRequest& request = call.request;
    if (request.limit == 0) request.limit = options.list_objects_default;
    request.limit = std::min(request.limit, options.list_objects_max);
    auto allowed = gate_->Pass(std::move(call), known);
    if (!allowed.ok()) {
      EncodeListReply(allowed.status(), context.getResults());
      return kj::READY_NOW;
    }
    return serving_.calls.List(*std::move(allowed), *source_)
        .then([this, context, theirs,
               timeout](absl::StatusOr<replica::ListReply>&& page) mutable {
          EncodeListReply(page, context.getResults());
          TellNewerRing(theirs, context.getResults());
          return Paced(context.getResults(), timeout);
        });
  }

  // `theirs`: the ring by which the client chose this node.
  kj::Promise<void> Execute(ExecuteContext context,
                            const replica::RingStamp& theirs, size_t bytes) {
    const absl::Status rate = AdmitByRate(bytes);
    auto decoded = rate.ok() ? DecodeExecute(context.getParams()) : rate;
    context.releaseParams();
    if (serving_.drains) decoded = Stopping();
    if (!decoded.ok()) {
      EncodeFailure(decoded.status(), context.getResults());
      return kj::READY_NOW;
    }
    ChoosePositions(*decoded);
    if (share_->is_user()) ChargeUploads(*decoded, bytes);
    if (limited_) Charge({.operations = OperationsIn(*decoded)});
    const SetChoices sets = gate_->SetsFor(*decoded);
    SetChoices guards = gate_->GuardsOf(*decoded);
    auto run = [this, context, theirs,
                call = *std::move(decoded)](const Memberships& known) mutable {
      return RunExecute(gate_->Pass(std::move(call), known), context, theirs);
    };
    return (guards.empty()
                ? lookups_.InOrder(sets, kj::mv(run))
                : lookups_.InOrderGuarded(sets, std::move(guards), kj::mv(run)))
        .attach(Counted());
  }

  kj::Promise<void> RunExecute(Allowed<ExecuteCall> call,
                               ExecuteContext context,
                               const replica::RingStamp& theirs) {
    const absl::Duration timeout = TimeLimitOf(call->options);
    return serving_.calls.Execute(std::move(call), source_)
        .then([this, context, theirs,
               timeout](std::vector<ClientResult>&& results) mutable {
          NoteContact(results);
          EncodeResults(results, context.getResults());
          TellNewerRing(theirs, context.getResults());
          if (limited_) Charge({.operations = -DeferredIn(results)});
          return Paced(context.getResults(), timeout);
        });
  }

  absl::StatusOr<replica::FollowAsk> AdmitFollow(FollowParams::Reader params) {
    if (serving_.drains) return Stopping();
    DOVETAIL_RETURN_IF_ERROR(Admit());
    DOVETAIL_RETURN_IF_ERROR(AdmitByRate(owed_->frame_bytes));
    if (limited_) Charge({.operations = 1});
    return Guarded([&] {
      const auto bytes = params.getAsk().asChars();
      return replica::FollowAsk::Decode({bytes.begin(), bytes.size()});
    });
  }

  kj::Promise<void> AnswerFollow(absl::StatusOr<std::string> answer,
                                 FollowContext context) {
    if (absl::Status login = gate_->CheckLogin(); !login.ok()) answer = login;
    if (!answer.ok()) {
      EncodeError(answer.status(), context.getResults().initError());
      return kj::READY_NOW;
    }
    context.getResults().setAnswer(AsData(*answer));
    return Paced(context.getResults(), absl::Seconds(2));
  }

  kj::Promise<void> Buckets(Allowed<BucketRequest> request,
                            BucketsContext context) {
    return Promised<absl::StatusOr<BucketPage>>([&](auto done) {
             serving_.backend.buckets(std::move(request), std::move(done));
           })
        .then([context](absl::StatusOr<BucketPage>&& page) mutable {
          EncodeBucketReply(page, context.getResults());
        })
        .attach(Counted());
  }

  Serving& serving_;
  const std::shared_ptr<Owed> owed_;
  const std::shared_ptr<ClientShare> share_;
  ClientRates& rates_;
  const bool limited_;  // to a rate
  const std::shared_ptr<Gate> gate_;
  const uint64_t line_ = share_->NewSource();
  MemberLookups lookups_{serving_, *share_, *gate_, line_};
  FollowService follows_{serving_, *owed_, share_, *gate_, lookups_, line_};
  std::string edge_name_;
  const std::shared_ptr<CallSource> source_ = std::make_shared<CallSource>();
};

#pragma GCC diagnostic pop

}  // namespace

absl::Status Stopping() {
  return absl::UnavailableError("the node is stopping; try another one");
}

kj::Own<wire::Dovetail::Server> MakeService(Serving& serving,
                                            std::shared_ptr<Owed> owed,
                                            std::shared_ptr<ClientShare> share,
                                            std::shared_ptr<Gate> gate) {
  return kj::heap<Service>(serving, std::move(owed), std::move(share),
                           std::move(gate));
}

}  // namespace dovetail::net
