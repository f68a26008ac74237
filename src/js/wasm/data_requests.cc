#include "src/js/wasm/data_requests.h"

#include <utility>

namespace dovetail::js {
namespace {

using internal::Submitter;
namespace c = c_interface;

absl::Status Write(Submitter& db, Arguments& in, c::OnOutcome done) {
  const dovetail_options options = in.Options();
  const auto mutations = in.Mutations();
  return c::StartWrite(db, mutations.data(), mutations.size(), &options,
                       std::move(done));
}

absl::Status Read(Submitter& db, Arguments& in, c::OnOutcome done) {
  const dovetail_options options = in.Options();
  const dovetail_place place = in.Place();
  return c::StartRead(db, &place, in.Page(), nullptr, &options,
                      std::move(done));
}

absl::Status Contains(Submitter& db, Arguments& in, c::OnOutcome done) {
  const dovetail_options options = in.Options();
  const dovetail_place place = in.Place();
  const dovetail_bytes element = in.Bytes();
  return c::StartRead(db, &place, nullptr, &element, &options, std::move(done));
}

absl::Status Insert(Submitter& db, Arguments& in, c::OnOutcome done) {
  const dovetail_options options = in.Options();
  const dovetail_place place = in.Place();
  const dovetail_bytes after = in.Bytes();
  const int64_t index = in.Signed();
  return c::StartListInsert(db, &place, after, index, in.Bytes(), &options,
                            std::move(done));
}

template <auto kStart>
absl::Status ReadDraft(Submitter& db, Arguments& in, c::OnOutcome done) {
  const dovetail_options options = in.Options();
  const dovetail_place place = in.Place();
  return kStart(db, &place, &options, std::move(done));
}

absl::Status Save(Submitter& db, Arguments& in, c::OnOutcome done) {
  const dovetail_options options = in.Options();
  const dovetail_bytes draft = in.Bytes();
  const dovetail_json edited = in.Json();
  return c::StartJsonSave(db, draft, &edited, &options, std::move(done));
}

absl::Status Prepare(Submitter& db, Arguments& in, c::OnOutcome done) {
  const dovetail_bytes draft = in.Bytes();
  const dovetail_json edited = in.Json();
  return c::StartJsonPrepare(db, draft, &edited, std::move(done));
}

absl::Status Scan(Submitter& db, Arguments& in, c::OnOutcome done) {
  const dovetail_options options = in.Options();
  const dovetail_key_range range{in.Bytes(), in.Bytes(), in.Bytes(), in.Bytes(),
                                 in.Flag()};
  const auto if_unreadable =
      in.Flag() ? c::IfUnreadable::kName : c::IfUnreadable::kFail;
  return c::StartScan(db, &range, in.Page(), if_unreadable, &options,
                      std::move(done));
}

template <replica::IndexChange kChange>
absl::Status Index(Submitter& db, Arguments& in, c::OnOutcome done) {
  const dovetail_index index{in.Bytes(), in.Bytes(), in.Flag(), in.Flag()};
  return c::StartIndexCall(db, kChange, &index, std::move(done));
}

constexpr std::pair<absl::string_view,
                    absl::Status (*)(Submitter&, Arguments&, c::OnOutcome)>
    kDataMethods[] = {{"write", Write},
                      {"read", Read},
                      {"contains", Contains},
                      {"insert", Insert},
                      {"readJson", ReadDraft<c::StartJsonRead>},
                      {"conflicts", ReadDraft<c::StartJsonConflicts>},
                      {"save", Save},
                      {"prepare", Prepare},
                      {"scan", Scan},
                      {"createIndex", Index<replica::IndexChange::kCreate>},
                      {"dropIndex", Index<replica::IndexChange::kDrop>},
                      {"indexes", Index<replica::IndexChange::kNone>}};

}  // namespace

std::optional<absl::Status> StartDataRequest(internal::Submitter& db,
                                             absl::string_view method,
                                             Arguments& in,
                                             c_interface::OnOutcome done) {
  for (const auto& [name, start] : kDataMethods) {
    if (name == method) return start(db, in, std::move(done));
  }
  return std::nullopt;
}

}  // namespace dovetail::js
