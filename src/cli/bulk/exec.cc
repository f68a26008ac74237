#include "src/cli/bulk/exec.h"

#include <algorithm>
#include <condition_variable>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"
#include "net/byte_order_mark.h"
#include "src/cli/forms.h"
#include "src/cli/input.h"
#include "src/cli/progress.h"

namespace dovetail::cli {
namespace {

// A line longer than this is no operation: twice a frame, for escapes.
constexpr size_t kLineBytesMax = 8 << 20;
constexpr size_t kWindowBytesMax = 64 << 20;
// Each is a row to write. With many more, lines wait at the node until their
// time is over.
constexpr size_t kWindowElementsMax = 8'000;
// Lines of a file are parsed while others are on their way, and then sent at
// once: one by one, each would wake three threads.
constexpr size_t kAheadLinesMax = 128;
constexpr size_t kAheadBytesMax = 256 << 10;

// One line from being read to being printed.
struct Slot {
  uint64_t line = 0;
  size_t bytes = 0;
  size_t elements = 0;
  OperationKind kind = OperationKind::kRead;
  std::optional<Result> result;
};

// Slots in the order of their lines. The reader appends, the client's thread
// fills in results, the printer takes what is ready from the front.
class Window {
 public:
  Window(size_t lines_max, size_t bytes_max)
      : lines_max_(lines_max), bytes_max_(bytes_max) {}

  // Waits for room; false once the printer has given up.
  bool Append(std::shared_ptr<Slot> slot) {
    std::unique_lock<std::mutex> lock(mutex_);
    room_.wait(lock, [&] {
      return broken_ || slots_.empty() ||
             (slots_.size() < lines_max_ &&
              bytes_ + slot->bytes <= bytes_max_ &&
              elements_ + slot->elements <= kWindowElementsMax);
    });
    if (broken_) return false;
    bytes_ += slot->bytes;
    elements_ += slot->elements;
    slots_.push_back(std::move(slot));
    return true;
  }

  void Complete(Slot& slot, Result result) {
    std::unique_lock<std::mutex> lock(mutex_);
    slot.result = std::move(result);
    const bool is_next = !slots_.empty() && slots_.front().get() == &slot;
    lock.unlock();
    if (is_next) ready_.notify_one();
  }

  void Close() {
    std::lock_guard<std::mutex> lock(mutex_);
    closed_ = true;
    ready_.notify_one();
  }
  void Break() {
    std::lock_guard<std::mutex> lock(mutex_);
    broken_ = true;
    room_.notify_one();
  }

  // Whether Take() would wait.
  bool WouldWait() const {
    std::lock_guard<std::mutex> lock(mutex_);
    return !FrontReady() && !(closed_ && slots_.empty());
  }
  // The next finished lines; none at the end. They keep their room.
  std::vector<const Slot*> Finished() {
    std::unique_lock<std::mutex> lock(mutex_);
    ready_.wait(lock,
                [&] { return FrontReady() || (closed_ && slots_.empty()); });
    std::vector<const Slot*> finished;
    for (const std::shared_ptr<Slot>& slot : slots_) {
      if (!slot->result || finished.size() == kAheadLinesMax) break;
      finished.push_back(slot.get());
    }
    return finished;
  }
  void Drop(size_t printed) {
    std::vector<std::shared_ptr<Slot>> freed_unlocked(printed);
    std::unique_lock<std::mutex> lock(mutex_);
    for (std::shared_ptr<Slot>& slot : freed_unlocked) {
      slot = std::move(slots_.front());
      slots_.pop_front();
      bytes_ -= slot->bytes;
      elements_ -= slot->elements;
    }
    lock.unlock();
    room_.notify_one();
  }

 private:
  bool FrontReady() const {
    return !slots_.empty() && slots_.front()->result.has_value();
  }

  const size_t lines_max_;
  const size_t bytes_max_;
  mutable std::mutex mutex_;
  std::condition_variable ready_;  // for the printer
  std::condition_variable room_;   // for the reader
  std::deque<std::shared_ptr<Slot>> slots_;
  size_t bytes_ = 0;
  size_t elements_ = 0;
  bool closed_ = false;
  bool broken_ = false;
};

// How much of the input has been answered.
class LineCount {
 public:
  explicit LineCount(const ExecOptions& options)
      : progress_(options.progress),
        input_bytes_(options.input_bytes > 0
                         ? std::optional(options.input_bytes)
                         : std::nullopt) {}

  void Add(const Slot& slot) {
    ++lines_;
    bytes_ += slot.bytes + 1;
    if (lines_ % 64 == 0 && progress_.IsDue()) Show();
  }
  void Finish() {
    Show();
    progress_.Finish();
  }

 private:
  void Show() {
    progress_.Show(bytes_, input_bytes_,
                   absl::StrFormat("%d lines, %.0f a second", lines_,
                                   progress_.PerSecond(lines_)));
  }

