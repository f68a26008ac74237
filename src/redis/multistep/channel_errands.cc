#include "src/redis/multistep/channel_errands.h"

#include <cstdint>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "net/wire/peer_codec.h"
#include "src/redis/commands/call.h"
#include "src/redis/glob.h"
#include "src/redis/multistep/errands.h"

namespace dovetail::redis {
namespace {

// Of pattern × names for PUBSUB CHANNELS, in one round of the loop.
constexpr size_t kChannelMatchWorkMax = 32 << 20;

absl::Status PassChannel(net::Gate& gate, const std::string& name, bool pattern,
                         replica::Right right) {
  static_assert(net::kChannelBytesMax <= kPatternBytesMax);
  if (name.size() > net::kChannelBytesMax) {
    return Refusal(
        absl::StrCat("ERR the channel or pattern is too long; the limit is ",
                     net::kChannelBytesMax, " bytes (kChannelBytesMax)"));
  }
  return gate.Pass(net::ChannelCall{pattern ? FrontOf(name) : name, right})
      .status();
}

std::string Confirmation(Errand& errand,
                         const std::optional<std::string>& name) {
  return absl::StrCat(
      Header(Shape::kPush, 3, errand.protocol()), Bulk(errand.words()[0]),
      BulkOrNil(name, errand.protocol()), Count(errand.subscriber().size()));
}

// SUBSCRIBE and PSUBSCRIBE: all of them, or none.
absl::Status Subscribe(Errand& errand) {
  const bool pattern = errand.words()[0].front() == 'p';
  Subscriber& subscriber = errand.subscriber();
  std::vector<std::string> added;
  std::string answer;
  for (const std::string& name :
       absl::MakeConstSpan(errand.words()).subspan(1)) {
    const bool is_new = !subscriber.names(pattern).contains(name);
    absl::Status done = PassChannel(errand.backend().gate(), name, pattern,
                                    replica::Right::kRead);
    if (done.ok()) done = subscriber.Add(name, pattern);
    if (!done.ok()) {
      for (const std::string& one : added) subscriber.Remove(one, pattern);
      return done;
    }
    if (is_new) added.push_back(name);
    answer += Confirmation(errand, name);
  }
  errand.End(std::move(answer));
  return absl::OkStatus();
}

// UNSUBSCRIBE and PUNSUBSCRIBE. No message comes after the answer.
absl::Status Unsubscribe(Errand& errand) {
  const Words& words = errand.words();
  const bool pattern = words[0].front() == 'p';
  Subscriber& subscriber = errand.subscriber();
  std::string answer;
  DOVETAIL_RETURN_IF_ERROR(TakeMessages(subscriber, errand.backend().gate(),
                                        errand.protocol(), SIZE_MAX, answer));
  const std::set<std::string>& all = subscriber.names(pattern);
  const Words names = words.size() > 1 ? Words(words.begin() + 1, words.end())
                                       : Words(all.begin(), all.end());
  for (const std::string& name : names) {
    subscriber.Remove(name, pattern);
    answer += Confirmation(errand, name);
  }
  errand.End(names.empty() ? answer + Confirmation(errand, std::nullopt)
                           : answer);
  return absl::OkStatus();
}

Answer ListChannels(Backend& backend, const std::string& pattern) {
  DOVETAIL_RETURN_IF_ERROR(
      PassChannel(backend.gate(), pattern, true, replica::Right::kList));
  const std::string front = FrontOf(pattern);
  std::string names;
  size_t count = 0;
  size_t work = 0;
  backend.channels().ForEachChannel(front, [&](const std::string& name) {
    if (!name.starts_with(front)) return false;
    if (Matches(pattern, name)) {
      AppendBulk(names, name);
      ++count;
    }
    work += (pattern.size() + 1) * (name.size() + 1);
    return work <= kChannelMatchWorkMax;
  });
  if (work > kChannelMatchWorkMax)
    return Refusal(
        "ERR too many channels to match; use a pattern with a longer literal "
        "prefix");
  return ArrayHeader(count) + names;
}

// Of the subscribers at this node.
absl::Status PubSub(Errand& errand) {
  const Words& words = errand.words();
  Backend& backend = errand.backend();
  std::string answer;
  if (absl::EqualsIgnoreCase(words[1], "channels") && words.size() <= 3) {
    DOVETAIL_ASSIGN_OR_RETURN(
        answer, ListChannels(backend, words.size() == 3 ? words[2] : "*"));
  } else if (absl::EqualsIgnoreCase(words[1], "numpat") && words.size() == 2) {
    answer = Count(backend.channels().patterns());
  } else if (absl::EqualsIgnoreCase(words[1], "numsub")) {
    answer = ArrayHeader(2 * (words.size() - 2));
    for (const std::string& name : absl::MakeConstSpan(words).subspan(2)) {
      DOVETAIL_RETURN_IF_ERROR(
          PassChannel(backend.gate(), name, false, replica::Right::kRead));
      absl::StrAppend(&answer, Bulk(name),
                      Count(backend.channels().SubscribersOf(name)));
    }
  } else {
    return NoSuchPart(words);
  }
  errand.End(std::move(answer));
  return absl::OkStatus();
}

constexpr ErrandRow kChannelRows[] = {
    {"psubscribe", -2, Subscribe},     {"pubsub", -2, PubSub},
    {"punsubscribe", -1, Unsubscribe}, {"subscribe", -2, Subscribe},
    {"unsubscribe", -1, Unsubscribe},
};

}  // namespace

absl::StatusOr<Deed> Publishing(Words words, Backend& backend) {
  DOVETAIL_RETURN_IF_ERROR(
      PassChannel(backend.gate(), words[1], false, replica::Right::kWrite));
  if (words[2].size() > net::kPublishedBytesMax) {
    return Refusal(absl::StrCat("ERR the message is too long; the limit is ",
                                net::kPublishedBytesMax,
                                " bytes (kPublishedBytesMax)"));
  }
  const size_t bytes = replica::BytesOf(words);
  return Deed{bytes, [&backend, publication = net::Publication{
                                    std::move(words[1]), std::move(words[2])}] {
                backend.PassOn(publication);
                return Count(backend.channels().Deliver(publication));
              }};
}

absl::Status TakeMessages(Subscriber& subscriber, net::Gate& gate,
                          Protocol protocol, size_t bytes, std::string& out) {
  while (subscriber.has_message() && out.size() < bytes) {
    const auto [publication, pattern] = subscriber.TakeMessage();
    DOVETAIL_RETURN_IF_ERROR(
        PassChannel(gate, publication->channel, false, replica::Right::kRead));
    out += Header(Shape::kPush, pattern ? 4 : 3, protocol);
    AppendBulk(out, pattern ? "pmessage" : "message");
    if (pattern) AppendBulk(out, *pattern);
    AppendBulk(out, publication->channel);
    AppendBulk(out, publication->message);
  }
  return absl::OkStatus();
}

absl::Span<const ErrandRow> ChannelErrands() { return kChannelRows; }

}  // namespace dovetail::redis
