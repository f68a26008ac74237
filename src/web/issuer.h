// Verifies tokens with the current keys of their issuer. The keys come from a
// file or a URL. Every well-formed key set replaces them, even an empty one;
// only a failed read or a malformed document leaves them as they are.
#ifndef DOVETAIL_SRC_WEB_ISSUER_H_
#define DOVETAIL_SRC_WEB_ISSUER_H_

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "net/access/user.h"
#include "net/health_report.h"
#include "net/io/event_loop.h"
#include "src/web/key_cache.h"
#include "src/web/token_check.h"

namespace dovetail::web {

struct IssuerOptions {
  TokenPolicy policy;
  // A file or a URL. Empty: found by OpenID Connect discovery.
  std::string jwks;
  std::string cache_file;
  std::function<void(const std::string&)> log;
  std::function<void(const std::string&)> warn;
};

// Checks a file, or the form of the URL. Errors: InvalidArgument.
absl::Status CheckKeySource(const IssuerOptions& options);

// On the thread of its loop, which must outlive it.
class Issuer : public std::enable_shared_from_this<Issuer> {
 public:
  using OnUser = std::function<void(absl::StatusOr<net::User>)>;

  Issuer(net::EventLoop& loop, IssuerOptions options);
  void Start();

  // As net::VerifyToken.
  void Verify(std::string token, OnUser done);
  // Unavailable while it has no keys.
  absl::Status CheckReady() const;
  net::TokenKeysReport Health() const;

 private:
  struct Waiting {
    std::string token;
    OnUser done;
  };
  using OnFetched = void (Issuer::*)(const absl::StatusOr<std::string>&);

  void Tick();
  void Refresh();
  void Fetch(const std::string& url, OnFetched then);
  void OnDiscovery(const absl::StatusOr<std::string>& document);
  void OnKeys(const absl::StatusOr<std::string>& json);
  // Logs a change of the outcome, and answers the tokens that wait.
  void Report(const absl::Status& outcome);
  absl::Status TakeKeys(const std::string& json);
  // With the current keys. Errors: as of CheckToken.
  absl::StatusOr<net::User> Check(absl::string_view token) const;
  absl::StatusOr<net::User> Conclude(absl::StatusOr<net::User> user) const;

  net::EventLoop& loop_;
  const IssuerOptions options_;
  const bool is_file_;
  const std::string source_;  // the file, or the first URL to fetch
  const std::shared_ptr<KeyCache> cache_;  // stays empty for a file
  std::optional<FetchedKeys> cached_;      // until the first refresh ends
  KeySet keys_;
  std::string json_;  // of `keys_`, unless they are from the cache
  std::optional<absl::Duration> fetched_at_;  // of `keys_`
  absl::Status trouble_;                      // of the last refresh
  bool is_refreshing_ = false;
  absl::Duration refresh_at_;
  absl::Duration refresh_began_at_;
  absl::Duration next_search_at_;  // for an unknown key
  std::vector<Waiting> waiting_;
};

}  // namespace dovetail::web

#endif  // DOVETAIL_SRC_WEB_ISSUER_H_
