#include "net/io/blocking_call.h"

#include <boost/asio/execution_context.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <list>
#include <mutex>
#include <system_error>
#include <thread>

#include "absl/strings/str_cat.h"

namespace dovetail::net {
namespace {

namespace asio = boost::asio;

// The calls of one loop. It lives as long as the loop's io_context.
class BlockingCalls final : public asio::execution_context::service {
 public:
  using OnDone = std::function<void(const absl::Status&)>;
  static inline asio::execution_context::id id;

  explicit BlockingCalls(asio::io_context& context)
      : asio::execution_context::service(context) {
    link_->context = &context;
  }

  void Start(std::function<void()> work, OnDone done) {
    const auto call = waiting_.insert(waiting_.end(), std::move(done));
    try {
      std::thread([this, call, link = link_, work = std::move(work)] {
        work();
        const std::lock_guard lock(link->mutex);
        if (link->context == nullptr) return;
        asio::post(*link->context,
                   [this, call] { End(call, absl::OkStatus()); });
      }).detach();
    } catch (const std::system_error& error) {
      const absl::Status refused = absl::ResourceExhaustedError(
          absl::StrCat("cannot start a thread: ", error.what()));
      asio::post(*link_->context,
                 [this, call, refused] { End(call, refused); });
    }
  }

 private:
  // Outlives this if a thread does. `context` is then null.
  struct Link {
    std::mutex mutex;
    asio::io_context* context = nullptr;
  };

  void End(std::list<OnDone>::iterator call, const absl::Status& started) {
    const OnDone done = std::move(*call);
    waiting_.erase(call);
    done(started);
  }

  void shutdown() override {
    {
      const std::lock_guard lock(link_->mutex);
      link_->context = nullptr;
    }
    waiting_.clear();
  }

  const std::shared_ptr<Link> link_ = std::make_shared<Link>();
  std::list<OnDone> waiting_;
};

}  // namespace

void RunBlocking(EventLoop& loop, std::function<void()> work,
                 std::function<void(const absl::Status&)> done) {
  asio::use_service<BlockingCalls>(loop.context())
      .Start(std::move(work), std::move(done));
}

}  // namespace dovetail::net
