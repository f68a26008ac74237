#include "net/io/http_session.h"

#include <algorithm>
#include <array>
#include <boost/asio/buffer.hpp>
#include <boost/beast/http/error.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/status.hpp>
#include <limits>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_split.h"
#include "net/io/socket.h"
#include "net/io/steady_now.h"

namespace dovetail::net {
namespace {

namespace asio = boost::asio;
namespace http = boost::beast::http;
using boost::system::error_code;

// A page can use only this server, and other sites cannot embed or read it.
constexpr char kSecurityHeaders[] =
    "Content-Security-Policy: default-src 'none'; script-src 'self'; "
    "style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; "
    "form-action 'none'; frame-ancestors 'none'\r\n"
    "Cross-Origin-Resource-Policy: same-origin\r\n"
    "X-Content-Type-Options: nosniff\r\n"
    "Referrer-Policy: no-referrer\r\n"
    "Cache-Control: no-store\r\n";

// Reduces an absolute target to its path and query. Returns its host, which
// takes the place of the Host header (RFC 9112, 3.2.2); empty for other
// targets.
std::string TakeAuthority(std::string& target) {
  if (!absl::StartsWithIgnoreCase(target, "http://") &&
      !absl::StartsWithIgnoreCase(target, "https://"))
    return "";
  target.erase(0, target.find('/') + 2);
  std::string authority = target.substr(0, target.find_first_of("/?"));
  target.erase(0, authority.size());
  if (!target.starts_with('/')) target.insert(0, 1, '/');
  return authority;
}

// Beast's string_body would allocate the declared length at once.
struct GrowingBody {
  using value_type = std::string;
  struct reader {  // NOLINT(readability-identifier-naming): Beast's names
    template <class Header>
    reader(Header&, std::string& its) : body(its) {}
    void init(const boost::optional<uint64_t>&, error_code& error) {
      error = {};
    }
    size_t put(asio::const_buffer bytes, error_code& error) {
      error = {};
      body.append(static_cast<const char*>(bytes.data()), bytes.size());
      return bytes.size();
    }
    void finish(error_code& error) { error = {}; }
    std::string& body;
  };
};

class Session final : public HttpSession,
                      public std::enable_shared_from_this<Session> {
 public:
  Session(std::shared_ptr<HttpSessions> all, Channel channel)
      : all_(std::move(all)),
        options_(all_->options),
        channel_(std::move(channel)) {}

  void Begin() {
    place_ = list_->insert(list_->end(), shared_from_this());
    AwaitRequest(options_.io_timeout);
  }

  void ReadBody(size_t bytes_max, std::string headers,
                std::function<void(std::string)> done) override;
  void Respond(HttpResponse response) override;
  void BeginStream(HttpResponse head) override;
  void Send(absl::string_view bytes, std::function<void()> sent) override;
  void EndStream() override;
  bool has_client_left() const override {
    return has_input_ended_ || phase_ == Phase::kClosed;
  }
  Channel& channel() override { return channel_; }

  void Close() override;
  void CheckDeadline(absl::Duration now) override;
  void Drain() override;
  size_t buffered_bytes() const override { return buffered_bytes_; }

 private:
  enum class Phase {
    kHeaders,
    kHandler,
    kBody,
    kStream,
    kResponse,
    // Closing with unread input would reset the connection, and the client
    // might not see the response.
    kLinger,
    kClosed
  };

  void AwaitRequest(absl::Duration patience);
  void Read();
  void OnRead(const error_code& error, size_t bytes);
  void Parse();
  void OnHeaders();
  HttpRequest NewRequest();
  void Refuse(unsigned status, absl::string_view why);
  void AppendHead(const HttpResponse& response);
  void Write();
  void OnWritten(const error_code& error);
  void MoveTo(HttpSessions::List& list);
  void CountBuffered();
  void AllowFor(size_t bytes);
  bool IsAdmitted();

  const std::shared_ptr<HttpSessions> all_;
  const HttpServerOptions& options_;
  Channel channel_;
  HttpSessions::List* list_ = &all_->idle;
  HttpSessions::List::iterator place_;
  Phase phase_ = Phase::kHeaders;
  absl::Duration deadline_;  // SteadyNow()
  size_t buffered_bytes_ = 0;

  std::array<char, 8192> chunk_;
  std::string input_;  // what the parser has not taken yet
  std::optional<http::request_parser<GrowingBody>> parser_;
  size_t body_bytes_max_ = 0;
  std::string refusal_headers_;
  std::function<void(std::string)> on_body_;
  bool is_reading_ = false;
  bool has_input_ended_ = false;
  bool is_taken_ = false;  // `channel_`

  std::string writing_;
  std::string output_;  // after that
  std::vector<std::function<void()>> on_sent_;
  bool keeps_alive_ = false;
};

void Session::AwaitRequest(absl::Duration patience) {
  phase_ = Phase::kHeaders;
  refusal_headers_.clear();
  deadline_ = SteadyNow() + (input_.empty() ? patience : options_.io_timeout);
  MoveTo(all_->idle);
  parser_.emplace();
  parser_->header_limit(static_cast<uint32_t>(options_.request_bytes_max));
  parser_->body_limit(std::numeric_limits<uint64_t>::max());
  Parse();
}

// It also reads ahead while the handler works, to notice that the client has
// left.
void Session::Read() {
  if (phase_ == Phase::kClosed || is_reading_ || has_input_ended_ ||
      input_.size() > options_.request_bytes_max)
    return;
  is_reading_ = true;
  channel_.ReadSome(
      asio::buffer(chunk_),
      [self = shared_from_this()](const error_code& error, size_t bytes) {
        self->OnRead(error, bytes);
      });
}

void Session::OnRead(const error_code& error, size_t bytes) {
  is_reading_ = false;
  if (phase_ == Phase::kClosed) return;
  has_input_ended_ = error.failed();
  if (phase_ == Phase::kHeaders)
    deadline_ = std::min(deadline_, SteadyNow() + options_.io_timeout);
  if (phase_ == Phase::kBody) AllowFor(bytes);
  if (phase_ != Phase::kLinger) input_.append(chunk_.data(), bytes);
  Parse();
}

void Session::Parse() {
  const bool wants_headers = phase_ == Phase::kHeaders;
  // RFC 9112, 2.2: some clients end a body with a line break.
  if (wants_headers && !parser_->got_some())
    input_.erase(0, input_.find_first_not_of("\r\n"));
  error_code error;
  while ((wants_headers || phase_ == Phase::kBody) && !error &&
         !input_.empty() &&
         !(wants_headers ? parser_->is_header_done() : parser_->is_done()))
    input_.erase(0, parser_->put(asio::buffer(input_), error));
  if (wants_headers && parser_->is_header_done() && !error) {
    OnHeaders();
  } else if (error == http::error::header_limit ||
             (error && input_.size() > options_.request_bytes_max)) {
    Refuse(431, absl::StrCat("the request's headers exceed ",
                             options_.request_bytes_max, " bytes"));
  } else if (error && error != http::error::need_more) {
    Refuse(400,
           absl::StrCat(wants_headers ? "the request is malformed; are the "
                                        "names in its path percent-encoded? "
                                      : "the request's body is malformed: ",
                        error.message()));
  } else if (phase_ == Phase::kBody) {
    std::string& body = parser_->get().body();
    if (std::max<uint64_t>(body.size(), parser_->content_length().value_or(0)) >
        body_bytes_max_) {
      Refuse(413, absl::StrCat("the request's body exceeds ", body_bytes_max_,
                               " bytes"));
    } else if (parser_->is_done()) {
      phase_ = Phase::kHandler;
      deadline_ = SteadyNow() + options_.collect_timeout;
      std::exchange(on_body_, nullptr)(std::exchange(body, {}));
    }
  }
  CountBuffered();
  if (has_input_ended_ && phase_ != Phase::kHandler &&
      phase_ != Phase::kResponse)
    return Close();
  Read();
}

void Session::OnHeaders() {
  phase_ = Phase::kHandler;
  deadline_ = SteadyNow() + options_.collect_timeout;
  const auto& head = parser_->get();
  if (options_.refusal == nullptr) {
    // Otherwise it is answered at once, and must not keep a slot by not
    // reading.
    if (IsAdmitted()) MoveTo(all_->busy);
    if (head.method() != http::verb::get && head.method() != http::verb::head) {
      return Respond({.status = 405,
                      .body = "this port accepts only GET and HEAD\n",
                      .headers = "Allow: GET, HEAD\r\n"});
    }
  } else if (head.count(http::field::transfer_encoding) > 0 &&
             !parser_->chunked()) {
    // A proxy might see the end of the body elsewhere (RFC 9112, 6.3).
    return Refuse(400, "the only Transfer-Encoding is chunked");
  } else if (parser_->chunked() &&
             (head.count(http::field::transfer_encoding) > 1 ||
              !boost::beast::iequals(head[http::field::transfer_encoding],
                                     "chunked"))) {
    return Refuse(501, "the only Transfer-Encoding is chunked");
  } else if (head.version() >= 11 && head.count(http::field::host) != 1) {
    return Refuse(400, "a request needs exactly one Host header");
  }
  // The handler must not keep the connection.
  all_->handler(NewRequest(), [weak = weak_from_this()](HttpResponse response) {
    if (const auto self = weak.lock()) self->Respond(std::move(response));
  });
}

HttpRequest Session::NewRequest() {
  const auto& head = parser_->get();
  std::string path_and_query(head.target());
  const std::string authority = TakeAuthority(path_and_query);
  std::pair<std::string, std::string> target =
      absl::StrSplit(path_and_query, absl::MaxSplits('?', 1));
  HttpRequest request{std::move(target.first),
                      std::move(target.second),
                      {},
                      channel_,
                      IsAdmitted()};
  for (const auto& header : head) {
    std::string& value =
        request
            .headers[absl::AsciiStrToLower(std::string(header.name_string()))];
    if (!value.empty()) value += ", ";
    value.append(header.value().data(), header.value().size());
  }
  if (!authority.empty()) request.headers["host"] = authority;
  const auto take_channel = [this] {
    is_taken_ = true;
    Close();
    return std::move(channel_);
  };
  if (!is_reading_) request.take_channel = take_channel;
  if (head.method() != http::verb::head)
    request.method = std::string(head.method_string());
  request.exchange = this;
  return request;
}

bool Session::IsAdmitted() {
  return all_->trust == nullptr || channel_.peer() != nullptr ||
         all_->trust->MayBePlain(IsFromLoopback(channel_.socket()));
}

void Session::ReadBody(size_t bytes_max, std::string headers,
                       std::function<void(std::string)> done) {
  if (phase_ != Phase::kHandler) return;
  MoveTo(all_->busy);
  body_bytes_max_ = bytes_max;
  refusal_headers_ = std::move(headers);
  const auto& head = parser_->get();
  if (!parser_->is_done() && head.version() >= 11 &&
      parser_->content_length().value_or(0) <= bytes_max &&
      boost::beast::iequals(head[http::field::expect], "100-continue")) {
    output_ += "HTTP/1.1 100 Continue\r\n\r\n";
    Write();
  }
  all_->loop.Defer([self = shared_from_this(), done = std::move(done)] {
    if (self->phase_ != Phase::kHandler) return;
    self->phase_ = Phase::kBody;
    self->deadline_ = SteadyNow() + self->options_.io_timeout;
    self->on_body_ = done;
    self->Parse();
  });
}

void Session::Refuse(unsigned status, absl::string_view why) {
  if (options_.refusal == nullptr) return Close();
  phase_ = Phase::kHandler;
  on_body_ = nullptr;
  HttpResponse response = options_.refusal(status, why);
  response.headers += refusal_headers_;
  Respond(std::move(response));
}

void Session::AppendHead(const HttpResponse& response) {
  const auto reason =
      http::obsolete_reason(http::int_to_status(response.status));
  absl::StrAppend(&output_, "HTTP/1.1 ", response.status, " ",
                  absl::string_view(reason.data(), reason.size()), "\r\n",
                  all_->DateHeader(), kSecurityHeaders, response.headers);
  if (!keeps_alive_) {
    output_ += "Connection: close\r\n";
  } else if (parser_->get().version() < 11) {
    output_ += "Connection: keep-alive\r\n";
  }
}

// The first response counts.
void Session::Respond(HttpResponse response) {
  if (phase_ != Phase::kHandler) return;
  phase_ = Phase::kResponse;
  keeps_alive_ = response.keep_alive && parser_->is_done() &&
                 parser_->keep_alive() && !all_->drains;
  AppendHead(response);
  if (response.status != 204 && response.status != 304) {
    absl::StrAppend(&output_, "Content-Type: ", response.type,
                    "\r\nContent-Length: ", response.body.size(), "\r\n");
  }
  output_ += "\r\n";
  if (parser_->get().method() != http::verb::head) output_ += response.body;
  deadline_ = SteadyNow() + options_.io_timeout;
  AllowFor(output_.size());
  Write();
}

// An HTTP/1.0 client, as nginx is by default, knows no chunks.
void Session::BeginStream(HttpResponse head) {
  if (phase_ != Phase::kHandler) return;
  phase_ = Phase::kStream;
  keeps_alive_ = false;
  if (parser_->get().version() >= 11)
    head.AddHeader("Transfer-Encoding", "chunked");
  AppendHead(head);
  absl::StrAppend(&output_, "Content-Type: ", head.type, "\r\n\r\n");
  deadline_ = SteadyNow() + options_.idle_timeout;
  all_->drains ? EndStream() : Write();
}

void Session::Send(absl::string_view bytes, std::function<void()> sent) {
  if (phase_ != Phase::kStream) return;
  if (parser_->get().version() >= 11) {
    absl::StrAppend(&output_, absl::Hex(bytes.size()), "\r\n", bytes, "\r\n");
  } else {
    absl::StrAppend(&output_, bytes);
  }
  if (writing_.empty()) deadline_ = SteadyNow() + options_.idle_timeout;
  AllowFor(bytes.size());
  on_sent_.push_back(std::move(sent));
  Write();
}

void Session::EndStream() {
  if (phase_ != Phase::kStream) return;
  phase_ = Phase::kResponse;
  on_sent_.clear();
  if (parser_->get().version() >= 11) output_ += "0\r\n\r\n";
  if (writing_.empty()) deadline_ = SteadyNow() + options_.io_timeout;
  Write();
}

void Session::Write() {
  if (writing_.empty()) {
    writing_ = std::exchange(output_, {});
    channel_.Write(all_->loop, asio::buffer(writing_),
                   [self = shared_from_this()](const error_code& error) {
                     self->OnWritten(error);
                   });
  }
  CountBuffered();
}

void Session::OnWritten(const error_code& error) {
  if (error || phase_ == Phase::kClosed) return Close();
  writing_ = std::string();
  if (!output_.empty()) return Write();
  CountBuffered();
  if (phase_ == Phase::kStream) {
    deadline_ = absl::InfiniteDuration();
    for (const auto& sent : std::exchange(on_sent_, {})) sent();
  } else if (phase_ == Phase::kResponse) {
    if (keeps_alive_ && !all_->drains)
      return AwaitRequest(options_.idle_timeout);
    channel_.EndWriting();
    if (parser_->is_done() && input_.empty()) return Close();
    phase_ = Phase::kLinger;
    deadline_ = SteadyNow() + options_.io_timeout;
    MoveTo(all_->idle);
    input_.clear();
    Parse();
  }
}

void Session::AllowFor(size_t bytes) {
  constexpr double kBytesPerSecondMin = 16 << 10;
  deadline_ += absl::Seconds(static_cast<double>(bytes) / kBytesPerSecondMin);
}

void Session::CheckDeadline(absl::Duration now) {
  if (now < deadline_) return;
  if (phase_ != Phase::kHandler) return Close();
  Respond({503, "the node is too busy to respond\n"});
}

void Session::Drain() {
  if (phase_ == Phase::kStream) return EndStream();
  if (phase_ == Phase::kHeaders || phase_ == Phase::kLinger) Close();
}

void Session::MoveTo(HttpSessions::List& list) {
  list.splice(list.end(), *std::exchange(list_, &list), place_);
}

void Session::CountBuffered() {
  const size_t now =
      phase_ == Phase::kClosed
          ? 0
          : parser_->get().body().size() + writing_.size() + output_.size();
  all_->buffered_bytes += now - std::exchange(buffered_bytes_, now);
  if (phase_ == Phase::kClosed || all_->busy.empty() ||
      all_->buffered_bytes <= options_.buffered_bytes_max)
    return;
  (*std::ranges::max_element(all_->busy, {}, &HttpSession::buffered_bytes))
      ->Close();
}

void Session::Close() {
  if (std::exchange(phase_, Phase::kClosed) == Phase::kClosed) return;
  if (!is_taken_) channel_.Close();
  CountBuffered();
  MoveTo(all_->closed);
  all_->loop.Defer([self = shared_from_this()] {
    self->state.reset();
    self->on_body_ = nullptr;
    self->on_sent_.clear();
    if (self->all_->handler != nullptr) self->list_->erase(self->place_);
  });
}

}  // namespace

const std::string& HttpSessions::DateHeader() {
  const auto second = static_cast<int64_t>(WallMs() / 1000);
  if (std::exchange(date_second, second) != second) {
    date_header =
        absl::FormatTime("Date: %a, %d %b %Y %H:%M:%S GMT\r\n",
                         absl::FromUnixSeconds(second), absl::UTCTimeZone());
  }
  return date_header;
}

void HttpSession::Start(const std::shared_ptr<HttpSessions>& all,
                        Channel channel) {
  std::make_shared<Session>(all, std::move(channel))->Begin();
}

}  // namespace dovetail::net
