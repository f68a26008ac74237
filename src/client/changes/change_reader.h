// A watch that its consumer pulls, page by page, with the values if it wants
// them. It asks for nothing while a page is not taken, which bounds its memory.
// It has no thread: all runs on that of its caller.
#ifndef DOVETAIL_SRC_CLIENT_CHANGES_CHANGE_READER_H_
#define DOVETAIL_SRC_CLIENT_CHANGES_CHANGE_READER_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "replica/causality/session_token.h"
#include "src/client/changes/watch_runner.h"

namespace dovetail::internal {

// Such an object must not hold up the changes of all others.
bool IsUnreadableForGood(const absl::Status& why);

class ChangeReader final : private Submitter {
 public:
  // Of a large collection.
  enum class Values : uint8_t { kNone, kFirstPage, kWhole };
  struct Page {
    // It has a cursor only after the last objects that belong to that.
    Changes changes;
    // Read in the session of the change. An error IsUnreadableForGood().
    std::vector<Result> values = {};
  };
  // After an error, nothing more comes.
  using OnPage = std::function<void(absl::StatusOr<Page>)>;

  ChangeReader(std::unique_ptr<Caller> caller, WatchRunner::Ask ask,
               const replica::Subscription& keys, uint32_t partitions,
               Values values, OnPage on_page);
  ~ChangeReader() override;

  // Asks for the first page. Errors: of the cursor.
  absl::Status Begin(absl::string_view cursor);
  // After each page, for the next one.
  void Next();
  absl::Status trouble() const { return runner_.trouble(); }

 private:
  void Submit(Operation read, const CallOptions& options,
              absl::AnyInvocable<void(Result)> done) override;
  void CheckMayBlock() const override {}
  Lister& lister() override { return runner_.caller().lister(); }

  void OnChanges(const Changes& changes);
  void OnValue(size_t index, Result value);
  void Deliver(absl::StatusOr<Page> page);

  const Values values_;
  const OnPage on_page_;
  bool has_ended_ = false;
  std::optional<Changes> changes_;  // that are being delivered
  std::vector<replica::SessionToken> session_;
  size_t next_ = 0;  // of their objects
  Page page_;
  size_t missing_ = 0;  // of its values
  WatchRunner runner_;
};

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_CLIENT_CHANGES_CHANGE_READER_H_
