# The generator of docs/reference runs this program. It is not installed.
add_executable(rq-tables tables.c)
target_link_libraries(rq-tables PRIVATE rq_gateway_parts)
set_target_properties(rq-tables PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR})
