// The module's two exports. JavaScript calls them in turns: it passes in what
// has happened, and gets what to store, send and reply (protocol.h).
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "absl/time/clock.h"
#include "crdt/check.h"
#include "src/js/wasm/client_database.h"
#include "src/js/wasm/data_requests.h"
#include "src/js/wasm/edge_database.h"
#include "src/js/wasm/js_platform.h"
#include "src/js/wasm/live_requests.h"

namespace dovetail::js {
namespace {

// Then the turn ends, so that JavaScript can paint and store.
constexpr absl::Duration kTurnBudget = absl::Milliseconds(8);

// An instance runs one edge or client, from "open" or "connect" to "close".
class Module {
 public:
  std::string& input() { return input_; }

  const std::string& Turn() {
    output_.bytes() = std::string();
    crdt::Reader in(input_);
    while (in.ok() && in.remaining() > 0) Take(in);
    DOVETAIL_CHECK(in.ok());
    input_ = std::string();
    absl::Duration wait = Work();
    // All output of a turn waits for its commit, wherever that stands.
    if (was_opened_ && storage_.EndTurn(output_)) wait = absl::ZeroDuration();
    platform_.Flush();
    if (wait != absl::InfiniteDuration()) {
      output_.Add(Event::kWakeIn)
          .Varint(static_cast<uint64_t>(absl::ToInt64Milliseconds(absl::Ceil(
              std::clamp(wait, absl::ZeroDuration(), absl::Minutes(1)),
              absl::Milliseconds(1)))));
    }
    return output_.bytes();
  }

 private:
  void Take(crdt::Reader& in) {
    const auto kind = static_cast<Input>(in.Byte());
    const auto bytes = [&in] { return in.Bytes(in.remaining()); };
    if (kind == Input::kRecord) {
      if (absl::Status replayed = storage_.Replay(bytes()); !replayed.ok())
        output_.Reply(0, Encode({std::move(replayed)}));
      return;
    }
    const uint64_t id = in.Varint();
    switch (kind) {
      case Input::kRequest:
        if (absl::Status started = Start(id, bytes()); !started.ok())
          output_.Reply(id, Encode({std::move(started)}));
        return;
      case Input::kCancel:
        if (!live_) return;
        queries_.erase(id);
        live_->Cancel(id);
        return db_->Cancel(id);
      case Input::kConnected:
        return platform_.OnConnected(id);
      case Input::kReceived:
        return platform_.OnReceived(id, bytes());
      case Input::kClosed:
        return platform_.OnClosed(id, bytes());
      case Input::kRoom:
        return storage_.set_room(static_cast<LoggedStorage::Room>(id));
      case Input::kToken: {
        const bool is_token = in.Byte() != 0;
        if (is_token) return platform_.OnToken(id, std::string(bytes()));
        return platform_.OnToken(id, absl::UnauthenticatedError(bytes()));
      }
      case Input::kRecord:
        return;
    }
  }

  absl::Status Start(uint64_t id, absl::string_view request) {
    Arguments in(request);
    const absl::string_view method = in.View();
    if (db_ == nullptr && (method == "open" || method == "connect")) {
      DOVETAIL_RETURN_IF_ERROR(method == "open" ? Open(id, in)
                                                : Connect(id, in));
      live_.emplace(*db_, output_);
      return absl::OkStatus();
    }
    if (!live_) return absl::FailedPreconditionError("the database is closed");
    if (method == "close") return Close(id, in);
    if (method == "find") return Find(id, in);
    if (method == "liveQuery") return live_->StartQuery(id, in);
    if (method == "liveValue") return live_->StartValue(id, in);
    const auto started = StartDataRequest(
        *db_, method, in, [this, id](const c_interface::Outcome& outcome) {
          output_.Reply(id, Encode(outcome));
        });
    return started ? *started : db_->Start(id, method, in);
  }

  absl::Status Find(uint64_t id, Arguments& in) {
    const dovetail_options options = in.Options();
    const dovetail_query query = in.Query();
    const dovetail_query_options more = in.QueryOptions();
    queries_.insert(id);
    absl::Status started = c_interface::StartFind(
        *db_, &query, &more, &options,
        [this, id] { return !queries_.contains(id); },
        [this, id](const c_interface::Outcome& outcome) {
          if (queries_.erase(id) > 0) output_.Reply(id, Encode(outcome));
        });
    if (!started.ok()) queries_.erase(id);
    return started;
  }

  absl::Status Open(uint64_t id, Arguments& in) {
    auto edge = std::make_unique<EdgeDatabase>(platform_, output_);
    DOVETAIL_RETURN_IF_ERROR(edge->Open(storage_, in));
    db_ = std::move(edge);
    was_opened_ = true;
    output_.Reply(id, Encode({}));
    return absl::OkStatus();
  }

  absl::Status Connect(uint64_t id, Arguments& in) {
    DOVETAIL_ASSIGN_OR_RETURN(db_, ConnectClient(platform_, output_, id, in));
    return absl::OkStatus();
  }

  absl::Status Close(uint64_t id, Arguments& in) {
    if (in.Flag()) DOVETAIL_RETURN_IF_ERROR(db_->CheckMayWipe());
    live_->CancelAll();
    live_.reset();
    db_->Close();
    output_.Reply(id, Encode({}));
    return absl::OkStatus();
  }

  // Returns how long it is until there is more.
  absl::Duration Work() {
    if (!live_) return absl::InfiniteDuration();
    const absl::Duration until = platform_.Now().steady + kTurnBudget;
    while (true) {
      platform_.RunTimers();
      // A sync resolves after live values have shown what it has brought.
      const absl::Time refresh_at = live_->Poll();
      const absl::Duration poll_at = db_->Poll();
      const absl::Duration now = platform_.Now().steady;
      const absl::Duration wait =
          std::min(std::min(poll_at, platform_.next_timer()) - now,
                   refresh_at - absl::Now());
      if (wait > absl::ZeroDuration() || now >= until) return wait;
    }
  }

  std::string input_;
  Output output_;
  JsPlatform platform_{output_};
  LoggedStorage storage_;
  bool was_opened_ = false;
  std::set<uint64_t> queries_;  // that are under way, and not cancelled
  std::unique_ptr<Database> db_;
  std::optional<LiveRequests> live_;  // while it is open
};

Module& TheModule() {
  static Module& module = *new Module();
  return module;
}

}  // namespace

extern "C" {

// Returns where to put the input of the next turn.
char* dovetail_input(size_t bytes) {
  TheModule().input().resize(bytes);
  return TheModule().input().data();
}

// The output lives until the next turn.
const dovetail_bytes* dovetail_turn() {
  static dovetail_bytes lent;
  const std::string& output = TheModule().Turn();
  lent = {output.data(), output.size()};
  return &lent;
}

}  // extern "C"

}  // namespace dovetail::js
