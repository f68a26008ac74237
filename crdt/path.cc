#include "crdt/path.h"

#include <algorithm>
#include <string_view>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/limits.h"
#include "crdt/text.h"
#include "crdt/types/hll.h"
#include "crdt/types/position.h"

namespace dovetail::crdt {
namespace {

constexpr char kZero = '\x00';
constexpr char kEscape = '\xff';      // after 00: it was a 00
constexpr char kTerminator = '\x01';  // after 00: the component ends
constexpr absl::string_view kExpiryPath("\x00\x02", 2);

absl::Status Malformed(absl::string_view why) {
  return absl::InvalidArgumentError(absl::StrCat("path: ", why));
}

absl::StatusOr<Field> ConsumeField(Type above, absl::string_view& in) {
  std::optional<std::string> name = ConsumeEscaped(in);
  if (!name) return Malformed("malformed field name");
  if (in.empty()) return Malformed("ends before the type of a field");
  const auto byte = static_cast<uint8_t>(in.front());
  const std::optional<Type> type = TypeFromByte(byte);
  if (!type) return Malformed(absl::StrCat("unknown type ", byte));
  in.remove_prefix(1);
  Field field{*std::move(name), *type};
  const absl::Status fits = CheckField(above, field);
  if (!fits.ok()) return Malformed(fits.message());
  return field;
}

bool CanHold(Type above, Type type) {
  if (IsOrdered(above)) return type == FieldTypeIn(above);
  return TraitsOf(type).use == TypeUse::kAny;
}

// The parts of an hll are named as elements are.
bool EndsInElement(Type leaf_type) {
  return HasElements(leaf_type) || leaf_type == Type::kHll;
}

// Takes apart as much as there is, up to a whole leaf path.
absl::StatusOr<ParsedPath> Parse(Type root, absl::string_view in) {
  ParsedPath parsed;
  parsed.leaf_type = root;
  if (root == Type::kScore) return Malformed("a score is not a top-level type");
  while (HasFields(parsed.leaf_type) && !in.empty()) {
    if (parsed.fields.size() == kNestingMax) {
      return Malformed(absl::StrCat("more than ", kNestingMax,
                                    " fields deep (kNestingMax)"));
    }
    DOVETAIL_ASSIGN_OR_RETURN(Field field, ConsumeField(parsed.leaf_type, in));
    parsed.leaf_type = field.type;
    parsed.fields.push_back(std::move(field));
  }
  if (EndsInElement(parsed.leaf_type) && !in.empty()) {
    parsed.element = ConsumeEscaped(in);
    if (!parsed.element) return Malformed("malformed element");
    if (root == Type::kHll && !IsNameOfPart(*parsed.element)) {
      return Malformed("invalid hll part name");
    }
    if (parsed.element->size() > kElementBytesMax) {
      return Malformed(absl::StrCat("element is ", parsed.element->size(),
                                    " bytes; the limit is ", kElementBytesMax,
                                    " (kElementBytesMax)"));
    }
  }
  if (!in.empty()) return Malformed("trailing bytes");
  return parsed;
}

// Skips one escaped component of a well-formed path.
void SkipEscaped(absl::string_view& in) {
  for (;;) {
    const size_t zero = in.find(kZero);
    DOVETAIL_CHECK(zero != absl::string_view::npos && zero + 1 < in.size());
    const bool ends = in[zero + 1] == kTerminator;
    in.remove_prefix(zero + 2);
    if (ends) return;
  }
}

}  // namespace

[[gnu::flatten]] void AppendEscaped(std::string& out, absl::string_view raw) {
  static constexpr char kEscaped[] = {kZero, kEscape};
  static constexpr char kEnd[] = {kZero, kTerminator};
  std::string_view rest(raw.data(), raw.size());
  for (size_t zero = rest.find(kZero); zero != std::string_view::npos;
       zero = rest.find(kZero)) {
    out.append(rest.data(), zero).append(kEscaped, 2);
    rest.remove_prefix(zero + 1);
  }
  out.append(rest).append(kEnd, 2);
}

std::optional<std::string> ConsumeEscaped(absl::string_view& in) {
  std::string raw;
  for (absl::string_view rest = in;;) {
    const size_t zero = rest.find(kZero);
    if (zero == absl::string_view::npos || zero + 1 == rest.size()) {
      return std::nullopt;
    }
    const char next = rest[zero + 1];
    raw.append(rest.data(), zero);
    rest.remove_prefix(zero + 2);
    if (next == kTerminator) {
      in = rest;
      return raw;
    }
    if (next != kEscape) return std::nullopt;
    raw += kZero;
  }
}

Path Path::OfExpiry() { return FromTrustedBytes(std::string(kExpiryPath)); }

bool Path::IsExpiry() const { return bytes_ == kExpiryPath; }

Path Path::OfFields(absl::Span<const Field> fields) {
  Path path;
  for (const Field& field : fields) path = path.ChildField(field);
  return path;
}

Path Path::ChildField(const Field& field) const {
  Path path = *this;
  AppendEscaped(path.bytes_, field.name);
  path.bytes_ += static_cast<char>(field.type);
  return path;
}

Path Path::Element(absl::string_view element) const {
  Path path = *this;
  AppendEscaped(path.bytes_, element);
  return path;
}

bool Path::HasPrefix(const Path& prefix) const {
  return absl::StartsWith(bytes_, prefix.bytes_);
}

absl::Status CheckField(Type above, const Field& field) {
  if (!HasFields(above)) {
    return absl::InvalidArgumentError(
        absl::StrCat("a ", TypeName(above), " has no fields"));
  }
  // Hashes and sorted sets of Redis have such names.
  if (field.name.empty() && !HasTexts(field.type)) {
    return absl::InvalidArgumentError("field name is empty");
  }
  if (!TypeFromByte(static_cast<uint8_t>(field.type))) {
    return absl::InvalidArgumentError("field is of an unknown type");
  }
  if (!CanHold(above, field.type)) {
    return absl::InvalidArgumentError(absl::StrCat(
        "a ", TypeName(above), " has no field of type ", TypeName(field.type)));
  }
  const bool member = field.type == Type::kScore;
  const size_t bytes_max = NameBytesMax(field.type);
  if (field.name.size() > bytes_max) {
    return absl::ResourceExhaustedError(
        absl::StrCat(member ? "member" : "field name", " is ",
                     field.name.size(), " bytes; the limit is ", bytes_max,
                     member ? " (kElementBytesMax)" : " (kFieldBytesMax)"));
  }
  if (above == Type::kList && !IsPosition(field.name)) {
    return absl::InvalidArgumentError(
        "a list position must consist of groups of 32 lowercase hexadecimal "
        "digits, as reads return it; it is not an index");
  }
  return absl::OkStatus();
}

size_t NameBytesMax(Type of_field) {
  return of_field == Type::kScore ? kElementBytesMax : kFieldBytesMax;
}

absl::StatusOr<ParsedPath> ParseLeafPath(Type root, absl::string_view bytes) {
  if (bytes == kExpiryPath) {
    ParsedPath expiry;
    expiry.leaf_type = Type::kExpiry;
    return expiry;
  }
  if (bytes.empty() && root != Type::kScore && !HasFields(root) &&
      !EndsInElement(root)) {
    return ParsedPath{{}, std::nullopt, root};
  }
  DOVETAIL_ASSIGN_OR_RETURN(ParsedPath parsed, Parse(root, bytes));
  if (HasFields(parsed.leaf_type)) return Malformed("ends at a map");
  if (EndsInElement(parsed.leaf_type) && !parsed.element) {
    return Malformed("ends before an element");
  }
  return parsed;
}

absl::StatusOr<ParsedPath> ParsePlace(Type root, absl::string_view bytes) {
  return Parse(root, bytes);
}

Type LeafTypeOf(Type root, absl::string_view bytes) {
  if (bytes == kExpiryPath) return Type::kExpiry;
  Type type = root;
  while (HasFields(type)) {
    SkipEscaped(bytes);
    DOVETAIL_CHECK(!bytes.empty());
    type = static_cast<Type>(bytes.front());
    bytes.remove_prefix(1);
  }
  return type;
}

std::string DebugString(Type root, const Path& path) {
  if (path.IsExpiry()) return "(expiry)";
  const absl::StatusOr<ParsedPath> parsed = ParsePlace(root, path.bytes());
  if (!parsed.ok()) return QuoteJson(path.bytes());
  std::string out;
  const auto separate = [&] {
    if (!out.empty()) out += '/';
  };
  for (const Field& field : parsed->fields) {
    separate();
    absl::StrAppend(&out, Word(field.name), ":", TypeName(field.type));
  }
  if (parsed->element) {
    separate();
    out += Word(*parsed->element);
  }
  return out;
}

}  // namespace dovetail::crdt
