#include "net/io/terminal_text.h"

#include <cstddef>
#include <cstdint>
#include <cstdio>

#include "absl/strings/str_format.h"

namespace dovetail::net {
namespace {

// The first bytes of their UTF-8.
constexpr char kLeadsOfControls[] = "\xc2\xe2";

// The control at the front of `text`, or 0.
uint32_t ControlAt(absl::string_view text) {
  const auto at = [text](size_t i) -> uint32_t {
    return i < text.size() ? static_cast<uint8_t>(text[i]) : 0;
  };
  if (at(0) == 0xc2) return at(1) >= 0x80 && at(1) <= 0x9f ? at(1) : 0;
  if ((at(1) & 0xc0) != 0x80 || (at(2) & 0xc0) != 0x80) return 0;
  const uint32_t code = 0x2000 | (at(1) & 0x3f) << 6 | (at(2) & 0x3f);
  const bool is_control =
      (code >= 0x2028 && code <= 0x202e) || (code >= 0x2066 && code <= 0x2069);
  return is_control ? code : 0;
}

}  // namespace

std::string EscapeControls(absl::string_view text) {
  std::string out;
  for (size_t lead = text.find_first_of(kLeadsOfControls);
       lead != absl::string_view::npos;
       lead = text.find_first_of(kLeadsOfControls)) {
    const uint32_t control = ControlAt(text.substr(lead));
    out.append(text.data(), control == 0 ? lead + 1 : lead);
    if (control != 0) absl::StrAppendFormat(&out, "\\u%04x", control);
    text.remove_prefix(lead + (control == 0 ? 1 : control < 0x100 ? 2 : 3));
  }
  return out.append(text.data(), text.size());
}

EscapingStream::EscapingStream(std::ostream& target)
    : std::ostream(this), target_(*target.rdbuf()) {
  flags(target.flags());
}

void EscapingStream::WriteRaw(std::ostream& out, absl::string_view bytes) {
  auto* const escaping = dynamic_cast<EscapingStream*>(&out);
  if (escaping == nullptr) {
    out << bytes;
  } else if (!escaping->Pass(bytes)) {
    out.setstate(badbit);
  }
}

bool EscapingStream::Pass(absl::string_view bytes) {
  return target_.sputn(bytes.data(), std::ssize(bytes)) == std::ssize(bytes);
}

std::streamsize EscapingStream::xsputn(const char* bytes,
                                       std::streamsize size) {
  return Pass(EscapeControls({bytes, static_cast<size_t>(size)})) ? size : 0;
}

int EscapingStream::overflow(int byte) {
  return byte == EOF ? 0 : target_.sputc(static_cast<char>(byte));
}

int EscapingStream::sync() { return target_.pubsync(); }

}  // namespace dovetail::net
