#include "src/backup/restore_ttls.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "crdt/check.h"
#include "net/io/progress_log.h"
#include "src/backup/timed_objects.h"
#include "src/client/operations/transient.h"

namespace dovetail::backup {
namespace {

using Log = absl::FunctionRef<void(absl::string_view)>;

constexpr size_t kTimedObjectsAtOnce = 64;
constexpr uint64_t kComparedAtOnce = 1000;  // elements or fields

// Repeats `ask` for as long as the cluster is unavailable or overloaded.
template <class Ask>
auto WhenAvailable(const Ask& ask, Log log) {
  for (net::ProgressLog progress;; absl::SleepFor(absl::Milliseconds(500))) {
    auto answer = ask();
    if (!internal::IsTransient(answer.status())) return answer;
    if (progress.IsDue())
      log(absl::StrCat("waiting for the cluster: ", answer.status().message()));
  }
}

replica::ReadRequest FirstPageWithToken(const ObjectId& object) {
  replica::ReadRequest request;
  request.spec.object = object;
  request.spec.limit = kComparedAtOnce;
  request.spec.want_token = true;
  return request;
}

class NewerObjects {
 public:
  NewerObjects(std::unique_ptr<Client> client, Log log)
      : client_(std::move(client)), log_(log) {
    call_.read = call_.write = Level::Quorum();
    call_.quorums = Quorums::kStrict;
    call_.durability = Durability::kFsync;
  }

  absl::Status PersistAmong(const TimedObjects::Page& page,
                            TimedObjects& backup) {
    std::vector<Operation> reads;
    for (const ObjectId& object : page.objects) {
      DOVETAIL_ASSIGN_OR_RETURN(const bool empty, IsEmpty(object.bucket));
      if (!empty) reads.emplace_back(FirstPageWithToken(object));
    }
    std::vector<Result> answers = RunAll(reads);
    std::vector<ObjectId> newer;
    for (size_t i = 0; i < reads.size(); ++i) {
      const auto& read = std::get<replica::ReadRequest>(reads[i]);
      DOVETAIL_ASSIGN_OR_RETURN(
          const bool is_newer,
          IsNewer(read, std::move(answers[i]), page.partition, backup));
      if (is_newer) newer.push_back(read.spec.object);
    }
    return Persist(newer);
  }

 private:
  Result Run(const Operation& operation) {
    return WhenAvailable(
        [&] { return client_->Execute({operation}, call_).front(); }, log_);
  }

  std::vector<Result> RunAll(const std::vector<Operation>& operations) {
    std::vector<Result> results = client_->Execute(operations, call_);
    for (size_t i = 0; i < results.size(); ++i) {
      if (!results[i].ok()) results[i] = Run(operations[i]);
    }
    return results;
  }

  absl::StatusOr<bool> IsEmpty(const std::string& bucket) {
    if (const auto known = is_empty_.find(bucket); known != is_empty_.end())
      return known->second;
    const auto list = [&] {
      return client_->List(bucket, "", std::nullopt, 1, call_);
    };
    DOVETAIL_ASSIGN_OR_RETURN(const Listing first, WhenAvailable(list, log_));
    return is_empty_[bucket] = first.objects.empty() && !first.more;
  }

  // Reads as little of the object as possible.
  absl::StatusOr<bool> ExistsWithoutTtl(const ObjectId& object) {
    replica::ReadRequest read = FirstPageWithToken(object);
    read.spec.limit = 1;
    read.spec.token_for_expiry = true;
    Result answer = Run(read);
    while (const auto field = crdt::OversizeFieldOf(answer.status())) {
      read.spec.fields.push_back(*field);
      answer = Run(read);
    }
    DOVETAIL_RETURN_IF_ERROR(answer.status());
    const crdt::ReadResult& page = std::get<replica::ReadReply>(*answer).result;
    return page.view.present && page.expires_ms == 0;
  }

  // Whether the object has no TTL, and a value that the backup has not seen.
  // Values that an interrupted restore has brought must still get their TTL.
  absl::StatusOr<bool> IsNewer(replica::ReadRequest read, Result answer,
                               replica::PartitionId partition,
                               TimedObjects& backup) {
    for (;; answer = Run(read)) {
      // It is too large to compare, and in doubt data is kept.
      if (absl::IsResourceExhausted(answer.status()))
        return ExistsWithoutTtl(read.spec.object);
      DOVETAIL_RETURN_IF_ERROR(answer.status());
      const crdt::ReadResult& page =
          std::get<replica::ReadReply>(*answer).result;
      if (!page.view.present || page.expires_ms != 0) return false;
      if (!page.token) return absl::InternalError("a read returned no token");
      DOVETAIL_ASSIGN_OR_RETURN(const bool lacks,
                                backup.LacksValueOf(partition, *page.token));
      if (lacks || !page.more) return lacks;
      if (!page.view.values.empty()) {
        read.spec.after_element = page.view.values.back();
      } else if (!page.view.fields.empty()) {
        read.spec.after_field = page.view.fields.back().first;
      } else {
        return true;  // the rest cannot be read
      }
    }
  }

  absl::Status Persist(const std::vector<ObjectId>& objects) {
    std::vector<Operation> persists;
    for (const ObjectId& object : objects) {
      crdt::Operation persist;
      persist.object = object;
      persist.verb = crdt::Verb::kPersist;
      persists.emplace_back(replica::WriteRequest{{std::move(persist)}});
    }
    const std::vector<Result> results = RunAll(persists);
    for (size_t i = 0; i < results.size(); ++i) {
      if (results[i].ok()) continue;
      return {results[i].status().code(),
              absl::StrCat("cannot protect ", crdt::ToString(objects[i]),
                           " from its TTL in the backup, so nothing was "
                           "restored: ",
                           results[i].status().message())};
    }
    if (!objects.empty() && !std::exchange(has_persisted_, true))
      log_(absl::StrCat(
          "objects that have newer values and no TTL in the cluster, such as ",
          crdt::ToString(objects.front()),
          ", do not get their TTL from the backup"));
    return absl::OkStatus();
  }

  const std::unique_ptr<Client> client_;
  const Log log_;
  CallOptions call_;
  std::map<std::string, bool> is_empty_;  // by bucket
  bool has_persisted_ = false;
};

}  // namespace

absl::Status PersistNewerObjects(
    const std::vector<Source>& sources,
    absl::FunctionRef<absl::StatusOr<std::unique_ptr<Client>>()> connect,
    Log log) {
  std::optional<NewerObjects> cluster;
  net::ProgressLog progress;
  uint64_t checked = 0;
  for (const Source& source : sources) {
    DOVETAIL_ASSIGN_OR_RETURN(const auto backup, TimedObjects::Open(source));
    while (true) {
      DOVETAIL_ASSIGN_OR_RETURN(const auto page,
                                backup->Next(kTimedObjectsAtOnce));
      if (page.objects.empty()) break;
      if (!cluster) {
        DOVETAIL_ASSIGN_OR_RETURN(auto client, WhenAvailable(connect, log));
        cluster.emplace(std::move(client), log);
      }
      DOVETAIL_RETURN_IF_ERROR(cluster->PersistAmong(page, *backup));
      checked += page.objects.size();
      if (progress.IsDue())
        log(absl::StrCat("compared ", checked, " TTLs with the cluster"));
    }
  }
  return absl::OkStatus();
}

}  // namespace dovetail::backup
