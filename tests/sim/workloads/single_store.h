// One object in a store with a single copy: what users expect of sequential
// writes. It has no dots, merges or clocks, and calls no code of the product.
#ifndef DOVETAIL_TESTS_SIM_WORKLOADS_SINGLE_STORE_H_
#define DOVETAIL_TESTS_SIM_WORKLOADS_SINGLE_STORE_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "crdt/operation.h"

namespace dovetail::sim {

class SingleStore {
 public:
  // The value is at the top of its object, or in a field of it.
  SingleStore(crdt::Type type, bool is_field)
      : type_(type), is_field_(is_field) {}

  // A write, in the terms of the manual.
  struct Write {
    crdt::Verb verb = crdt::Verb::kAdd;
    std::string text = {};  // an element or a value
    int64_t number = 0;     // an amount, or a member of a document
    int ttl_hours = 0;      // set with it, or by `expire`
  };
  // Returns false, and changes nothing, if the write must be refused.
  bool Apply(const Write& write);

  // Such as "a b for 2 h", "7" or "absent".
  std::string Show() const;
  bool is_present() const { return !values_.empty(); }

 private:
  bool ChangeValue(const Write& write);

  crdt::Type type_;
  bool is_field_;
  std::set<std::string> values_;
  std::map<std::string, int64_t> members_;  // of a document
  int ttl_hours_ = 0;
};

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_WORKLOADS_SINGLE_STORE_H_