  Progress progress_;
  const std::optional<uint64_t> input_bytes_;
  uint64_t lines_ = 0;
  uint64_t bytes_ = 0;
};

// Prints results until the window ends or the output does not take them.
void Print(Window& window, Caller& caller, std::ostream& out,
           const ExecOptions& options, ExecSummary& summary) {
  LineCount count(options);
  const Vouchers vouchers{options.vouchers, [&caller](replica::NodeId id) {
                            return caller.NameOf(id);
                          }};
  while (true) {
    // Whoever waits for the last results sees them before we wait for more.
    if (window.WouldWait()) out.flush();
    const std::vector<const Slot*> slots = window.Finished();
    if (slots.empty()) break;
    for (const Slot* slot : slots) {
      if (!slot->result->ok() && summary.failed++ == 0) {
        summary.first_failure = absl::StrCat("line ", slot->line, ": ",
                                             slot->result->status().message());
      }
      out << ResultJson(slot->line, slot->kind, *slot->result, vouchers)
          << "\n";
      count.Add(*slot);
    }
    if (!out.good()) {
      summary.output_broken = true;
      window.Break();
      return;
    }
    window.Drop(slots.size());
  }
  out.flush();
  summary.output_broken = !out.good();
  count.Finish();
}

absl::StatusOr<Operation> ParseLine(const std::string& line) {
  if (line.size() > kLineBytesMax) {
    return absl::ResourceExhaustedError(
        absl::StrCat("line of ", line.size(),
                     " bytes exceeds line_bytes_max = ", kLineBytesMax));
  }
  return ParseOperation(line);
}

size_t ElementsOf(const Operation& operation) {
  const auto* const write = std::get_if<replica::WriteRequest>(&operation);
  if (write == nullptr) return 0;
  size_t elements = 0;
  for (const crdt::Operation& one : write->operations) {
    elements += std::max<size_t>(1, one.elements.size());
  }
  return elements;
}

// A byte-order mark is all that some editors leave in an empty file.
bool IsBlank(absl::string_view line) {
  absl::ConsumePrefix(&line, net::kByteOrderMark);
  return line.find_first_not_of(" \t\r") == absl::string_view::npos;
}

struct ParsedLine {
  std::shared_ptr<Slot> slot;
  absl::StatusOr<Operation> operation;
};

// None at the end of the input. `lines` counts the blank ones too.
std::vector<ParsedLine> ParseSome(std::istream& in, size_t most,
                                  uint64_t& lines) {
  std::vector<ParsedLine> parsed;
  parsed.reserve(most);
  size_t bytes = 0;
  std::string line;
  while (parsed.size() < most && bytes < kAheadBytesMax &&
         std::getline(in, line)) {
    ++lines;
    if (IsBlank(line)) continue;
    parsed.push_back({std::make_shared<Slot>(), ParseLine(line)});
    const auto& [slot, operation] = parsed.back();
    slot->line = lines;
    bytes += slot->bytes = line.size();
    if (!operation.ok()) continue;
    slot->kind = KindOf(*operation);
    slot->elements = ElementsOf(*operation);
  }
  return parsed;
}

// If the printer has given up: the first line that was not sent.
std::optional<uint64_t> SendLines(std::vector<ParsedLine> lines, Caller& caller,
                                  const CallOptions& call,
                                  const std::shared_ptr<Window>& window) {
  for (ParsedLine& line : lines) {
    if (!window->Append(line.slot)) return line.slot->line;
    if (!line.operation.ok()) {
      window->Complete(*line.slot, line.operation.status());
      continue;
    }
    caller.Submit(*std::move(line.operation), call,
                  [window, slot = std::move(line.slot)](Result result) {
                    window->Complete(*slot, std::move(result));
                  });
  }
  return std::nullopt;
}

}  // namespace

ExecSummary Exec(Caller& caller, std::istream& in, std::ostream& out,
                 const ExecOptions& options) {
  ExecSummary summary;
  // Shared with callbacks that may come after an output that broke.
  const auto window =
      std::make_shared<Window>(options.in_flight, kWindowBytesMax);
  std::thread printer([&] { Print(*window, caller, out, options, summary); });
  // Who writes into a pipe may wait for a result before the next line.
  const size_t ahead = options.input_bytes > 0 ? kAheadLinesMax : 1;
  do {
    std::vector<ParsedLine> lines = ParseSome(in, ahead, summary.lines);
    // At once: it looks at errno.
    if (!in) summary.input = EndOf(in, options.input_name);
    if (auto unsent =
            SendLines(std::move(lines), caller, options.call, window)) {
      summary.lines = *unsent;
      break;
    }
  } while (in);
  window->Close();
  printer.join();
  return summary;
}

}  // namespace dovetail::cli
