#include "tests/sim/workloads/redis_history.h"

#include <algorithm>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "crdt/check.h"
#include "src/redis/resp/resp.h"

namespace dovetail::sim {

std::optional<std::string> RedisHistory::Key::Run(const crdt::Words& words) {
  constexpr redis::Protocol kResp2 = redis::Protocol::kResp2;
  const std::string& name = words[0];
  const auto number = [this] { return std::stoll(text.value_or("0")); };
  if (name == "get") return redis::BulkOrNil(text, kResp2);
  if (name == "lrange") return redis::ArrayOf(items);
  if (name == "set" || name == "cas") {
    if (name == "set" ? words.size() > 3 && text
                      : redis::BulkOrNil(text, kResp2) != words[2])
      return redis::Nil(kResp2);
    *this = {};
    text = words[name == "set" ? 2 : 3];
    return redis::kOk;
  }
  if (name == "del") return redis::Count(std::exchange(*this, {}).exists());
  if (name == "incr" || name == "eval") {
    if (name == "eval" && number() < 1) return redis::Integer(-1);
    if (text && *text != absl::StrCat(number()))
      return redis::Error("ERR value is not an integer or out of range");
    text = absl::StrCat(number() + (name == "incr" ? 1 : -1));
    return redis::Integer(number());
  }
  if (name == "append") {
    text = text.value_or("") + words[2];
    return redis::Count(text->size());
  }
  if (name == "rpush") {
    items.push_back(words[2]);
    return redis::Count(items.size());
  }
  if (name != "lpop") return RunOnTtl(words);
  if (items.empty()) return redis::Nil(kResp2);
  const std::string first = items.front();
  items.pop_front();
  if (items.empty()) *this = {};
  return redis::Bulk(first);
}

std::optional<std::string> RedisHistory::Key::RunOnTtl(
    const crdt::Words& words) {
  const std::string& name = words[0];
  if (name == "pexpiretime") {
    if (!has_ttl) return redis::Integer(exists() ? -1 : -2);
    if (expires_at.empty()) return std::nullopt;
    return redis::Integer(std::stoll(expires_at));
  }
  expires_at.clear();
  if (name == "persist") return redis::Count(std::exchange(has_ttl, false));
  DOVETAIL_CHECK(name == "pexpire" || name == "pexpireat");
  has_ttl = exists();
  if (has_ttl && name == "pexpireat") expires_at = words[2];
  return redis::Count(has_ttl);
}

bool RedisHistory::IsLinearizable() const {
  DOVETAIL_CHECK(calls_.size() <= kCallsMax);
  Visited visited;
  return Search(0, {}, visited);
}

bool RedisHistory::Search(uint64_t done, const Key& key,
                          Visited& visited) const {
  if (!visited.emplace(done, key).second) return false;
  const auto is_done = [done](size_t i) { return (done >> i & 1) != 0; };
  absl::Duration first_end = absl::InfiniteDuration();
  for (size_t i = 0; i < calls_.size(); ++i) {
    if (!is_done(i)) first_end = std::min(first_end, calls_[i].ended);
  }
  if (first_end == absl::InfiniteDuration()) return true;
  // Those with a reply first, which mostly leaves nothing to explain.
  for (const bool has_reply : {true, false}) {
    for (size_t i = 0; i < calls_.size(); ++i) {
      const Call& call = calls_[i];
      if (is_done(i) || call.began > first_end ||
          call.reply.has_value() != has_reply)
        continue;
      Key next = key;
      const std::optional<std::string> reply = next.Run(call.words);
      const bool fits = !has_reply ? next != key
                        : reply    ? reply == call.reply
                                   : redis::NumberIn(*call.reply) > 0;
      if (fits && Search(done | uint64_t{1} << i, next, visited)) return true;
    }
  }
  return key.has_ttl && key.expires_at.empty() && Search(done, {}, visited);
}

std::string RedisHistory::ToString() const {
  std::string text;
  for (const Call& call : calls_) {
    const std::string asked =
        call.words[0] == "eval" ? "sell" : absl::StrJoin(call.words, " ");
    absl::StrAppend(&text, "\n  ", absl::FormatDuration(call.began), " to ",
                    absl::FormatDuration(call.ended), ": ",
                    absl::CEscape(asked), " -> ",
                    absl::CEscape(call.reply.value_or("?")));
  }
  return text;
}

}  // namespace dovetail::sim
