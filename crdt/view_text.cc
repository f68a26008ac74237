// ToString(View): the notation of scenarios and of the command line.
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "crdt/query.h"
#include "crdt/text.h"

namespace dovetail::crdt {
namespace {

std::string Braced(const std::vector<std::string>& items,
                   std::string (*show)(absl::string_view)) {
  return absl::StrCat(
      "{",
      absl::StrJoin(items, ", ",
                    [show](std::string* out, const std::string& item) {
                      *out += show(item);
                    }),
      "}");
}

void AppendMember(std::string* out, const std::pair<Field, View>& member) {
  absl::StrAppend(out, Word(member.first.name), ": ", ToString(member.second));
}

void AppendItem(std::string* out, const std::pair<Field, View>& item) {
  *out += ToString(item.second);
}

}  // namespace

std::string ToString(const View& view) {
  switch (ViewKindOf(view.type)) {
    case ViewKind::kValue:
      return view.values.empty() ? "absent" : QuoteJson(view.values.front());
    case ViewKind::kSiblings:
      return Braced(view.values, QuoteJson);
    case ViewKind::kElements:
      return Braced(view.values, Word);
    case ViewKind::kFlag:
      return view.flag ? "true" : "false";
    case ViewKind::kCounter:
    case ViewKind::kSketch:
      return absl::StrCat(view.number);
    case ViewKind::kFields:
      return absl::StrCat(
          "{",
          absl::StrJoin(view.fields, ", ",
                        [](std::string* out, const auto& entry) {
                          const auto& [field, child] = entry;
                          absl::StrAppend(out, Word(field.name), ":",
                                          TypeName(field.type), ": ",
                                          ToString(child));
                        }),
          "}");
    case ViewKind::kScore:
    case ViewKind::kDocument:
      return view.values.empty() ? "absent" : view.values.front();
    case ViewKind::kMembers:
      return absl::StrCat("{", absl::StrJoin(view.fields, ", ", AppendMember),
                          "}");
    case ViewKind::kItems:
      return absl::StrCat("[", absl::StrJoin(view.fields, ", ", AppendItem),
                          "]");
    case ViewKind::kNone:
      break;
  }
  return "unknown";
}

}  // namespace dovetail::crdt
