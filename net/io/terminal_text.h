// Keeps users' text from controlling a terminal. Quoting escapes the controls
// of ASCII, but it also defines the stored form of JSON, which cannot change.
// So the other controls are escaped where text leaves a program.
#ifndef DOVETAIL_NET_IO_TERMINAL_TEXT_H_
#define DOVETAIL_NET_IO_TERMINAL_TEXT_H_

#include <ostream>
#include <streambuf>
#include <string>

#include "absl/strings/string_view.h"

namespace dovetail::net {

// Writes the C1 controls, the line and paragraph separators, and the
// bidirectional embeddings, overrides and isolates, as \uXXXX. A quoted string
// keeps its meaning, and no reader of lines finds a line end in it.
std::string EscapeControls(absl::string_view text);

// Passes its output through EscapeControls(). One insertion must not end within
// a character.
class EscapingStream final : private std::streambuf, public std::ostream {
 public:
  // `target` must outlive it.
  explicit EscapingStream(std::ostream& target);

  // Writes to `out` without escaping, whatever kind of stream that is.
  static void WriteRaw(std::ostream& out, absl::string_view bytes);

 private:
  std::streamsize xsputn(const char* bytes, std::streamsize size) override;
  int overflow(int byte) override;
  int sync() override;
  bool Pass(absl::string_view bytes);

  std::streambuf& target_;
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_IO_TERMINAL_TEXT_H_
