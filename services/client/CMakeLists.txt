# The library of rqsql and rqctl, which include its headers as "client/...".
file(GLOB sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR}
     commands/*.c fleet/*.c options/*.c sql/*.c session/*.c io/*.c show/*.c core/*.c)
add_library(rq_client STATIC ${sources})
target_include_directories(rq_client PUBLIC ${CMAKE_CURRENT_SOURCE_DIR} INTERFACE ${CMAKE_SOURCE_DIR}/services)
target_link_libraries(rq_client PUBLIC rq_base rq_config rq_error_code PRIVATE rq_database rq_http rq_llhttp Threads::Threads)
