#include "src/web/issuer.h"

#include <cstdint>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "absl/time/clock.h"
#include "crdt/check.h"
#include "net/io/blocking_call.h"
#include "net/io/repeated_log.h"
#include "net/io/steady_now.h"
#include "src/files/files.h"
#include "src/web/http_get.h"
#include "src/web/json_text.h"

namespace dovetail::web {
namespace {

// So long a key stays valid after the issuer has withdrawn it.
constexpr absl::Duration kUrlRefreshPeriod = absl::Minutes(5);
constexpr absl::Duration kFileRefreshPeriod = absl::Seconds(5);
constexpr absl::Duration kFileTimeout = absl::Seconds(3);
constexpr absl::Duration kRetryPause = absl::Seconds(10);
// Between the refreshes that tokens with unknown keys cause.
constexpr absl::Duration kUrlSearchPause = absl::Minutes(1);
constexpr absl::Duration kFileSearchPause = absl::Milliseconds(100);
constexpr size_t kWaitingTokensMax = 1024;
// An error may quote the issuer, and goes to every peer once a second.
constexpr size_t kReportedErrorBytesMax = 300;

bool IsFile(const IssuerOptions& options) {
  return !options.jwks.empty() && !absl::StrContains(options.jwks, "://");
}

std::string SourceOf(const IssuerOptions& options) {
  if (!options.jwks.empty()) return options.jwks;
  return absl::StrCat(absl::StripSuffix(options.policy.issuer, "/"),
                      "/.well-known/openid-configuration");
}

absl::StatusOr<net::Endpoint> ParseKeyUrl(absl::string_view text) {
  DOVETAIL_ASSIGN_OR_RETURN(net::Endpoint url, net::ParseUrl(text, "http"));
  if (url.needs_tls() || net::IsLoopback(url)) return url;
  return absl::InvalidArgumentError(absl::StrCat(
      text,
      " must use https: whoever can replace the keys can log in as any user"));
}

std::string ReportedError(const absl::Status& status) {
  return std::string(status.message().substr(0, kReportedErrorBytesMax));
}

}  // namespace

absl::Status CheckKeySource(const IssuerOptions& options) {
  if (!IsFile(options)) return ParseKeyUrl(SourceOf(options)).status();
  const auto json = files::ReadFile(options.jwks, kKeySetBytesMax);
  if (!json.ok()) return absl::InvalidArgumentError(json.status().message());
  const absl::Status parsed = KeySet::Parse(*json).status();
  if (parsed.ok()) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat(options.jwks, ": ", parsed.message()));
}

Issuer::Issuer(net::EventLoop& loop, IssuerOptions options)
    : loop_(loop),
      options_(std::move(options)),
      is_file_(IsFile(options_)),
      source_(SourceOf(options_)),
      cache_(std::make_shared<KeyCache>(loop, options_.cache_file, source_,
                                        options_.warn)) {}

void Issuer::Start() {
  if (auto loaded = cache_->Load(); loaded.ok()) {
    cached_ = *std::move(loaded);
  } else {
    options_.warn(absl::StrCat("ignoring the cached token keys in ",
                               options_.cache_file, ": ",
                               loaded.status().message()));
  }
  Tick();
}

void Issuer::Tick() {
  const absl::Duration now = net::SteadyNow();
  if (now >= refresh_at_) Refresh();
  // The read cannot be cancelled, so no other one starts.
  if (is_file_ && is_refreshing_ && now - refresh_began_at_ > kFileTimeout)
    Report(absl::UnavailableError("reading the file has timed out"));
  loop_.After(absl::Seconds(1), [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->Tick();
  });
}

void Issuer::Refresh() {
  if (std::exchange(is_refreshing_, true)) return;
  refresh_began_at_ = net::SteadyNow();
  if (!is_file_) {
    return Fetch(source_, options_.jwks.empty() ? &Issuer::OnDiscovery
                                                : &Issuer::OnKeys);
  }
  net::CallBlocking(
      loop_,
      [path = source_] { return files::ReadFile(path, kKeySetBytesMax); },
      [weak = weak_from_this()](const absl::StatusOr<std::string>& json) {
        if (const auto self = weak.lock()) self->OnKeys(json);
      });
}

void Issuer::Fetch(const std::string& url, OnFetched then) {
  const absl::StatusOr<net::Endpoint> parsed = ParseKeyUrl(url);
  if (!parsed.ok()) return OnKeys(parsed.status());
  net::CallBlocking(
      loop_, [url = *parsed] { return HttpGet(url, kKeySetBytesMax); },
      [weak = weak_from_this(), then](const absl::StatusOr<std::string>& body) {
        if (const auto self = weak.lock()) ((*self).*then)(body);
      });
}

