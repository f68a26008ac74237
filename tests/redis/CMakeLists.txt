dovetail_test(redis_tests
  SOURCES loop_share_test.cc open_numbers_test.cc
          parser_test.cc passwords_test.cc
          session_test.cc
  LIBRARIES dovetail_redis)

process_test("redis: random commands are answered as redis-server does"
             oracle_test.py FULL --commands 30000 --seed 296912271)
process_test("redis: scripts compute what they do in redis-server"
             scripts_test.py GCC --seed 1)
process_test("redis: limits, disconnects and other clients tear nothing"
             atomicity_test.py)
process_test("redis: clients get in by certificate, and do what was granted"
             clients_test.py TIMED)
process_test("redis: a new cluster with a Redis port needs no command"
             enabling_test.py new_cluster)
process_test("redis: objects in a database's bucket block the port until they go"
             enabling_test.py blocked)
process_test("redis: clients get in by password, and strangers do not"
             passwords_test.py)
process_test("redis: clients of Redis Cluster find their nodes"
             slots_test.py)
process_test("redis: large keys, large pipelines and bad input"
             limits_test.py FULL)
process_test("redis: dear commands and requests keep nobody else waiting"
             stall_test.py FULL TIMED)
process_test("redis: no number is given twice while nodes die, pause and stop"
             failover_test.py)
process_test("redis: commands are linearizable under kills, pauses and partitions"
             linearizable_test.py)
process_test("redis: commands are linearizable under many faults"
             linearizable_test.py FULL --faults 15)
process_test("redis: a leaseholder on a full disk gives way"
             full_home_test.py)
process_test("redis: large lists and sorted sets, blocked clients and subscribers"
             ordered_test.py TIMED)
process_test("redis: receipts change no answer"
             oracle_test.py --commands 10000 --seed 1 --receipts)
process_test("redis: Celery does every job while a node is killed and one restarted"
             celery_test.py FULL)
process_test("redis: a program with ioredis"
             ioredis_test.py FULL)
process_test("redis: a rate limiter leaves nothing"
             limiter_test.py FULL)
process_test("redis: a restore brings back settings and keys, or sends nothing"
             restore_test.py)
process_test("redis: a slow disk changes no result, and blob files are repaired"
             slow_disk_test.py FULL)
process_test("redis: clients at different nodes see one server"
             one_server_test.py subscribers cursors default_ttl info password_file)
process_test("redis: joins, leaves and restarts give clients no errors"
             one_server_test.py FULL TIMED planned_work)
foreach(script atomicity clients failover limits passwords)
  set(name "redis: the ${script} test passes with I/O threads")
  process_test(${name} ${script}_test.py FULL)
  set_property(TEST ${name} APPEND PROPERTY
               ENVIRONMENT DOVETAIL_TEST_NODE_FLAGS=--io-threads=2)
endforeach()
if(NOT DOVETAIL_SANITIZE)  # it needs jemalloc's statistics
  process_test("redis: closed connections of any protocol leave no memory behind"
               closed_connections_test.py FULL)
endif()
