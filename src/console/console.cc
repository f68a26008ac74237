#include "src/console/console.h"

#include <algorithm>
#include <boost/asio/ip/address.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/thread_pool.hpp>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "src/console/page_files.h"

namespace dovetail::console {
namespace {

// Well below the port's connection limit, which leaves room for probes.
constexpr size_t kQueuedQueriesMax = 5;

net::HttpResponse ResponseOf(const QueryRunner::Answer& answer) {
  if (!answer.ok()) return ErrorResponse(answer.status());
  return {
      200,
      answer->dump(-1, ' ', false, nlohmann::json::error_handler_t::replace),
      "application/json"};
}

}  // namespace

struct Console::Workers {
  std::atomic<size_t> queued = 0;
  // So that a query of all members does not hold up the overview.
  boost::asio::thread_pool threads{3};
};

net::HttpResponse ErrorResponse(const absl::Status& error) {
  const unsigned status = absl::IsPermissionDenied(error)  ? 403
                          : absl::IsInvalidArgument(error) ? 400
                                                           : 503;
  return {status, absl::StrCat(error.message(), "\n")};
}

Console::Console(net::EventLoop& loop, Options options)
    : loop_(loop),
      options_(std::move(options)),
      runner_(options_.nodes, {.connect_timeout = absl::Seconds(1),
                               .timeout = absl::Seconds(3),
                               .name = "dovetail console",
                               .route = false,
                               .identity = options_.identity}) {}

Console::~Console() = default;

absl::Status Console::CheckSite(const net::HttpRequest& request) const {
  const std::string host = request.Header("host");
  auto endpoint = net::ParseEndpoint(host);
  if (!endpoint.ok()) endpoint = net::ParseEndpoint(host + ":0");
  const std::string name = endpoint.ok() ? endpoint->host : "";
  boost::system::error_code is_no_address;
  boost::asio::ip::make_address(name, is_no_address);
  const auto matches = [&](absl::string_view it) {
    return !name.empty() && absl::EqualsIgnoreCase(name, it);
  };
  if (is_no_address && !matches("localhost") &&
      std::ranges::none_of(options_.host_names, matches))
    return absl::PermissionDeniedError(
        "the console is not served under this host name; use an IP address, or "
        "set the node's `metrics_advertise`");
  const std::string origin = request.Header("origin");
  const std::string site = request.Header("sec-fetch-site");
  // Other sites may link to the page.
  if ((!origin.empty() && origin != "http://" + host &&
       origin != "https://" + host) ||
      (request.path != "/" && !site.empty() && site != "same-origin" &&
       site != "none"))
    return absl::PermissionDeniedError("requests from other sites are refused");
  return absl::OkStatus();
}

void Console::Handle(const net::HttpRequest& request,
                     net::HttpServer::Respond respond) {
  if (const absl::Status site = CheckSite(request); !site.ok())
    return respond(ErrorResponse(site));
  if (!request.path.starts_with("/api/")) {
    const std::string path = request.path == "/" ? "/index.html" : request.path;
    for (const PageFile& file : PageFiles()) {
      if (file.path == path)
        return respond({200, std::string(file.content), file.type});
    }
    return respond({404, "not found\n"});
  }
  absl::StatusOr<Query> query = ParseQuery(request.path, request.query);
  if (!query.ok()) return respond({400, ErrorResponse(query.status()).body});
  const absl::Status allowed = options_.authorize(request, *query);
  if (!allowed.ok()) return respond(ErrorResponse(allowed));
  if (workers_ == nullptr) workers_ = std::make_unique<Workers>();
  if (workers_->queued >= kQueuedQueriesMax)
    return respond({503, "the console is busy; try again\n"});
  ++workers_->queued;
  boost::asio::post(workers_->threads, [this, &queued = workers_->queued,
                                        query = *std::move(query), respond] {
    --queued;
    loop_.Post([respond, response = ResponseOf(runner_.Run(query))]() mutable {
      respond(std::move(response));
    });
  });
}

}  // namespace dovetail::console
