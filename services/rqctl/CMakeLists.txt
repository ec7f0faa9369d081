file(GLOB sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR}
     demo/*.c bench/*.c backups/*.c host/*.c mirror/*.c history/*.c archive/*.c migrate/*.c databases/*.c cluster/*.c setup/*.c access/*.c status/*.c task/*.c)
rq_add_program(rqctl main.c help.c validation.c tables.c options.c task_table.c ${sources})
target_include_directories(rqctl PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(rqctl PRIVATE rq_client rq_archive rq_database rq_gzip rq_proto rq_settings rq_users rq_validity PkgConfig::OPENSSL PkgConfig::ZLIB PkgConfig::ZSTD Threads::Threads m)
