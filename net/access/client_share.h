// What one client has in use at this node. Who has an identity is one client,
// however many connections he opens; without one each connection is.
#ifndef DOVETAIL_NET_ACCESS_CLIENT_SHARE_H_
#define DOVETAIL_NET_ACCESS_CLIENT_SHARE_H_

#include <kj/async.h>
#include <kj/common.h>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "net/access/memberships.h"
#include "net/host/fair_queue.h"
#include "net/tls/identity.h"

namespace dovetail::net {

// Of one client, calls at once that pass by the queues of the shards, such as
// `status`. Others wait for their end.
inline constexpr size_t kAsidesMax = 16;

// On the loop's thread.
class ClientShare : public std::enable_shared_from_this<ClientShare> {
 public:
  // What the calls of all clients hold.
  struct Held {
    uint64_t bytes = 0;
    uint64_t clients = 0;  // that have any
  };

  // `identity`: null for a plain connection.
  ClientShare(uint32_t number, const IdentityName* identity,
              std::shared_ptr<Held> all)
      : number_(number),
        who_(identity == nullptr ? "" : ToString(*identity)),
        mends_(identity != nullptr && (identity->role == Role::kAdmin ||
                                       identity->role == Role::kNode)),
        is_user_(identity != nullptr && identity->role == Role::kUser),
        all_(std::move(all)) {}

  // A line in the queues for one more of its connections (fair_queue.h).
  uint64_t NewSource() { return SourceOf(number_, ++lines_); }
  const std::string& who() const { return who_; }  // "client/web"; empty: plain
  // An admin, or a node: whoever brings a node in trouble back.
  bool mends() const { return mends_; }
  bool is_user() const { return is_user_; }

  // Runs `call`, which makes a promise, as soon as less than kAsidesMax run.
  template <class Call>
  kj::Promise<void> Aside(Call call) {
    auto turn = std::make_unique<Turn>(shared_from_this());
    kj::Promise<void> begin = Take(*turn);
    return begin.then([call = kj::mv(call)]() mutable { return call(); })
        .attach(kj::mv(turn));
  }

  // A call of so many bytes is under way until what this returns is gone.
  auto Hold(uint64_t bytes) {
    Count(bytes, 0);
    return kj::defer(
        [self = shared_from_this(), bytes] { self->Count(0, bytes); });
  }
  // Its calls have more bytes than those of a client on average.
  bool HoldsMost() const { return held_ * all_->clients > all_->bytes; }

  size_t connections = 0;
  size_t requests = 0;      // in progress, of its LocalClients
  size_t follow_bytes = 0;  // of its calls in follow_calls.h
  MembershipCache memberships;

 private:
  // Gives back what it has, however the call ends.
  struct Turn {
    explicit Turn(std::shared_ptr<ClientShare> its) : share(std::move(its)) {}
    ~Turn() {
      if (*mine) share->GiveBack();
    }
    Turn(const Turn&) = delete;
    Turn& operator=(const Turn&) = delete;

    const std::shared_ptr<ClientShare> share;
    const std::shared_ptr<bool> mine = std::make_shared<bool>(false);
  };
  struct Waiting {
    std::shared_ptr<bool> mine;
    kj::Own<kj::PromiseFulfiller<void>> go;
  };

  void Count(uint64_t more, uint64_t less);
  kj::Promise<void> Take(const Turn& turn);
  void GiveBack();

  const uint32_t number_;
  const std::string who_;
  const bool mends_;
  const bool is_user_;
  const std::shared_ptr<Held> all_;
  uint32_t lines_ = 0;
  uint64_t held_ = 0;  // bytes
  size_t asides_ = 0;
  std::deque<Waiting> waiting_;
};

class ClientShares {
 public:
  // `who`: null for a plain connection.
  std::shared_ptr<ClientShare> Of(const IdentityName* who);

 private:
  uint32_t next_number_ = 1;
  const std::shared_ptr<ClientShare::Held> all_ =
      std::make_shared<ClientShare::Held>();
  std::map<std::string, std::weak_ptr<ClientShare>> by_identity_;
  size_t sweep_at_size_ = 0;
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_ACCESS_CLIENT_SHARE_H_
