# One target a folder; a target sees the folders it links and no others.
add_library(rq_base STATIC base/address.c base/err.c base/assert.c base/base64.c base/bytes.c base/checksum.c base/clock.c base/condition.c base/csv_number.c base/csv_text.c base/database_settings.c base/duration.c base/edit_distance.c base/entropy.c base/folder_fault.c base/health.c base/integer_text.c base/json_text.c base/keyed_hash.c base/own_address.c base/process_limits.c base/reach.c base/rng.c base/sibling.c base/sql_begin.c base/sql_pragma.c base/sql_rollback.c base/sql_scan.c base/sql_shape.c base/sql_split.c base/sqlite_file.c base/steady_clock.c base/table.c base/table_list.c base/temporary.c base/time_text.c base/utf8.c base/whole_io.c)
target_include_directories(rq_base PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
if(RQ_SANITIZE OR RQ_COVERAGE) # every stored byte passes through it
  set_source_files_properties(base/checksum.c PROPERTIES COMPILE_OPTIONS -O2)
endif()

add_library(rq_share STATIC share/fair_queue.c share/global_quota.c share/quota.c share/resources.c)
target_link_libraries(rq_share PUBLIC rq_base PRIVATE Threads::Threads)

add_library(rq_share_report STATIC share/report.c)
target_link_libraries(rq_share_report PUBLIC rq_share PkgConfig::JANSSON)

add_library(rq_folder STATIC folder/aside.c folder/owner.c)
target_link_libraries(rq_folder PUBLIC rq_base PRIVATE rq_log)

add_library(rq_log STATIC log/log.c log/log_flood.c log/log_journal.c log/log_record.c log/log_sink.c)
target_link_libraries(rq_log PUBLIC rq_base PRIVATE Threads::Threads)

add_library(rq_gzip STATIC gzip/gzip.c)
target_link_libraries(rq_gzip PUBLIC rq_base PRIVATE PkgConfig::ZLIB)

add_library(rq_archive STATIC archive/archive.c archive/manifest.c archive/scan.c archive/tar.c)
target_link_libraries(rq_archive PUBLIC rq_base PRIVATE PkgConfig::JANSSON)

add_library(rq_loop STATIC loop/background.c loop/loop.c)
target_link_libraries(rq_loop PUBLIC rq_base rq_share PkgConfig::LIBEVENT PRIVATE Threads::Threads)

add_library(rq_ipc STATIC ipc/ipc_frame.c ipc/ipc_framing.c ipc/ipc_zmtp.c ipc/ipc_zmtp_pub.c ipc/ipc_rqi1.c ipc/ipc_link.c ipc/ipc_endpoint.c ipc/ipc_report.c ipc/ipc_window.c)
target_link_libraries(rq_ipc PUBLIC rq_base rq_loop PRIVATE rq_log)

# A separate library, so that the services of the request path do not load libzmq.
add_library(rq_dealer STATIC ipc/ipc_dealer.c)
target_link_libraries(rq_dealer PUBLIC rq_ipc PRIVATE rq_log PkgConfig::ZMQ Threads::Threads)

add_library(rq_config STATIC config/catalog.c config/config.c config/flag_read.c config/last_run.c config/line.c config/print.c config/rules.c config/sources.c)
target_link_libraries(rq_config PUBLIC rq_base PRIVATE rq_sqlite)

add_library(rq_database STATIC database/declared_keys.c database/function_table.c database/integrity.c database/mirror_protocol.c
            database/page_hash.c database/page_set.c database/page_stream.c database/regexp.c database/uuid_functions.c)
target_link_libraries(rq_database PUBLIC rq_base rq_sqlite PRIVATE rq_pcre2)

add_library(rq_validity STATIC tls/system_ca.c tls/validity.c)
target_link_libraries(rq_validity PUBLIC rq_base PRIVATE PkgConfig::OPENSSL)

add_library(rq_tls STATIC tls/tls.c tls/tls_watch.c)
target_link_libraries(rq_tls PUBLIC rq_base rq_loop rq_validity PRIVATE rq_log PkgConfig::OPENSSL)

add_library(rq_http STATIC http/client.c http/fields.c http/trust.c http/url.c)
target_link_libraries(rq_http PUBLIC rq_base rq_validity PRIVATE PkgConfig::CURL PkgConfig::OPENSSL Threads::Threads)

add_library(rq_service STATIC service/advertised.c service/service.c service/startup.c service/supervisor.c)
target_link_libraries(rq_service PUBLIC rq_base rq_loop rq_config PRIVATE rq_log Threads::Threads)
if(RQ_LIBSYSTEMD)
  target_sources(rq_service PRIVATE service/supervisor_systemd.c)
  target_link_libraries(rq_service PRIVATE PkgConfig::SYSTEMD)
else()
  target_sources(rq_service PRIVATE service/supervisor_builtin.c)
endif()

add_library(rq_json STATIC json/json_figures.c json/json_file.c)
target_link_libraries(rq_json PUBLIC rq_base PkgConfig::JANSSON)

# What people configure in JSON, with variables of the environment.
add_library(rq_settings STATIC json/settings.c json/values.c json/variables.c)
target_link_libraries(rq_settings PUBLIC rq_json)

add_library(rq_users STATIC users/users.c users/password.c users/crypt_library.c)
target_link_libraries(rq_users PUBLIC rq_base PRIVATE rq_json ${CMAKE_DL_LIBS})

if(RQ_ONE_FILE)
  set_source_files_properties(base/sibling.c users/crypt_library.c PROPERTIES COMPILE_DEFINITIONS RQ_ONE_FILE)
  set_source_files_properties(ipc/ipc_dealer.c PROPERTIES COMPILE_OPTIONS -fvisibility=hidden) # its pthread_setschedparam() is not for extensions
  target_link_libraries(rq_users PRIVATE PkgConfig::CRYPT)
endif()

# What the gateway and the proxy speak with clients.
add_library(rq_server STATIC server/encoding.c server/fields.c server/http_answer.c server/http_conn.c server/http_encoding.c
  server/http_listen.c server/http_metrics.c server/http_requests.c server/http_server.c server/origin.c server/request_line.c
  server/budget.c server/handshakes.c server/http_budget.c server/http_claims.c
  server/namespace.c server/transport.c server/websocket.c server/websocket_conn.c server/wheel.c)
target_link_libraries(rq_server PUBLIC rq_base rq_error_code rq_gzip rq_log rq_loop rq_share rq_tls rq_llhttp PRIVATE rq_service PkgConfig::OPENSSL Threads::Threads)

add_library(rq_json_reader STATIC json/json_quoted.c json/json_reader.c json/json_tree.c)
target_link_libraries(rq_json_reader PUBLIC rq_base rq_proto m)

add_library(rq_hrana STATIC hrana/before_hrana.c hrana/http_body.c hrana/json.c hrana/protobuf.c hrana/protobuf_answer.c
  hrana/relayed.c hrana/request.c hrana/results.c hrana/socket_message.c hrana/texts.c)
target_link_libraries(rq_hrana PUBLIC rq_json_reader PRIVATE rq_server)
