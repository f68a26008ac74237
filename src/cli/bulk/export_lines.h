// Objects as lines that `dovetail exec` takes back: what a reader sees of them,
// as the operations that write it.
//
// A line is one operation or one atomic batch. A small object is one line. The
// lines of a large one are bounded, may run in any order, and may run twice:
// each sets when the object expires, a counter is reset before it is added to,
// and concurrent values are written together.
#ifndef DOVETAIL_SRC_CLI_BULK_EXPORT_LINES_H_
#define DOVETAIL_SRC_CLI_BULK_EXPORT_LINES_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "src/client/types.h"

namespace dovetail::cli {

// Of a document that was read with its token.
std::vector<std::string> AtomicPointersOf(const crdt::ReadResult& read);

class ObjectLines {
 public:
  // Takes a line, without its newline.
  using Sink = std::function<void(const std::string& line)>;

  // What a line says of an object that never expires. kPersist is for buckets
  // that give new objects a time to live.
  enum class WithoutExpiry : uint8_t { kNothing, kPersist };

  ObjectLines(const ObjectId& object, WithoutExpiry without, Sink write);

  // Adds what a read showed of `place`, the fields from the object down: a
  // page, or all of it. The first page says when the object expires.
  void Add(const std::vector<Field>& place, const crdt::ReadResult& page);
  // Writes the last line. Without it lines are missing.
  void Finish();

 private:
  // One place of the object, in the words of a line.
  struct Place {
    Type type;
    std::string path;  // the members of the JSON list
  };
  // What has to stand in one line.
  struct Group {
    std::string text;  // operations, divided by commas
    size_t operations = 0;
    size_t elements = 0;
    size_t bytes = 0;  // about what they write
  };

  std::string Head(const Place& place, absl::string_view verb) const;
  void AddView(const Place& place, const View& view);
  void AddElements(const Place& place, const std::vector<std::string>& values);
  void AddValues(const Place& place, const std::vector<std::string>& values);
  void AddCounter(const Place& place, int64_t value);
  void AddDocument(const crdt::ReadResult& read);
  void Append(Group group);
  void Flush();

  const std::string object_;  // its members of an operation
  const Type type_;
  const WithoutExpiry without_;
  const Sink write_;
  bool begun_ = false;
  std::string expiry_;  // the operation that ends each line, if any
  Group line_;
};

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_BULK_EXPORT_LINES_H_
