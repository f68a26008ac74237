// Replicas of one document, with unordered delivery and joins of whole states,
// held to the model after every step (json_model.h). The law tests and the fuzz
// target share it.
#ifndef DOVETAIL_TESTS_CRDT_JSON_WORLD_H_
#define DOVETAIL_TESTS_CRDT_JSON_WORLD_H_

#include <cstdint>
#include <functional>
#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "crdt/delta.h"
#include "crdt/operation.h"

namespace dovetail::crdt::model {

// Returns a number below its argument.
using DrawBelow = std::function<uint32_t(size_t)>;

struct JsonReplica {
  Leaf leaf;
  EventSet known;            // E and X
  std::set<size_t> reached;  // indexes of deltas

  void Join(const JsonReplica& other);
  // The text, or "null".
  std::string Read() const;
  ObservedToken Token() const;
  friend bool operator==(const JsonReplica&, const JsonReplica&) = default;
};

// An object with up to four levels.
nlohmann::json DrawDocument(const DrawBelow& below);

class JsonWorld {
 public:
  static constexpr size_t kReplicas = 3;
  static const ObjectId kObject;

  explicit JsonWorld(DrawBelow below) : below_(std::move(below)) {}

  // One atomic batch, with a clock that may be behind.
  absl::Status Mutate(size_t replica, std::vector<Operation> operations);
  absl::Status Patch(size_t replica, const std::string& steps);
  absl::Status Write(size_t replica, const std::string& text);
  // Delivers one delta, or joins one state into another.
  void Communicate();
  void DeliverAll();

  // These return "" or what is wrong.

  // Makes a random edit, which must do to the replica what it does to a plain
  // JSON value.
  std::string EditAtRandom(size_t replica);
  std::string CheckAgainstModel() const;
  // The join of the current states is commutative, associative and idempotent.
  std::string CheckLaws() const;

  const JsonReplica& at(size_t replica) const { return replicas_[replica]; }
  const std::vector<Delta>& deltas() const { return deltas_; }

  // If set, it may refuse a delta at the replica that has made it.
  std::function<absl::Status(const JsonReplica&, const Delta&)> admit;

 private:
  void Deliver(size_t delta, JsonReplica& to) const;

  const DrawBelow below_;
  JsonReplica replicas_[kReplicas];
  uint64_t events_[kReplicas] = {};
  std::vector<Delta> deltas_;
  uint32_t steps_ = 0;
};

}  // namespace dovetail::crdt::model

#endif  // DOVETAIL_TESTS_CRDT_JSON_WORLD_H_
