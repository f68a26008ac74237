// KNOWN_DEFECT(condition) is an assertion that should hold, but does not yet.
//
// It prints a line that tests/tally.py repeats above the verdict. Once the
// condition holds, the test fails, so that the fix turns it into a CHECK. All
// other assertions count as usual, whereas doctest's decorators for expected
// failures would also excuse a broken setup.
#ifndef DOVETAIL_TESTS_KNOWN_DEFECT_H_
#define DOVETAIL_TESTS_KNOWN_DEFECT_H_

#include <doctest/doctest.h>

#include <cstdio>

// Without CTEST_FULL_OUTPUT, ctest keeps only the start of a passed test's
// output.
#define KNOWN_DEFECT(...)                                                 \
  do {                                                                    \
    if (__VA_ARGS__) {                                                    \
      FAIL_CHECK("a known defect is fixed; use CHECK(" #__VA_ARGS__ ")"); \
    } else {                                                              \
      std::printf("CTEST_FULL_OUTPUT\nKNOWN DEFECT: %s\n", #__VA_ARGS__); \
    }                                                                     \
  } while (false)

#endif  // DOVETAIL_TESTS_KNOWN_DEFECT_H_
