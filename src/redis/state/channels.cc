#include "src/redis/state/channels.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "net/wire/peer_codec.h"
#include "src/redis/commands/call.h"
#include "src/redis/glob.h"

namespace dovetail::redis {
namespace {

// What a subscription or a waiting message takes beside its texts.
constexpr size_t kBesideTextBytes = 64;

size_t BytesOf(const net::Publication& publication) {
  return kBesideTextBytes + publication.channel.size() +
         publication.message.size();
}

size_t OwnBytesOf(const Subscriber::Message& message) {
  return kBesideTextBytes + (message.pattern ? message.pattern->size() : 0);
}

size_t WeightOf(const std::string& pattern) {
  const size_t front = std::min(pattern.find('*'), pattern.size() - 1) + 1;
  return 16 + front + 64 * (pattern.size() - front);
}

size_t BytesOfSubscription(const std::string& name) {
  return 3 * (kBesideTextBytes + name.size());
}

}  // namespace

size_t Channels::Deliver(const net::Publication& publication) {
  size_t steps = 0;
  return Deliver(publication, steps);
}

void Channels::DeliverOfPeer(const net::Publication& publication) {
  Deliver(publication, peer_steps_);
  if (peer_steps_ <= kMatchStepsMax) return;
  peer_steps_ = 0;
  DropDearestFor(publication.channel);
}

size_t Channels::Deliver(const net::Publication& publication, size_t& steps) {
  std::shared_ptr<const net::Publication> shared;
  size_t count = 0;
  const auto give = [&](const std::set<Subscriber*>& all,
                        const std::optional<std::string>& pattern) {
    if (shared == nullptr) {
      bytes_ += BytesOf(publication);
      shared = {new net::Publication(publication),
                [this](const net::Publication* gone) {
                  bytes_ -= BytesOf(*gone);
                  delete gone;
                }};
    }
    for (Subscriber* subscriber : all) subscriber->Give({shared, pattern});
    count += all.size();
  };
  if (const auto found = by_channel_.find(publication.channel);
      found != by_channel_.end()) {
    give(found->second, std::nullopt);
  }
  for (const auto& [pattern, all] : by_pattern_) {
    if (!Matches(pattern, publication.channel, steps)) continue;
    give(all, pattern);
    steps += all.size();
  }
  while (bytes_ > kAllBacklogBytesMax && !behind_.empty()) DropSlowest();
  return count;
}

void Channels::DropSlowest() {
  (*std::ranges::max_element(behind_, {}, &Subscriber::backlog_bytes_))->Drop();
}

void Channels::DropDearestFor(const std::string& channel) {
  std::pair<size_t, std::string> dearest;
  for (const auto& [identity, patterns] : by_identity_) {
    size_t steps = 0;
    for (const auto& [pattern, uses] : patterns.uses) {
      if (Matches(pattern, channel, steps)) steps += uses;
    }
    dearest = std::max(dearest, {steps, identity});
  }
  std::set<Subscriber*> its;
  for (const auto& [pattern, all] : by_pattern_) {
    for (Subscriber* one : all) {
      if (one->identity_ == dearest.second) its.insert(one);
    }
  }
  for (Subscriber* one : its) {
    one->RemoveAll(/*pattern=*/true);  // it is closed only later
    one->Drop();
  }
}

std::vector<std::string> Channels::Answer(
    const std::vector<std::string>& query) const {
  std::vector<std::string> reply;
  if (query.size() < 2 || query.size() > 1 + kQueriedChannelsMax) return reply;
  if (query[0] == "numsub") {
    for (size_t i = 1; i < query.size(); ++i)
      reply.push_back(absl::StrCat(SubscribersOf(query[i])));
  } else if (query[0] == "channels" || query[0] == "patterns") {
    const Table& table = query[0] == "channels" ? by_channel_ : by_pattern_;
    reply = {"all"};
    size_t bytes = 0;
    for (auto it = table.lower_bound(query[1]);
         it != table.end() && it->first.starts_with(query[1]); ++it) {
      bytes += it->first.size() + 16;
      if (bytes > kQueriedBytesMax) return {"some"};
      reply.push_back(it->first);
    }
  }
  return reply;
}

size_t Channels::SubscribersOf(const std::string& channel) const {
  const auto found = by_channel_.find(channel);
  return found == by_channel_.end() ? 0 : found->second.size();
}

Subscriber::~Subscriber() {
  for (const bool pattern : {false, true}) RemoveAll(pattern);
  while (has_message()) TakeMessage();
}

void Subscriber::RemoveAll(bool pattern) {
  while (!names(pattern).empty()) {
    Remove(std::string(*names(pattern).begin()), pattern);
  }
}

absl::Status Subscriber::Add(const std::string& name, bool pattern) {
  if (names(pattern).contains(name)) return absl::OkStatus();
  if (size() == kSubscriptionsMax) {
    return Refusal(absl::StrCat("ERR too many subscriptions; the limit is ",
                                kSubscriptionsMax, " (kSubscriptionsMax)"));
  }
  if (pattern) {
    Channels::Patterns& ours = channels_.by_identity_[identity_];
    const size_t weight =
        ours.weight + (ours.uses.contains(name) ? 0 : WeightOf(name));
    if (weight > kPatternWeightMax) {
      return Refusal(
          "ERR too many patterns on this node, or too much text after their * "
          "wildcards (kPatternWeightMax)");
    }
    ours.weight = weight;
    ++ours.uses[name];
  }
  (pattern ? patterns_ : names_).insert(name);
  (pattern ? channels_.by_pattern_ : channels_.by_channel_)[name].insert(this);
  own_bytes_ += BytesOfSubscription(name);
  return absl::OkStatus();
}

void Subscriber::Remove(const std::string& name, bool pattern) {
  if ((pattern ? patterns_ : names_).erase(name) == 0) return;
  own_bytes_ -= BytesOfSubscription(name);
  Channels::Table& table =
      pattern ? channels_.by_pattern_ : channels_.by_channel_;
  table.at(name).erase(this);
  if (table.at(name).empty()) table.erase(name);
  if (!pattern) return;
  Channels::Patterns& ours = channels_.by_identity_.at(identity_);
  if (--ours.uses.at(name) > 0) return;
  ours.uses.erase(name);
  ours.weight -= WeightOf(name);
  if (ours.uses.empty()) channels_.by_identity_.erase(identity_);
}

void Subscriber::Give(Message message) {
  if (dropped_) return;
  own_bytes_ += OwnBytesOf(message);
  channels_.bytes_ += OwnBytesOf(message);
  backlog_bytes_ += OwnBytesOf(message) + BytesOf(*message.publication);
  inbox_.push_back(std::move(message));
  if (backlog_bytes_ > kBacklogBytesMax) return Drop();
  if (channels_.behind_.insert(this).second) wake_();
}

Subscriber::Message Subscriber::TakeMessage() {
  Message message = std::move(inbox_.front());
  inbox_.pop_front();
  own_bytes_ -= OwnBytesOf(message);
  channels_.bytes_ -= OwnBytesOf(message);
  backlog_bytes_ -= OwnBytesOf(message) + BytesOf(*message.publication);
  if (inbox_.empty()) channels_.behind_.erase(this);
  return message;
}

void Subscriber::Drop() {
  while (has_message()) TakeMessage();
  dropped_ = true;
  wake_();
}

}  // namespace dovetail::redis
