// Edits of an order, and what must be true of it whatever merges. The law tests
// and the simulator share them.
//
//   {"by": N, "again": N, "count": 3, "address": {"by": N, "again": N, "x": 1},
//    "lines": [{"id": N, "again": N, "x": 1}, ...]}
//
// Each object is written with two equal members that no edit touches, so a
// fragment shows. A *lasting* order is created by merging, and never replaced
// or deleted, so each of its inserts and increments must stay.
#ifndef DOVETAIL_TESTS_CRDT_JSON_ORDERS_H_
#define DOVETAIL_TESTS_CRDT_JSON_ORDERS_H_

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "crdt/json/value.h"
#include "crdt/operation.h"

namespace dovetail::crdt::model {

class OrderLedger {
 public:
  struct Edit {
    Operation operation;  // without its object
    std::optional<int64_t> inserts = {};
    int64_t adds = 0;
  };

  explicit OrderLedger(bool is_lasting) : is_lasting_(is_lasting) {}
  bool is_lasting() const { return is_lasting_; }

  // `seen`: the text that a patch will be resolved against, if that is known.
  template <class Below>
  Edit Draw(const std::optional<std::string>& seen, Below below) {
    const int64_t n = ++serial_;
    const std::string pair = absl::StrCat(":", n, ",\"again\":", n);
    const std::string line = absl::StrCat("{\"id\"", pair, "}");
    const std::vector<int64_t> ids =
        seen ? IdsIn(*seen) : std::vector<int64_t>();
    const size_t index = below(std::max<size_t>(ids.size(), 1));
    const std::string at = absl::StrCat("\"/lines/", index);
    const uint64_t kind = below(16);
    if (kind < 2 || seen == "null") return Create(pair, kind == 0);
    if (kind < 6) {
      return {Step("insert", kind == 2 ? "\"/lines/-" : at, line), n};
    }
    if (kind < 9) {
      ++adds_tried_;
      return {Step("increment", "\"/count", "1"), {}, 1};
    }
    if (kind == 9) return {Step("set", "\"/address", "{\"by\"" + pair + "}")};
    if (kind == 10) return {Step("set", "\"/address/x", absl::StrCat(n))};
    if (kind == 11) return {Step("remove", "\"/address", "")};
    if (kind == 12) return {Step("move", at + "\",\"from\":\"/lines/0", "")};
    if (kind == 13 || ids.empty())
      return {Step("set", at + "/x", absl::StrCat(n))};
    removals_tried_.insert(ids[index]);
    return {Step("remove", at, "")};
  }

  // It has been acknowledged, and cannot be lost.
  void OnDone(const Edit& edit) {
    if (edit.inserts) inserted_.insert(*edit.inserts);
    added_ += edit.adds;
  }

  // These two return "" or what is wrong with the text, which may be "null".
  std::string CheckWhole(const std::string& text) const {
    const ParsedJson json = ParsedJson::Parse(text).value();
    const JsonValue& order = json.root();
    const JsonValue* const address = order.Find("address");
    const JsonValue* const lines = order.Find("lines");
    bool whole = order.is_null() || is_lasting_ || HasPair(order, "by");
    if (address != nullptr) whole &= HasPair(*address, "by");
    for (size_t i = 0; lines != nullptr && i < lines->children.size(); ++i)
      whole &= HasPair(lines->children[i], "id");
    if (!whole) return "a fragment: " + text;
    const std::vector<int64_t> ids = IdsIn(text);
    if (std::set(ids.begin(), ids.end()).size() != ids.size())
      return "a duplicate: " + text;
    return CountIn(order) > adds_tried_ ? "counted twice: " + text : "";
  }
  // Requires: the replica has all edits.
  std::string CheckComplete(const std::string& text) const {
    if (!is_lasting_) return "";
    const std::vector<int64_t> ids = IdsIn(text);
    for (const int64_t id : inserted_) {
      if (!removals_tried_.contains(id) && std::ranges::count(ids, id) == 0)
        return absl::StrCat("line ", id, " is lost: ", text);
    }
    if (CountIn(ParsedJson::Parse(text)->root()) >= added_) return "";
    return absl::StrCat("not all of ", added_, " increments count: ", text);
  }

 private:
  Edit Create(const std::string& pair, bool deletes) const {
    Edit edit;
    edit.operation.verb = is_lasting_ ? Verb::kPatch
                          : deletes   ? Verb::kDelete
                                      : Verb::kWrite;
    if (is_lasting_) {
      edit.operation.value =
          R"([{"op":"update","create":true,"value":{"o":1}}])";
    } else if (!deletes) {
      edit.operation.value =
          absl::StrCat("{\"by\"", pair, ",\"lines\":[{\"id\"", pair, "}]}");
    }
    return edit;
  }
  // `path` lacks its closing quote.
  static Operation Step(const char* op, const std::string& path,
                        const std::string& value) {
    Operation patch;
    patch.verb = Verb::kPatch;
    patch.value = absl::StrCat("[{\"op\":\"", op, "\",\"path\":", path, "\"",
                               value.empty() ? "" : ",\"value\":", value, "}]");
    return patch;
  }
  static bool HasPair(const JsonValue& object, const char* name) {
    return object.Find(name) != nullptr && object.Find("again") != nullptr &&
           object.Find(name)->text == object.Find("again")->text;
  }
  static int64_t NumberIn(const JsonValue& object, const char* name) {
    const JsonValue* const member = object.Find(name);
    return member == nullptr ? 0 : JsonIntegerOf(member->text).value();
  }
  static int64_t CountIn(const JsonValue& order) {
    return NumberIn(order, "count");
  }
  static std::vector<int64_t> IdsIn(const std::string& text) {
    const ParsedJson json = ParsedJson::Parse(text).value();
    const JsonValue* const lines = json.root().Find("lines");
    std::vector<int64_t> ids;
    for (size_t i = 0; lines != nullptr && i < lines->children.size(); ++i)
      ids.push_back(NumberIn(lines->children[i], "id"));
    return ids;
  }

  const bool is_lasting_;
  int64_t serial_ = 0;
  std::set<int64_t> inserted_;
  std::set<int64_t> removals_tried_;
  int64_t added_ = 0;
  int64_t adds_tried_ = 0;
};

}  // namespace dovetail::crdt::model

#endif  // DOVETAIL_TESTS_CRDT_JSON_ORDERS_H_
