#include "src/web/http_get.h"

#include <curl/curl.h>
#include <openssl/ssl.h>

#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "net/io/repeated_log.h"

namespace dovetail::web {
namespace {

constexpr long kTimeoutSeconds = 10;

struct Body {
  size_t bytes_max = 0;
  std::string text = {};
};

size_t Append(char* data, size_t /*one*/, size_t bytes, void* to) {
  Body& body = *static_cast<Body*>(to);
  if (body.text.size() + bytes > body.bytes_max) return CURL_WRITEFUNC_ERROR;
  body.text.append(data, bytes);
  return bytes;
}

// OpenSSL's defaults honour SSL_CERT_FILE and SSL_CERT_DIR; libcurl's do not.
CURLcode TrustSystemCas(CURL* /*curl*/, void* context, void* /*unused*/) {
  return SSL_CTX_set_default_verify_paths(static_cast<SSL_CTX*>(context)) == 1
             ? CURLE_OK
             : CURLE_SSL_CACERT_BADFILE;
}

}  // namespace

absl::StatusOr<std::string> HttpGet(const net::Endpoint& url,
                                    size_t body_bytes_max) {
  char detail[CURL_ERROR_SIZE] = {};
  Body body{body_bytes_max};
  const std::unique_ptr<curl_slist, decltype(&curl_slist_free_all)> headers(
      curl_slist_append(nullptr, "Accept: application/json"),
      curl_slist_free_all);
  const std::unique_ptr<CURL, decltype(&curl_easy_cleanup)> curl(
      curl_easy_init(), curl_easy_cleanup);
  CURLcode code = curl == nullptr ? CURLE_FAILED_INIT : CURLE_OK;
  const auto set = [&](CURLoption option, auto value) {
    if (code == CURLE_OK) code = curl_easy_setopt(curl.get(), option, value);
  };
  set(CURLOPT_URL, ToString(url).c_str());
  set(CURLOPT_USERAGENT, "dovetaild");
  set(CURLOPT_HTTPHEADER, headers.get());
  set(CURLOPT_TIMEOUT, kTimeoutSeconds);
  set(CURLOPT_NOSIGNAL, 1L);
  set(CURLOPT_CAINFO, nullptr);
  set(CURLOPT_CAPATH, nullptr);
  set(CURLOPT_SSL_CTX_FUNCTION, TrustSystemCas);
  set(CURLOPT_WRITEFUNCTION, Append);
  set(CURLOPT_WRITEDATA, &body);
  set(CURLOPT_ERRORBUFFER, detail);
  // Only the loopback may do without TLS, so that request must stay here.
  if (net::IsLoopback(url)) set(CURLOPT_PROXY, "");
  if (code == CURLE_OK) code = curl_easy_perform(curl.get());

  if (code == CURLE_WRITE_ERROR) {
    return absl::UnavailableError(
        absl::StrCat("the response is larger than ", body_bytes_max, " bytes"));
  }
  if (code == CURLE_PEER_FAILED_VERIFICATION) {
    return absl::UnavailableError(absl::StrCat(
        detail,
        " (the trusted CAs are those of the package ca-certificates, "
        "or those in SSL_CERT_FILE)"));
  }
  // Its details often have durations, so each retry would be logged anew.
  if (code != CURLE_OK) return absl::UnavailableError(curl_easy_strerror(code));
  long status = 0;
  const char* location = nullptr;
  curl_easy_getinfo(curl.get(), CURLINFO_RESPONSE_CODE, &status);
  curl_easy_getinfo(curl.get(), CURLINFO_REDIRECT_URL, &location);
  if (status == 200) return std::move(body.text);
  return absl::UnavailableError(absl::StrCat(
      "HTTP status ", status,
      location == nullptr ? "" : ", a redirect to " + net::Shown(location)));
}

}  // namespace dovetail::web
