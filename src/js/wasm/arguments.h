// Decodes the arguments of a request into the structs of dovetail.h.
#ifndef DOVETAIL_SRC_JS_WASM_ARGUMENTS_H_
#define DOVETAIL_SRC_JS_WASM_ARGUMENTS_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "crdt/check.h"
#include "crdt/codec.h"
#include "src/c/outcome.h"

namespace dovetail::js {

// What it returns points into it and into the request. Only our JavaScript
// writes requests, so a malformed one is a bug, and traps.
class Arguments {
 public:
  explicit Arguments(absl::string_view request) : in_(request) {}
  ~Arguments() { DOVETAIL_CHECK(in_.ok()); }

  bool Flag() { return in_.Byte() != 0; }
  uint64_t Number() { return in_.Varint(); }
  int64_t Signed() { return static_cast<int64_t>(in_.Fixed64()); }
  absl::string_view View() { return in_.Bytes(in_.remaining()); }
  std::string Text() { return std::string(View()); }
  dovetail_bytes Bytes();
  std::vector<std::string> Texts();
  uint32_t Limit();

  dovetail_options Options();
  dovetail_place Place();
  absl::Span<const dovetail_mutation> Mutations();
  const dovetail_page* Page();  // null: none
  dovetail_json Json();
  dovetail_query Query();
  dovetail_query_options QueryOptions();

 private:
  dovetail_name Name();
  // A count, and so many results of `read`.
  template <class Read>
  auto List(Read read) -> absl::Span<const decltype(read())>;

  crdt::Reader in_;
  std::vector<std::shared_ptr<void>> owned_;
};

}  // namespace dovetail::js

#endif  // DOVETAIL_SRC_JS_WASM_ARGUMENTS_H_
