#include "src/server/system/log_output.h"

#include <poll.h>
#include <spdlog/pattern_formatter.h>
#include <spdlog/spdlog.h>
#include <unistd.h>

#include <algorithm>
#include <climits>
#include <cstdio>
#include <ctime>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "crdt/text.h"
#include "net/io/terminal_text.h"
#include "src/server/system/process.h"

namespace dovetail::server {
namespace {

constexpr char kJsonLogger[] = "json";

// What is logged may quote others: a line stays one line.
class OneLineFlag final : public spdlog::custom_flag_formatter {
 public:
  explicit OneLineFlag(LogFormat format) : format_(format) {}
  void format(const spdlog::details::log_msg& message, const std::tm&,
              spdlog::memory_buf_t& out) override {
    const absl::string_view text(message.payload.data(),
                                 message.payload.size());
    const std::string line = net::EscapeControls(
        format_ == LogFormat::kJson ? crdt::QuoteJson(text) : OneLine(text));
    out.append(line.data(), line.data() + line.size());
  }
  std::unique_ptr<custom_flag_formatter> clone() const override {
    return std::make_unique<OneLineFlag>(format_);
  }

 private:
  const LogFormat format_;
};

}  // namespace

uint64_t LogOutput::dropped_lines() {
  const std::lock_guard lock(mutex_);
  return dropped_;
}

void LogOutput::sink_it_(const spdlog::details::log_msg& message) {
  flush_();
  if (queued_.size() >= kQueuedLogBytesMax) {
    ++dropped_;
    return;
  }
  Queue(message);
}

void LogOutput::flush_() {
  WriteSome();
  if (dropped_ == reported_ || queued_.size() >= kQueuedLogBytesMax) return;
  const std::string line =
      absl::StrCat("dropped ", dropped_ - std::exchange(reported_, dropped_),
                   " log lines, because standard error was not writable");
  Queue({"", spdlog::level::warn, line});
}

void LogOutput::Queue(const spdlog::details::log_msg& message) {
  spdlog::memory_buf_t line;
  formatter_->format(message, line);
  queued_.append(line.data(), line.size());
  WriteSome();
}

// O_NONBLOCK would also affect the processes that share the descriptor. A pipe
// that polls as writable has room for PIPE_BUF bytes.
void LogOutput::WriteSome() {
  size_t done = 0;
  pollfd wanted{descriptor_, POLLOUT, 0};
  while (done < queued_.size() && ::poll(&wanted, 1, 0) == 1) {
    const ssize_t written =
        ::write(descriptor_, queued_.data() + done,
                std::min<size_t>(queued_.size() - done, PIPE_BUF));
    if (written <= 0) break;  // it stays queued
    done += static_cast<size_t>(written);
  }
  queued_.erase(0, done);
}

std::shared_ptr<LogOutput> StartLog(const std::string& level,
                                    LogFormat format) {
  auto formatter = std::make_unique<spdlog::pattern_formatter>();
  formatter->add_flag<OneLineFlag>('*', format)
      .set_pattern(
          format == LogFormat::kJson
              ? R"({"time":"%Y-%m-%dT%H:%M:%S.%e%z","level":"%l","message":%*})"
              : "%Y-%m-%dT%H:%M:%S.%e %l %*");
  auto output = std::make_shared<LogOutput>(STDERR_FILENO);
  output->set_formatter(std::move(formatter));
  spdlog::set_default_logger(std::make_shared<spdlog::logger>(
      format == LogFormat::kJson ? kJsonLogger : "text", output));
  spdlog::set_level(spdlog::level::from_str(level));
  return output;
}

void LogLine(spdlog::level::level_enum level, absl::string_view line) {
  spdlog::logger& logger = *spdlog::default_logger_raw();
  const spdlog::string_view_t text(line.data(), line.size());
  if (!absl::StartsWith(line, "audit: ")) return logger.log(level, text);
  for (const spdlog::sink_ptr& sink : logger.sinks())
    sink->log({logger.name(), level, text});
}

void LogExitReason(absl::string_view reason) {
  const std::string line(reason);
  if (spdlog::default_logger()->name() == kJsonLogger)
    return spdlog::critical("{}", line);
  std::fprintf(stderr, "dovetaild: %s\n", line.c_str());
}

}  // namespace dovetail::server
