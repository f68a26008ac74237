#include "src/http/change_stream.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "replica/retry_after.h"
#include "src/forms/events.h"
#include "src/http/problem.h"

namespace dovetail::http {
namespace {

using internal::ChangeReader;

constexpr absl::Duration kStreamTick = absl::Seconds(1);
// Proxies close a response that has been silent for 30 s or more.
constexpr int kTicksPerHeartbeat = 10;
// Then another node may serve the client better.
constexpr int kTroubledTicksMax = 10;

}  // namespace

ChangeStream::ChangeStream(ChangesCall call, Client client,
                           NodePlatform& platform, uint32_t partitions)
    : call_(std::move(call)), client_(std::move(client)) {
  std::unique_ptr<internal::TurnCaller> caller = platform.NewCaller();
  caller_ = caller.get();
  const auto ask = [this](std::string bytes, absl::Duration timeout,
                          auto done) {
    caller_->Add(internal::FollowLookup(std::move(bytes), std::move(done),
                                        caller_->Deadline(timeout)));
  };
  reader_.emplace(std::move(caller), ask, call_.keys, partitions,
                  call_.values ? ChangeReader::Values::kFirstPage
                               : ChangeReader::Values::kNone,
                  std::bind_front(&ChangeStream::OnPage, this));
  const absl::Status begun = reader_->Begin(call_.cursor);
  begun.ok() ? Tick() : End(begun);
}

void ChangeStream::OnPage(const absl::StatusOr<ChangeReader::Page>& page) {
  if (!page.ok()) return End(page.status());
  is_sending_ = true;
  Send(forms::EventLines(page->changes, call_.values ? &page->values : nullptr),
       [this, is_last = page->changes.caught_up && !call_.follow] {
         is_sending_ = false;
         is_last ? End(absl::OkStatus()) : reader_->Next();
       });
}

// The head waits for the first event, so that a refusal has its status code.
void ChangeStream::Send(absl::string_view events, std::function<void()> sent) {
  if (has_ended_) return;
  if (!std::exchange(has_begun_, true)) {
    // nginx would otherwise hold events back until its buffer is full.
    client_.exchange.BeginStream(
        {200, "", "application/x-ndjson",
         client_.headers + "X-Accel-Buffering: no\r\n"});
  }
  quiet_ticks_ = 0;
  client_.exchange.Send(events, std::move(sent));
}

void ChangeStream::Tick() {
  if (const absl::Status may = client_.check(); !may.ok()) return End(may);
  const absl::Status trouble = reader_->trouble();
  troubled_ticks_ = trouble.ok() || is_sending_ ? 0 : troubled_ticks_ + 1;
  if (absl::IsResourceExhausted(trouble) && troubled_ticks_ > 0 &&
      (!has_begun_ || troubled_ticks_ == kTroubledTicksMax))
    return End(replica::WithRetryAfter(trouble, kStreamTick));
  if (troubled_ticks_ == kTroubledTicksMax) return End(trouble);
  if (++quiet_ticks_ > kTicksPerHeartbeat && trouble.ok() && !is_sending_)
    Send("{\"event\":\"heartbeat\"}\n", [] {});
  if (!has_ended_) caller_->After(kStreamTick, [this] { Tick(); });
}

void ChangeStream::End(const absl::Status& why) {
  if (std::exchange(has_ended_, true)) return;
  if (why.ok()) return client_.exchange.EndStream();
  net::HttpResponse problem = Problem(why);
  problem.headers += client_.headers;
  if (!has_begun_) return client_.exchange.Respond(std::move(problem));
  client_.exchange.Send(
      absl::StrCat(R"({"event":"error","problem":)",
                   absl::StripSuffix(problem.body, "\n"), "}\n"),
      [] {});
  client_.exchange.EndStream();
}

}  // namespace dovetail::http
