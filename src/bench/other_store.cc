#include "src/bench/other_store.h"

#include <array>
#include <atomic>
#include <boost/asio/connect.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/write.hpp>
#include <chrono>
#include <cstddef>
#include <limits>
#include <list>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "net/io/endpoint.h"
#include "net/io/steady_now.h"

namespace dovetail::bench {
namespace {

namespace asio = boost::asio;
using asio::ip::tcp;
using boost::system::error_code;

constexpr std::chrono::seconds kSilenceMax{30};
// Redis gives up after 5 s, and says how many replicas it has reached.
constexpr absl::string_view kWaitForOne =
    "*3\r\n$4\r\nWAIT\r\n$1\r\n1\r\n$4\r\n5000\r\n";

std::string Bulk(absl::string_view bytes) {
  return absl::StrCat("$", bytes.size(), "\r\n", bytes, "\r\n");
}

// A read, if there is no value.
std::string RequestTo(OtherStore store, const std::string& key,
                      std::optional<absl::string_view> value) {
  if (store == OtherStore::kHttp) {
    return absl::StrCat(value ? "PUT" : "GET", " /v1/buckets/bench/register/",
                        key, " HTTP/1.1\r\nHost: dovetail\r\nContent-Length: ",
                        value.value_or("").size(), "\r\n\r\n",
                        value.value_or(""));
  }
  if (store != OtherStore::kEtcd) {
    return value ? absl::StrCat("*3\r\n", Bulk("SET"), Bulk(key), Bulk(*value))
                 : absl::StrCat("*2\r\n", Bulk("GET"), Bulk(key));
  }
  std::string body = absl::StrCat(R"({"key":")", absl::Base64Escape(key));
  if (value)
    absl::StrAppend(&body, R"(","value":")", absl::Base64Escape(*value));
  absl::StrAppend(&body, R"("})");
  return absl::StrCat("POST /v3/kv/", value ? "put" : "range",
                      " HTTP/1.1\r\nHost: etcd\r\nContent-Length: ",
                      body.size(), "\r\n\r\n", body);
}

// Whether the answer says that all is well; none while it is not whole.
std::optional<bool> VerdictOfRedis(absl::string_view answer) {
  const size_t line = answer.find("\r\n");
  if (line == absl::string_view::npos) return std::nullopt;
  size_t bytes = 0;
  if (answer[0] == '$' &&
      absl::SimpleAtoi(answer.substr(1, line - 1), &bytes) &&
      answer.size() < line + bytes + 4) {
    return std::nullopt;
  }
  return answer[0] != '-' && answer != ":0\r\n";
}

std::optional<bool> VerdictOfHttp(absl::string_view answer) {
  constexpr absl::string_view kLength = "\r\nContent-Length: ";
  const size_t head = answer.find("\r\n\r\n");
  if (head == absl::string_view::npos) return std::nullopt;
  if (absl::StartsWith(answer, "HTTP/1.1 204")) return true;
  bool whole = false;
  if (const size_t at = answer.find(kLength); at < head) {
    const absl::string_view rest = answer.substr(at + kLength.size());
    size_t bytes = 0;
    if (!absl::SimpleAtoi(rest.substr(0, rest.find('\r')), &bytes))
      return false;
    whole = answer.size() >= head + 4 + bytes;
  } else {  // in chunks of JSON, which has no line ends
    whole = absl::StrContains(answer.substr(head), "\r\n0\r\n") &&
            absl::EndsWith(answer, "\r\n\r\n");
  }
  if (!whole) return std::nullopt;
  return absl::StartsWith(answer, "HTTP/1.1 200");
}

// One phase, on the thread of its caller.
class OtherPhase {
 public:
  OtherPhase(OtherStore store, const RunOptions& options,
             const Workload& workload, uint64_t records)
      : store_(store),
        options_(options),
        zipfian_(records == 0 ? 1 : records),
        records_(records),
        chooser_(workload, zipfian_, records_, options.seed) {}

  // Zero is no limit.
  absl::StatusOr<Report> Run(uint64_t operations, absl::Duration duration) {
    DOVETAIL_RETURN_IF_ERROR(Connect());
    DOVETAIL_ASSIGN_OR_RETURN(const absl::Duration servers_before,
                              CpuTime(options_.server_pids));
    const absl::Duration own_before = OwnCpu();
    const absl::Duration start = net::SteadyNow();
    if (operations > 0) left_ = operations;
    if (duration > absl::ZeroDuration()) end_ = start + duration;
    for (Line& line : lines_) Begin(line);
    while (broken_.ok() && context_.run_one_for(kSilenceMax) > 0) {
    }
    DOVETAIL_RETURN_IF_ERROR(broken_);
    if (!context_.stopped()) {
      return absl::UnavailableError(
          absl::StrCat("no response for ", kSilenceMax.count(), " s"));
    }
    report_.elapsed = net::SteadyNow() - start;
    report_.client_cpu = OwnCpu() - own_before;
    DOVETAIL_ASSIGN_OR_RETURN(const absl::Duration servers,
                              CpuTime(options_.server_pids));
    report_.server_cpu = servers - servers_before;
    return report_;
  }

