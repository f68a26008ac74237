#include "src/client/operations/list_insert.h"

#include <algorithm>
#include <deque>
#include <memory>
#include <utility>

#include "crdt/types/position.h"
#include "net/new_position.h"
#include "src/client/operations/handle_calls.h"

namespace dovetail::internal {
namespace {

class ListInserter : public std::enable_shared_from_this<ListInserter> {
 public:
  ListInserter(Submitter& submitter, ListInsert insert, WriteOptions options,
               absl::AnyInvocable<void(Result)> done)
      : submitter_(submitter),
        insert_(std::move(insert)),
        options_(std::move(options)),
        done_(std::move(done)),
        distance_(insert_.index < 0 ? -static_cast<uint64_t>(insert_.index)
                                    : static_cast<uint64_t>(insert_.index)),
        before_(insert_.after) {}

  void ReadPage() {
    replica::ReadRequest read;
    read.spec.object = insert_.list;
    const std::string& last = behind_.empty() ? before_ : behind_.back();
    if (!last.empty()) read.spec.after_field = {last, Type::kRegister};
    if (insert_.index >= 0) read.spec.limit = distance_ + 1;
    submitter_.Submit(std::move(read), AsCallOptions(options_),
                      [self = shared_from_this()](Result page) {
                        self->OnPage(ToListItems(std::move(page)));
                      });
  }

 private:
  void OnPage(absl::StatusOr<Reading<std::vector<ListItem>>> page) {
    // Nothing has been written, which a timeout would not say.
    if (absl::IsDeadlineExceeded(page.status()))
      return done_(absl::UnavailableError(page.status().message()));
    if (!page.ok()) return done_(page.status());
    for (ListItem& item : page->value) {
      if (insert_.index >= 0 && distance_ == 0) return Write(item.position);
      behind_.push_back(std::move(item.position));
      if (insert_.index < 0 && behind_.size() <= distance_) continue;
      before_ = std::move(behind_.front());
      behind_.pop_front();
      if (insert_.index >= 0) --distance_;
    }
    if (page->more && !page->value.empty()) return ReadPage();
    Write(behind_.empty() ? "" : behind_.front());
  }

  void Write(const std::string& next) {
    absl::StatusOr<std::string> position =
        crdt::PositionChooser(net::NewPositionSeed(submitter_.source()))
            .Between(before_, next);
    if (!position.ok()) return done_(position.status());
    Mutation write;
    write.object = insert_.list;
    write.fields = {{*std::move(position), Type::kRegister}};
    write.verb = crdt::Verb::kWrite;
    write.value = std::move(insert_.value);
    submitter_.Submit(NewWrite(std::move(write), options_),
                      AsCallOptions(options_), std::move(done_));
  }

  Submitter& submitter_;
  ListInsert insert_;
  const WriteOptions options_;
  absl::AnyInvocable<void(Result)> done_;
  uint64_t distance_;  // from the front: what is left of it
  // The positions around the new item, as far as the list has been read.
  std::string before_;
  std::deque<std::string> behind_;
};

}  // namespace

void InsertIntoList(Submitter& submitter, ListInsert insert,
                    const WriteOptions& options,
                    absl::AnyInvocable<void(Result)> done) {
  if (insert.list.type != Type::kList || options.token)
    return done(absl::InvalidArgumentError(
        "an insert needs a list, and takes no token"));
  if (!insert.after.empty() && !crdt::IsPosition(insert.after))
    return done(absl::InvalidArgumentError("that is not a position of a list"));
  std::make_shared<ListInserter>(submitter, std::move(insert), options,
                                 std::move(done))
      ->ReadPage();
}

}  // namespace dovetail::internal
