# Unit tests: one executable for each test_*.c, found by place: tests/unit mirrors
# the sources. A service's sources are a library (rq_<service>_parts) that its
# tests link.
find_library(CMOCKA_LIBRARY cmocka REQUIRED)
# `ctest -L unit` selects the tests of this directory and of sim/, without the suites.
set_directory_properties(PROPERTIES LABELS unit)
if(RQ_COVERAGE)
  add_compile_options(-fno-profile-arcs -fno-test-coverage)
endif()

# Also defines a target for all of them, such as common_base_tests.
function(rq_unit_tests folder golden)
  string(REPLACE "/" "_" prefix ${folder})
  add_custom_target(${prefix}_tests)
  file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/unit/${folder}/test_*.c)
  foreach(source ${sources})
    get_filename_component(name ${source} NAME_WE)
    set(target ${prefix}_${name})
    add_executable(${target} ${source})
    add_dependencies(${prefix}_tests ${target})
    target_link_libraries(${target} PRIVATE ${ARGN} ${CMOCKA_LIBRARY} Threads::Threads)
    target_include_directories(${target} PRIVATE unit)
    target_compile_options(${target} PRIVATE -fno-sanitize=undefined) # of tests: it takes as long as all else, and looks at no source of ours
    # The same checks as calls, which compile faster than inline code.
    target_compile_options(${target} PRIVATE $<$<C_COMPILER_ID:GNU>:--param=asan-instrumentation-with-call-threshold=0>)
    target_compile_definitions(${target} PRIVATE RQ_GOLDEN_DIR="${CMAKE_CURRENT_SOURCE_DIR}/golden/${golden}"
                               RQ_SOURCE_DIR="${CMAKE_SOURCE_DIR}" RQ_BIN_DIR="${CMAKE_BINARY_DIR}/bin")
    set_target_properties(${target} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
    add_test(NAME ${prefix}/${name} COMMAND ${target})
  endforeach()
endfunction()

rq_unit_tests(common/base common rq_base)
rq_unit_tests(common/share common rq_share)
rq_unit_tests(common/ipc common rq_ipc rq_log)
target_link_libraries(common_ipc_test_zeromq PRIVATE PkgConfig::ZMQ)
target_link_libraries(common_ipc_test_dealer PRIVATE rq_dealer)
rq_unit_tests(common/loop common rq_loop)
rq_unit_tests(common/gzip common rq_gzip PkgConfig::ZLIB)
rq_unit_tests(common/log common rq_log)
rq_unit_tests(common/config common rq_config)
rq_unit_tests(common/folder common rq_folder)
rq_unit_tests(common/users common rq_users PkgConfig::CRYPT)
# Certificates that tests make for themselves.
add_library(rq_test_certificates STATIC unit/certificates/certificates.c)
target_include_directories(rq_test_certificates PUBLIC unit/certificates)
target_link_libraries(rq_test_certificates PUBLIC rq_base PkgConfig::OPENSSL)
rq_unit_tests(common/tls common rq_tls rq_test_certificates)
rq_unit_tests(common/server common rq_server)
rq_unit_tests(common/service common rq_service rq_log)
# The same test for the build without libsystemd.
add_executable(common_service_test_supervisor_builtin unit/common/service/test_supervisor.c
               ../common/service/supervisor.c ../common/service/supervisor_builtin.c)
target_link_libraries(common_service_test_supervisor_builtin PRIVATE rq_base ${CMOCKA_LIBRARY})
set_target_properties(common_service_test_supervisor_builtin PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
add_test(NAME common/service/test_supervisor_builtin COMMAND common_service_test_supervisor_builtin)
rq_unit_tests(proto proto rq_proto)
# What several tests of consensus share: a client that speaks for gateway and
# store, and disks that fail.
add_library(rq_consensus_test STATIC unit/consensus/client.c unit/consensus/fault_io.c)
target_include_directories(rq_consensus_test PUBLIC unit/consensus)
target_link_libraries(rq_consensus_test PUBLIC rq_consensus_parts)
add_library(rq_test_sigpipe OBJECT unit/consensus/sigpipe.c)
rq_unit_tests(consensus consensus rq_consensus_test rq_test_certificates rq_test_sigpipe)
foreach(name rq_clock_mono_us ipc_connector_link ipc_link_send peers_is_up peers_snapshot_connect
             peers_snapshot_disconnect peers_send_snapshot_offer peers_send_snapshot_chunk peers_view_of node_wake)
  target_link_options(consensus_test_snapshot_out PRIVATE -Wl,--wrap=${name})
endforeach()
target_link_libraries(consensus_test_peers_replicas PRIVATE PkgConfig::ZSTD)
foreach(name peers_is_up peers_send_snapshot_reply node_wake)
  target_link_options(consensus_test_snapshot_in PRIVATE -Wl,--wrap=${name})
endforeach()
# Extensions for SQLite that test_extensions loads.
add_library(rot13 MODULE unit/store/extension/rot13.c)
add_library(broken MODULE unit/store/extension/rot13.c)
target_compile_definitions(broken PRIVATE BROKEN)
set_target_properties(rot13 broken PROPERTIES PREFIX "")
foreach(extension rot13 broken) # both have SQLite's global, which sanitizers take for a mistake
  target_compile_options(${extension} PRIVATE -fno-sanitize=all)
  target_include_directories(${extension} PRIVATE $<TARGET_PROPERTY:rq_sqlite,INTERFACE_INCLUDE_DIRECTORIES>)
endforeach()
set_target_properties(rot13 PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests/extensions)
set_target_properties(broken PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests/extensions/broken)
foreach(service store gateway proxy discovery cdc launch doctor rqsql)
  rq_unit_tests(${service} ${service} rq_${service}_parts)
endforeach()
rq_unit_tests(client client rq_client)
foreach(folder continuous restore location point_in_time chain full time config objects)
  rq_unit_tests(backup/${folder} backup rq_backup_parts)
endforeach()
# What takes longest is begun first, so that no core waits for it in the end.
set_tests_properties(store/test_store_service store/test_router consensus/test_service consensus/test_forming
                     consensus/test_peers_tls gateway/test_gateway PROPERTIES COST 20)
set_tests_properties(store/test_applier store/test_databases consensus/test_peers_admission consensus/test_peers_strangers
                     consensus/test_recovery gateway/test_queue backup_objects/test_http_exchange PROPERTIES COST 10)
set_tests_properties(store/test_environment store/test_files_crash store/test_read_bounds store/test_sql_load
                     gateway/test_leader_wait gateway/test_load_turns gateway/test_turns PROPERTIES COST 5)
foreach(name access open_transaction quick_steps read_bounds) # unit/store/counted_clock.h
  target_link_options(store_test_${name} PRIVATE -Wl,--wrap=rq_clock_mono_us -Wl,--wrap=rq_clock_mono_ns)
endforeach()
# The gateway's part of concurrent transactions.
foreach(name commit_queue insert_history sql_hint)
  target_sources(store_test_concurrent_transactions PRIVATE ../services/gateway/core/${name}.c)
endforeach()
target_include_directories(store_test_concurrent_transactions PRIVATE ../services/gateway)
# They test reads of cached pages, which tmpfs does not support.
set_tests_properties(store/test_pin store/test_read_bounds PROPERTIES ENVIRONMENT RQ_TEST_ON_DISK=1)
target_compile_definitions(store_test_extensions PRIVATE RQ_TEST_LIB_DIR="${CMAKE_BINARY_DIR}/tests/extensions")
add_dependencies(store_test_extensions rot13 broken)

# What tests/system/sql/sql_property.py holds a node against.
add_executable(plain_sqlite system/sql/plain_sqlite.c)
target_link_libraries(plain_sqlite PRIVATE rq_sqlite)
set_target_properties(plain_sqlite PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)

# What tests/system/backup/object_stores.py tries stores with.
add_executable(objects system/backup/objects.c)
target_link_libraries(objects PRIVATE rq_backup_parts)
set_target_properties(objects PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)

add_executable(bench_consensus bench/bench_consensus.c)
target_link_libraries(bench_consensus PRIVATE rq_consensus_test)
set_target_properties(bench_consensus PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)

add_executable(bench_json bench/bench_json.c)
target_link_libraries(bench_json PRIVATE rq_gateway_parts)
set_target_properties(bench_json PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)

add_executable(bench_ipc bench/bench_ipc.c)
target_link_libraries(bench_ipc PRIVATE rq_ipc rq_log PkgConfig::ZMQ)
set_target_properties(bench_ipc PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)

add_executable(count_changes bench/count_changes.c)
target_link_libraries(count_changes PRIVATE PkgConfig::ZMQ)
set_target_properties(count_changes PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)

add_executable(count_posts bench/count_posts.c)
target_link_libraries(count_posts PRIVATE Threads::Threads)
set_target_properties(count_posts PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)

add_executable(empty_relay bench/empty_relay.c) # report.py compiles it, too: here it meets our warnings
set_target_properties(empty_relay PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)

add_executable(hrana_load bench/hrana_load.c) # likewise, bench_hrana.py
target_link_libraries(hrana_load PRIVATE Threads::Threads)
set_target_properties(hrana_load PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)

add_executable(delay_relay bench/delay_relay.c) # likewise, delays.py
set_target_properties(delay_relay PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
add_library(slow_sync OBJECT bench/slow_sync.c)

add_executable(bench_link bench/bench_link.c)
target_link_libraries(bench_link PRIVATE rq_consensus_peer rq_test_certificates)
set_target_properties(bench_link PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)

add_library(coverage_counters OBJECT coverage/counters.c) # here it meets our warnings and linters
target_compile_definitions(coverage_counters PRIVATE RQ_COUNTERS_DIR="")

add_subdirectory(sim)

option(RQ_FUZZ "Build the fuzzers (clang; tests/fuzz/run.py)" OFF)
if(RQ_FUZZ)
  add_subdirectory(fuzz)
endif()

add_test(NAME consensus/raft_links_nothing COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/lint/raft_links.py $<TARGET_FILE:rq_raft>)
add_test(NAME systemd/restart_services COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/unit/systemd/test_restart_services.sh)
