#include "src/js/wasm/arguments.h"

#include <algorithm>

namespace dovetail::js {

template <class Read>
auto Arguments::List(Read read) -> absl::Span<const decltype(read())> {
  const size_t count = in_.Count(1);
  if (count == 0) return {};
  const auto items = std::make_shared<std::vector<decltype(read())>>();
  owned_.push_back(items);
  for (size_t i = 0; i < count; ++i) items->push_back(read());
  return *items;
}

dovetail_bytes Arguments::Bytes() {
  const absl::string_view bytes = View();
  return {bytes.data(), bytes.size()};
}

std::vector<std::string> Arguments::Texts() {
  const auto texts = List([this] { return Text(); });
  return {texts.begin(), texts.end()};
}

uint32_t Arguments::Limit() {
  return static_cast<uint32_t>(std::min<uint64_t>(Number(), UINT32_MAX));
}

dovetail_name Arguments::Name() { return {Bytes(), in_.Byte()}; }

dovetail_options Arguments::Options() {
  const auto level = [this] { return static_cast<int>(Signed()); };
  return {level(), level(), in_.Byte(), in_.Byte(), Number(), Number(), Flag()};
}

dovetail_place Arguments::Place() {
  const dovetail_bytes bucket = Bytes();
  const dovetail_name object = Name();
  const auto path = List([this] { return Name(); });
  return {bucket, object.name, object.type, path.data(), path.size()};
}

absl::Span<const dovetail_mutation> Arguments::Mutations() {
  return List([this] {
    const dovetail_place place = Place();
    const int verb = in_.Byte();
    const auto elements = List([this] { return Bytes(); });
    return dovetail_mutation{{place, verb, elements.data(), elements.size(),
                              Bytes(), Signed(), Name()},
                             Bytes()};
  });
}

const dovetail_page* Arguments::Page() {
  const auto read = [this] {
    return dovetail_page{List([this] { return Name(); }).data(), Limit()};
  };
  return List(read).data();
}

dovetail_json Arguments::Json() {
  const dovetail_bytes text = Bytes();
  const auto atomic = List([this] { return Bytes(); });
  const auto origins = List([this] {
    const dovetail_bytes pointer = Bytes();
    const auto indexes =
        List([this] { return static_cast<int32_t>(Number()) - 1; });
    return dovetail_json_origins{pointer, indexes.data(), indexes.size()};
  });
  return {text, atomic.data(), atomic.size(), origins.data(), origins.size()};
}

dovetail_query Arguments::Query() {
  const dovetail_bytes bucket = Bytes();
  const dovetail_bytes prefix = Bytes();
  const auto where =
      List([this] { return dovetail_predicate{Bytes(), Bytes(), Bytes()}; });
  return {bucket, prefix,  where.data(), where.size(), Bytes(),
          Flag(), Limit(), Bytes(),      Flag()};
}

dovetail_query_options Arguments::QueryOptions() {
  return {Flag(), Flag(), Flag(), Bytes(), Number()};
}

}  // namespace dovetail::js
