dovetail_test(redis_tests
  SOURCES ../doctest_main.cc loop_share_test.cc open_numbers_test.cc
          parser_test.cc passwords_test.cc
          session_test.cc
  LIBRARIES dovetail_redis)

# redis_test(SENTENCE FILE ARGUMENTS...)
function(redis_test sentence file)
  add_test(NAME "redis: ${sentence}"
           COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/${file}
                   --bin $<TARGET_FILE_DIR:dovetaild> ${ARGN})
  set_tests_properties("redis: ${sentence}" PROPERTIES
                       TIMEOUT 240 SKIP_RETURN_CODE 77)
endfunction()

redis_test("random commands are answered as redis-server does"
           oracle_test.py --commands 30000 --seed 296912271)
redis_test("clients get in by certificate, and do what was granted"
           clients_test.py)
redis_test("clients get in by password, and strangers do not" passwords_test.py)
redis_test("clients of Redis Cluster find their nodes" slots_test.py)
redis_test("large keys, large pipelines and bad input" limits_test.py)
redis_test("dear commands and requests keep nobody else waiting" stall_test.py)
redis_test("no number is given twice while nodes die, pause and stop"
           failover_test.py)
redis_test("a home on a full disk is read, and gives way when it is stopped"
           full_home_test.py)
redis_test("large lists and sorted sets, blocked clients and subscribers"
           ordered_test.py)
redis_test("receipts change no answer"
           oracle_test.py --commands 10000 --seed 1 --receipts)
redis_test("Celery does every job while a node is killed and one restarted"
           celery_test.py)
redis_test("a program with ioredis" ioredis_test.py)
redis_test("a rate limiter leaves nothing" limiter_test.py)
