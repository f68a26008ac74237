// A live query as a watch. A slow consumer gets only the latest result.
#ifndef DOVETAIL_SRC_C_LIVE_WATCH_H_
#define DOVETAIL_SRC_C_LIVE_WATCH_H_

#include <memory>
#include <optional>

#include "absl/functional/function_ref.h"
#include "src/c/database.h"
#include "src/client/live_query.h"

namespace dovetail::c_interface {

class LiveWatch final : public Watch {
 public:
  using Start = absl::FunctionRef<absl::StatusOr<std::unique_ptr<LiveQuery>>(
      OnLiveResult)>;
  static Outcome Open(Database& parent, Start start);

 private:
  absl::Status OnNext() override;
  absl::Status Trouble(const CallPtr& call) override;
  void Shutdown() override;
  void OnResult(const absl::StatusOr<FoundDocuments>& found);

  std::optional<FoundDocuments> undelivered_;
  absl::Status ended_;
  std::unique_ptr<LiveQuery> query_;
};

}  // namespace dovetail::c_interface

#endif  // DOVETAIL_SRC_C_LIVE_WATCH_H_
