#include "src/js/wasm/protocol.h"

namespace dovetail::js {
namespace {

void AppendView(crdt::Writer& out, const View& view) {
  out.Byte(static_cast<uint8_t>(view.type));
  out.Byte(static_cast<uint8_t>((view.present ? 1 : 0) | (view.flag ? 2 : 0) |
                                (view.number != 0 ? 4 : 0)));
  if (view.number != 0) out.Fixed64(static_cast<uint64_t>(view.number));
  out.Varint(view.values.size());
  for (const std::string& value : view.values) out.Bytes(value);
  out.Varint(view.fields.size());
  for (const auto& [field, inner] : view.fields) {
    out.Bytes(field.name);
    out.Byte(static_cast<uint8_t>(field.type));
    AppendView(out, inner);
  }
}

}  // namespace

void Output::Reply(uint64_t id, absl::string_view encoded) {
  crdt::Writer out = Add(Event::kReply);
  out.Varint(id);
  out.Bytes(encoded);
}

std::string Encode(const c_interface::Outcome& outcome) {
  const Reading<View>& read = outcome.read;
  std::string bytes;
  crdt::Writer out(&bytes);
  out.Byte(static_cast<uint8_t>(outcome.status.code()));
  out.Bytes(outcome.status.message());
  for (const bool flag :
       {outcome.is_write && MayHaveTakenEffect(outcome.status),
        IsConditionFailed(outcome.status), read.more,
        read.held() == Held::kWhole, outcome.changed,
        read.receipt.durability == Durability::kFsync})
    out.Byte(flag ? 1 : 0);
  out.Varint(read.receipt.nodes.size());
  out.Varint(read.receipt.stand_ins.size());
  out.Varint(read.expires
                 ? static_cast<uint64_t>(absl::ToUnixMillis(*read.expires))
                 : 0);
  out.Bytes(read.token ? read.token->Encode() : outcome.draft);
  out.Bytes(outcome.changes.cursor);
  const std::optional<uint32_t> condition = FailedConditionOf(outcome.status);
  out.Varint(condition ? *condition + 1 : 0);
  out.Varint(outcome.candidates);
  AppendView(out, outcome.unreadable);
  AppendView(out, read.value);
  return bytes;
}

}  // namespace dovetail::js
