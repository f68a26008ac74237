// The file of passwords by which clients of Redis are known that have no
// certificate. Each line is the name of a client and, after a blank, its
// password. A name may have several, so that one can take over from another.
#ifndef DOVETAIL_SRC_REDIS_STATE_PASSWORDS_H_
#define DOVETAIL_SRC_REDIS_STATE_PASSWORDS_H_

#include <array>
#include <cstddef>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace dovetail::redis {

// Anybody who reaches the port can guess, so it has to be of no use.
inline constexpr size_t kPasswordBytesMin = 16;

class Passwords {
 public:
  struct Entry {
    std::string name;
    std::array<unsigned char, 32> digest{};  // SHA-256
    friend bool operator==(const Entry&, const Entry&) = default;
  };

  // Errors, which quote no password: InvalidArgument with the line.
  static absl::StatusOr<Passwords> Parse(absl::string_view text);
  // Errors: as above, and of net::ReadSecretFile.
  static absl::StatusOr<Passwords> Read(const std::string& path);

  // The user "default" is whoever has that password. The time that it takes
  // says nothing of what is right.
  std::optional<Entry> Find(absl::string_view user,
                            absl::string_view password) const;
  bool Has(const Entry& entry) const;
  size_t size() const { return entries_.size(); }
  // About lines that probably do not mean what their author intended.
  const std::vector<std::string>& warnings() const { return warnings_; }

  friend bool operator==(const Passwords&, const Passwords&) = default;

 private:
  std::vector<Entry> entries_;
  std::vector<std::string> warnings_;
};

// Takes up changes of the file.
class PasswordWatch {
 public:
  explicit PasswordWatch(std::string path) : path_(std::move(path)) {}
  // To be called each second. A file that is no good changes nothing.
  void Update(Passwords& passwords,
              absl::FunctionRef<void(absl::string_view)> log);

 private:
  const std::string path_;
  absl::StatusOr<Passwords> last_read_;
};

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_STATE_PASSWORDS_H_
