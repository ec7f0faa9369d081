# The parts are a library so that unit tests can link them.
file(GLOB sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR}
     as_rqlite/*.c interpreter/*.c execute/*.c terminal/*.c core/*.c)
add_library(rq_rqsql_parts STATIC ${sources} options.c words.c)
target_include_directories(rq_rqsql_parts PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(rq_rqsql_parts PUBLIC rq_client PRIVATE PkgConfig::EDIT Threads::Threads)

rq_add_program(rqsql main.c)
target_link_libraries(rqsql PRIVATE rq_rqsql_parts)
