#include "src/js/wasm/live_requests.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/time/clock.h"
#include "crdt/check.h"
#include "src/c/operations.h"
#include "src/c/options.h"
#include "src/client/answers.h"
#include "src/js/wasm/data_requests.h"

namespace dovetail::js {
namespace {

class ValueRefresher final : public internal::LiveRefresher {
 public:
  ValueRefresher(std::string request, Output& output, uint64_t id)
      : LiveRefresher({}),
        request_(std::move(request)),
        output_(output),
        id_(id) {}

 private:
  void Update(internal::LiveWork& work, Done done) override {
    work.changed.clear();
    work.rerun = false;
    const auto shared = std::make_shared<Done>(std::move(done));
    Arguments in(request_);
    const absl::string_view method = in.View();
    const absl::Status started =
        StartDataRequest(source(), method, in, [this, shared](auto outcome) {
          latest_ = std::move(outcome);
          (*shared)(latest_.status);
        }).value();
    if (!started.ok()) (*shared)(started);
  }
  uint64_t NextExpiryMs() const override {
    const std::optional<absl::Time>& expires = latest_.read.expires;
    return expires ? static_cast<uint64_t>(absl::ToUnixMillis(*expires))
                   : UINT64_MAX;
  }
  absl::Status Deliver(Held /*held*/) override {
    latest_.read.receipt.nodes.clear();
    latest_.read.receipt.stand_ins.clear();
    if (std::string now = Encode(latest_); now != delivered_)
      output_.Reply(id_, delivered_ = std::move(now));
    return absl::OkStatus();
  }
  void Fail(const absl::Status& why) override {
    output_.Reply(id_, Encode({why}));
  }

  const std::string request_;
  Output& output_;
  const uint64_t id_;
  c_interface::Outcome latest_;
  std::string delivered_;
};

}  // namespace

absl::Status LiveRequests::StartQuery(uint64_t id, Arguments& in) {
  const dovetail_options given = in.Options();
  const dovetail_query asked = in.Query();
  DOVETAIL_ASSIGN_OR_RETURN(const auto options,
                            c_interface::ReadOptionsOf(&given));
  std::string bucket;
  DocumentQuery query;
  DOVETAIL_RETURN_IF_ERROR(c_interface::CopyQuery(&asked, bucket, query));
  DOVETAIL_ASSIGN_OR_RETURN(auto matcher,
                            replica::Matcher::Compile(bucket, query));
  const auto deliver = [&output = output_, id](const auto& found) {
    output.Reply(id, Encode(c_interface::OutcomeOfQuery(found)));
  };
  return Add(
      id, {bucket, query.prefix},
      std::make_unique<internal::QueryRefresher>(
          std::move(matcher), internal::AsCallOptions(options), deliver));
}

absl::Status LiveRequests::StartValue(uint64_t id, Arguments& in) {
  const replica::Subscription keys{in.Text(), in.Text()};
  return Add(id, keys,
             std::make_unique<ValueRefresher>(in.Text(), output_, id));
}

absl::Status LiveRequests::Add(
    uint64_t id, const replica::Subscription& keys,
    std::unique_ptr<internal::LiveRefresher> refresher) {
  DOVETAIL_RETURN_IF_ERROR(replica::Validate(keys));
  const auto live = std::make_shared<Live>(Live{std::move(refresher)});
  const auto tell = [&news = live->news](internal::LiveWork work) {
    if (!news) news.emplace();
    news->Add(std::move(work));
  };
  DOVETAIL_ASSIGN_OR_RETURN(live->feed, db_.Follow(keys, tell));
  all_[id] = live;
  return absl::OkStatus();
}

void LiveRequests::Cancel(uint64_t id) {
  const auto found = all_.extract(id);
  if (found.empty()) return;
  Live& live = *found.mapped();  // a refresh may keep it for a while
  live.has_ended = true;
  live.refresher->Cancel();
  live.feed.reset();
}

void LiveRequests::CancelAll() {
  while (!all_.empty()) Cancel(all_.begin()->first);
}

absl::Time LiveRequests::Poll() {
  absl::Time next = absl::InfiniteFuture();
  const absl::Time now = all_.empty() ? next : absl::Now();
  for (auto it = all_.begin(); it != all_.end();) {
    const auto [id, live] = *it++;
    internal::LiveRefresher& refresher = *live->refresher;
    if (live->is_refreshing) continue;
    if (live->news) refresher.Add(*std::exchange(live->news, std::nullopt));
    if (!live->has_ended && refresher.due() <= now) {
      live->is_refreshing = true;
      refresher.Refresh(db_, [its = live](const absl::Status& refreshed) {
        its->is_refreshing = false;
        its->has_ended = its->has_ended || !its->refresher->Conclude(refreshed);
      });
    }
    if (live->has_ended) {
      Cancel(id);
    } else if (!live->is_refreshing) {
      next = std::min(next, refresher.due());
    }
  }
  return next;
}

}  // namespace dovetail::js
