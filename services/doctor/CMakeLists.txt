# The parts are a library so that unit tests can link them.
add_library(rq_doctor_parts STATIC core/findings.c core/judge.c io/check_alarms.c io/check_backup.c io/check_certificates.c io/check_data.c io/check_discovery.c io/check_disk.c io/check_folders.c
            io/check_foreign_keys.c io/check_host.c io/check_log.c io/check_nodes.c io/check_pages.c io/check_peers.c io/check_ports.c io/check_running.c io/check_start.c io/check_undo.c io/check_witness.c io/http_get.c io/own_node.c io/own_program.c io/print.c io/reach.c)
target_include_directories(rq_doctor_parts PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(rq_doctor_parts PUBLIC rq_base rq_config rq_log PRIVATE rq_http rq_ipc PkgConfig::JANSSON PkgConfig::OPENSSL)

rq_add_program(rqd-doctor main.c)
target_link_libraries(rqd-doctor PRIVATE rq_doctor_parts)
