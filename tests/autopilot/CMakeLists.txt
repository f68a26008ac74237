dovetail_test(autopilot_tests
  SOURCES autopilot_test.cc fixture.cc votes_test.cc
  LIBRARIES dovetail_simulator)
