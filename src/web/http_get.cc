#include "src/web/http_get.h"

#include <openssl/x509.h>

#include <algorithm>
#include <array>
#include <boost/beast/http/error.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "net/io/channel.h"
#include "net/io/repeated_log.h"

namespace dovetail::web {
namespace {

namespace asio = boost::asio;
namespace http = boost::beast::http;
using boost::system::error_code;
using OnBody = std::function<void(absl::StatusOr<std::string>)>;

// For connecting, and again for the response.
constexpr absl::Duration kHttpTimeout = absl::Seconds(5);
constexpr uint32_t kResponseHeaderBytesMax = 64 << 10;

// Its timeout owns it.
class HttpExchange : public std::enable_shared_from_this<HttpExchange> {
 public:
  HttpExchange(net::Channel channel, const net::Endpoint& url,
               size_t body_bytes_max, OnBody done)
      : channel_(std::move(channel)),
        request_(absl::StrCat(
            "GET ", url.path, " HTTP/1.1\r\nHost: ", AuthorityOf(url),
            "\r\nUser-Agent: dovetaild\r\nAccept: application/json\r\n"
            "Connection: close\r\n\r\n")),
        done_(std::move(done)) {
    parser_.header_limit(kResponseHeaderBytesMax);
    parser_.body_limit(body_bytes_max);
  }

  void Start(net::EventLoop& loop) {
    loop.After(kHttpTimeout,
               [self = shared_from_this()] { self->Fail("timed out"); });
    channel_.Write(asio::buffer(request_), Then(&HttpExchange::Read));
  }

 private:
  net::TlsStream::Done Then(void (HttpExchange::*method)(const error_code&,
                                                         size_t)) {
    return [weak = weak_from_this(), method](const error_code& error,
                                             size_t bytes) {
      if (const auto self = weak.lock(); self != nullptr && self->done_)
        ((*self).*method)(error, bytes);
    };
  }

  void Read(const error_code& error = {}, size_t /*written*/ = 0) {
    if (error) return Fail(error.message());
    channel_.ReadSome(asio::buffer(chunk_), Then(&HttpExchange::OnRead));
  }

  void OnRead(const error_code& given, size_t bytes) {
    error_code error = given;
    if (error == asio::error::eof && parser_.got_some()) parser_.put_eof(error);
    unparsed_.append(chunk_.data(), bytes);
    while (!error && !parser_.is_done() && !unparsed_.empty())
      unparsed_.erase(0, parser_.put(asio::buffer(unparsed_), error));
    if (error && error != http::error::need_more) return Fail(error.message());
    if (unparsed_.size() > kResponseHeaderBytesMax)
      return Fail("the response is malformed");
    if (!parser_.is_done()) return Read();
    if (parser_.get().result() == http::status::ok)
      return Finish(std::move(parser_.get().body()));
    const std::string location(parser_.get()[http::field::location]);
    Fail(absl::StrCat(
        "HTTP status ", parser_.get().result_int(),
        location.empty() ? "" : ", a redirect to " + net::Shown(location)));
  }

  void Fail(absl::string_view why) { Finish(absl::UnavailableError(why)); }
  void Finish(absl::StatusOr<std::string> body) {
    if (!done_) return;
    channel_.Close();
    std::exchange(done_, nullptr)(std::move(body));
  }

  net::Channel channel_;
  const std::string request_;
  OnBody done_;
  std::array<char, 4096> chunk_{};
  std::string unparsed_;
  http::response_parser<http::string_body> parser_;
};

}  // namespace

void HttpGet(net::EventLoop& loop, const net::Endpoint& url,
             size_t body_bytes_max, OnBody done) {
  std::shared_ptr<const net::TlsContext> context;
  if (url.needs_tls()) {
    auto made = net::TlsContext::ForWebClient();
    if (!made.ok())
      return loop.Post(std::bind_front(std::move(done), made.status()));
    context = *std::move(made);
  }
  net::DialUrl(
      loop, url, std::move(context), kHttpTimeout,
      [&loop, url, body_bytes_max, done](absl::StatusOr<net::Channel> channel) {
        if (!channel.ok()) return done(channel.status());
        std::make_shared<HttpExchange>(*std::move(channel), url, body_bytes_max,
                                       done)
            ->Start(loop);
      });
}

bool HasSystemCas() {
  const auto has_content = [](const char* variable, const char* fallback) {
    const char* const given = std::getenv(variable);
    const std::vector<std::string> paths =
        absl::StrSplit(given == nullptr ? fallback : given, ':');
    return std::ranges::any_of(paths, [](const std::string& path) {
      std::error_code missing;
      return !std::filesystem::is_empty(path, missing) && !missing;
    });
  };
  return has_content(X509_get_default_cert_file_env(),
                     X509_get_default_cert_file()) ||
         has_content(X509_get_default_cert_dir_env(),
                     X509_get_default_cert_dir());
}

}  // namespace dovetail::web