void Issuer::OnDiscovery(const absl::StatusOr<std::string>& document) {
  if (!document.ok()) return OnKeys(document);
  const auto parsed = ParseJsonFile(*document);
  const auto url =
      parsed.ok() ? TextOf(parsed->root(), "jwks_uri") : std::nullopt;
  if (!url)
    return OnKeys(absl::UnavailableError("the response has no jwks_uri"));
  const std::string issuer = TextOf(parsed->root(), "issuer").value_or("");
  if (!options_.policy.HasIssuer(issuer)) {
    return OnKeys(absl::UnavailableError(
        absl::StrContains(issuer, "{tenantid}")
            ? absl::StrCat("this issuer stands for many tenants; list theirs "
                           "in jwt_issuer and jwt_other_issuers, and set jwks "
                           "to ",
                           net::Shown(*url))
            : absl::StrCat("the issuer calls itself ", net::Shown(issuer),
                           "; jwt_issuer must be exactly that")));
  }
  Fetch(*url, &Issuer::OnKeys);
}

void Issuer::OnKeys(const absl::StatusOr<std::string>& json) {
  is_refreshing_ = false;
  const absl::Status taken = json.ok() ? TakeKeys(*json) : json.status();
  // The cache is the last resort: the issuer may have withdrawn one of its keys
  // while the node was down.
  if (cached_ && !taken.ok()) {
    keys_ = std::move(cached_->keys);
    fetched_at_ = cached_->fetched_at;
  }
  cached_.reset();
  const bool is_working = taken.ok() && keys_.size() > 0;
  refresh_at_ = net::SteadyNow() + (is_file_     ? kFileRefreshPeriod
                                    : is_working ? kUrlRefreshPeriod
                                                 : kRetryPause);
  Report(taken);
}

void Issuer::Report(const absl::Status& outcome) {
  if (std::exchange(trouble_, outcome) != outcome) {
    outcome.ok() ? options_.log(absl::StrCat("the token keys at ", source_,
                                             " are available again"))
                 : options_.warn(absl::StrCat(
                       "cannot refresh the token keys from ", source_, ": ",
                       outcome.message(), "; using the ", keys_.size(),
                       " known key(s)"));
  }
  for (const Waiting& it : std::exchange(waiting_, {}))
    it.done(Conclude(Check(it.token)));
}

absl::Status Issuer::TakeKeys(const std::string& json) {
  if (json_.empty() || json != json_) {
    DOVETAIL_ASSIGN_OR_RETURN(keys_, KeySet::Parse(json));
    json_ = json;
    if (keys_.size() > 0) {
      options_.log(absl::StrCat("loaded ", keys_.size(), " token key(s) from ",
                                source_));
    } else {
      options_.warn(absl::StrCat(
          "no end user can log in: ", source_,
          " lists no signing key for RSA (2048 to 8192 bits), ECDSA or "
          "Ed25519"));
    }
  }
  fetched_at_ = net::SteadyNow();
  if (!is_file_) cache_->Save(json);
  return absl::OkStatus();
}

absl::StatusOr<net::User> Issuer::Check(absl::string_view token) const {
  DOVETAIL_ASSIGN_OR_RETURN(
      AcceptedToken accepted,
      CheckToken(token, options_.policy, keys_, absl::Now()));
  accepted.user.is_key_listed = [weak = weak_from_this(),
                                 key = std::move(accepted.key)] {
    const auto self = weak.lock();
    return self != nullptr && self->keys_.Lists(key);
  };
  return std::move(accepted.user);
}

void Issuer::Verify(std::string token, OnUser done) {
  absl::StatusOr<net::User> user = Check(token);
  const absl::Duration now = net::SteadyNow();
  if (!absl::IsNotFound(user.status())) return done(std::move(user));
  if (!is_refreshing_ && now < next_search_at_) {
    if (is_file_ || !trouble_.ok()) return done(Conclude(std::move(user)));
    // The issuer may have added the key since.
    return done(absl::UnavailableError(absl::StrCat(
        "the node does not know the token's key, and can fetch the issuer's "
        "keys again in ",
        absl::FormatDuration(
            absl::Ceil(next_search_at_ - now, absl::Seconds(1))))));
  }
  if (waiting_.size() >= kWaitingTokensMax)
    return done(
        absl::UnavailableError("the node is fetching the issuer's keys"));
  waiting_.push_back({std::move(token), std::move(done)});
  if (is_refreshing_) return;
  next_search_at_ = now + (is_file_ ? kFileSearchPause : kUrlSearchPause);
  Refresh();
}

// An outage of the issuer must not look like a reason to log in again.
absl::StatusOr<net::User> Issuer::Conclude(
    absl::StatusOr<net::User> user) const {
  if (!absl::IsNotFound(user.status())) return user;
  if (trouble_.ok()) return absl::UnauthenticatedError(user.status().message());
  return absl::UnavailableError(
      "the node does not know the token's key, and cannot fetch the issuer's "
      "keys");
}

absl::Status Issuer::CheckReady() const {
  if (keys_.size() > 0) return absl::OkStatus();
  return absl::UnavailableError("the node has no usable key of the issuer");
}

net::TokenKeysReport Issuer::Health() const {
  const absl::Duration age =
      fetched_at_ ? net::SteadyNow() - *fetched_at_ : absl::ZeroDuration();
  return {fetched_at_.has_value(), keys_.size(),
          static_cast<uint64_t>(absl::ToInt64Milliseconds(age)),
          ReportedError(trouble_), ReportedError(cache_->trouble())};
}

}  // namespace dovetail::web
