#include "net/wire/json_codec.h"

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/limits.h"
#include "net/wire/guarded.h"
#include "net/wire/wire_data.h"

namespace dovetail::net {
namespace {

// Counts `in` against `room` before it is copied.
absl::StatusOr<std::string> TakeJsonBytes(capnp::Data::Reader in,
                                          size_t& room) {
  if (in.size() > room) {
    return absl::ResourceExhaustedError(
        absl::StrCat("a json operation exceeds ", crdt::kJsonEditBytesMax,
                     " bytes (kJsonEditBytesMax)"));
  }
  room -= in.size();
  return AsString(in);
}

absl::Status DecodeJsonWrite(wire::JsonWrite::Reader in, size_t room,
                             crdt::Operation& out) {
  DOVETAIL_ASSIGN_OR_RETURN(out.value, TakeJsonBytes(in.getText(), room));
  if (in.getAtomic().size() > crdt::kJsonEntriesMax) {
    return absl::ResourceExhaustedError(
        absl::StrCat(in.getAtomic().size(), " atomic values; the limit is ",
                     crdt::kJsonEntriesMax, " (kJsonEntriesMax)"));
  }
  for (const capnp::Data::Reader pointer : in.getAtomic()) {
    DOVETAIL_ASSIGN_OR_RETURN(out.elements.emplace_back(),
                              TakeJsonBytes(pointer, room));
  }
  return absl::OkStatus();
}

}  // namespace

void EncodeJsonAction(const crdt::Operation& operation,
                      wire::Mutation::Action::Builder out) {
  if (operation.verb == crdt::Verb::kEdit)
    return out.setEdit(AsData(operation.value));
  if (operation.verb == crdt::Verb::kPatch) {
    auto patch = out.initPatch();
    patch.setSteps(AsData(operation.value));
    patch.setWriter(operation.positions.writer);
    patch.setCount(operation.positions.count);
    return patch.setNowUs(operation.positions.now_us);
  }
  auto write = out.initWriteJson();
  write.setText(AsData(operation.value));
  auto atomic = write.initAtomic(Size(operation.elements.size()));
  for (unsigned i = 0; i < atomic.size(); ++i)
    atomic.set(i, AsData(operation.elements[i]));
}

absl::Status DecodeJsonAction(wire::Mutation::Action::Reader in,
                              crdt::Operation& out) {
  if (out.object.type != crdt::Type::kJson) {
    return absl::InvalidArgumentError(
        "`writeJson`, `patch` and `edit` are only for the type json");
  }
  size_t room = crdt::kJsonEditBytesMax;
  if (in.isWriteJson()) {
    out.verb = crdt::Verb::kWrite;
    return DecodeJsonWrite(in.getWriteJson(), room, out);
  }
  out.verb = in.isEdit() ? crdt::Verb::kEdit : crdt::Verb::kPatch;
  DOVETAIL_ASSIGN_OR_RETURN(
      out.value,
      TakeJsonBytes(in.isEdit() ? in.getEdit() : in.getPatch().getSteps(),
                    room));
  if (in.isPatch()) {
    const wire::JsonPatch::Reader patch = in.getPatch();
    out.positions = {patch.getWriter(), patch.getCount(), patch.getNowUs()};
  }
  return absl::OkStatus();
}

void EncodeEditReport(const replica::WriteReply& reply,
                      wire::WriteResult::Builder out) {
  if (!reply.first_edit && reply.lost_entries.empty()) return;
  auto report = out.initEdits();
  const crdt::Dot first = reply.first_edit.value_or(crdt::Dot());
  report.setActor(crdt::ActorBits(first.actor));
  report.setCounter(first.counter);
  report.setLost(
      kj::arrayPtr(reply.lost_entries.data(), reply.lost_entries.size()));
}

void DecodeEditReport(wire::WriteResult::Reader in, replica::WriteReply& out) {
  if (!in.hasEdits()) return;
  const wire::EditReport::Reader report = in.getEdits();
  if (report.getCounter() != 0)
    out.first_edit = {crdt::ActorId{report.getActor()}, report.getCounter()};
  for (const uint32_t offset : report.getLost())
    out.lost_entries.push_back(offset);
}

}  // namespace dovetail::net
