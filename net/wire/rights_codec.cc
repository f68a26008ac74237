// The part of client_codec.h that is about rights.
#include <string>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "net/wire/client_codec.h"
#include "net/wire/guarded.h"
#include "net/wire/wire_data.h"

namespace dovetail::net {
namespace {

using replica::RightsChange;
using replica::RightsRule;

std::string BytesOf(capnp::Data::Reader in) {
  return {reinterpret_cast<const char*>(in.begin()), in.size()};
}

void EncodeRule(const replica::RightsPlace& place, replica::RightsMask rights,
                wire::RightsRule::Builder out) {
  out.setWho(AsText(place.who));
  out.setBucket(AsData(place.bucket));
  out.setPrefix(AsData(place.prefix));
  out.setRights(rights);
}

// Checked where it is used: a reply may have rules of a newer node.
RightsRule DecodeRule(wire::RightsRule::Reader in) {
  return {
      {AsString(in.getWho()), BytesOf(in.getBucket()), BytesOf(in.getPrefix())},
      in.getRights()};
}

absl::StatusOr<RightsRequest> DecodeChange(wire::RightsRequest::Reader in) {
  RightsRule rule = DecodeRule(in.isGrant() ? in.getGrant() : in.getRevoke());
  if (rule.rights == 0) {
    return absl::InvalidArgumentError(absl::StrCat(
        "unknown permissions ", rule.rights, " (a newer version?)"));
  }
  return RightsChange{std::move(rule.place), rule.rights,     in.isGrant(),
                      in.getIsShared(),      in.getIsExact(), in.getLastsMs()};
}

}  // namespace

void EncodeRightsRequest(const RightsRequest& request,
                         wire::RightsRequest::Builder out) {
  const auto* const change = std::get_if<RightsChange>(&request);
  if (change == nullptr) return out.setList();
  EncodeRule(change->place, change->rights,
             change->give ? out.initGrant() : out.initRevoke());
  out.setIsShared(change->is_shared);
  out.setIsExact(change->is_exact);
  out.setLastsMs(change->lasts_ms);
}

absl::StatusOr<RightsRequest> DecodeRightsRequest(
    wire::RightsRequest::Reader in) {
  return Guarded([&]() -> absl::StatusOr<RightsRequest> {
    switch (in.which()) {
      case wire::RightsRequest::LIST:
        return ListRights();
      case wire::RightsRequest::GRANT:
      case wire::RightsRequest::REVOKE:
        return DecodeChange(in);
    }
    return absl::InvalidArgumentError("unknown permissions request");
  });
}

void EncodeRightsReply(const absl::StatusOr<RightsRules>& reply,
                       wire::RightsReply::Builder out) {
  if (!reply.ok()) return EncodeError(reply.status(), out.initError());
  auto rules = out.initRules(Size(reply->size()));
  for (unsigned i = 0; i < rules.size(); ++i) {
    EncodeRule((*reply)[i].place, (*reply)[i].rights, rules[i]);
  }
}

absl::StatusOr<RightsRules> DecodeRightsReply(wire::RightsReply::Reader in) {
  return Guarded([&]() -> absl::StatusOr<RightsRules> {
    if (in.isError()) return DecodeError(in.getError());
    if (!in.isRules()) {
      return absl::InvalidArgumentError("reply of an unknown kind");
    }
    RightsRules rules;
    for (const auto rule : in.getRules()) rules.push_back(DecodeRule(rule));
    return rules;
  });
}

}  // namespace dovetail::net
