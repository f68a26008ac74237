// An online client in the module: one connection to any of the listed nodes.
#ifndef DOVETAIL_SRC_JS_WASM_CLIENT_DATABASE_H_
#define DOVETAIL_SRC_JS_WASM_CLIENT_DATABASE_H_

#include <cstdint>
#include <memory>

#include "src/client/connection/platform.h"
#include "src/js/wasm/database.h"
#include "src/js/wasm/protocol.h"

namespace dovetail::js {

// Replies to `id` once a node has answered, or all have failed. The references
// must outlive it.
absl::StatusOr<std::unique_ptr<Database>> ConnectClient(
    internal::Platform& platform, Output& output, uint64_t id, Arguments& in);

}  // namespace dovetail::js

#endif  // DOVETAIL_SRC_JS_WASM_CLIENT_DATABASE_H_
