// The edges that this node has heard from since it started.
#ifndef DOVETAIL_NET_RPC_EDGE_REGISTRY_H_
#define DOVETAIL_NET_RPC_EDGE_REGISTRY_H_

#include <cstddef>
#include <cstdint>
#include <list>
#include <string>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "net/client_types.h"

namespace dovetail::net {

// Beyond this, the edge that has been silent longest is forgotten.
inline constexpr size_t kEdgesRememberedMax = 50'000;

class EdgeRegistry {
 public:
  // `results` are those of its writes, if it sent any.
  void OnContact(const std::string& name, const std::string& address,
                 uint64_t wall_ms, absl::Span<const ClientResult> results);
  EdgePage List(absl::string_view filter) const;

 private:
  std::list<EdgeContact> by_silence_;
  absl::flat_hash_map<absl::string_view, std::list<EdgeContact>::iterator>
      by_name_;
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_RPC_EDGE_REGISTRY_H_
