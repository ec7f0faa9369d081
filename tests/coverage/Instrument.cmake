# RQ_COVERAGE: adds gcov's counters to the targets that are defined after this file. counters.c explains how they survive a kill.
if(NOT CMAKE_C_COMPILER_ID STREQUAL "GNU")
  message(FATAL_ERROR "RQ_COVERAGE needs GCC.")
endif()

add_library(rq_coverage STATIC ${CMAKE_CURRENT_LIST_DIR}/counters.c)
target_compile_definitions(rq_coverage PRIVATE RQ_COUNTERS_DIR="${CMAKE_BINARY_DIR}/counters")
target_link_libraries(rq_coverage INTERFACE gcov)
target_link_options(rq_coverage INTERFACE LINKER:--wrap=__gcov_exit LINKER:--undefined=__wrap___gcov_exit
                    LINKER:--script=${CMAKE_CURRENT_LIST_DIR}/counters.ld)
link_libraries($<$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>:rq_coverage>)

add_compile_options(-fprofile-arcs -ftest-coverage -fprofile-update=atomic -fdata-sections)
# gcov's replacements of these functions would reset the shared counters.
foreach(name fork execl execle execlp execv execve execvp)
  add_compile_options(-fno-builtin-${name})
endforeach()
