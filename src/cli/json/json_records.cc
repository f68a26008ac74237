// Finds where JSON records begin and end, without parsing them.
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "src/cli/json/records.h"

namespace dovetail::cli {
namespace {

class JsonSplitter final : public RecordSplitter {
 public:
  explicit JsonSplitter(RecordSink sink) : sink_(std::move(sink)) {}

  absl::Status Add(absl::string_view piece) override {
    for (const char c : piece) {
      const bool begins_line = previous_ == '\n' || previous_ == '\r';
      if (begins_line && !(previous_ == '\r' && c == '\n')) ++line_;
      // After a line that does not close its record, the next one starts anew.
      if (begins_line && c == '{' && !in_array_ && !record_.empty() &&
          (start_ + 1 == line_ || first_line_has_members_) &&
          (!AwaitsValue() || (start_ + 1 == line_ && has_one_per_line_)))
        EndUnclosed();
      previous_ = c;
      if (!record_.empty() || Begins(c)) Take(c);
    }
    return absl::OkStatus();
  }

  absl::Status Finish() override {
    if (!record_.empty()) End();
    if (!in_array_) return absl::OkStatus();
    return absl::InvalidArgumentError(
        absl::StrCat("line ", line_,
                     ": the array is not closed; the file may be truncated"));
  }

 private:
  // Otherwise a nested object would be imported as a record.
  bool AwaitsValue() const {
    return last_ == ':' || last_ == '[' ||
           (last_ == ',' && !open_.empty() && open_.back() == '[');
  }

  // Between records.
  bool Begins(char c) {
    if (absl::ascii_isspace(static_cast<unsigned char>(c)) || c == ',')
      return false;
    if (c == (in_array_ ? ']' : '[')) {
      in_array_ = !in_array_;
      return false;
    }
    start_ = line_;
    return true;
  }

  void Take(char c) {
    const bool ends_line = c == '\n' || c == '\r';
    // What is no object ends with its line, or its element.
    if (open_.empty() && !record_.empty() &&
        (ends_line || (in_array_ && !in_string_ && (c == ',' || c == ']')))) {
      in_array_ &= c != ']';
      return End();
    }
    if (record_.size() <= kRecordBytesMax) record_ += c;
    if (!absl::ascii_isspace(static_cast<unsigned char>(c))) last_ = c;
    if (in_string_) {
      in_string_ = !ends_line && (escaped_ || c != '"');
      escaped_ = !escaped_ && c == '\\';
    } else if (c == '"') {
      in_string_ = true;
      first_line_has_members_ |= line_ == start_;
    } else if (c == '{' || c == '[') {
      if (open_.size() <= kRecordBytesMax) open_ += c;
    } else if ((c == '}' || c == ']') && !open_.empty()) {
      open_.pop_back();
      if (!open_.empty()) return;
      has_one_per_line_ = line_ == start_;
      End();
    }
  }

  void EndUnclosed() {
    const absl::string_view text = absl::StripTrailingAsciiWhitespace(record_);
    if (text.find_first_of("\r\n") == absl::string_view::npos) return End();
    End(absl::InvalidArgumentError(
        absl::StrCat("the record is not closed; all up to line ", line_ - 1,
                     " is skipped")));
  }

  void End(const absl::Status& error = absl::OkStatus()) {
    absl::StatusOr<std::string> record = std::exchange(record_, {});
    if (!error.ok()) {
      record = error;
    } else if (record->size() > kRecordBytesMax) {
      record = absl::ResourceExhaustedError(
          absl::StrCat("the record has more than ", kRecordBytesMax, " bytes"));
    }
    open_.clear();
    in_string_ = escaped_ = first_line_has_members_ = false;
    sink_(start_, std::move(record));
  }

  const RecordSink sink_;
  uint64_t line_ = 1;
  char previous_ = '\0';
  bool in_array_ = false;
  bool has_one_per_line_ = false;  // judging by the last complete record
  // Of the current record.
  std::string record_;
  uint64_t start_ = 0;
  std::string open_;  // brackets
  char last_ = '\0';  // apart from white space
  bool in_string_ = false;
  bool escaped_ = false;
  bool first_line_has_members_ = false;
};

}  // namespace

std::unique_ptr<RecordSplitter> NewJsonSplitter(RecordSink sink) {
  return std::make_unique<JsonSplitter>(std::move(sink));
}

}  // namespace dovetail::cli
