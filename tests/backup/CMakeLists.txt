file(GLOB backup_tests CONFIGURE_DEPENDS *_test.cc)
dovetail_test(backup_tests
  SOURCES ${backup_tests}
  LIBRARIES dovetail_backup dovetail_replica_rocks dovetail_rocks_support)
