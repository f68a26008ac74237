#include "src/redis/multistep/parcel_sweep.h"

#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "crdt/text.h"
#include "replica/hash.h"
#include "src/redis/commands/command_table.h"
#include "src/redis/commands/parcels.h"
#include "src/redis/resp/resp.h"

namespace dovetail::redis {

ParcelSweep::ParcelSweep(Ways ways)
    : ways_(std::move(ways)),
      gate_(nullptr, std::make_shared<net::Rulebook>(), nullptr) {}

std::shared_ptr<ParcelSweep> ParcelSweep::Start(Ways ways) {
  auto sweep = std::make_shared<ParcelSweep>(std::move(ways));
  sweep->Rest();
  return sweep;
}

void ParcelSweep::Rest() {
  database_ = 0;
  ways_.after(kSweepParcelsEvery, [weak = weak_from_this()] {
    const auto self = weak.lock();
    if (self != nullptr)
      self->ways_.has_parcels() ? self->ListMore() : self->Rest();
  });
}

void ParcelSweep::ListMore() {
  net::ListCall call;
  call.options.here = true;
  call.options.read = replica::Level::One();
  call.request = {replica::RedisBucket(database_),
                  std::string(replica::kParcelPrefix),
                  std::exchange(after_, std::nullopt)};
  ways_.list(*gate_.Pass(std::move(call)),
             [weak = weak_from_this()](const auto& page) {
               if (const auto self = weak.lock()) self->OnListing(page);
             });
}

void ParcelSweep::OnListing(const absl::StatusOr<replica::ListReply>& page) {
  if (page.ok()) {
    unlisted_.erase(database_);
  } else if (!absl::IsUnavailable(page.status()) &&
             unlisted_.insert(database_).second) {
    ways_.log(absl::StrCat("cannot scan for interrupted moves in ",
                           replica::RedisBucket(database_),
                           ", will retry: ", page.status().message()));
  }
  if (!page.ok()) return GoOn();
  for (const crdt::ObjectId& object : page->objects) {
    const bool is_label = object.type == crdt::Type::kRegister;
    if (!is_label && (parcels_.empty() || parcels_.back() != object.key)) {
      parcels_.push_back(object.key);
    }
    if (page->more) after_ = object;
  }
  GoOn();
}

void ParcelSweep::GoOn() {
  if (parcels_.empty()) {
    return after_ || ++database_ < replica::kRedisDatabases ? ListMore()
                                                            : Rest();
  }
  std::string parcel = std::move(parcels_.front());
  parcels_.pop_front();
  Ask({std::string(kSourceIfDue), parcel},
      [parcel](ParcelSweep& self, const std::string& due) {
        if (BulksIn(due).empty()) return self.GoOn();
        const std::string source(BulksIn(due).front());
        self.Ask({std::string(kPutBackIfDue), source, parcel},
                 [source](ParcelSweep& sweep, const std::string& put_back) {
                   if (NumberIn(put_back) == 1) {
                     sweep.ways_.log(absl::StrCat(
                         "a move from ", replica::RedisBucket(sweep.database_),
                         "/", crdt::Word(source),
                         " was interrupted and has been rolled back"));
                   }
                   sweep.GoOn();
                 });
      });
}

void ParcelSweep::Ask(crdt::Words words, Then then) {
  net::CommandPort::Run run;
  run.partition = ways_.partition_of(words[1]);
  run.batch.dialect = static_cast<uint8_t>(Protocol::kResp2);
  run.commands.push_back(*gate_.Pass(
      {replica::RedisBucket(database_), std::move(words)}, Commands()));
  run.done = [weak = weak_from_this(),
              then = std::move(then)](const replica::CommandReply& reply) {
    const auto self = weak.lock();
    if (self == nullptr) return;
    if (reply.answers.empty()) return self->GoOn();
    const absl::StatusOr<std::string>& answer = reply.answers.front();
    if (answer.ok() && !IsError(*answer)) return then(*self, *answer);
    // That a home is out of reach is said elsewhere.
    if (!absl::IsUnavailable(answer.status())) {
      self->ways_.log(
          absl::StrCat("cannot roll back an interrupted move, will retry: ",
                       answer.ok() ? *answer : answer.status().message()));
    }
    self->GoOn();
  };
  ways_.submit(std::move(run));
}

}  // namespace dovetail::redis
