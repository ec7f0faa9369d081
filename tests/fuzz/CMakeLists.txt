# The list of fuzz targets, and of the parsers that each must reach. run.py reads it, too, and fails a target whose
# seeds run no function of one of its parsers. RQ_FUZZ instruments every library, so it needs a build directory of its own.
if(NOT CMAKE_C_COMPILER_ID STREQUAL "Clang")
  message(FATAL_ERROR "RQ_FUZZ needs Clang: use the preset fuzz.")
endif()

set(instrument -fsanitize=fuzzer-no-link,address,undefined -fno-sanitize-recover=all -fno-omit-frame-pointer)
get_property(services DIRECTORY ${CMAKE_SOURCE_DIR}/services PROPERTY SUBDIRECTORIES)
foreach(directory ${CMAKE_SOURCE_DIR}/common ${CMAKE_SOURCE_DIR}/proto ${services})
  get_property(targets DIRECTORY ${directory} PROPERTY BUILDSYSTEM_TARGETS)
  foreach(target ${targets})
    get_target_property(type ${target} TYPE)
    if(type STREQUAL "STATIC_LIBRARY")
      target_compile_options(${target} PRIVATE ${instrument})
      target_link_options(${target} INTERFACE -fsanitize=address,undefined)
    endif()
  endforeach()
endforeach()

