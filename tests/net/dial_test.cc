// Dialling, where names are slow and descriptors few.
#include <dlfcn.h>
#include <doctest/doctest.h>
#include <fcntl.h>
#include <netdb.h>
#include <netinet/in.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include <condition_variable>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "net/io/socket.h"
#include "tests/net/support.h"

namespace {

// Lookups of names that end in ".slow" wait until they are let go.
struct SlowNames {
  std::mutex mutex;
  std::condition_variable changed;
  bool held = true;
  int waiting = 0;
};
SlowNames& Slow() {
  static auto& slow = *new SlowNames;
  return slow;
}

}  // namespace

// Before the system's own: whoever looks a name up in this program comes here.
extern "C" int getaddrinfo(const char* host, const char* service,
                           const addrinfo* hints, addrinfo** found) {
  if (host != nullptr && std::string(host).ends_with(".slow")) {
    SlowNames& slow = Slow();
    std::unique_lock lock(slow.mutex);
    ++slow.waiting;
    slow.changed.wait(lock, [&] { return !slow.held; });
    --slow.waiting;
    return EAI_AGAIN;
  }
  using Function =
      int (*)(const char*, const char*, const addrinfo*, addrinfo**);
  static const auto system =
      reinterpret_cast<Function>(::dlsym(RTLD_NEXT, "getaddrinfo"));
  if (host == nullptr || std::string(host) != "two.addresses")
    return system(host, service, hints, found);
  if (const int error = system("127.0.0.2", service, hints, found))
    return error;
  addrinfo* last = *found;
  while (last->ai_next != nullptr) last = last->ai_next;
  return system("127.0.0.1", service, hints, &last->ai_next);
}

namespace dovetail::net {
namespace {

void LetGo() {
  const std::lock_guard lock(Slow().mutex);
  Slow().held = false;
  Slow().changed.notify_all();
}
void Hold() {
  const std::lock_guard lock(Slow().mutex);
  Slow().held = true;
}
int Waiting() {
  const std::lock_guard lock(Slow().mutex);
  return Slow().waiting;
}

TEST_CASE("Dial: a name that resolves slowly holds up nobody else") {
  Hold();
  auto loop = std::make_unique<EventLoop>();
  auto listener = Listener::Open(*loop, {"127.0.0.1", 0}, [](const Socket&) {});
  REQUIRE(listener.ok());
  const Endpoint there = (*listener)->endpoint();
  absl::Status slow;
  int slow_done = 0;
  for (int i = 0; i < 2; ++i) {
    Dial(*loop, {"name.slow", 1}, absl::Milliseconds(200),
         [&](absl::StatusOr<Socket> socket) {
           slow = socket.status();
           ++slow_done;
         });
  }
  int connected = 0;
  for (const char* host : {"127.0.0.1", "localhost"}) {
    Dial(*loop, {host, there.port}, absl::Seconds(10),
         [&](absl::StatusOr<Socket> socket) {
           CHECK_MESSAGE(socket.ok(), socket.status().ToString());
           ++connected;
         });
  }
  RunUntil(*loop, [&] { return connected == 2; });
  RunUntil(*loop, [&] { return slow_done == 2; });
  CHECK(slow.code() == absl::StatusCode::kDeadlineExceeded);
  RunUntil(*loop, [] { return Waiting() > 0; });
  CHECK(Waiting() == 1);  // who asks for the same waits for the same
  // Nor does the end of the loop wait for it.
  listener->reset();
  loop.reset();
  CHECK(Waiting() == 1);
  LetGo();
}

TEST_CASE("Dial: an address that drops packets leaves time for the next") {
  EventLoop loop;
  auto listener = Listener::Open(loop, {"127.0.0.1", 0}, [](const Socket&) {});
  REQUIRE(listener.ok());
  const uint16_t port = (*listener)->endpoint().port;
  // The kernel drops further attempts once the backlog is full.
  namespace ip = boost::asio::ip;
  ip::tcp::acceptor full(loop.context(), ip::tcp::v4());
  full.bind({ip::make_address("127.0.0.2"), port});
  full.listen(0);
  Socket waiting(loop.context());
  waiting.connect(full.local_endpoint());

  std::string reached;
  Dial(loop, {"two.addresses", port}, absl::Seconds(4),
       [&](absl::StatusOr<Socket> socket) {
         reached = socket.ok() ? socket->remote_endpoint().address().to_string()
                               : socket.status().ToString();
       });
  RunUntil(loop, [&] { return !reached.empty(); });
  CHECK(reached == "127.0.0.1");
}

TEST_CASE("Dial: a name without an address says so") {
  LetGo();
  EventLoop loop;
  absl::Status why;
  Dial(loop, {"name.slow", 7}, absl::Seconds(10),
       [&](absl::StatusOr<Socket> socket) { why = socket.status(); });
  RunUntil(loop, [&] { return !why.ok(); });
  CHECK(why.code() == absl::StatusCode::kUnavailable);
  CHECK(why.message().find("cannot connect to name.slow:7: ") == 0);
}

TEST_CASE("Listener: who has vanished is found out on what was accepted") {
  EventLoop loop;
  std::unique_ptr<Socket> accepted;
  auto listener = Listener::Open(loop, {"127.0.0.1", 0}, [&](Socket socket) {
    accepted = std::make_unique<Socket>(std::move(socket));
  });
  REQUIRE(listener.ok());
  std::unique_ptr<Socket> dialled;
  Dial(loop, (*listener)->endpoint(), absl::Seconds(10),
       [&](absl::StatusOr<Socket> socket) {
         REQUIRE(socket.ok());
         dialled = std::make_unique<Socket>(*std::move(socket));
       });
  RunUntil(loop, [&] { return accepted != nullptr && dialled != nullptr; });
  for (Socket* socket : {accepted.get(), dialled.get()}) {
    boost::asio::socket_base::keep_alive probes;
    socket->get_option(probes);
    CHECK(probes.value());
  }
}

// Lowers the number of descriptors to those that are open.
class NoDescriptors {
 public:
  NoDescriptors() {
    REQUIRE(::getrlimit(RLIMIT_NOFILE, &before_) == 0);
    const int next = ::open("/dev/null", O_RDONLY);
    ::close(next);
    rlimit few = before_;
    few.rlim_cur = static_cast<rlim_t>(next);
    REQUIRE(::setrlimit(RLIMIT_NOFILE, &few) == 0);
  }
  ~NoDescriptors() { ::setrlimit(RLIMIT_NOFILE, &before_); }

