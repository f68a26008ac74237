// One run: clients, faults, and then the end of both.
#ifndef DOVETAIL_TESTS_HOMES_RUN_H_
#define DOVETAIL_TESTS_HOMES_RUN_H_

#include <cstdint>
#include <string>

namespace dovetail::homes {

struct Verdict {
  std::string kind;     // README.md
  std::string finding;  // empty: all is well
  uint64_t answered = 0;
  uint64_t failed = 0;
};

struct Choices {
  std::string mutant;  // a planted bug, or empty
  bool trace = false;
  bool queues = false;   // clients are those of queues.h
  bool devices = false;  // those of devices.h write too
};
Verdict RunSeed(uint64_t seed, const Choices& choices);

}  // namespace dovetail::homes

#endif  // DOVETAIL_TESTS_HOMES_RUN_H_
