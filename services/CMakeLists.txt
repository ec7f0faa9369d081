add_custom_target(programs) # all of them, without the tests

# A program. In the one file it is a library, whose main() is named after it: rq_store_main() for rq-store.
function(rq_add_program name)
  if(NOT RQ_ONE_FILE)
    add_executable(${name} ${ARGN})
    add_dependencies(programs ${name})
    return()
  endif()
  add_library(${name} STATIC ${ARGN})
  string(MAKE_C_IDENTIFIER ${name}_main entry)
  set_source_files_properties(main.c PROPERTIES COMPILE_DEFINITIONS main=${entry} COMPILE_OPTIONS -Wno-missing-prototypes)
  set_property(GLOBAL APPEND PROPERTY rq_programs ${name})
endfunction()

foreach(service consensus store gateway proxy backup discovery cdc launch doctor client rqsql rqctl)
  add_subdirectory(${service})
endforeach()

if(RQ_ONE_FILE)
  get_property(programs GLOBAL PROPERTY rq_programs)
  add_executable(one-file launch/one_file.c ${one_file_sources})
  set_target_properties(one-file PROPERTIES OUTPUT_NAME rqd)
  target_link_libraries(one-file PRIVATE ${programs} rq_setup PkgConfig::OPENSSL)
  target_link_options(one-file PRIVATE -static-libgcc LINKER:--gc-sections)
endif()
