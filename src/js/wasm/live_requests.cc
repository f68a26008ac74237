#include "src/js/wasm/live_requests.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/clock.h"
#include "crdt/check.h"
#include "crdt/json/read.h"
#include "src/c/operations.h"
#include "src/c/options.h"
#include "src/client/operations/answers.h"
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
          // It shows as not downloaded, instead of with an outdated value.
          if (crdt::IsOmittedError(outcome.status)) {
            outcome = {};
            outcome.read.receipt.held = Held::kNotHeld;
          }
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

// Replies with the rows that have changed, so that an edit costs as much in a
// large result as in a small one. The other side is src/js/src/live_rows.ts.
class RowRefresher final : public internal::QueryRefresher {
 public:
  RowRefresher(replica::Matcher matcher, const CallOptions& options,
               Output& output, uint64_t id)
      : QueryRefresher(std::move(matcher), options), output_(output), id_(id) {}

 private:
  absl::Status Deliver(Held held) override {
    DOVETAIL_ASSIGN_OR_RETURN(FoundDocuments found, result().Summary(held));
    replica::ResultSet::Places places = result().TakeChanges();
    if (result().query().totals) places.clear();
    if (places.empty() && found == summary_) return absl::OkStatus();
    const bool is_first = !std::exchange(summary_, found).has_value();
    // A row that has gone has an empty key.
    const auto& rows = result().matches().by_place();
    for (const std::string& place : places) {
      const auto row = rows.find(place);
      found.documents.push_back(row == rows.end() ? FoundDocument()
                                                  : row->second);
    }
    c_interface::Outcome outcome =
        c_interface::OutcomeOfQuery(std::move(found));
    std::vector<std::string>& values = outcome.read.value.values;
    values.insert(values.end(), places.begin(), places.end());
    outcome.changed = !is_first;
    output_.Reply(id_, Encode(outcome));
    return absl::OkStatus();
  }
  void Fail(const absl::Status& why) override {
    output_.Reply(id_, Encode({why}));
  }

  Output& output_;
  const uint64_t id_;
  std::optional<FoundDocuments> summary_;  // as it was last delivered
};

}  // namespace

absl::Status LiveRequests::StartQuery(uint64_t id, Arguments& in) {
  const dovetail_options given = in.Options();
  const dovetail_query asked = in.Query();
  const dovetail_query_options more = in.QueryOptions();
  DOVETAIL_ASSIGN_OR_RETURN(const auto options,
                            c_interface::ReadOptionsOf(&given));
  std::string bucket;
  DocumentQuery query;
  DOVETAIL_RETURN_IF_ERROR(
      c_interface::CopyQuery(&asked, &more, bucket, query));
  DOVETAIL_ASSIGN_OR_RETURN(auto matcher,
                            internal::QueryRefresher::Compile(bucket, query));
  return Add(
      id, {bucket, query.prefix},
      std::make_unique<RowRefresher>(
          std::move(matcher), internal::AsCallOptions(options), output_, id));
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
