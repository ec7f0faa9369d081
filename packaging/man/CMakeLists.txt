# Man pages and completions: templates whose line @FLAGS@ is filled from the
# catalog of flags, so that they can't say anything else than the programs do.
include(GNUInstallDirs)
add_executable(rq-flags flags.c)
target_link_libraries(rq-flags PRIVATE rq_config)
set_target_properties(rq-flags PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR})

set(made)
function(rq_from_template from to)
  add_custom_command(OUTPUT ${to} COMMAND rq-flags ${ARGN} ${from} ${to} DEPENDS rq-flags ${from} VERBATIM)
  list(APPEND made ${to})
  set(made ${made} PARENT_SCOPE)
endfunction()

file(GLOB pages CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.[1-8].in)
foreach(page ${pages})
  get_filename_component(name ${page} NAME)
  string(REGEX REPLACE "\\.in$" "" name ${name})
  string(REGEX REPLACE "\\.[1-8]$" "" program ${name})
  string(REGEX MATCH "[1-8]$" section ${name})
  set(to ${CMAKE_CURRENT_BINARY_DIR}/${name})
  rq_from_template(${page} ${to} man ${program})
  # Without a time stamp: the same input gives the same bytes.
  add_custom_command(OUTPUT ${to}.gz COMMAND gzip -9nkf ${to} DEPENDS ${to} VERBATIM)
  list(APPEND made ${to}.gz)
  set(component Unspecified)
  if(program STREQUAL "rq-proxy")
    set(component proxy)
  endif()
  install(FILES ${to}.gz DESTINATION ${CMAKE_INSTALL_MANDIR}/man${section} COMPONENT ${component})
endforeach()

set(completion ${CMAKE_BINARY_DIR}/completion)
file(MAKE_DIRECTORY ${completion})
rq_from_template(${CMAKE_SOURCE_DIR}/packaging/completion/rqd.bash.in ${completion}/rqd.bash bash -)
rq_from_template(${CMAKE_SOURCE_DIR}/packaging/completion/_rqd.in ${completion}/_rqd zsh -)
rq_from_template(${CMAKE_SOURCE_DIR}/packaging/completion/rqd.fish.in ${completion}/rqd.fish fish -)
install(FILES ${completion}/rqd.fish DESTINATION ${CMAKE_INSTALL_DATADIR}/fish/vendor_completions.d)
foreach(program rqd rq-consensus rq-store rq-gateway rq-backup rq-discovery rq-cdc) # bash looks for a file named like the command
  install(FILES ${completion}/rqd.bash DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions RENAME ${program})
endforeach()
foreach(program rqsql rqctl)
  install(FILES ${CMAKE_SOURCE_DIR}/packaging/completion/${program}.fish DESTINATION ${CMAKE_INSTALL_DATADIR}/fish/vendor_completions.d)
  install(FILES ${CMAKE_SOURCE_DIR}/packaging/completion/${program}.bash DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions RENAME ${program})
endforeach()
install(FILES ${completion}/_rqd ${CMAKE_SOURCE_DIR}/packaging/completion/_rqsql ${CMAKE_SOURCE_DIR}/packaging/completion/_rqctl DESTINATION ${CMAKE_INSTALL_DATADIR}/zsh/vendor-completions)

add_custom_target(rq-pages ALL DEPENDS ${made})

# The same tables, and others, for docs/reference.
add_subdirectory(../reference ${CMAKE_BINARY_DIR}/reference)