 private:
  struct Line {
    tcp::socket socket;
    Kind kind = Kind::kRead;
    absl::Duration since = {};
    bool waits_next = false;  // for a replica
    std::string answer = {};
    std::array<char, 4096> buffer = {};
  };

  absl::Status Connect() {
    const size_t count =
        options_.connections * options_.InFlight(Loop::kClosed);
    for (size_t i = 0; i < count; ++i) {
      const std::string& address = options_.nodes[i % options_.nodes.size()];
      DOVETAIL_ASSIGN_OR_RETURN(const net::Endpoint to,
                                net::ParseEndpoint(address));
      error_code error;
      const auto found = tcp::resolver(context_).resolve(
          to.host, absl::StrCat(to.port), error);
      tcp::socket socket(context_);
      if (!error) asio::connect(socket, found, error);
      if (!error) socket.set_option(tcp::no_delay(true), error);
      if (error) {
        return absl::UnavailableError(
            absl::StrCat("cannot connect to ", address, ": ", error.message()));
      }
      lines_.push_back({std::move(socket)});
    }
    return absl::OkStatus();
  }

  void Begin(Line& line) {
    line.since = net::SteadyNow();
    if (left_ == 0 || line.since >= end_) return;
    --left_;
    const Step step = chooser_.Next();
    std::optional<absl::string_view> value;
    if (step.kind != Kind::kRead) value = chooser_.Value(options_.value_bytes);
    line.kind = step.kind;
    line.waits_next = value && store_ == OtherStore::kRedis;
    Ask(line,
        RequestTo(store_, options_.key_prefix + RecordKey(step.record), value));
  }

  void Ask(Line& line, absl::string_view request) {
    error_code error;
    asio::write(line.socket, asio::buffer(request.data(), request.size()),
                error);
    if (error) return Break(error);
    line.answer.clear();
    Listen(line);
  }

  void Listen(Line& line) {
    line.socket.async_read_some(
        asio::buffer(line.buffer),
        [this, &line](const error_code& error, size_t bytes) {
          if (error) return Break(error);
          line.answer.append(line.buffer.data(), bytes);
          OnBytes(line);
        });
  }

  void OnBytes(Line& line) {
    const bool is_http =
        store_ == OtherStore::kEtcd || store_ == OtherStore::kHttp;
    const std::optional<bool> well =
        is_http ? VerdictOfHttp(line.answer) : VerdictOfRedis(line.answer);
    if (!well) return Listen(line);
    if (!*well) {
      const std::string first = line.answer.substr(0, line.answer.find('\r'));
      ++report_.errors[first == ":0" ? "no replica" : absl::CEscape(first)];
      return Begin(line);
    }
    if (std::exchange(line.waits_next, false)) return Ask(line, kWaitForOne);
    const absl::Duration took = net::SteadyNow() - line.since;
    report_.by_kind.at(static_cast<size_t>(line.kind)).Record(took);
    report_.all.Record(took);
    ++report_.operations;
    Begin(line);
  }

  void Break(const error_code& error) {
    broken_.Update(absl::UnavailableError(
        absl::StrCat("connection lost: ", error.message())));
  }

  const OtherStore store_;
  const RunOptions& options_;
  const Zipfian zipfian_;
  std::atomic<uint64_t> records_;
  Chooser chooser_;
  asio::io_context context_{1};
  std::list<Line> lines_;
  uint64_t left_ = std::numeric_limits<uint64_t>::max();
  absl::Duration end_ = absl::InfiniteDuration();
  absl::Status broken_;
  Report report_;
};

}  // namespace

absl::StatusOr<OtherStore> OtherStoreFor(absl::string_view name,
                                         const Workload& workload,
                                         const RunOptions& options) {
  if (name != "door" && name != "http" && name != "redis" && name != "etcd") {
    return absl::InvalidArgumentError(absl::StrCat(
        "--store must be dovetail, door, http, redis or etcd, not ", name));
  }
  for (const Share& share : workload.shares) {
    if (share.kind > Kind::kInsert) {
      return absl::InvalidArgumentError(absl::StrCat(
          "--store ", name, " supports only workloads a, b, c and d"));
    }
  }
  if (options.rate > 0) {
    return absl::InvalidArgumentError(
        absl::StrCat("--store ", name, " does not support --rate"));
  }
  if (name == "door") return OtherStore::kDoor;
  if (name == "http") return OtherStore::kHttp;
  return name == "redis" ? OtherStore::kRedis : OtherStore::kEtcd;
}

absl::StatusOr<Report> LoadOther(OtherStore store, const RunOptions& options,
                                 const Workload& workload, uint64_t records) {
  const Workload load = LoadOf(workload);
  return OtherPhase(store, options, load, 0).Run(records, absl::ZeroDuration());
}

absl::StatusOr<Report> RunOther(OtherStore store, const RunOptions& options,
                                const Workload& workload, uint64_t records) {
  return OtherPhase(store, options, workload, records)
      .Run(options.operations, options.duration);
}

}  // namespace dovetail::bench
