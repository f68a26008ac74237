#include "net/rpc/client_connection.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "net/jwt.h"

namespace dovetail::net {
namespace {

// A WebSocket that has not logged in can send only a few small frames.
constexpr uint64_t kFramesBeforeLoginMax = 8;
constexpr size_t kLoginFrameBytesMax = 2 * kJwtBytesMax;
// Of an end user's connection: unanswered calls, and unread answers.
constexpr size_t kUserBufferBytes = 1 << 20;

}  // namespace

ClientConnection::ClientConnection(Serving& its_serving,
                                   ConnectionLists& its_lists, Channel channel,
                                   std::shared_ptr<ClientShare> its_share,
                                   NewService new_service)
    : serving(its_serving),
      lists(its_lists),
      is_web(channel.is_websocket()),
      share(std::move(its_share)),
      stream(serving.loop, std::move(channel),
             {.frame_bytes_max = kClientFrameBytesMax,
              .unsent_bytes_pause =
                  is_web ? kUserBufferBytes
                         : serving.options.connection_unsent_bytes_pause,
              .on_frame = [this](size_t bytes) { OnFrame(bytes); },
              .screen =
                  [this](capnp::MessageReader& message) {
                    return Screen(message);
                  },
              .on_send = [this](auto segments) { screen_.OnSend(segments); }}),
      network(stream, capnp::rpc::twoparty::Side::SERVER,
              ReaderOptionsFor(kClientFrameBytesMax)),
      place_(lists.by_silence.insert(lists.by_silence.end(), this)),
      rpc_(capnp::makeRpcServer(network, new_service(*this))) {
  const RpcServerOptions& options = serving.options;
  ++share->connections;
  owed->address = stream.channel().from();
  rpc_.setFlowLimit(
      (is_web ? kUserBufferBytes : options.connection_in_flight_bytes_max) /
      sizeof(capnp::word));
  if (is_web) {
    login_place_ =
        lists.awaiting_login.insert(lists.awaiting_login.end(), this);
    stream.LimitIncomingFrames(kLoginFrameBytesMax);
  }
  serving.loop.After(
      is_web ? options.users.login_timeout : options.first_frame_timeout,
      [weak = std::weak_ptr(self_)] {
        if (const auto self = weak.lock()) (*self)->OnFirstTimeout();
      });
}

ClientConnection::~ClientConnection() {
  // A call outlives its connection, and keeps the service until it returns.
  owed->closed = true;
  AnswerFarewell();
  LeavePlace();
  const absl::Status& why = stream.closed();
  // Broken connections are the clients' ordinary life.
  if (!why.ok() && !absl::IsUnavailable(why)) LogClosed(why.message());
}

void ClientConnection::AssignToUser(std::shared_ptr<ClientShare> its_share,
                                    std::shared_ptr<Gate> gate) {
  lists.awaiting_login.erase(login_place_.value());
  login_place_.reset();
  stream.LimitIncomingFrames(kClientFrameBytesMax);
  share = std::move(its_share);
  user_gate = std::move(gate);
  std::list<ClientConnection*>& own = lists.by_user[share.get()];
  user_place_ = own.insert(own.end(), this);
  ++share->connections;
  ++serving.users.connections;
}

absl::Status ClientConnection::Screen(capnp::MessageReader& message) {
  if (login_place_ && frames_ >= kFramesBeforeLoginMax)
    return absl::UnauthenticatedError("it sent requests without logging in");
  return screen_.Admit(message);
}

void ClientConnection::OnFrame(size_t bytes) {
  owed->frame_bytes = bytes;
  ++frames_;
  time_in_frame = absl::ZeroDuration();
  heard_at = Clock::now();
  if (!has_place) return;
  lists.by_silence.splice(lists.by_silence.end(), lists.by_silence, place_);
  if (!user_place_) return;
  std::list<ClientConnection*>& own = lists.by_user.at(share.get());
  own.splice(own.end(), own, *user_place_);
}

void ClientConnection::OnFirstTimeout() {
  if (login_place_) return GiveUpPlace("timed out waiting for a login");
  if (frames_ == 0) GiveUpPlace("timed out waiting for the first request");
}

size_t ClientConnection::LeftBytes() const {
  const bool frame_counts = serving.memory.is_short() ||
                            time_in_frame > serving.options.frame_timeout;
  return stream.unsent_bytes() + screen_.kept_bytes() +
         (frame_counts ? stream.unfinished_bytes() : 0);
}

std::string ClientConnection::Objection(const Trust* trust, absl::Time now) {
  if (user_gate != nullptr)
    return std::string(user_gate->CheckLogin().message());
  return is_web || trust == nullptr ? ""
                                    : stream.channel().Objection(*trust, now);
}

void ClientConnection::EndIfQuiet() {
  AnswerFarewell();
  if (owed->leaves) return;
  // Closing what is owed an answer could hide what became of a write.
  const bool quiet = owed->calls == 0 && stream.unsent_bytes() == 0;
  if (quiet && was_quiet_ && !std::exchange(ended_, true))
    end_ = stream.end().eagerlyEvaluate(nullptr);
  was_quiet_ = quiet;
}

void ClientConnection::AnswerFarewell() {
  KJ_IF_MAYBE (farewell, owed->farewell) {
    (*farewell)->fulfill();
    owed->farewell = nullptr;
  }
}

void ClientConnection::GiveUpPlace(absl::string_view why) {
  if (!LeavePlace()) return;
  LogClosed(why);
  stream.Close(absl::UnavailableError(why));
}

bool ClientConnection::LeavePlace() {
  if (!std::exchange(has_place, false)) return false;
  lists.by_silence.erase(place_);
  --share->connections;
  if (login_place_) lists.awaiting_login.erase(*login_place_);
  login_place_.reset();
  if (user_place_) {
    const auto own = lists.by_user.find(share.get());
    own->second.erase(*user_place_);
    if (own->second.empty()) lists.by_user.erase(own);
    user_place_.reset();
    --serving.users.connections;
  }
  return true;
}

void ClientConnection::LogClosed(absl::string_view why) {
  serving.log.Say("closed", absl::StrCat("closed a client connection: ", why));
}

}  // namespace dovetail::net
