# A new source is found by its place. The parts are a library so that unit tests can link them.
file(GLOB sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} config/*.c core/*.c directory/*.c)
add_library(rq_discovery_parts STATIC ${sources} look_command.c seeker.c service.c)
target_include_directories(rq_discovery_parts PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(rq_discovery_parts PUBLIC rq_base rq_config rq_dealer rq_ipc rq_log rq_loop rq_proto rq_service PkgConfig::JANSSON
                      PRIVATE rq_settings rq_http Threads::Threads resolv)

rq_add_program(rq-discovery main.c)
target_link_libraries(rq-discovery PRIVATE rq_discovery_parts)
