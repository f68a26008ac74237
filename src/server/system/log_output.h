// Writes log lines without ever waiting for their reader: a full pipe must not
// stop the node. Lines are queued up to a limit, then dropped and counted.
#ifndef DOVETAIL_SRC_SERVER_SYSTEM_LOG_OUTPUT_H_
#define DOVETAIL_SRC_SERVER_SYSTEM_LOG_OUTPUT_H_

#include <spdlog/sinks/base_sink.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>

#include "absl/strings/string_view.h"

namespace dovetail::server {

inline constexpr size_t kQueuedLogBytesMax = 1 << 20;

// What is queued goes out with the next line, or with flush().
class LogOutput final : public spdlog::sinks::base_sink<std::mutex> {
 public:
  explicit LogOutput(int descriptor) : descriptor_(descriptor) {}
  uint64_t dropped_lines();

 private:
  void sink_it_(const spdlog::details::log_msg& message) override;
  void flush_() override;
  void Queue(const spdlog::details::log_msg& message);
  void WriteSome();

  const int descriptor_;
  std::string queued_;
  uint64_t dropped_ = 0;
  uint64_t reported_ = 0;  // of those, in the log itself
};

enum class LogFormat : uint8_t { kText, kJson };

// Directs spdlog's default logger to standard error.
std::shared_ptr<LogOutput> StartLog(const std::string& level,
                                    LogFormat format = LogFormat::kText);

// An audit line is written whatever level is configured.
void LogLine(spdlog::level::level_enum level, absl::string_view line);

// Writes "dovetaild: REASON", or a line of the JSON log if that has started.
void LogExitReason(absl::string_view reason);

}  // namespace dovetail::server

#endif  // DOVETAIL_SRC_SERVER_SYSTEM_LOG_OUTPUT_H_
