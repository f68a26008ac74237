// A node's entrance, and who comes to it over a real socket.
#ifndef DOVETAIL_TESTS_SECURITY_MEETING_H_
#define DOVETAIL_TESTS_SECURITY_MEETING_H_

#include <doctest/doctest.h>

#include <array>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "net/io/channel.h"
#include "net/io/entrance.h"
#include "src/ca/authority.h"
#include "tests/client/scratch_folder.h"
#include "tests/net/support.h"

namespace dovetail::net {

// The authority of a cluster, and whom it knows.
class Town {
 public:
  explicit Town(const std::string& cluster = "shop")
      : authority_(ca::Authority::Create(folder_.path() + "/ca", cluster)) {
    REQUIRE(authority_.ok());
  }

  std::string directory() const { return folder_.path() + "/ca"; }
  const ca::Authority& authority() const { return *authority_; }
  std::string File(Role role, const std::string& name) const {
    const auto issued = authority_->Issue(role, name);
    REQUIRE(issued.ok());
    return issued->file;
  }
  std::shared_ptr<Trust> Issue(Role role, const std::string& name) const {
    auto trust = Trust::Open(File(role, name));
    REQUIRE(trust.ok());
    return *trust;
  }

 private:
  const ScratchFolder folder_;
  const absl::StatusOr<ca::Authority> authority_;
};

inline absl::StatusOr<Channel> Visit(EventLoop& loop, const Endpoint& where,
                                     std::shared_ptr<const TlsContext> as,
                                     Expected whom = {{Role::kNode}, {}},
                                     const char* file = __builtin_FILE(),
                                     int line = __builtin_LINE()) {
  std::optional<absl::StatusOr<Channel>> there;
  DialChannel(loop, where, std::move(as), std::move(whom), absl::Seconds(10),
              [&](absl::StatusOr<Channel> channel) {
                there.emplace(std::move(channel));
              });
  RunUntil(loop, [&] { return there.has_value(); }, file, line);
  return *std::move(there);
}

class Door {
 public:
  explicit Door(std::shared_ptr<Trust> trust, std::vector<Role> roles = {},
                EntranceOptions options = {}, size_t io_threads = 0)
      : loop(io_threads),
        entrance(std::make_unique<Entrance>(
            loop, std::move(trust), std::move(roles),
            [this](Channel channel) { inside.push_back(std::move(channel)); },
            [this](absl::string_view why) { refused.emplace_back(why); },
            options)) {
    auto opened = Listener::Open(loop, {"127.0.0.1", 0}, [this](Socket socket) {
      entrance->Admit(std::move(socket));
    });
    REQUIRE(opened.ok());
    listener = *std::move(opened);
  }

  absl::StatusOr<Channel> Knock(std::shared_ptr<const TlsContext> as,
                                Expected whom = {{Role::kNode}, {}},
                                const char* file = __builtin_FILE(),
                                int line = __builtin_LINE()) {
    return Visit(loop, listener->endpoint(), std::move(as), std::move(whom),
                 file, line);
  }

  EventLoop loop;
  std::vector<Channel> inside;
  std::vector<std::string> refused;
  std::unique_ptr<Entrance> entrance;
  std::unique_ptr<Listener> listener;
};

// What comes next over `channel`: some bytes, or how it ended.
inline std::string Hear(EventLoop& loop, Channel& channel,
                        const char* file = __builtin_FILE(),
                        int line = __builtin_LINE()) {
  std::array<char, 64 << 10> buffer;
  std::optional<std::string> heard;
  channel.ReadSome(boost::asio::buffer(buffer),
                   [&](const boost::system::error_code& error, size_t bytes) {
                     heard = error ? error.message()
                                   : std::string(buffer.data(), bytes);
                   });
  RunUntil(loop, [&] { return heard.has_value(); }, file, line);
  return *heard;
}

inline void Say(EventLoop& loop, Channel& channel, const std::string& words,
                const char* file = __builtin_FILE(),
                int line = __builtin_LINE()) {
  bool said = false;
  channel.Write(boost::asio::buffer(words),
                [&](const boost::system::error_code&, size_t) { said = true; });
  RunUntil(loop, [&] { return said; }, file, line);
}

}  // namespace dovetail::net

#endif  // DOVETAIL_TESTS_SECURITY_MEETING_H_
