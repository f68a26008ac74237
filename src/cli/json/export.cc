// `dovetail json export` and `convert`, which both walk a bucket.
#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "crdt/check.h"
#include "crdt/text.h"
#include "src/cli/bulk/export_lines.h"
#include "src/cli/bulk/read_ahead.h"
#include "src/cli/json/bulk_writes.h"
#include "src/cli/json/transfer.h"
#include "src/client/document.h"

namespace dovetail::cli {
namespace {

ExportOptions ObjectsOfType(const TransferOptions& options, Type type) {
  return {options.bucket, options.prefix, type, options.call};
}

absl::StatusOr<std::string> WithKeyField(const std::string& text,
                                         absl::string_view key,
                                         const std::string& field) {
  DOVETAIL_ASSIGN_OR_RETURN(crdt::ParsedJson json,
                            crdt::ParsedJson::Parse(text));
  const absl::StatusOr<std::string> own = KeyOfRecord(json.root(), field);
  if (own.ok() && *own == key) return text;
  if (!absl::IsNotFound(own.status()) || absl::StartsWith(field, "/") ||
      !crdt::IsUtf8(key) || key.empty()) {
    return absl::FailedPreconditionError(
        absl::StrCat("its field ", crdt::QuoteJson(field),
                     " cannot hold its key; choose another --key or --prefix"));
  }
  return absl::StrCat("{", crdt::QuoteJson(field), ":", crdt::QuoteJson(key),
                      text == "{}" ? "" : ",", text.substr(1));
}

bool HasKeyInSomeMember(const std::string& text, absl::string_view key) {
  const auto json = crdt::ParsedJson::Parse(text);
  return json.ok() &&
         std::ranges::any_of(json->root().children, [key](const auto& member) {
           return member.text == key || member.AsString() == key;
         });
}

absl::Status CheckOutput(const std::ostream& out) {
  if (out.good()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("cannot write the output: ", std::strerror(errno)));
}

// Reads the document, then the map, and writes the copy.
void ConvertMap(Caller& caller, const ObjectId& map, const CallOptions& call,
                const BulkWrites::Done& done) {
  Mutation write;
  write.object = {map.bucket, map.key, Type::kJson};
  write.verb = crdt::Verb::kWrite;
  const auto copy = [&caller, call, done, write](auto read) mutable {
    if (!read.ok()) return done(read.status());
    if (!read->present) return done(false);
    if (!read->consistent)
      return done(absl::FailedPreconditionError("it is being written"));
    Mutation expiry;
    expiry.object = write.object;
    expiry.verb = read->expires ? crdt::Verb::kExpireAt : crdt::Verb::kPersist;
    if (read->expires) expiry.amount = absl::ToUnixMillis(*read->expires);
    write.value = std::move(read->value);
    caller.Submit(replica::WriteRequest{{std::move(write), std::move(expiry)}},
                  call, [done](Result result) {
                    result.ok() ? done(true) : done(result.status());
                  });
  };
  replica::ReadRequest probe;
  probe.spec.object = write.object;
  probe.spec.want_token = probe.spec.token_for_expiry = true;
  caller.Submit(std::move(probe), call, [=, &caller](Result found) {
    if (!found.ok()) return done(found.status());
    if (std::get<replica::ReadReply>(*found).result.view.present)
      return done(false);
    Document(Bucket(internal::PlaceOfBucket(caller, map.bucket)).map(map.key))
        .ReadAsync({call.read, call.timeout, false, call.quorums}, copy);
  });
}

}  // namespace

absl::StatusOr<uint64_t> ExportRecords(Caller& caller,
                                       const TransferOptions& options,
                                       bool as_array, std::ostream& out,
                                       std::ostream& notes) {
  const ExportOptions listing = ObjectsOfType(options, Type::kJson);
  ReadAhead objects(caller, listing);
  Progress progress(options.progress);
  uint64_t count = 0;
  bool omits = false;
  bool omits_keys = false;
  if (as_array) out << "[\n";
  while (true) {
    DOVETAIL_ASSIGN_OR_RETURN(const auto object, objects.Next());
    if (!object) break;
    if (options.omissions != nullptr &&
        options.omissions->TryAdd(object->id, object->answer.status()))
      continue;
    const std::string key = object->id.key.substr(options.prefix.size());
    const auto* const reply =
        object->answer.ok() ? &std::get<replica::ReadReply>(*object->answer)
                            : nullptr;
    if (reply != nullptr && !reply->result.view.present) continue;
    absl::StatusOr<std::string> record =
        reply != nullptr
            ? absl::StatusOr<std::string>(reply->result.view.values.at(0))
            : object->answer.status();
    if (record.ok() && !options.key_field.empty())
      record = WithKeyField(*record, key, options.key_field);
    if (!record.ok()) {
      return absl::Status(record.status().code(),
                          absl::StrCat(crdt::ToString(object->id), ": ",
                                       record.status().message()));
    }
    omits = omits || reply->result.expires_ms != 0 ||
            !AtomicPointersOf(reply->result).empty();
    omits_keys = omits_keys || (options.key_field.empty() &&
                                !HasKeyInSomeMember(*record, key));
    objects.NoteBytes(2 * record->size());
    out << (as_array && count > 0 ? ",\n" : "") << *record
        << (as_array ? "" : "\n");
    DOVETAIL_RETURN_IF_ERROR(CheckOutput(out));
    ++count;
    if (progress.IsDue())
      progress.Show(count, std::nullopt,
                    absl::StrFormat("%d documents", count));
  }
  progress.Finish();
  if (as_array) out << (count > 0 ? "\n]\n" : "]\n");
  DOVETAIL_RETURN_IF_ERROR(CheckOutput(out.flush()));
  if (omits)
    notes << "dovetail: note: plain records omit TTLs, and which values are "
             "atomic; `dovetail export` keeps both\n";
  if (omits_keys)
    notes << "dovetail: note: not all records contain their keys; to import "
             "them again, export them with --key id\n";
  return count;
}

Exit ConvertMaps(Caller& caller, const TransferOptions& options,
                 const Output& output) {
  const ExportOptions listing = ObjectsOfType(options, Type::kMap);
  ReadAhead maps(caller, listing);
  BulkWrites writes(output, options.progress, "converted");
  for (uint64_t count = 0;; ++count) {
    const auto map = maps.Next();
    if (!map.ok() || !*map) return writes.Finish(map.status());
    if (absl::Status on = writes.CheckIsWorthGoingOn(); !on.ok())
      return writes.Finish(on);
    const auto& [id, page] = **map;
    // A map of more than one page is converted alone.
    const bool is_large =
        !page.ok() || std::get<replica::ReadReply>(*page).result.more;
    const size_t bytes =
        is_large
            ? kDocumentBytesMax
            : crdt::ToString(std::get<replica::ReadReply>(*page).result.view)
                  .size();
    maps.NoteBytes(bytes);
    ConvertMap(caller, id, options.call,
               writes.Begin(crdt::ToString(id), bytes));
    writes.ShowProgress(count, std::nullopt);
  }
}

}  // namespace dovetail::cli
