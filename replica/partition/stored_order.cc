#include "replica/partition/stored_order.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/codec.h"
#include "crdt/limits.h"
#include "crdt/types/order.h"
#include "replica/store/keys.h"

namespace dovetail::replica {
namespace {

// With each change, so that none are left when the last member goes.
constexpr size_t kNodesSweptByChange = 8;
constexpr size_t kBuildStepBytes = 1 << 20;

}  // namespace

StoredOrder::StoredOrder(RowStore& rows, const ShardOptions& options,
                         PartitionId partition, const crdt::ObjectId& object,
                         uint64_t floor)
    : rows_(rows.derived()),
      options_(options),
      object_(object),
      prefix_(OrderPrefix(partition, object)),
      root_{0, 0, floor},
      swept_(floor),
      first_node_(floor) {
  const absl::StatusOr<const std::string*> head = rows_.Get(KeyOf(0));
  if (head.ok() && *head == nullptr) return;
  crdt::Reader in(head.ok() ? absl::string_view(**head) : "");
  in.ExpectVersion();
  root_ = {in.Varint(), in.Varint(), in.Varint()};
  swept_ = in.Varint();
  first_node_ = in.Varint();
  if (in.Byte() != 0) {
    built_until_ = crdt::Path::FromTrustedBytes(
        std::string(in.Bytes(crdt::kPathBytesMax)));
  }
  if (in.Finish().ok() && root_.next_node > 0 && first_node_ >= floor) return;
  root_ = {0, 0, floor};
  swept_ = 1;
  GiveUp();
}

std::string StoredOrder::KeyOf(uint64_t number) const {
  std::string key = prefix_;
  AppendBigEndian(key, number, 8);
  return key;
}

absl::StatusOr<std::string> StoredOrder::Get(uint64_t number) {
  DOVETAIL_ASSIGN_OR_RETURN(const std::string* node, rows_.Get(KeyOf(number)));
  if (node == nullptr) return std::string();
  return *node;
}

void StoredOrder::Put(uint64_t number, std::string node) {
  node.empty() ? rows_.Delete(KeyOf(number))
               : rows_.Put(KeyOf(number), std::move(node));
}

void StoredOrder::WriteHead() {
  std::string head;
  if (root_.size > 0 || built_until_ || swept_ < first_node_) {
    crdt::Writer out(&head);
    out.Byte(crdt::kCodecVersion);
    for (const uint64_t number :
         {root_.node, root_.size, root_.next_node, swept_, first_node_}) {
      out.Varint(number);
    }
    out.Byte(built_until_ ? 1 : 0);
    if (built_until_) out.Bytes(built_until_->bytes());
  }
  Put(0, std::move(head));
}

void StoredOrder::GiveUp() {
  // If its head was lost, nodes lie beyond those that it knows of. The last is
  // found bit by bit; one that cannot be read is written over, or only takes
  // room.
  uint64_t last = 0;
  for (uint64_t bit = uint64_t{1} << 62; bit > 0; bit /= 2) {
    const auto found = [&](absl::string_view, absl::string_view) {
      last += bit;
      return false;
    };
    if (!rows_.Scan(KeyOf(last + bit), RangeEnd(prefix_), found).ok()) break;
  }
  first_node_ = std::max(root_.next_node, last + 1);
  root_ = {0, 0, first_node_};
  built_until_ = crdt::Path();
  WriteHead();
}

void StoredOrder::Sweep(size_t nodes) {
  if (swept_ >= first_node_) return;
  std::vector<uint64_t> numbers;
  const absl::Status read =
      rows_.Scan(KeyOf(swept_), KeyOf(first_node_),
                 [&](absl::string_view key, absl::string_view /*node*/) {
                   numbers.push_back(ReadBigEndian(key.substr(prefix_.size())));
                   return numbers.size() < nodes;
                 });
  if (!read.ok()) return;  // they only take room; the next change tries again
  for (const uint64_t number : numbers) Put(number, "");
  swept_ = numbers.size() < nodes ? first_node_ : numbers.back() + 1;
}

void StoredOrder::Replace(const crdt::Path& path,
                          const std::optional<std::string>& old_key,
                          const std::optional<std::string>& new_key) {
  if (old_key == new_key) return;
  Sweep(kNodesSweptByChange);
  const bool has_it = !built_until_ || path <= *built_until_;
  OrderTree tree(*this, root_, options_.order_node_entries);
  if (has_it && !tree.Replace(old_key, new_key).ok()) return GiveUp();
  WriteHead();
}

void StoredOrder::Clear() {
  if (root_.size == 0 && !built_until_ && swept_ >= first_node_) return;
  GiveUp();
  Sweep(options_.order_members_per_turn);
  built_until_.reset();
  WriteHead();
}

absl::Status StoredOrder::BuildSome(crdt::StateView& rows, uint64_t members) {
  if (!built_until_) {
    swept_ = 1;  // its head may have been lost
    GiveUp();
  }
  const size_t most = options_.order_members_per_turn;
  std::vector<std::optional<std::string>> keys;
  crdt::Path last = *built_until_;
  size_t bytes = 0;
  const auto goes_on = [&] {
    return keys.size() < most && bytes < kBuildStepBytes;
  };
  DOVETAIL_RETURN_IF_ERROR(
      rows.Scan(object_, crdt::Path(), *built_until_,
                [&](const crdt::Path& path, const crdt::Leaf& leaf) {
                  keys.push_back(crdt::OrderKeyOf(object_.type, path, leaf));
                  last = path;
                  bytes += path.bytes().size();
                  for (const auto& [dot, payload] : leaf.entries()) {
                    bytes += crdt::PayloadBytesMax(payload);
                  }
                  return goes_on();
                }));
  Sweep(most);
  OrderTree tree(*this, root_, options_.order_node_entries);
  for (const std::optional<std::string>& key : keys) {
    absl::Status put = tree.Replace(std::nullopt, key);
    if (put.ok()) continue;
    GiveUp();
    return put;
  }
  built_until_ = goes_on() ? std::nullopt : std::optional(std::move(last));
  WriteHead();
  if (built_until_ || root_.size == members) return absl::OkStatus();
  return absl::DataLossError(
      absl::StrCat(crdt::ToString(object_), " has ", root_.size,
                   " members, but its header records ", members));
}

}  // namespace dovetail::replica
