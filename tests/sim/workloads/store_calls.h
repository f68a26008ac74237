// Random writes of every type and verb for the workload `promises`, and their
// translation between single_store.h and the product.
#ifndef DOVETAIL_TESTS_SIM_WORKLOADS_STORE_CALLS_H_
#define DOVETAIL_TESTS_SIM_WORKLOADS_STORE_CALLS_H_

#include <string>
#include <vector>

#include "crdt/operation.h"
#include "crdt/query.h"
#include "replica/splitmix.h"
#include "tests/sim/workloads/single_store.h"

namespace dovetail::sim {

inline constexpr char kPromisesBucket[] = "promises";

// An object of a random type, or a field of one.
crdt::ReadSpec DrawPlace(replica::SplitMix& random, std::string key);
crdt::Type TypeAt(const crdt::ReadSpec& place);

// `unique` is a positive number that no other write has.
SingleStore::Write DrawWrite(replica::SplitMix& random,
                             const crdt::ReadSpec& place, int64_t unique);
// Whether it stores a value, and so needs no owner.
bool StoresValue(const crdt::ReadSpec& place, const SingleStore::Write& write);
std::vector<crdt::Operation> ToOperations(const crdt::ReadSpec& place,
                                          const SingleStore::Write& write);

// In the form of SingleStore::Show.
std::string Show(const crdt::ReadResult& result, uint64_t now_ms);

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_WORKLOADS_STORE_CALLS_H_
