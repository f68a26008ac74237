# The console, the health verdict, monitoring, and nodes in containers.
if(DOVETAIL_SANITIZE OR NOT TARGET dovetail_python)
  return()
endif()
add_executable(simulated_cluster
  simulated_cluster.cc ../client/fake_node.cc ../client/memory_replica.cc)
target_link_libraries(simulated_cluster
  PRIVATE dovetail_client dovetail_net dovetail_test_flags)
full_tier(simulated_cluster)
add_dependencies(process_programs simulated_cluster)

process_test("console: who can see what" access_test.py)
process_test("console: explain and can-stop" commands_test.py)
process_test("console: four faults are all named" health_test.py FULL)
process_test("console: the page in Chromium" page_test.py FULL)
process_test("console: alerts and dashboard on Prometheus" monitoring_test.py FULL)
process_test("containers: all addresses change" containers_test.py FULL)
process_test("containers: a first node that has lost its disk rejoins"
             first_node_test.py FULL)
process_test("real: other local accounts are refused" local_group_test.py)
process_test("containers: cgroup limits size the node" cgroups_test.py)
process_test("containers: rolling updates can rely on /caught-up"
             copies_test.py FULL Probe)
process_test("containers: a copied volume is refused" duplicate_test.py Quick)
process_test("containers: a copied volume takes over only on request"
             duplicate_test.py FULL Full)
process_test("containers: a copy is refused while its original is down"
             pinned_test.py Quick)
process_test("containers: a pinned volume moves only on request"
             pinned_test.py FULL Full Moved Older)
process_test("health: complete copies are counted" copies_test.py Quick)
process_test("health: a wait for an operator names its remedy"
             copies_test.py FULL SECONDS 1800 Stuck)
process_test("health: addresses, plans and defaults" findings_test.py Quick)
process_test("health: certificates, zones, lost members and quotas"
             findings_test.py FULL Full Certificates)
process_test("health: blocked conditions, and an edge that waits"
             findings_test.py FULL Blocked)
process_test("real: a withdrawn signing key stops working"
             token_keys_test.py Url)
process_test("real: a withdrawn signing key of a file or discovery stops working"
             token_keys_test.py FULL File Discovery Siblings)
process_test("health: the remedies for disks work" disks_test.py FULL)