# rq_fuzzer(NAME LINKS library... [MAX_LEN bytes] PARSERS source...) builds fuzz_NAME.c, whose seeds are in corpus/NAME.
# Name a new one SERVICE_SUBJECT. A source is a path without .c, from the root or from services/.
# MAX_LEN is 4096 by default: above that, an input is mostly repetition.
function(rq_fuzzer name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" MAX_LEN "LINKS;PARSERS")
  add_executable(fuzz_${name} fuzz_${name}.c)
  target_compile_options(fuzz_${name} PRIVATE ${instrument})
  target_link_options(fuzz_${name} PRIVATE -fsanitize=fuzzer)
  target_link_libraries(fuzz_${name} PRIVATE ${arg_LINKS})
  set_target_properties(fuzz_${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/fuzz)
  add_dependencies(fuzzers fuzz_${name})
endfunction()
add_custom_target(fuzzers)

# Requests of clients.
rq_fuzzer(http LINKS rq_gateway_parts MAX_LEN 8192
          PARSERS common/server/http_conn common/server/http_requests common/server/request_line)
rq_fuzzer(gateway_endpoints LINKS rq_gateway_parts ${CMOCKA_LIBRARY} MAX_LEN 2048
          PARSERS gateway/api/access_request gateway/api/catalog_switch gateway/api/changes gateway/api/databases gateway/api/hrana_socket
                  gateway/api/misplaced_name gateway/api/namespaces gateway/api/past_request gateway/api/remove gateway/api/requests
                  gateway/api/session_request gateway/api/sql_body gateway/api/stepdown gateway/api/tx gateway/api/undo
                  gateway/cluster/idempotency gateway/load/load_preview gateway/load/shell_lines common/server/http_encoding)
rq_fuzzer(common_websocket LINKS rq_server MAX_LEN 1024 PARSERS common/server/websocket)
rq_fuzzer(params LINKS rq_gateway_parts PARSERS gateway/core/params gateway/core/percent gateway/core/route)
rq_fuzzer(json_body LINKS rq_gateway_parts MAX_LEN 8192 PARSERS gateway/json/json_body common/json/json_reader common/json/json_quoted)
rq_fuzzer(hrana LINKS rq_gateway_parts
          PARSERS common/hrana/http_body common/hrana/json common/hrana/protobuf common/hrana/protobuf_answer
                  common/hrana/socket_message common/json/json_tree)
rq_fuzzer(gateway_hrana_body LINKS rq_gateway_parts
          PARSERS gateway/hrana/input gateway/hrana/look_ahead gateway/hrana/fingerprint common/hrana/before_hrana)
rq_fuzzer(gateway_credentials LINKS rq_gateway_parts PARSERS gateway/auth/jwt gateway/auth/token_text)
rq_fuzzer(gateway_access LINKS rq_gateway_parts
          PARSERS gateway/api/access_bodies gateway/api/access_import gateway/api/access_keys gateway/api/access_restore
                  proto/access_operations proto/catalog_format)
rq_fuzzer(gateway_texts LINKS rq_gateway_parts MAX_LEN 1024
          PARSERS gateway/core/basic_auth gateway/core/byte_size gateway/core/database_path gateway/core/moment gateway/core/numeral
                  gateway/core/param_check gateway/core/short_real gateway/hrana/streams)
rq_fuzzer(common_texts LINKS rq_server rq_json_reader MAX_LEN 512
          PARSERS common/base/base64 common/base/csv_number common/base/duration common/base/table_list common/base/time_text
                  common/base/utf8 common/server/encoding common/server/fields common/server/namespace common/server/origin
                  proto/session_notes)
rq_fuzzer(common_mirror LINKS rq_database MAX_LEN 512 PARSERS common/database/mirror_protocol common/database/page_stream)
rq_fuzzer(common_subscriber LINKS rq_ipc rq_log MAX_LEN 512 PARSERS common/ipc/ipc_zmtp_pub)
rq_fuzzer(proxy_hrana LINKS rq_proxy_parts PARSERS proxy/hrana/baton proxy/hrana/node_request proxy/hrana/node_response common/hrana/relayed)
rq_fuzzer(proxy_texts LINKS rq_proxy_parts
          PARSERS proxy/core/change_event proxy/core/header_lines proxy/core/json_peek proxy/core/lineage proxy/core/node_url
                  proxy/core/query proxy/core/request_head proxy/core/traffic)

# SQL and its values.
rq_fuzzer(common_sql LINKS rq_proto rq_sqlite MAX_LEN 512
          PARSERS common/base/sql_pragma common/base/sql_scan common/base/sql_shape common/base/sql_split proto/size_limit)
rq_fuzzer(gateway_sql LINKS rq_gateway_parts rq_proxy_parts rq_sqlite MAX_LEN 512
          PARSERS gateway/core/sql_hint gateway/load/load_outline gateway/session/cut proxy/core/sql_effect common/base/sql_begin
                  common/base/sql_rollback)
rq_fuzzer(store_insert LINKS rq_store_parts MAX_LEN 512 PARSERS store/core/sql_insert)
rq_fuzzer(store_schema LINKS rq_store_parts MAX_LEN 1024
          PARSERS store/core/pragmas store/core/sql_3_40 store/core/sql_alter store/core/sql_ddl store/core/sql_dump
                  store/core/sql_expressions store/core/sql_origin store/core/sql_vector_index proto/hints)
rq_fuzzer(store_values LINKS rq_store_parts rq_database MAX_LEN 256
          PARSERS store/core/json_time store/core/vector common/database/regexp common/database/uuid_functions)

# Files that clients load, and objects of backups.
rq_fuzzer(load_file LINKS rq_gateway_parts
          PARSERS gateway/load/file_kind gateway/load/load_source gateway/load/load_table gateway/load/text_decoder gateway/load/json_around
                  gateway/load/json_records gateway/json/json_row gateway/csv/csv_header gateway/csv/csv_layout gateway/csv/csv_line
                  gateway/csv/csv_notation gateway/csv/csv_quotes gateway/csv/csv_reader gateway/csv/csv_separator)
rq_fuzzer(gateway_compression LINKS rq_gateway_parts MAX_LEN 1024 PARSERS common/gzip/gzip gateway/load/zstd_stream)
rq_fuzzer(database_header LINKS rq_store_parts MAX_LEN 256 PARSERS store/core/database_header)
rq_fuzzer(common_archive LINKS rq_archive rq_server PARSERS common/archive/manifest common/archive/scan common/archive/tar)
rq_fuzzer(backup_objects LINKS rq_backup_parts MAX_LEN 1024
          PARSERS backup/chain/chain_names backup/full/seal backup/full/unpack backup/objects/encryption backup/objects/xml_text)
rq_fuzzer(backup_segment LINKS rq_backup_parts PARSERS backup/chain/base_file backup/chain/segment_file)
rq_fuzzer(rqctl_migration LINKS rq_client rq_json_reader rq_server MAX_LEN 1024
          PARSERS rqctl/migrate/convention rqctl/migrate/migration_script rqctl/migrate/migration_text)
foreach(source convention migration_script migration_text) # rqctl has no library
  target_sources(fuzz_rqctl_migration PRIVATE ${CMAKE_SOURCE_DIR}/services/rqctl/migrate/${source}.c)
endforeach()
target_include_directories(fuzz_rqctl_migration PRIVATE ${CMAKE_SOURCE_DIR}/services/rqctl)
target_compile_options(fuzz_rqctl_migration PRIVATE -Wno-missing-field-initializers) # Clang, on the table of conventions

# Messages of services and members, and a node's own files.
rq_fuzzer(ipc LINKS rq_ipc rq_log rq_proto MAX_LEN 8192 PARSERS common/ipc/ipc_frame common/ipc/ipc_link common/ipc/ipc_rqi1 common/ipc/ipc_zmtp)
rq_fuzzer(peer_link LINKS rq_consensus_peer MAX_LEN 8192 PARSERS consensus/peer/peer_link)
rq_fuzzer(peer_tls LINKS rq_consensus_peer rq_test_certificates PkgConfig::OPENSSL MAX_LEN 8192 PARSERS common/tls/tls)
rq_fuzzer(peer_message LINKS rq_consensus_parts PARSERS consensus/peer/peer_message consensus/membership/founding)
rq_fuzzer(consensus_raft LINKS rq_raft rq_base MAX_LEN 512
          PARSERS consensus/raft/raft_election consensus/raft/raft_follower consensus/raft/raft_progress)
rq_fuzzer(log_recover LINKS rq_consensus_io MAX_LEN 16384 PARSERS consensus/io/log_recover)
rq_fuzzer(record LINKS rq_store_parts PARSERS proto/record store/core/sql_text store/sqlite/parameters)
rq_fuzzer(state_file LINKS rq_store_parts PARSERS store/disk/intent store/disk/state_file)