 private:
  rlimit before_{};
};

// UBSan opens a pipe to learn whether a vtable can be read. Without a
// descriptor it reports sound objects.
#ifdef DOVETAIL_ASAN
constexpr bool kSanitizerNeedsDescriptors = true;
#else
constexpr bool kSanitizerNeedsDescriptors = false;
#endif

TEST_CASE("Listener: without a descriptor left it turns clients away at once" *
          doctest::skip(kSanitizerNeedsDescriptors)) {
  EventLoop loop;
  std::vector<std::string> refused;
  std::vector<Socket> accepted;
  auto listener = Listener::Open(
      loop, {"127.0.0.1", 0},
      [&](Socket socket) { accepted.push_back(std::move(socket)); },
      [&](absl::string_view why) { refused.emplace_back(why); });
  REQUIRE(listener.ok());
  const auto connect = [&] {
    const int client = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    REQUIRE(client >= 0);
    return client;
  };
  std::vector<int> clients;
  for (int i = 0; i < 5; ++i) clients.push_back(connect());
  sockaddr_in there{};
  there.sin_family = AF_INET;
  there.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  there.sin_port = htons((*listener)->endpoint().port);
  {
    const NoDescriptors none;
    for (const int client : clients) {
      REQUIRE(::connect(client, reinterpret_cast<const sockaddr*>(&there),
                        sizeof(there)) == 0);
    }
    RunUntil(loop, [&] { return refused.size() >= clients.size(); });
  }
  CHECK(accepted.empty());
  for (const int client : clients) {
    char byte = 0;
    CHECK(::recv(client, &byte, 1, MSG_DONTWAIT) == 0);  // closed
    ::close(client);
  }
  // And it recovers.
  bool connected = false;
  Dial(loop, (*listener)->endpoint(), absl::Seconds(10),
       [&](absl::StatusOr<Socket> socket) { connected = socket.ok(); });
  RunUntil(loop, [&] { return connected && accepted.size() == 1; });
}

}  // namespace
}  // namespace dovetail::net
