// EstimateBytes of peer_codec.h: what a message takes, without encoding it.
#include <optional>
#include <variant>

#include "crdt/context.h"
#include "crdt/dot_codec.h"
#include "crdt/leaf.h"
#include "net/wire/peer_codec.h"

namespace dovetail::net {
namespace {

// Structs and pointers of one message without its blobs; generous.
constexpr size_t kMessageBytes = 256;
constexpr size_t kPageLeafBytes = 64;
constexpr size_t kListedBytes = 32;

size_t EstimateBytes(const crdt::EventSet& events) {
  return 24 * events.interval_count() + 16 * events.actor_count() + 16;
}

size_t EstimateBytes(const crdt::Superseded& superseded) {
  return EstimateBytes(superseded.dots()) + superseded.leaf_bytes() +
         (crdt::kDotBytesMax + 4) * superseded.size();
}

size_t EstimateBytes(const std::optional<replica::Abridgement>& abridged) {
  return abridged ? 64 + EstimateBytes(abridged->gone) : 0;
}

struct BlobBytes {
  size_t operator()(const replica::FoldMessage& m) {
    constexpr size_t kFoldBytes = 64;
    size_t bytes = EstimateBytes(m.wanted);
    for (const replica::Fold& fold : m.folds)
      bytes += kFoldBytes + EstimateBytes(fold.events);
    return bytes;
  }
  size_t operator()(const replica::BaseUnknown&) { return 0; }
  size_t operator()(const replica::CommandMessage& m) { return m.bytes.size(); }
  size_t operator()(const replica::Replicate& m) {
    return m.delta.size() + sizeof(replica::NodeId) * m.relay_to.size();
  }
  size_t operator()(const replica::StopNotice&) { return 0; }
  size_t operator()(const replica::Ack& m) {
    size_t bytes = 0;
    for (const crdt::ObservedToken& token : m.conflicts)
      bytes += token.Encode().size() + 16;
    return bytes;
  }
  size_t operator()(const replica::Refuse& m) {
    return m.reason.message().size();
  }
  size_t operator()(const replica::Summary& m) {
    return EstimateBytes(m.applied) + EstimateBytes(m.durable) +
           EstimateBytes(m.seals) + EstimateBytes(m.abridged);
  }
  size_t operator()(const replica::SyncDeltas& m) {
    size_t bytes = 0;
    for (const std::string& delta : m.deltas) bytes += delta.size() + 16;
    return bytes + EstimateBytes(m.unlogged);
  }
  size_t operator()(const replica::ReadQuery& m) {
    size_t bytes = m.spec.object.bucket.size() + m.spec.object.key.size();
    for (const auto& field : m.spec.fields) bytes += field.name.size() + 32;
    if (m.spec.element) bytes += m.spec.element->size();
    if (m.spec.after_element) bytes += m.spec.after_element->size();
    if (m.spec.after_field) bytes += m.spec.after_field->name.size();
    return bytes;
  }
  size_t operator()(const replica::ReadAnswer& m) {
    size_t bytes = m.status.message().size() + m.page.end.bytes().size() +
                   EstimateBytes(m.seals) + EstimateBytes(m.context.applied) +
                   EstimateBytes(m.abridged) +
                   EstimateBytes(m.context.superseded);
    for (const auto& [path, leaf] : m.page.leaves.children()) {
      bytes +=
          path.bytes().size() + kPageLeafBytes + crdt::EntriesBytesMax(leaf);
    }
    return bytes;
  }
  size_t operator()(const replica::ListQuery& m) {
    size_t bytes = m.request.bucket.size() + m.request.prefix.size() +
                   BytesOfBounds(m.request) + (m.request.index ? 128 : 0);
    if (m.request.after) {
      bytes += m.request.after->bucket.size() + m.request.after->key.size();
    }
    return bytes;
  }
  size_t operator()(const replica::ListAnswer& m) {
    size_t bytes = m.status.message().size() +
                   (m.unlisted.size() + m.complete.size()) * sizeof(uint16_t);
    for (const replica::Listed& object : m.objects) {
      bytes += object.key.size() + kListedBytes;
      if (!object.value.empty()) bytes += object.value.size() + 16;
    }
    return bytes;
  }
  size_t operator()(const replica::PresenceQuery& m) {
    return m.object.bucket.size() + m.object.key.size() +
           (m.session ? EstimateBytes(m.session->events) : 0);
  }
  size_t operator()(const replica::PresenceAnswer& m) {
    return m.status.message().size();
  }
  size_t operator()(const replica::CoverQuery& m) {
    return EstimateBytes(m.seen);
  }
  size_t operator()(const replica::CoverAnswer& m) {
    return m.status.message().size();
  }
  size_t operator()(const replica::RollQuestion& m) {
    return 16 * m.members.size() + 8 * m.about.size();
  }
  size_t operator()(const replica::RollAnswer& m) {
    return EstimateBytes(m.events) + 8 * (m.alive.size() + m.of_members.size());
  }
  size_t operator()(const replica::FollowQuery& m) { return m.ask.size(); }
  size_t operator()(const replica::FollowQueryAnswer& m) {
    return m.status.message().size() + m.answer.size();
  }
  size_t operator()(const replica::Forward& m) {
    const auto* write = std::get_if<replica::WriteRequest>(&m.body);
    if (write == nullptr) return 0;
    size_t bytes = 0;
    for (const crdt::Operation& operation : write->operations) {
      bytes += 256 + operation.object.key.size() + operation.value.size();
      for (const std::string& element : operation.elements) {
        bytes += 16 + element.size();
      }
      if (operation.observed) bytes += 128 * operation.observed->leaves.size();
    }
    if (write->offline && write->offline->resent)
      bytes += write->offline->resent->Encode().size();
    return bytes;
  }
  size_t operator()(const replica::Forwarded& m) {
    if (!m.reply.ok()) return m.reply.status().message().size();
    const auto* read = std::get_if<replica::ReadReply>(&*m.reply);
    if (read == nullptr) return 0;
    size_t bytes = 0;
    for (const std::string& value : read->result.view.values) {
      bytes += 16 + value.size();
    }
    return bytes + 256 * read->result.view.fields.size();
  }
  size_t operator()(const replica::RangeQuery& m) {
    size_t bytes = 64;
    for (const replica::RangeAsk& ask : m.asks) {
      bytes += replica::BytesOf(ask);
    }
    return bytes;
  }
  size_t operator()(const replica::RangeAnswer& m) {
    size_t bytes = 64 + m.status.message().size() +
                   EstimateBytes(m.context.applied) +
                   EstimateBytes(m.abridged) +
                   EstimateBytes(m.context.superseded) + EstimateBytes(m.ahead);
    for (const replica::RangePart& part : m.parts) {
      bytes += replica::BytesOf(part);
    }
    return bytes;
  }
};

}  // namespace

size_t EstimateBytes(const replica::Message& message) {
  return kMessageBytes + std::visit(BlobBytes{}, message.body);
}

}  // namespace dovetail::net
