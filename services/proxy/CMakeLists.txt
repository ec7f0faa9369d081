# A new source is found by its place. The parts are a library so that unit tests can link them.
file(GLOB sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} cluster/*.c core/*.c hrana/*.c relay/*.c state/*.c upstream/*.c)
add_library(rq_proxy_parts STATIC ${sources} dispatch.c service.c)
target_include_directories(rq_proxy_parts PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(rq_proxy_parts PUBLIC rq_base rq_hrana rq_llhttp rq_log rq_loop rq_proto rq_server rq_service rq_tls PkgConfig::JANSSON
                      PRIVATE rq_share_report Threads::Threads)

rq_add_program(rq-proxy main.c)
target_link_libraries(rq-proxy PRIVATE rq_proxy_parts)
