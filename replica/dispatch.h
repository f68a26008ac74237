// Dispatches on the alternative that a variant holds. An alternative without a
// handler is a compile error, so never add a handler that takes `auto`.
#ifndef DOVETAIL_REPLICA_DISPATCH_H_
#define DOVETAIL_REPLICA_DISPATCH_H_

#include <utility>
#include <variant>

namespace dovetail::replica {

template <class... Handlers>
struct HandlerSet : Handlers... {
  using Handlers::operator()...;
};

template <class Variant, class... Handlers>
decltype(auto) DispatchOn(Variant&& variant, Handlers... handlers) {
  return std::visit(HandlerSet<Handlers...>{std::move(handlers)...},
                    std::forward<Variant>(variant));
}

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_DISPATCH_H_
