# The parts are a library so that unit tests can link them.
add_library(rq_launch_parts STATIC core/child.c core/command.c io/links.c io/notify.c io/ports.c io/report.c io/spawn.c supervise.c)
target_include_directories(rq_launch_parts PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(rq_launch_parts PUBLIC rq_base rq_config rq_log rq_loop rq_service)

rq_add_program(rqd main.c)
target_link_libraries(rqd PRIVATE rq_launch_parts)
