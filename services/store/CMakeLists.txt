# The parts are a library so that unit tests can link them.
file(GLOB rooms CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR}
     status/*.c snapshots/*.c change_readers/*.c replication/*.c state/*.c repair/*.c retention/*.c scrub/*.c requests/*.c
     registry/*.c read/*.c mirrors/*.c database/*.c branches/*.c transactions/*.c apply/*.c load/*.c execute/*.c undo/*.c undo_released/*.c
     commands/*.c changes/*.c transfer/*.c compare/*.c storage/*.c history/*.c disk/*.c sqlite/*.c core/*.c)
add_library(rq_store_parts STATIC ${rooms} databases.c dispatch.c service.c watchdog.c)
target_include_directories(rq_store_parts PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(rq_store_parts PUBLIC rq_archive rq_base rq_config rq_database rq_folder rq_ipc rq_log rq_loop rq_proto rq_service rq_share rq_sqlite Threads::Threads m
                                     PRIVATE rq_json rq_share_report rq_users PkgConfig::JANSSON PkgConfig::ZLIB PkgConfig::ZSTD)
# Distances of vectors are the same on every CPU, also where the compiler knows a fused multiply-add.
set_source_files_properties(core/vector.c PROPERTIES COMPILE_OPTIONS -ffp-contract=off)

rq_add_program(rq-store main.c)
target_link_libraries(rq-store PRIVATE rq_store_parts)
