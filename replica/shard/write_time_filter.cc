#include "replica/shard/write_time_filter.h"

#include <string>
#include <variant>

#include "crdt/delta.h"
#include "crdt/hooks.h"

namespace dovetail::replica {
namespace {

void EraseWriteTimes(std::string& delta) {
  delta.erase(0, delta.size() - crdt::WithoutWriteTimes(delta).size());
}

void EraseWriteTimes(Message& message) {
  if (auto* const write = std::get_if<Replicate>(&message.body)) {
    EraseWriteTimes(write->delta);
  } else if (auto* const chunk = std::get_if<SyncDeltas>(&message.body)) {
    for (std::string& delta : chunk->deltas) EraseWriteTimes(delta);
  } else if (auto* const answer = std::get_if<RangeAnswer>(&message.body)) {
    for (RangePart& part : answer->parts) {
      for (RangeRow& row : part.rows) row.written.reset();
    }
  }
}

}  // namespace

void WriteTimeFilter::Apply(std::vector<Envelope>& messages) const {
  if (presumed_) {
    // Its link may be up by the time that these are sent, and it may run any
    // release. Anti-entropy brings it the deltas later.
    std::erase_if(messages, [this](const Envelope& envelope) {
      return std::holds_alternative<Replicate>(envelope.message.body) &&
             envelope.to != core_.identity.self && !core_.IsUp(envelope.to);
    });
  } else if (!core_.features.Has(Feature::kWriteTimes) &&
             !DOVETAIL_MUTANT("ttl: presumed write times are sent on")) {
    for (Envelope& envelope : messages) EraseWriteTimes(envelope.message);
  }
}

}  // namespace dovetail::replica
