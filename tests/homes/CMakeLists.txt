dovetail_test(home_tests
  SOURCES behind_test.cc door_stories_test.cc doubts_test.cc fixture.cc
          full_disk_test.cc hand_back_test.cc lasting_faults_test.cc
          lease_test.cc linearizable_test.cc message_test.cc
          ordered_stories_test.cc stories_test.cc
  LIBRARIES dovetail_simulator dovetail_test_cluster)
