# The simulator: several nodes in one process, from one seed. docs/internals/simulator.md.
# Of production's shell what snapshots need; what that calls of sockets, clocks and random numbers is shell.c's.
set(production ${CMAKE_SOURCE_DIR}/services/consensus)
add_executable(rq-sim check_bounds.c check_commit.c check_election.c check_install.c check_log.c check_members.c check_progress.c check_promises.c
               check_reads.c check_requests.c check_store.c check_witness.c clients.c copies.c disk.c duels.c events.c faults.c main.c net.c node.c node_disk.c shell.c
               steps.c store.c store_horizon.c store_outcomes.c store_snapshots.c trace.c world.c
               ${production}/snapshot/rebase.c ${production}/snapshot/snapshot_in.c ${production}/snapshot/snapshot_out.c
               ${production}/snapshot/snapshot_verdict.c ${production}/snapshot/reseed.c ${production}/compare/stuck.c ${production}/compare/divergence.c ${production}/cluster/log_release.c ${production}/storage/plan_writes.c
               ${production}/membership/old_copies.c ${production}/membership/twins.c ${production}/membership/starts.c
               ${production}/witness/witness_log.c ${production}/snapshot/position.c ${production}/peer/peer_seal.c
  ${production}/requests/horizon.c ${production}/context/origin.c ${production}/peer/peer_horizon.c
  ${production}/peer/peer_outcomes.c ${production}/peer/peer_snapshot.c)
target_include_directories(rq-sim PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
target_include_directories(rq-sim PRIVATE $<TARGET_PROPERTY:rq_consensus_parts,INTERFACE_INCLUDE_DIRECTORIES>)
target_link_libraries(rq-sim PRIVATE rq_consensus_core rq_consensus_io PkgConfig::SODIUM)
target_link_options(rq-sim PRIVATE -Wl,--wrap=rq_clock_mono_us -Wl,--wrap=rq_random_bytes -Wl,--wrap=rq_uuid_random
                    -Wl,--wrap=raft_restored -Wl,--wrap=raft_step)

# The same seeds each time, also some with snapshots: what is new is looked for with --forever.
add_test(NAME sim/all_modes COMMAND rq-sim --seeds 1-60 --mode all --steps 8000)
add_test(NAME sim/determinism COMMAND rq-sim --seeds 30-34 --mode wild --steps 5000 --twice)
# A leader whose snapshot is older than a needed follower's. Mutant 100 shows that the seed still gets there.
add_test(NAME sim/outdated_snapshot COMMAND rq-sim --seed 159502047 --mode duel --steps 20000)
# A refused copy restarts nine times while its node is silent. Mutant 101 shows that the seed still gets there.
add_test(NAME sim/restarting_copy COMMAND rq-sim --seed 1729219392 --mode faults --steps 20000)
# Only a demoted voter can apply an entry. Mutant 102 shows that the seed still gets there.
add_test(NAME sim/needed_replica COMMAND rq-sim --seed 819753782 --mode faults --steps 20000)
# A witness leads in a joint configuration, and only an outgoing voter can send the snapshot that the new one needs.
add_test(NAME sim/outgoing_successor COMMAND rq-sim --seed 2035203806 --mode faults --steps 20000)
add_test(NAME sim/log_catches_up_with_store COMMAND rq-sim --seed 820758182 --mode faults --steps 20000)
add_test(NAME sim/removed_node_finishes_entry COMMAND rq-sim --seed 819755802 --mode faults --steps 20000)
set_tests_properties(sim/all_modes sim/determinism PROPERTIES TIMEOUT 900 COST 10)
