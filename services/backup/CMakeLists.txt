# A new source is found by its place. The parts are a library so that unit tests can link them.
file(GLOB sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR}
     tasks/*.c push/*.c continuous/*.c upload/*.c restore/*.c location/*.c point_in_time/*.c chain/*.c full/*.c node/*.c time/*.c config/*.c objects/*.c)
add_library(rq_backup_parts STATIC ${sources} service.c)
target_include_directories(rq_backup_parts PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(rq_backup_parts PUBLIC rq_archive rq_base rq_config rq_database rq_gzip rq_dealer rq_ipc rq_log rq_loop rq_node rq_proto rq_service rq_sqlite PkgConfig::JANSSON
                      PRIVATE rq_settings rq_http Threads::Threads PkgConfig::ZLIB PkgConfig::ZSTD PkgConfig::OPENSSL PkgConfig::SODIUM)

rq_add_program(rq-backup main.c)
target_link_libraries(rq-backup PRIVATE rq_backup_parts)
