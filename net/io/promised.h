// From callbacks, as the node has them, to promises, as Cap'n Proto wants them.
#ifndef DOVETAIL_NET_IO_PROMISED_H_
#define DOVETAIL_NET_IO_PROMISED_H_

#include <kj/async.h>

#include <memory>

namespace dovetail::net {

// A promise for what `ask` passes to its callback.
template <class T, class Ask>
kj::Promise<T> Promised(Ask&& ask) {
  auto paf = kj::newPromiseAndFulfiller<T>();
  // std::function wants what can be copied.
  auto fulfiller =
      std::make_shared<kj::Own<kj::PromiseFulfiller<T>>>(kj::mv(paf.fulfiller));
  ask([fulfiller](const T& value) { (*fulfiller)->fulfill(T(value)); });
  return kj::mv(paf.promise);
}

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_IO_PROMISED_H_
