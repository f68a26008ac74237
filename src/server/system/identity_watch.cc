#include "src/server/system/identity_watch.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "src/console/phrases.h"

namespace dovetail::server {

IdentityWatch::IdentityWatch(net::EventLoop& loop,
                             std::shared_ptr<net::Trust> trust,
                             ReadPlain read_plain, Log log,
                             absl::Duration period, net::FileWatch::Stat stat)
    : trust_(std::move(trust)),
      read_plain_(std::move(read_plain)),
      log_(std::move(log)),
      files_(loop, net::IdentityFiles(trust_->file()), period,
             std::bind_front(&IdentityWatch::OnPoll, this), std::move(stat)) {
  WarnOfEnd();
}

void IdentityWatch::OnPoll(net::FileWatch::Files files) {
  const bool is_stalled = files == net::FileWatch::Files::kStalled;
  if (std::exchange(is_stalled_, is_stalled) != is_stalled && is_stalled) {
    log_(absl::StrCat("cannot check ", trust_->file(),
                      " for a new certificate: its disk does not respond"));
  }
  // A missing file is about to be replaced.
  if (files == net::FileWatch::Files::kChanged) ReloadIdentity();
  WarnOfEnd();
}

void IdentityWatch::Reload() {
  const auto plain = read_plain_();
  if (plain.ok()) {
    trust_->SetPlain(*plain);
  } else {
    log_(absl::StrCat(
        "cannot reload the `plain` setting, keeping the previous value: ",
        plain.status().message()));
  }
  files_.Reset();
  ReloadIdentity();
}

void IdentityWatch::ReloadIdentity() {
  const absl::Status read = trust_->Reload();
  if (!read.ok()) {
    return log_(absl::StrCat(
        "cannot reload the identity file, keeping the previous certificate: ",
        read.message()));
  }
  warned_ = absl::InfinitePast();
  log_(absl::StrCat(
      "reloaded the identity file: the certificate is valid until ",
      absl::FormatTime("%Y-%m-%d", trust_->context()->ends(),
                       absl::UTCTimeZone())));
}

void IdentityWatch::WarnOfEnd() {
  const absl::Time now = absl::Now();
  const absl::Duration left = trust_->context()->ends() - now;
  if (left > net::WarnBeforeEnd(trust_->context()->lifetime()) ||
      now - warned_ < absl::Hours(24))
    return;
  warned_ = now;
  log_(absl::StrCat(
      "this node's certificate ",
      left > absl::ZeroDuration()
          ? absl::StrCat("expires in ", console::DurationText(left))
          : std::string("has expired: peers and clients will reject it"),
      "; issue a new identity file with ",
      trust_->context()->IsFromBuiltInCa() ? "`dovetail ca renew`" : "your CA",
      " and copy it to ", trust_->file()));
}

}  // namespace dovetail::server
