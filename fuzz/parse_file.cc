// Any bytes as a file that people write or copy: it is read, or refused with an
// error. The first byte, a digit, says which kind of file it is.
#include <openssl/err.h>
#include <openssl/x509.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "fuzz/choices.h"
#include "net/tls/identity.h"
#include "src/backup/manifest.h"
#include "src/cli/forms.h"
#include "src/server/data/cluster_file.h"
#include "src/server/settings/config.h"

namespace dovetail {
namespace {

void Settings(absl::string_view text) {
  server::Config config;
  if (!server::ApplyToml(config, text, "node.toml").ok()) return;
  server::Check(config).IgnoreError();
}

// A name is written in one way, or two identities could be taken for one.
void Name(absl::string_view uri) {
  const auto name = net::ParseIdentityUri(uri);
  DOVETAIL_CHECK(!name.ok() || net::UriOf(*name) == uri);
}

void Certificate(absl::string_view der) {
  const auto* bytes = reinterpret_cast<const unsigned char*>(der.data());
  const net::OpenSslPtr<X509> certificate(
      d2i_X509(nullptr, &bytes, static_cast<long>(der.size())));
  if (certificate == nullptr) return;
  DOVETAIL_CHECK(!net::ToMinute(net::EndOf(certificate.get())).empty());
  const auto name = net::NameIn(certificate.get());
  DOVETAIL_CHECK(!name.ok() || net::CheckIdentityName(name->name).ok());
}

// This and the next with the right checksum, which no mutation would find.
void Manifest(absl::string_view text) {
  const auto checked = [](absl::string_view body) {
    return absl::StrCat(body, "check ", backup::HexOf(replica::HashBytes(body)),
                        "\n");
  };
  const size_t node = std::min(text.find("dovetail backup"), text.size());
  const auto cluster = backup::DecodeClusterManifest(
      checked(absl::StrCat(text.substr(0, node), checked(text.substr(node)))));
  DOVETAIL_CHECK(!cluster ||
                 backup::DecodeClusterManifest(Encode(*cluster)) == cluster);
  const auto manifest = backup::Decode(checked(text));
  DOVETAIL_CHECK(!manifest || backup::Decode(backup::Encode(*manifest)));
}

void ClusterFile(absl::string_view body) {
  std::string bytes = "dovetail cluster, layout 1\n";
  crdt::Writer file(&bytes);
  file.Bytes(body);
  file.Fixed64(replica::HashBytes(body).high);
  file.Fixed64(replica::HashBytes(body).low);
  server::DecodeClusterState(bytes).IgnoreError();
}

void FuzzAnnouncements(absl::string_view body) {
  crdt::Reader in(body);
  const auto read = replica::Announcements::ReadFrom(in);
  if (!in.Finish().ok()) return;
  std::string bytes;
  crdt::Writer out(&bytes);
  read.AppendTo(out);
  crdt::Reader again(bytes);
  DOVETAIL_CHECK(replica::Announcements::ReadFrom(again) == read);
}

}  // namespace
}  // namespace dovetail

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace dovetail;
  fuzz::Choices input(data, size);
  const uint8_t kind = input.Byte();
  const absl::string_view file = input.rest();
  if (kind == '0') Settings(file);
  if (kind == '1') cli::ParseOperation(file).IgnoreError();
  if (kind == '2') Name(file);
  if (kind == '3') Certificate(file);
  if (kind == '4') net::ParseIdentity(file).IgnoreError();
  if (kind == '5') Manifest(file);
  if (kind == '6') ClusterFile(file);
  if (kind == '7') FuzzAnnouncements(file);
  ERR_clear_error();
  return 0;
}
