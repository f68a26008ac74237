dovetail_test(autopilot_tests
  SOURCES autopilot_test.cc distance_test.cc fixture.cc regional_gap_test.cc
          votes_test.cc
  LIBRARIES dovetail_simulator)
