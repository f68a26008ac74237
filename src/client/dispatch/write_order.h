// Tells whether a failed write can be retried without undoing a later one.
#ifndef DOVETAIL_SRC_CLIENT_DISPATCH_WRITE_ORDER_H_
#define DOVETAIL_SRC_CLIENT_DISPATCH_WRITE_ORDER_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <unordered_map>

#include "absl/container/inlined_vector.h"
#include "replica/request.h"

namespace dovetail::internal {

// Of the bucket and the key; the type does not count.
size_t HashOfKey(const crdt::ObjectId& object);

class WriteOrder {
  // By the hash of an object: the number of its latest write, while that lives.
  using Latest = std::unordered_map<size_t, uint64_t>;

 public:
  // Lives as long as its write is unanswered.
  class Ticket {
   public:
    Ticket(std::shared_ptr<Latest> latest, const replica::WriteRequest& write,
           uint64_t number);
    Ticket(const Ticket&) = delete;
    Ticket& operator=(const Ticket&) = delete;
    ~Ticket();

    // Whether no write to any of its objects has been submitted since.
    bool IsLatest() const;

   private:
    bool IsLatestOf(size_t object) const;

    const std::shared_ptr<Latest> latest_;
    const uint64_t number_;
    absl::InlinedVector<size_t, 1> objects_;
  };

  std::unique_ptr<Ticket> Add(const replica::WriteRequest& write) {
    return std::make_unique<Ticket>(latest_, write, ++writes_);
  }
  // Whether the latest write to that bucket and key is unanswered.
  bool IsWriting(const crdt::ObjectId& object) const;

 private:
  const std::shared_ptr<Latest> latest_ = std::make_shared<Latest>();
  uint64_t writes_ = 0;
};

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_CLIENT_DISPATCH_WRITE_ORDER_H_
