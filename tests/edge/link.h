// The connection of a device to a node of a test cluster: it carries calls and
// answers when the test says so.
#ifndef DOVETAIL_TESTS_EDGE_LINK_H_
#define DOVETAIL_TESTS_EDGE_LINK_H_

#include <doctest/doctest.h>

#include <map>
#include <optional>
#include <vector>

#include "tests/edge/till.h"

namespace dovetail::replica {

class TillLink {
 public:
  // The references must outlive it.
  TillLink(Cluster& cluster, Till& till) : cluster_(cluster), till_(till) {}

  void Connect(uint32_t node) {
    HangUp();
    gateway_ = node;
    follower_ = cluster_.NewFollower();
    REQUIRE(
        till_.Connect(cluster_.placement().partitions(), now().steady).ok());
  }
  void HangUp() {
    gateway_.reset();
    uploads_.clear();
    follows_.clear();
    if (till_.downloader != nullptr) till_.downloader->OnLinkChanged();
  }
  std::optional<uint32_t> gateway() const { return gateway_; }

  // Each takes the answers that are there, and makes the calls that are due.
  void Upload() {
    Uploader& uploader = *till_.uploader;
    for (auto it = uploads_.begin(); it != uploads_.end();) {
      auto& [requests, results] = it->second;
      while (results.size() < requests.size()) {
        const auto reply = cluster_.Take(requests[results.size()]);
        if (!reply) break;
        results.push_back(reply->body.status());
        if (!reply->body.ok()) continue;
        const auto& written = std::get<WriteReply>(*reply->body);
        too_late += written.too_late.size();
        if (const auto* sent = uploader.FindSent(it->first, results.size() - 1))
          REQUIRE(
              till_.mirror->lost_edits().Add(*sent, written.lost_entries).ok());
      }
      const bool whole = results.size() == requests.size();
      if (whole) uploader.OnAnswer(it->first, results, now().steady);
      it = whole ? uploads_.erase(it) : std::next(it);
    }
    if (uploader.NextTurn(now().steady) > now().steady) return;
    const auto calls = uploader.Next(now().steady);
    REQUIRE(calls.ok());
    for (const UploadCall& call : *calls) {
      for (const WriteRequest& write : call.writes) {
        uploads_[call.id].requests.push_back(
            cluster_.Submit(*gateway_, write, call.options));
      }
    }
  }
  void Download() {
    std::erase_if(follows_, [this](const auto& call) {
      const auto reply = cluster_.TakeFollow(call.second);
      if (!reply) return false;
      answered += 1;
      bytes += reply->answer.value_or("").size();
      till_.downloader->OnAnswer(call.first, reply->answer, now().steady);
      return true;
    });
    const auto calls = till_.downloader->Next(now());
    REQUIRE(calls.ok());
    for (const NumberedAsk& call : *calls) {
      const std::string encoded = call.ask.Encode();
      bytes += encoded.size();
      auto ask = FollowAsk::Decode(encoded);
      REQUIRE_MESSAGE(ask.ok(), ask.status().ToString());
      comparisons += ask->compare ? 1 : 0;
      follows_[call.id] = cluster_.Follow(*gateway_, follower_, *ask);
    }
  }

  // Both ways, with all messages of the cluster, for so long.
  void Run(absl::Duration time) {
    for (const auto end = now().steady + time; now().steady < end;) Step();
  }
  // Downloads until it is level; false if that takes longer.
  bool Fetch(absl::Duration most = absl::Seconds(60)) {
    const uint64_t since = till_.downloader->TryAll();
    for (const auto end = now().steady + most; now().steady < end;) {
      Download();
      till_.WorkOff(now());
      if (till_.downloader->IsLevel(since)) return true;
      cluster_.DeliverAll();
      cluster_.Advance(absl::Milliseconds(5));
    }
    return false;
  }

  size_t too_late = 0;  // objects that nodes have reported
  // Of `follow` calls; bytes in both directions.
  size_t answered = 0;
  size_t comparisons = 0;
  size_t bytes = 0;

 private:
  struct Call {
    std::vector<RequestId> requests;
    std::vector<absl::Status> results;
  };
  Now now() const { return cluster_.now(); }
  void Step() {
    Upload();
    Download();
    till_.WorkOff(now());
    cluster_.DeliverAll();
    cluster_.Advance(absl::Milliseconds(20));
  }

  Cluster& cluster_;
  Till& till_;
  std::optional<uint32_t> gateway_;
  uint64_t follower_ = 0;
  std::map<uint64_t, Call> uploads_;
  std::map<uint64_t, RequestId> follows_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_TESTS_EDGE_LINK_H_
