# The simulator: several nodes in one process, from one seed. docs/internals/simulator.md.
# It links the same libraries as rq-consensus and rq-gateway.
# Each file of ports/ defines all that is used of one of their files, so the linker never takes that one;
# if something is missing, it reports the other functions as defined twice.
file(GLOB sources CONFIGURE_DEPENDS *.c gateway/*.c ports/*.c)
# A library of its own keeps the gateway's headers apart from those of consensus.
add_library(rq_sim_gateway STATIC gateway/service/embedded.c)
target_link_libraries(rq_sim_gateway PRIVATE rq_gateway_parts)
add_executable(rq-sim ${sources})
target_include_directories(rq-sim PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(rq-sim PRIVATE rq_consensus_parts rq_sim_gateway PkgConfig::JANSSON)

set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS taps.c)
file(STRINGS taps.c taps REGEX "^TAP\\(")
list(TRANSFORM taps REPLACE "^TAP\\(([a-z_]+),.*" "-Wl,--wrap=\\1")
target_link_options(rq-sim PRIVATE ${taps} -Wl,--wrap=raft_restored -Wl,--wrap=raft_step)

# The same seeds each time, also some with snapshots: what is new is looked for with --forever.
add_test(NAME sim/all_modes COMMAND rq-sim --seeds 1-24 --mode all --steps 8000)
add_test(NAME sim/determinism COMMAND rq-sim --seeds 33-35 --mode all --steps 5000 --twice)
add_test(NAME sim/gateways COMMAND rq-sim --seeds 1-2 --mode gateway --steps 8000 --twice)
# Regression tests: the seeds of the bugs that the simulator has found. Their mutants show that the seeds still get there.
file(GLOB mutants CONFIGURE_DEPENDS mutants/*.patch)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${mutants})
foreach(patch ${mutants})
  file(READ ${patch} text)
  if(text MATCHES "^Found by the simulator[^\n]*\nSeed: ([0-9]+)\n(Options: ([^\n]*))?")
    set(seed ${CMAKE_MATCH_1})
    separate_arguments(options UNIX_COMMAND "${CMAKE_MATCH_3}")
    get_filename_component(name ${patch} NAME_WE)
    add_test(NAME sim/${name} COMMAND rq-sim --seed ${seed} --mode all ${options})
  endif()
endforeach()
set_tests_properties(sim/all_modes sim/determinism sim/gateways PROPERTIES TIMEOUT 900 COST 10)
