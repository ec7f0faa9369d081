# A new source is found by its place. The parts are a library so that unit tests can link them.
file(GLOB sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} config/*.c core/*.c feed/*.c sink/*.c)
add_library(rq_cdc_parts STATIC ${sources} sender.c service.c)
target_include_directories(rq_cdc_parts PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(rq_cdc_parts PUBLIC rq_base rq_config rq_dealer rq_ipc rq_log rq_loop rq_node rq_proto rq_service PkgConfig::JANSSON
                      PRIVATE rq_settings rq_http Threads::Threads PkgConfig::OPENSSL)

rq_add_program(rq-cdc main.c)
target_link_libraries(rq-cdc PRIVATE rq_cdc_parts)
