#include "replica/commands/command_message.h"

#include <algorithm>
#include <string>
#include <utility>

#include "crdt/check.h"
#include "crdt/limits.h"
#include "replica/maybe.h"
#include "replica/retry_after.h"

namespace dovetail::replica {
namespace {

using crdt::Reader;
using crdt::Writer;

// The first byte: the place in CommandWord.
enum Tag : uint8_t { kCall, kAnswer, kPassed, kDone, kAttestation };
enum CallFlag : uint8_t { kClaims = 1, kExtended = 2 };

// Far from the end of 64 bits: there is always a greater term, and times add
// up.
constexpr uint64_t kNumberMax = uint64_t{1} << 62;

uint64_t ReadNumber(Reader& in) {
  const uint64_t number = in.Varint();
  if (number > kNumberMax) in.Fail("number out of range");
  return in.ok() ? number : 0;
}

uint8_t ReadByteUpTo(Reader& in, uint8_t most) {
  const uint8_t byte = in.Byte();
  if (byte > most) in.Fail("byte value out of range");
  return in.ok() ? byte : 0;
}

bool ReadFlag(Reader& in) { return ReadByteUpTo(in, 1) == 1; }

void AppendTime(Writer& out, absl::Duration time) {
  out.Varint(static_cast<uint64_t>(
      std::max<int64_t>(0, absl::ToInt64Microseconds(time))));
}

absl::Duration ReadTime(Reader& in) {
  return absl::Microseconds(static_cast<int64_t>(ReadNumber(in)));
}

crdt::EventSet ReadEvents(Reader& in) {
  absl::StatusOr<crdt::EventSet> events = crdt::EventSet::ReadFrom(in);
  if (events.ok()) return *std::move(events);
  in.Fail(events.status().message());
  return {};
}

void AppendTicket(Writer& out, const ReadTicket& ticket) {
  out.Fixed64(crdt::ActorBits(ticket.incarnation));
  out.Varint(ticket.sequence);
}

ReadTicket ReadTicketOf(Reader& in) {
  return {crdt::ActorId{in.Fixed64()}, in.Varint()};
}

void AppendRun(Writer& out, const crdt::DotRun& run) {
  out.Fixed64(crdt::ActorBits(run.actor));
  out.Varint(run.first);
  out.Varint(run.count);
}

crdt::DotRun ReadRunOfWrites(Reader& in) {
  const crdt::DotRun run{crdt::ActorId{in.Fixed64()}, ReadNumber(in),
                         ReadNumber(in)};
  if (run.first == 0 || run.count == 0) in.Fail("invalid event range");
  return run;
}

void Append(Writer& out, const HomeCall& call) {
  AppendTerm(out, call.term);
  AppendRingStamp(out, call.ring);
  out.Fixed64(crdt::ActorBits(call.receiver));
  out.Varint(call.round);
  AppendTime(out, call.sent);
  const bool is_extended = call.extension >= absl::Microseconds(1);
  out.Byte((call.claims ? kClaims : 0) | (is_extended ? kExtended : 0));
  call.needs.AppendTo(out);
  if (is_extended) AppendTime(out, call.extension);
}

// Braces are evaluated from left to right.
HomeCall ReadCall(Reader& in) {
  HomeCall call{ReadTerm(in), ReadRingStamp(in), crdt::ActorId{in.Fixed64()},
                ReadNumber(in), ReadTime(in)};
  const uint8_t flags = ReadByteUpTo(in, kClaims | kExtended);
  call.claims = (flags & kClaims) != 0;
  call.needs = ReadEvents(in);
  if ((flags & kExtended) == 0) return call;
  call.extension = ReadTime(in);
  if (call.extension == absl::ZeroDuration()) in.Fail("empty lease extension");
  return call;
}

void Append(Writer& out, const HomeAnswer& answer) {
  Append(out, answer.call);
  out.Byte(static_cast<uint8_t>(answer.kind));
  AppendTerm(out, answer.granted);
  answer.applied.AppendTo(out);
  const int standing =
      answer.standing ? 1 + static_cast<int>(*answer.standing) : 0;
  out.Byte(static_cast<uint8_t>(2 * standing + (answer.doubts ? 1 : 0)));
}

HomeAnswer ReadHomeAnswer(Reader& in) {
  constexpr auto kLast = static_cast<uint8_t>(HomeAnswer::Kind::kLeaving);
  HomeAnswer answer{ReadCall(in),
                    static_cast<HomeAnswer::Kind>(ReadByteUpTo(in, kLast)),
                    ReadTerm(in), ReadEvents(in)};
  const uint8_t state = ReadByteUpTo(in, 7);
  answer.doubts = state % 2 == 1;
  if (state >= 2) answer.standing = static_cast<Standing>(state / 2 - 1);
  return answer;
}

void Append(Writer& out, const PassedCommands& passed) {
  AppendTicket(out, passed.ticket);
  out.Varint(passed.number);
  out.Fixed64(crdt::ActorBits(passed.receiver));
  out.Byte(passed.hops);
  AppendTime(out, passed.timeout);
  const CommandBatch& batch = passed.batch;
  out.Bytes(batch.bucket);
  out.Byte(batch.dialect);
  out.Fixed64(batch.chance);
  out.Byte(batch.transaction ? 1 : 0);
  out.Varint(batch.answer_bytes_max);
  out.Byte(batch.first_whole ? 1 : 0);
  out.Varint(batch.commands.size());
  for (const crdt::Words& words : batch.commands) {
    out.Varint(words.size());
    for (const std::string& word : words) out.Bytes(word);
  }
  for (const crdt::DotRun& run : batch.own_writes) AppendRun(out, run);
}

CommandBatch ReadBatch(Reader& in) {
  CommandBatch batch;
  batch.bucket = std::string(in.Bytes(crdt::kBucketBytesMax));
  batch.dialect = in.Byte();
  batch.chance = in.Fixed64();
  batch.transaction = ReadFlag(in);
  batch.answer_bytes_max = in.Varint();
  batch.first_whole = ReadFlag(in);
  size_t bytes = 0;
  for (size_t commands = in.Count(2); commands > 0 && in.ok(); --commands) {
    crdt::Words& words = batch.commands.emplace_back();
    size_t count = in.Count(1);
    words.reserve(std::min<size_t>(count, 8));
    for (; count > 0 && in.ok(); --count) {
      bytes += kWordBytes +
               words.emplace_back(in.Bytes(kCommandBatchBytesMax)).size();
      if (bytes > kCommandBatchBytesMax) in.Fail("the commands are too long");
    }
    if (words.empty()) in.Fail("a command has no name");
  }
  while (in.ok() && in.remaining() > 0 &&
         batch.own_writes.size() < kOwnWritesMax) {
    batch.own_writes.push_back(ReadRunOfWrites(in));
  }
  return batch;
}

PassedCommands ReadPassed(Reader& in) {
  PassedCommands passed{
      ReadTicketOf(in), ReadNumber(in), crdt::ActorId{in.Fixed64()},
      in.Byte(),        ReadTime(in),   ReadBatch(in)};
  if (passed.number == 0) in.Fail("commands are numbered from 1");
  return passed;
}

void Append(Writer& out, const CommandsDone& done) {
  AppendTicket(out, done.ticket);
  out.Byte(done.goes_on ? 1 : 0);
  out.Fixed64(Index(done.home));
  out.Varint(done.answers.size());
  for (const absl::StatusOr<std::string>& answer : done.answers) {
    const absl::Status& status = answer.status();
    out.Byte(static_cast<uint8_t>(status.code()));
    out.Bytes(answer.ok() ? *answer : status.message());
    if (answer.ok()) continue;
    out.Byte(MayHaveTakenEffect(status) ? 1 : 0);
    AppendTime(out, RetryAfterOf(status).value_or(absl::ZeroDuration()));
  }
  if (done.own_writes == OwnWrites()) return;
  out.Byte(done.own_writes.lacking ? 1 : 0);
  if (!done.own_writes.lacking) AppendRun(out, done.own_writes.made);
}

absl::StatusOr<std::string> ReadOneAnswer(Reader& in) {
  const auto code = static_cast<absl::StatusCode>(ReadByteUpTo(
      in, static_cast<uint8_t>(absl::StatusCode::kUnauthenticated)));
  const absl::string_view bytes = in.Bytes(kCommandBatchBytesMax);
  if (code == absl::StatusCode::kOk) return std::string(bytes);
  absl::Status status(code, bytes);
  if (ReadFlag(in)) status = MarkMaybe(std::move(status));
  const absl::Duration after = ReadTime(in);
  if (after == absl::ZeroDuration()) return status;
  return WithRetryAfter(std::move(status), after);
}

CommandsDone ReadDone(Reader& in) {
  CommandsDone done{ReadTicketOf(in), ReadFlag(in), NodeId{in.Fixed64()}};
  const size_t answers = in.Count(2);
  if (answers > kCommandBatchBytesMax / kWordBytes) in.Fail("too many answers");
  for (size_t i = 0; i < answers && in.ok(); ++i) {
    done.answers.push_back(ReadOneAnswer(in));
  }
  if (!in.ok() || in.remaining() == 0) return done;
  done.own_writes.lacking = ReadFlag(in);
  if (!done.own_writes.lacking) done.own_writes.made = ReadRunOfWrites(in);
  return done;
}

void Append(Writer& out, const Attestation& attestation) {
  out.Fixed64(crdt::ActorBits(attestation.receiver));
  out.Fixed64(crdt::ActorBits(attestation.predecessor));
  AppendRingStamp(out, attestation.ring);
}

Attestation ReadAttestation(Reader& in) {
  return {crdt::ActorId{in.Fixed64()}, crdt::ActorId{in.Fixed64()},
          ReadRingStamp(in)};
}

CommandWord ReadWord(Reader& in) {
  switch (ReadByteUpTo(in, kAttestation)) {
    case kCall:
      return ReadCall(in);
    case kAnswer:
      return ReadHomeAnswer(in);
    case kPassed:
      return ReadPassed(in);
    case kDone:
      return ReadDone(in);
    default:
      return ReadAttestation(in);
  }
}

}  // namespace

size_t BytesOf(const crdt::Words& words) {
  size_t bytes = 0;
  for (const std::string& word : words) bytes += kWordBytes + word.size();
  return bytes;
}

size_t BytesOf(const CommandBatch& batch) {
  size_t bytes = 0;
  for (const crdt::Words& words : batch.commands) bytes += BytesOf(words);
  return bytes;
}

void AppendTerm(Writer& out, const Term& term) {
  out.Varint(term.number);
  out.Fixed64(Index(term.node));
  out.Fixed64(crdt::ActorBits(term.process));
}

Term ReadTerm(Reader& in) {
  return {ReadNumber(in), NodeId{in.Fixed64()}, crdt::ActorId{in.Fixed64()}};
}

CommandMessage Encode(const CommandWord& word) {
  constexpr size_t kUsualBytes = 127;
  const auto* const passed = std::get_if<PassedCommands>(&word);
  CommandMessage message;
  message.bytes.reserve(kUsualBytes + (passed ? BytesOf(passed->batch) : 0));
  Writer out(&message.bytes);
  out.Byte(static_cast<uint8_t>(word.index()));
  std::visit([&](const auto& body) { Append(out, body); }, word);
  return message;
}

absl::StatusOr<CommandWord> Decode(const CommandMessage& message) {
  Reader in(message.bytes);
  CommandWord word = ReadWord(in);
  DOVETAIL_RETURN_IF_ERROR(in.Finish());
  return word;
}

bool IsAnswer(const CommandMessage& message) {
  return !message.bytes.empty() &&
         (message.bytes.front() == kAnswer || message.bytes.front() == kDone);
}

}  // namespace dovetail::replica
