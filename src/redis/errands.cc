#include "src/redis/errands.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "crdt/limits.h"
#include "replica/hash.h"
#include "src/redis/commands/call.h"

namespace dovetail::redis {
namespace {

constexpr size_t kListedAtOnceMax = 10'000;

}  // namespace

Errand::Errand(Words words, int database, Protocol protocol, Pipeline& pipeline,
               Backend& backend)
    : words_(std::move(words)),
      protocol_(protocol),
      bucket_(replica::RedisBucket(database)),
      pipeline_(pipeline),
      backend_(backend) {}

void Errand::Select(int database) { bucket_ = replica::RedisBucket(database); }

void Errand::Ask(std::vector<Words> commands,
                 std::function<void(std::vector<std::string>&)> done) {
  struct Round {
    std::vector<std::string> answers;
    size_t missing = 0;
    std::function<void(std::vector<std::string>&)> done;
  };
  // None is sent unless all are allowed.
  std::vector<Pieces> all;
  for (Words& words : commands) {
    const CommandRow& row = *FindCommand(words.front());
    absl::StatusOr<Pieces> pieces =
        Split(row, std::move(words), bucket_, Protocol::kResp2, backend_);
    if (!pieces.ok()) return Fail(pieces.status());
    all.push_back(*std::move(pieces));
  }
  const auto round = std::make_shared<Round>(
      Round{std::vector<std::string>(all.size()), all.size(), std::move(done)});
  bytes_ = 0;
  for (size_t i = 0; i < all.size(); ++i) {
    pipeline_.Ask(std::move(all[i]), [this, round, i](std::string answer) {
      bytes_ += answer.size();
      round->answers[i] = std::move(answer);
      if (--round->missing > 0) return;
      const auto error = std::ranges::find_if(
          round->answers, [](const std::string& one) { return IsError(one); });
      if (error != round->answers.end()) return End(*error);
      round->done(round->answers);
    });
  }
}

void Errand::List(const std::string& prefix,
                  const std::optional<std::string>& after, size_t count,
                  const std::string& type, std::function<void(Keys)> done) {
  net::ListCall call;
  call.request.bucket = bucket_;
  call.request.prefix = prefix.substr(0, crdt::kKeyBytesMax);
  // No type of an object comes after that one.
  if (after) call.request.after = {bucket_, *after, crdt::Type::kString};
  call.request.limit =
      static_cast<uint32_t>(std::clamp<size_t>(count, 1, kListedAtOnceMax));
  absl::StatusOr<net::Allowed<net::ListCall>> allowed =
      backend_.gate().Pass(std::move(call));
  if (!allowed.ok()) return Fail(allowed.status());
  backend_.List(*std::move(allowed),
                [this, type, done = std::move(done)](
                    absl::StatusOr<replica::ListReply> page) {
                  if (!page.ok()) return Fail(page.status());
                  Keys keys;
                  if (page->more && !page->objects.empty())
                    keys.last = page->objects.back().key;
                  for (crdt::ObjectId& object : page->objects) {
                    const absl::string_view its = NameOfType(object.type);
                    if (its.empty() || (!type.empty() && its != type)) continue;
                    if (!keys.keys.empty() && keys.keys.back() == object.key)
                      continue;
                    keys.keys.push_back(std::move(object.key));
                  }
                  done(std::move(keys));
                });
}

std::vector<const ErrandRow*> AllErrands() {
  std::vector<const ErrandRow*> rows;
  for (const auto family : {ScanErrands(), SetErrands()}) {
    for (const ErrandRow& row : family) rows.push_back(&row);
  }
  return rows;
}

const ErrandRow* FindErrand(absl::string_view name) {
  for (const ErrandRow* row : AllErrands()) {
    if (row->name == name) return row;
  }
  return nullptr;
}

}  // namespace dovetail::redis
