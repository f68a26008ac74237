#include "src/redis/multistep/channel_commands.h"

#include <cstdint>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "net/wire/peer_codec.h"
#include "src/redis/commands/call.h"
#include "src/redis/glob.h"
#include "src/redis/multistep/multi_step_command.h"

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

std::string Confirmation(MultiStepCommand& multi,
                         const std::optional<std::string>& name) {
  return absl::StrCat(Header(Shape::kPush, 3, multi.protocol()),
                      Bulk(multi.words()[0]), BulkOrNil(name, multi.protocol()),
                      Count(multi.subscriber().size()));
}

// SUBSCRIBE and PSUBSCRIBE: all of them, or none.
absl::Status Subscribe(MultiStepCommand& multi) {
  const bool pattern = multi.words()[0].front() == 'p';
  Subscriber& subscriber = multi.subscriber();
  std::vector<std::string> added;
  std::string answer;
  for (const std::string& name :
       absl::MakeConstSpan(multi.words()).subspan(1)) {
    const bool is_new = !subscriber.names(pattern).contains(name);
    absl::Status done = PassChannel(multi.backend().gate(), name, pattern,
                                    replica::Right::kRead);
    if (done.ok()) done = subscriber.Add(name, pattern);
    if (!done.ok()) {
      for (const std::string& one : added) subscriber.Remove(one, pattern);
      return done;
    }
    if (is_new) added.push_back(name);
    answer += Confirmation(multi, name);
  }
  multi.End(std::move(answer));
  return absl::OkStatus();
}

// UNSUBSCRIBE and PUNSUBSCRIBE. No message comes after the answer.
absl::Status Unsubscribe(MultiStepCommand& multi) {
  const Words& words = multi.words();
  const bool pattern = words[0].front() == 'p';
  Subscriber& subscriber = multi.subscriber();
  std::string answer;
  DOVETAIL_RETURN_IF_ERROR(TakeMessages(subscriber, multi.backend().gate(),
                                        multi.protocol(), SIZE_MAX, answer));
  const std::set<std::string>& all = subscriber.names(pattern);
  const Words names = words.size() > 1 ? Words(words.begin() + 1, words.end())
                                       : Words(all.begin(), all.end());
  for (const std::string& name : names) {
    subscriber.Remove(name, pattern);
    answer += Confirmation(multi, name);
  }
  multi.End(names.empty() ? answer + Confirmation(multi, std::nullopt)
                          : answer);
  return absl::OkStatus();
}

absl::Status TooManyChannels() {
  return Refusal(
      "ERR too many channels to match; use a pattern with a longer literal "
      "prefix");
}

// The distinct names in the replies of all nodes.
absl::StatusOr<std::set<std::string>> UnionOfNames(
    const Backend::Replies& replies) {
  std::set<std::string> names;
  for (const Words& reply : replies) {
    if (reply.front() != "all") return TooManyChannels();
    names.insert(reply.begin() + 1, reply.end());
  }
  return names;
}

Answer ListChannels(const std::string& pattern,
                    const Backend::Replies& replies) {
  DOVETAIL_ASSIGN_OR_RETURN(const auto names, UnionOfNames(replies));
  std::vector<absl::string_view> matching;
  size_t work = 0;
  for (const std::string& name : names) {
    work += (pattern.size() + 1) * (name.size() + 1);
    if (work > kChannelMatchWorkMax) return TooManyChannels();
    if (Matches(pattern, name)) matching.push_back(name);
  }
  return ArrayOf(matching);
}

Answer CountPatterns(const Backend::Replies& replies) {
  DOVETAIL_ASSIGN_OR_RETURN(const auto names, UnionOfNames(replies));
  return Count(names.size());
}

Answer CountSubscribers(absl::Span<const std::string> names,
                        const Backend::Replies& replies) {
  std::string answer = ArrayHeader(2 * names.size());
  for (size_t i = 0; i < names.size(); ++i) {
    uint64_t sum = 0;
    for (const Words& reply : replies) {
      uint32_t count = 0;
      if (i >= reply.size() || !absl::SimpleAtoi(reply[i], &count)) {
        return absl::InternalError("a node sent an invalid subscriber count");
      }
      sum += count;
    }
    absl::StrAppend(&answer, Bulk(names[i]), Count(sum));
  }
  return answer;
}

// Ends `multi-step command` with what `combine` makes of the replies of all
// nodes.
void AskAllNodes(MultiStepCommand& multi, const Words& query,
                 std::function<Answer(const Backend::Replies&)> combine) {
  const auto done = [&multi, query,
                     combine = std::move(combine)](Backend::Replies replies) {
    replies.push_back(multi.backend().channels().Answer(query));
    Answer answer = combine(replies);
    answer.ok() ? multi.End(*std::move(answer)) : multi.Fail(answer.status());
  };
  if (!multi.backend().AskPeers(query, done)) done({});
}

absl::Status PubSub(MultiStepCommand& multi) {
  const Words& words = multi.words();
  net::Gate& gate = multi.backend().gate();
  if (absl::EqualsIgnoreCase(words[1], "channels") && words.size() <= 3) {
    const std::string pattern = words.size() == 3 ? words[2] : "*";
    DOVETAIL_RETURN_IF_ERROR(
        PassChannel(gate, pattern, true, replica::Right::kList));
    AskAllNodes(multi, {"channels", FrontOf(pattern)},
                std::bind_front(ListChannels, pattern));
  } else if (absl::EqualsIgnoreCase(words[1], "numpat") && words.size() == 2) {
    AskAllNodes(multi, {"patterns", ""}, CountPatterns);
  } else if (absl::EqualsIgnoreCase(words[1], "numsub")) {
    const auto names = absl::MakeConstSpan(words).subspan(2);
    Words query = {"numsub"};
    size_t bytes = 0;
    for (const std::string& name : names) {
      DOVETAIL_RETURN_IF_ERROR(
          PassChannel(gate, name, false, replica::Right::kRead));
      bytes += name.size() + 16;
      if (bytes > kQueriedBytesMax || names.size() > kQueriedChannelsMax) {
        return Refusal(absl::StrCat("ERR too many channels; the limits are ",
                                    kQueriedChannelsMax, " names and ",
                                    kQueriedBytesMax, " bytes"));
      }
      query.push_back(name);
    }
    AskAllNodes(multi, query, std::bind_front(CountSubscribers, names));
  } else {
    return NoSuchPart(words);
  }
  return absl::OkStatus();
}

constexpr MultiStepRow kChannelRows[] = {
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

absl::Span<const MultiStepRow> ChannelMultiStepRows() { return kChannelRows; }

}  // namespace dovetail::redis
