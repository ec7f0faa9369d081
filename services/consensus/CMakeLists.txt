# Each folder is a library or a part of one: a new source is found by its place.
function(rq_consensus_library name)
  list(TRANSFORM ARGN APPEND "/*.c" OUTPUT_VARIABLE patterns)
  file(GLOB sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} ${patterns})
  add_library(${name} STATIC ${sources})
  target_include_directories(${name} PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
endfunction()

# Of rq_base, the core uses only base/err.h and base/assert.h: what it needs from outside comes as an event.
rq_consensus_library(rq_raft raft)
target_link_libraries(rq_raft PRIVATE rq_base)

rq_consensus_library(rq_consensus_core core)
target_link_libraries(rq_consensus_core PUBLIC rq_raft rq_base rq_proto rq_share)

rq_consensus_library(rq_consensus_io io)
target_link_libraries(rq_consensus_io PUBLIC rq_base rq_folder rq_loop rq_proto Threads::Threads)

rq_consensus_library(rq_consensus_peer peer)
target_link_libraries(rq_consensus_peer PUBLIC rq_consensus_core rq_loop rq_log rq_tls PRIVATE PkgConfig::OPENSSL PkgConfig::SODIUM PkgConfig::ZSTD Threads::Threads)

rq_consensus_library(rq_consensus_parts commands node status leadership startup requests replication admission storage
                     membership compare snapshot witness cluster context)
target_sources(rq_consensus_parts PRIVATE service.c)
target_link_libraries(rq_consensus_parts PUBLIC rq_consensus_core rq_consensus_io rq_consensus_peer rq_config rq_ipc rq_log rq_service
                      PRIVATE rq_json rq_share_report rq_users PkgConfig::JANSSON PkgConfig::OPENSSL)

rq_add_program(rq-consensus main.c)
target_link_libraries(rq-consensus PRIVATE rq_consensus_parts rq_service)
