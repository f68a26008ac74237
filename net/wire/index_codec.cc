#include "net/wire/index_codec.h"

#include "absl/strings/str_cat.h"
#include "crdt/limits.h"

namespace dovetail::net {
namespace {

absl::Status CopyAtMost(size_t bytes_max, absl::string_view what,
                        capnp::Data::Reader in, std::string& out) {
  if (in.size() > bytes_max) {
    return absl::ResourceExhaustedError(absl::StrCat(
        what, " is ", in.size(), " bytes; the limit is ", bytes_max));
  }
  out.assign(reinterpret_cast<const char*>(in.begin()), in.size());
  return absl::OkStatus();
}

absl::Status DecodeIndexField(capnp::Data::Reader in, std::string& out) {
  return CopyAtMost(replica::kIndexFieldBytesMax, "the indexed field", in, out);
}

}  // namespace

void EncodeIndex(const replica::IndexDefinition& index,
                 wire::Index::Builder out) {
  out.setBucket(AsData(index.bucket));
  out.setField(AsData(index.field));
  out.setPerTag(index.per_tag);
  out.setDescending(index.descending);
}

absl::StatusOr<replica::IndexDefinition> DecodeIndex(wire::Index::Reader in) {
  replica::IndexDefinition index{"", "", in.getPerTag(), in.getDescending()};
  DOVETAIL_RETURN_IF_ERROR(CopyAtMost(crdt::kBucketBytesMax, "the bucket name",
                                      in.getBucket(), index.bucket));
  DOVETAIL_RETURN_IF_ERROR(DecodeIndexField(in.getField(), index.field));
  DOVETAIL_RETURN_IF_ERROR(replica::Validate(index));
  return index;
}

void EncodeIndexScan(const replica::IndexScan& scan,
                     wire::IndexScan::Builder out) {
  out.setField(AsData(scan.field));
  out.setPerTag(scan.per_tag);
  out.setDescending(scan.descending);
  out.setChoice(static_cast<wire::IndexScan::Choice>(scan.choice));
  out.setProgress(scan.progress);
  out.setLower(AsData(scan.lower));
  out.setUpper(AsData(scan.upper));
  out.setFromValue(AsData(scan.from_value));
  out.setFromKey(AsData(scan.from_key));
  out.setAfterValue(AsData(scan.after_value));
}

absl::StatusOr<replica::IndexScan> DecodeIndexScan(wire::IndexScan::Reader in) {
  if (in.getChoice() > wire::IndexScan::Choice::ANY)
    return absl::InvalidArgumentError("unknown choice of index");
  replica::IndexScan scan{
      "", in.getPerTag(), in.getDescending(),
      static_cast<replica::IndexScan::Choice>(in.getChoice()),
      in.getProgress()};
  DOVETAIL_RETURN_IF_ERROR(DecodeIndexField(in.getField(), scan.field));
  DOVETAIL_RETURN_IF_ERROR(DecodeIndexValue(in.getLower(), scan.lower));
  DOVETAIL_RETURN_IF_ERROR(DecodeIndexValue(in.getUpper(), scan.upper));
  DOVETAIL_RETURN_IF_ERROR(
      DecodeIndexValue(in.getFromValue(), scan.from_value));
  DOVETAIL_RETURN_IF_ERROR(DecodeKeyBound(in.getFromKey(), scan.from_key));
  DOVETAIL_RETURN_IF_ERROR(
      DecodeIndexValue(in.getAfterValue(), scan.after_value));
  return scan;
}

absl::Status DecodeKeyBound(capnp::Data::Reader in, std::string& out) {
  return CopyAtMost(crdt::kKeyBytesMax, "a bound of the listing", in, out);
}

absl::Status DecodeIndexValue(capnp::Data::Reader in, std::string& out) {
  return CopyAtMost(2 * replica::kIndexValueBytesMax + 2, "an indexed value",
                    in, out);
}

absl::Status DecodeIndexValues(wire::ListPage::Reader in,
                               replica::ListReply& out) {
  out.built_percent = in.getBuiltPercent();
  const auto values = in.getValues();
  if (in.hasValues() && values.size() != out.objects.size())
    return absl::InvalidArgumentError(
        "a listing has too many or too few values");
  for (const capnp::Data::Reader value : values)
    DOVETAIL_RETURN_IF_ERROR(
        DecodeIndexValue(value, out.values.emplace_back()));
  return absl::OkStatus();
}

}  // namespace dovetail::net
