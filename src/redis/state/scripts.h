// The scripts that the clients of one identity have given this node, by name.
// It may forget any: a client that is told NOSCRIPT sends the script again.
#ifndef DOVETAIL_SRC_REDIS_STATE_SCRIPTS_H_
#define DOVETAIL_SRC_REDIS_STATE_SCRIPTS_H_

#include <cstddef>
#include <deque>
#include <map>
#include <string>

namespace dovetail::redis {

class Scripts {
 public:
  // Returns its name. Beyond some megabytes the oldest are forgotten.
  std::string Add(const std::string& script);
  // Null if there is none. Valid until the next Add.
  const std::string* Find(const std::string& name) const;
  bool empty() const { return by_name_.empty(); }

 private:
  std::map<std::string, std::string> by_name_;
  std::deque<std::string> by_age_;
  size_t bytes_ = 0;
};

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_STATE_SCRIPTS_H_
