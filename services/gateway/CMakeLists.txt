# A new source is found by its place.
file(GLOB folders CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} alarms/*.c api/*.c auth/*.c cluster/*.c core/*.c csv/*.c
  figures/*.c hrana/*.c json/*.c load/*.c messages/*.c request/*.c session/*.c state/*.c)
# The web console is part of the program.
file(GLOB_RECURSE console CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR}/console console/*)
list(TRANSFORM console PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/console/ OUTPUT_VARIABLE console_sources)
add_custom_command(OUTPUT console_files.c DEPENDS ${console_sources} api/embed.cmake VERBATIM
  COMMAND ${CMAKE_COMMAND} -DSOURCE=${CMAKE_CURRENT_SOURCE_DIR}/console "-DFILES=${console}" -DOUTPUT=${CMAKE_CURRENT_BINARY_DIR}/console_files.c
          -P ${CMAKE_CURRENT_SOURCE_DIR}/api/embed.cmake)
add_library(rq_gateway_parts STATIC ${folders} ${CMAKE_CURRENT_BINARY_DIR}/console_files.c dispatch.c links.c service.c)
target_link_libraries(rq_gateway_parts PUBLIC rq_server rq_hrana rq_users rq_tls PkgConfig::OPENSSL PkgConfig::ZLIB PkgConfig::ZSTD)
target_include_directories(rq_gateway_parts PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(rq_gateway_parts PUBLIC rq_base rq_json rq_gzip rq_loop rq_ipc rq_log rq_config rq_database rq_proto rq_service
                      rq_share_report PkgConfig::JANSSON PkgConfig::ZLIB m)

rq_add_program(rq-gateway main.c)
target_link_libraries(rq-gateway PRIVATE rq_gateway_parts)

add_custom_target(rq_build_info BYPRODUCTS ${CMAKE_CURRENT_BINARY_DIR}/build_info.h
  COMMAND ${CMAKE_COMMAND} -DSOURCE=${CMAKE_SOURCE_DIR} -DOUTPUT=${CMAKE_CURRENT_BINARY_DIR}/build_info.h
          -DCOMPILER=${CMAKE_C_COMPILER_ID}-${CMAKE_C_COMPILER_VERSION} -P ${CMAKE_CURRENT_SOURCE_DIR}/api/build_info.cmake VERBATIM)
add_dependencies(rq_gateway_parts rq_build_info)
target_include_directories(rq_gateway_parts PRIVATE ${CMAKE_CURRENT_BINARY_DIR})
