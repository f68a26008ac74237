// `dovetail json import`.
#include <memory>
#include <set>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/text.h"
#include "replica/hash.h"
#include "src/cli/json/bulk_writes.h"
#include "src/cli/json/text_input.h"
#include "src/cli/json/transfer.h"
#include "src/client/operations/answers.h"

namespace dovetail::cli {
namespace {

// About 400 MB.
constexpr size_t kRememberedKeysMax = 10'000'000;

class Importer {
 public:
  Importer(Caller& caller, const TransferOptions& options,
           const ImportOptions& input, const Output& output)
      : caller_(caller),
        options_(options),
        input_(input),
        output_(output),
        writes_(output, options.progress, "imported"),
        unused_atomic_(input.atomic.begin(), input.atomic.end()) {}

  Exit Run(std::istream& in) { return writes_.Finish(ReadAll(in)); }

 private:
  absl::Status ReadAll(std::istream& in) {
    TextInput text(in, input_.input_name, input_.encoding);
    DOVETAIL_ASSIGN_OR_RETURN(std::string piece, text.Next());
    const absl::string_view start = absl::StripLeadingAsciiWhitespace(piece);
    if (start.empty() && in.eof()) {
      output_.error << "dovetail: note: " << input_.input_name << " is empty\n";
      return absl::OkStatus();
    }
    const RecordSink sink = [&](uint64_t line, absl::StatusOr<std::string> it) {
      if (writes_.CheckIsWorthGoingOn().ok()) Import(line, std::move(it));
      writes_.ShowProgress(text.bytes_read(), input_.input_bytes);
    };
    const bool is_json =
        input_.format.empty()
            ? start.empty() || start[0] == '{' || start[0] == '['
            : input_.format == "json";
    if (is_json && input_.csv.IsSet()) {
      output_.error << "dovetail: note: the input is JSON, so the options for "
                       "CSV have no effect\n";
    }
    const std::unique_ptr<RecordSplitter> splitter =
        is_json ? NewJsonSplitter(sink)
                : NewCsvSplitter(input_.csv, sink, output_.error);
    while (!piece.empty()) {
      DOVETAIL_RETURN_IF_ERROR(splitter->Add(piece));
      DOVETAIL_RETURN_IF_ERROR(writes_.CheckIsWorthGoingOn());
      DOVETAIL_ASSIGN_OR_RETURN(piece, text.Next());
    }
    DOVETAIL_RETURN_IF_ERROR(splitter->Finish());
    for (const std::string& pointer : unused_atomic_) {
      output_.error << "dovetail: note: no record has a value at --atomic "
                    << crdt::Word(pointer) << "\n";
    }
    return writes_.CheckIsWorthGoingOn();
  }

  void Import(uint64_t line, absl::StatusOr<std::string> record) {
    ++records_;
    absl::StatusOr<Mutation> write =
        record.ok() ? WriteOf(line, *record) : record.status();
    const BulkWrites::Done done = writes_.Begin(
        absl::StrCat("line ", line), write.ok() ? write->value.size() : 0);
    if (!write.ok())
      return done(absl::InvalidArgumentError(write.status().message()));
    replica::WriteRequest request{{*std::move(write)}};
    internal::AppendExpiries(input_.ttl, request.operations);
    caller_.Submit(std::move(request), options_.call, [done](Result result) {
      result.ok() ? done(true) : done(result.status());
    });
  }

  absl::StatusOr<Mutation> WriteOf(uint64_t line, const std::string& record) {
    DOVETAIL_ASSIGN_OR_RETURN(crdt::ParsedJson json,
                              crdt::ParsedJson::Parse(record));
    DOVETAIL_ASSIGN_OR_RETURN(const std::string key,
                              input_.key.KeyOf(json.root(), records_));
    Mutation write;
    write.object = {options_.bucket, options_.prefix + key, Type::kJson};
    write.verb = crdt::Verb::kWrite;
    write.value = crdt::ToJson(json.root());
    for (const std::string& pointer : input_.atomic) {
      if (!crdt::FindByPointer(json.root(), pointer).ok()) continue;
      write.elements.push_back(pointer);
      unused_atomic_.erase(pointer);
    }
    DOVETAIL_RETURN_IF_ERROR(crdt::Validate(write));
    DOVETAIL_RETURN_IF_ERROR(CheckIsNew(key, line));
    return write;
  }

  // One of two records with the same key would be lost.
  absl::Status CheckIsNew(const std::string& key, uint64_t line) {
    const replica::Hash128 hash = replica::HashBytes(key);
    const auto found = lines_.find({hash.high, hash.low});
    if (found != lines_.end()) {
      return absl::InvalidArgumentError(absl::StrCat(
          "the key ", crdt::QuoteJson(key), " is also on line ", found->second,
          ", whose record is kept; for unique keys, use --key-template with "
          "more fields or ${#}"));
    }
    if (lines_.size() == kRememberedKeysMax) return absl::OkStatus();
    lines_[{hash.high, hash.low}] = line;
    if (lines_.size() == kRememberedKeysMax)
      output_.error << "dovetail: note: duplicates among the keys after line "
                    << line << " are not detected\n";
    return absl::OkStatus();
  }

  Caller& caller_;
  const TransferOptions& options_;
  const ImportOptions& input_;
  const Output& output_;
  BulkWrites writes_;
  std::set<std::string> unused_atomic_;
  // Bad ones count, so that correcting one does not renumber the others.
  uint64_t records_ = 0;
  absl::flat_hash_map<std::pair<uint64_t, uint64_t>, uint64_t> lines_;
};

}  // namespace

Exit ImportRecords(Caller& caller, const TransferOptions& options,
                   const ImportOptions& input, std::istream& in,
                   const Output& output) {
  return Importer(caller, options, input, output).Run(in);
}

}  // namespace dovetail::cli
