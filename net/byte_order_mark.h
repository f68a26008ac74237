// What some editors put at the start of a UTF-8 file.
#ifndef DOVETAIL_NET_BYTE_ORDER_MARK_H_
#define DOVETAIL_NET_BYTE_ORDER_MARK_H_

#include "absl/strings/string_view.h"

namespace dovetail::net {

inline constexpr absl::string_view kByteOrderMark = "\xEF\xBB\xBF";

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_BYTE_ORDER_MARK_H_
