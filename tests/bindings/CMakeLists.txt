# The C library, the Python package and stock Cap'n Proto clients.
if(DOVETAIL_SANITIZE OR NOT TARGET dovetail_python)
  return()
endif()
add_executable(stock_client stock_client.cc)
target_link_libraries(stock_client PRIVATE dovetail_client_schema CapnProto::capnpc)
add_dependencies(process_programs dovetail_python stock_client)

process_test("python: the same calls on a client and an edge" api_test.py)
process_test("python: documents in maps" document_test.py)
process_test("python: the type json" json_test.py)
process_test("real: the commands for json" json_cli_test.py FULL)
process_test("python: queries and indexes" queries_test.py)
process_test("python: results of queries and their totals" results_test.py)
process_test("real: a live query gets past a write on a failed node"
             failover_test.py FULL Unreachable.test_a_live_query)
process_test("python: two saves of different places" saves_test.py InPython)
process_test("js: two saves of different places, and results of queries"
             saves_test.py FULL InJavaScript)
process_test("real: the tokens of identity providers" providers_test.py FULL)
process_test("python: conditional batches" conditions_test.py Calls)
process_test("real: 50 clients sell a stock while leaseholders fail"
             conditions_test.py FULL Failover)
process_test("python: eviction frees the disk of an open edge"
             edge_space_test.py FULL)
process_test("python: conditional batches after a clean restart"
             conditions_test.py FULL CleanRestart)
process_test("python: the benchmark of queries runs" queries_bench.py FULL
             --documents 10000 --seconds 0.5)
process_test("python: interrupts and forks and bad input" robustness_test.py FULL)
process_test("real: clients leave a node that cannot reach its peers"
             failover_test.py Unreachable.test_packets_to_its_peers_are_lost)
process_test("real: clients leave a node that receives nothing or is frozen"
             failover_test.py FULL
             Unreachable.test_packets_from_its_peers_are_lost
             Unreachable.test_frozen)
process_test("real: clients get past a full, bootstrapping or removed node"
             failover_test.py FULL Full Bootstrapping Removed)
process_test("python: the examples of the semantics" semantics_test.py Merging)
process_test("python: the examples of expiry" semantics_test.py FULL Expiry)
process_test("python: the benchmark runs" bench.py FULL --seconds 0.05
             --calls 2000)
process_test("real: end users log in at the web port" web_test.py Users Secure Keys)
process_test("real: shared lists admit only their members" sharing_test.py Calls)
process_test("real: edges follow invitations and removals" sharing_test.py FULL
             Edges Histories)
process_test("real: an outage is not taken for a removal" sharing_test.py FULL
             Outage)
process_test("real: a removed member cannot put himself back" removal_test.py
             Quick)
process_test("real: 1,000 removals hold against a flood of additions"
             removal_test.py FULL Flood)
process_test("real: every way to write is checked against the schema"
             schemas_test.py Writes)
process_test("real: edges and commands follow schemas" schemas_test.py FULL
             Edges Commands)
process_test("real: schemas mean what they mean to other validators"
             schema_suite_test.py FULL)
process_test("js: the example of sharing runs" js_test.py FULL
             Package.test_the_example_of_sharing)
process_test("docs: the API references name all that is exported"
             reference_test.py FULL)
process_test("js: the tutorial and the recipes work" js_test.py FULL Tutorial
             Recipes)
process_test("real: end users sync through nginx" web_test.py FULL Proxied)
process_test("real: one node holds 10,000 end users" users_bench.py FULL TIMED
             SECONDS 1800 CORES 2)
process_test("js: the edge in Chromium" js_test.py FULL CORES 1
             Browser.test_the_edge)
process_test("js: the edge in Chromium's next IndexedDB" js_test.py FULL CORES 1
             Browser.test_indexeddb_on_sqlite)
process_test("js: three tabs count exactly while leaders crash and freeze"
             js_test.py FULL TIMED SECONDS 1800 CORES 1
             Browser.test_failing_leaders)
process_test("js: the example runs in Node.js, plain pages and bundles"
             js_test.py FULL Browser.test_the_example)
process_test("js: the shopping list works in Chromium and Firefox" js_test.py
             FULL CORES 1 Demo)
process_test("js: an edge in Node.js" js_test.py Package.test_the_edge)
process_test("js: the npm package in Node.js" js_test.py FULL Package.test_the_api
             Package.test_end_users
             Package.test_the_manual_runs_and_has_the_right_types)
process_test("js: generated histories give the values that Python gets"
             js_test.py FULL Histories)
process_test("outside: the C library and the schemas" install_test.py Native)
process_test("outside: the wheel" install_test.py FULL Python.test_wheel)
process_test("outside: pip builds from git" install_test.py FULL SECONDS 1500
             Python.test_git)
process_test("js: a page keeps the writes that it makes as it closes" js_test.py
             FULL Browser.test_closing_pages)
process_test("js: a rejected token is replaced" js_test.py FULL
             Browser.test_rejected_tokens)
process_test("js: an edge that cannot open can be deleted" js_test.py FULL
             Browser.test_damaged_edges)
process_test("js: an edge's directory on other systems" js_test.py FULL
             Package.test_other_systems)
process_test("js: an identity trusts what it does in the native client" js_test.py
             FULL Package.test_intermediate_authorities)
process_test("js: bytes can come from another realm" js_test.py FULL
             Package.test_other_realms)
process_test("js: a client watches a bucket" js_test.py FULL
             Package.test_watches)
process_test("http: documents, registers, batches and queries" http_test.py
             Objects)
process_test("http: what proxies and generated clients send" http_peers_test.py)
process_test("http: generated histories give the values that Python gets"
             http_test.py FULL Histories)
process_test("http: failing nodes" http_test.py FULL Failures)
process_test("js: a generated client uses every HTTP route" http_test.py FULL
             Generated)
process_test("http: every route checks tokens, identities and origins"
             http_access_test.py FULL Tokens Identities Pages)
process_test("http: limits and slow clients" http_access_test.py FULL Limits)
process_test("http: changes as a stream, and dovetail watch" changes_test.py
             Stream)
process_test("http: a mirror survives kills, restarts and a join"
             changes_test.py FULL Missed Recipes)
