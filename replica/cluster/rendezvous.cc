#include "replica/cluster/rendezvous.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "crdt/check.h"
#include "crdt/codec.h"
#include "crdt/text.h"

namespace dovetail::replica {

std::string RendezvousMessage::Encode() const {
  std::string bytes;
  crdt::Writer out(&bytes);
  out.Byte(crdt::kCodecVersion);
  out.Bytes(EncodeMemberRecord(sender));
  out.Fixed64(process);
  out.Bytes(settings);
  out.Varint(addresses.size());
  for (const std::string& address : addresses) out.Bytes(address);
  return bytes;
}

absl::StatusOr<RendezvousMessage> RendezvousMessage::Decode(
    absl::string_view bytes) {
  constexpr size_t kFieldBytesMax = 1 << 10;
  crdt::Reader in(bytes);
  in.ExpectVersion();
  RendezvousMessage message;
  DOVETAIL_ASSIGN_OR_RETURN(message.sender,
                            DecodeMemberRecord(in.Bytes(kFieldBytesMax)));
  message.process = in.Fixed64();
  message.settings = std::string(in.Bytes(kFieldBytesMax));
  const size_t count = in.Count(1);
  if (count > kAddressesMax) in.Fail("too many addresses");
  for (size_t i = 0; i < count && in.ok(); ++i) {
    std::string address(in.Bytes(kFieldBytesMax));
    if (i > 0 && address <= *message.addresses.rbegin())
      in.Fail("addresses out of order");
    message.addresses.insert(std::move(address));
  }
  DOVETAIL_RETURN_IF_ERROR(in.Finish());
  return message;
}

RendezvousMessage Rendezvous::message() const {
  RendezvousMessage message = self_;
  for (const auto& [address, heard] : heard_) message.addresses.insert(address);
  return message;
}

void Rendezvous::OnCall(const RendezvousMessage& theirs, absl::Duration now) {
  if (theirs.process == self_.process) return;
  const std::string& address = theirs.sender.client_address;
  if (heard_.size() == RendezvousMessage::kAddressesMax &&
      !heard_.contains(address))
    return OnTrouble(absl::ResourceExhaustedError(
        absl::StrCat("more than ", heard_.size(), " nodes are waiting")));
  Heard& heard = heard_[address];
  if (heard.message.process != theirs.process) changed_at_ = now;
  heard = {{theirs.sender, theirs.process, theirs.settings}, now};
}

std::set<std::string> Rendezvous::KnownAddresses() const {
  std::set<std::string> addresses = round_.mentioned;
  addresses.erase(self_.sender.client_address);
  addresses.merge(message().addresses);
  return addresses;
}

std::set<std::string> Rendezvous::BeginRound(absl::Duration now) {
  std::erase_if(heard_, [now](const auto& it) {
    return now - it.second.at > kForgetAfter;
  });
  std::set<std::string> addresses = KnownAddresses();
  round_ = {now};
  return addresses;
}

void Rendezvous::OnAnswer(const RendezvousMessage& theirs, bool is_seed,
                          absl::Duration now) {
  round_.seed_answered |= is_seed;
  if (theirs.process == self_.process) return;
  OnCall(theirs, now);
  round_.answered.insert(theirs.sender.client_address);
  round_.mentioned.insert(theirs.addresses.begin(), theirs.addresses.end());
}

absl::StatusOr<std::vector<MemberRecord>> Rendezvous::Candidates() const {
  std::vector<MemberRecord> nodes = {self_.sender};
  for (const auto& [address, heard] : heard_) {
    const RendezvousMessage& theirs = heard.message;
    const std::string who = absl::StrCat(crdt::Word(theirs.sender.name), " at ",
                                         crdt::Word(address));
    if (theirs.settings.empty())
      return absl::UnavailableError(absl::StrCat(
          "it exists already, and this node tries to reach its member ", who));
    if (theirs.settings != self_.settings)
      return absl::FailedPreconditionError(absl::StrCat(
          who, " has different settings: ", crdt::Word(theirs.settings),
          " there, ", crdt::Word(self_.settings), " here"));
    for (const MemberRecord& other : nodes) {
      if (other.name != theirs.sender.name && other.client_address != address)
        continue;
      return absl::FailedPreconditionError(absl::StrCat(
          "two nodes have the same name or address: ", who, " and ",
          crdt::Word(other.name), " at ", crdt::Word(other.client_address)));
    }
    nodes.push_back(theirs.sender);
  }
  std::ranges::sort(nodes, {}, &MemberRecord::name);
  return nodes;
}

absl::StatusOr<std::vector<MemberRecord>> Rendezvous::EndRound(
    absl::Duration now) const {
  DOVETAIL_RETURN_IF_ERROR(round_.trouble);
  DOVETAIL_ASSIGN_OR_RETURN(std::vector<MemberRecord> nodes, Candidates());
  const auto wait = [&](absl::string_view why) {
    const auto append_name = [](std::string* out, const MemberRecord& node) {
      *out += crdt::Word(node.name);
    };
    return absl::UnavailableError(
        absl::StrCat(nodes.size(), " of ", expected_, " nodes found (",
                     absl::StrJoin(nodes, ", ", append_name), ")", why));
  };
  if (!round_.seed_answered) return wait("; no seed of `join` answers");
  for (const std::string& address : KnownAddresses()) {
    if (!round_.answered.contains(address))
      return wait("; no answer from " + crdt::Word(address));
  }
  if (nodes.size() < expected_) return wait("");
  // After a pause of this process, the others may have forgotten it.
  const bool is_stale = now - round_.began > kForgetAfter / 2;
  if (nodes.front().name != self_.sender.name ||
      now < changed_at_ + kQuietTime || is_stale)
    return wait(
        absl::StrCat("; ", crdt::Word(nodes.front().name), " will create it"));
  return nodes;
}

}  // namespace dovetail::replica
