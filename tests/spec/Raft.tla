-------------------------------- MODULE Raft --------------------------------
(* What services/consensus/raft may do, as far as safety depends on it.

   There is no network. What a node may tell others becomes a fact, in `said`
   or in `reign`, and stays one. Any node may act on any fact at any later
   time, or never. That covers messages that are lost, doubled, late and out
   of order. Timers are choices: a node may time out at any moment.

   Model.tla has the bounds for TLC. Trace.tla follows the simulator. *)
EXTENDS Integers, Sequences, FiniteSets

CONSTANTS Node, Nobody,
          SlowDisks,    \* the nodes whose writes take time. With all others, a write is on disk at once
          PreVote,      \* FALSE: a node may stand without asking first, which allows more
          Promises      \* FALSE: no node protects a leader, which allows more, and there are no leases

VARIABLES node,         \* node[n]: see Started
          said,         \* requests for votes, and votes
          reign,        \* reign[t]: what the leader of term t may send, and what was answered; see Lead
          highest       \* the highest term that a node has entered
vars == <<node, said, reign, highest>>

Min(a, b) == IF a < b THEN a ELSE b
Max(a, b) == IF a > b THEN a ELSE b
Last(s) == s[Len(s)]
Prefix(s, length) == SubSeq(s, 1, length)
IsPrefix(a, b) == Len(a) <= Len(b) /\ a = Prefix(b, Len(a))
Put(f, key, value) == [k \in DOMAIN f \cup {key} |-> IF k = key THEN value ELSE f[k]]

-----------------------------------------------------------------------------
(* Logs. An entry has its term, and the configuration that holds from index
   `since` on: `voters`, and while it is joint `outgoing`, too. A node in
   neither is a learner. It gets the log, and answers, and doesn't count.
   `witnesses` have a log and no database. They vote, stand and lead by the same
   rules as all others. `settled` was committed when the configuration began. *)

TermAt(log, i) == IF i \in DOMAIN log THEN log[i].term ELSE 0
Tip(log) == <<TermAt(log, Len(log)), Len(log)>>
UpToDate(tip, log) == tip[1] > Tip(log)[1] \/ (tip[1] = Tip(log)[1] /\ tip[2] >= Len(log))
Majority(nodes, of) == 2 * Cardinality(nodes \cap of) > Cardinality(of)
Quorum(nodes, c) == Majority(nodes, c.voters) /\ (c.outgoing = {} \/ Majority(nodes, c.outgoing))
Counts(n, c) == n \in c.voters \cup c.outgoing

\* How far two logs are equal. By LogsMatch, one entry tells for all before it.
RECURSIVE EqualUpTo(_, _, _)
EqualUpTo(a, b, i) == IF TermAt(a, i) = TermAt(b, i) THEN i ELSE EqualUpTo(a, b, i - 1)
Common(a, b) == EqualUpTo(a, b, Min(Len(a), Len(b)))

-----------------------------------------------------------------------------
(* A node. `writes` has states of [term, vote, log]: the first is on its disk,
   the others are on their way there, and the last is in its memory. *)

Started(state, commit, promised) ==
    [writes |-> <<state>>, role |-> "follower", commit |-> commit,
     verified |-> 0,           \* its log is known to be that of its term's leader up to here
     promised |-> promised]    \* the term whose leader it has heard within an election timeout, or 0

Memory(s) == Last(s.writes)
Disk(s) == s.writes[1]
Term(n) == Memory(node[n]).term
Log(n) == Memory(node[n]).log
Config(n) == Last(Log(n))
Leads(n) == node[n].role = "leader"

RECURSIVE Untouched(_, _)
Untouched(s, k) == IF k = 1 THEN Len(Disk(s).log) ELSE Min(Untouched(s, k - 1), Common(Disk(s).log, s.writes[k].log))
Durable(s) == Untouched(s, Len(s.writes))

Write(n, s, state) ==
    IF state = Memory(s) THEN s ELSE [s EXCEPT !.writes = IF n \in SlowDisks THEN Append(@, state) ELSE <<state>>]

\* It follows in term t, which is its own or a later one.
Follow(n, t) ==
    IF t = Term(n) THEN [node[n] EXCEPT !.role = "follower"]
    ELSE Write(n, [node[n] EXCEPT !.role = "follower", !.verified = 0], [Memory(node[n]) EXCEPT !.term = t, !.vote = Nobody])

Ballot(kind, n, t, log) == [kind |-> kind, from |-> n, term |-> t, tip |-> Tip(log)]
Answer(kind, n, t, to) == [kind |-> kind, from |-> n, term |-> t, to |-> to]

(* Each step of a node n ends here, with its new state, the new `reign`, and
   more facts. A promise leaves only when the disk has what it is about.
   ("\E x \in {e}" is a LET that TLC evaluates once.) *)
Becomes(n, state, reigns, facts) ==
    \E s \in {state}, r \in {reigns} : \E m \in {Memory(s)} :
    LET termIsKept == Disk(s).term = m.term
        voteIsKept == termIsKept /\ Disk(s).vote = m.vote /\ m.vote # Nobody
        acknowledged == Min(s.verified, Durable(s))
    IN /\ node' = [node EXCEPT ![n] = s]
       /\ said' = said \cup facts \cup IF ~voteIsKept THEN {} ELSE
                      {Answer("vote", n, m.term, m.vote)} \cup {Ballot(role, n, m.term, m.log) : role \in {s.role} \cap {"candidate", "successor"}}
       /\ reign' = IF termIsKept /\ s.verified > 0 THEN [r EXCEPT ![m.term].acked[n] = Max(@, acknowledged)] ELSE r
       /\ highest' = Max(highest, m.term)
Only(n, s) == Becomes(n, s, reign, {})

\* The longest beginning of a log that a leader has committed.
Committed ==
    IF DOMAIN reign = {} THEN <<>>
    ELSE LET t == CHOOSE t \in DOMAIN reign : \A u \in DOMAIN reign : reign[u].commit <= reign[t].commit
         IN Prefix(reign[t].log, reign[t].commit)

\* The founders begin with the same first entry. Other nodes begin with nothing.
Founded(founders, witnesses) ==
    LET first == [term |-> 1, voters |-> founders, outgoing |-> {}, witnesses |-> witnesses, since |-> 1, settled |-> 0]
    IN [n \in Node |-> Started([term |-> 1, vote |-> Nobody, log |-> IF n \in founders THEN <<first>> ELSE <<>>], 0, 0)]
Init(founders, witnesses) == node = Founded(founders, witnesses) /\ said = {} /\ reign = <<>> /\ highest = 1

-----------------------------------------------------------------------------
(* Disks, restarts and snapshots: raft.c *)

Sync(n, k) == k \in 2..Len(node[n].writes) /\ Only(n, [node[n] EXCEPT !.writes = SubSeq(@, k, Len(@))])

(* What a start may find: term and vote of any write that was on its way, and
   the log of that one or of an earlier one, which may be written in part. *)
Found(n) ==
    LET w == node[n].writes
    IN UNION {{[w[j] EXCEPT !.log = Prefix(w[i].log, length)] : j \in i..Len(w), length \in Common(w[1].log, w[i].log)..Len(w[i].log)}
              : i \in DOMAIN w}

\* A snapshot takes the place of a log that lacks its last entry. The node starts anew then.
Installed(state, index) ==
    LET t == TermAt(Committed, index)
    IN IF index <= 1 \/ TermAt(state.log, index) = t THEN state
       ELSE [term |-> Max(state.term, t), vote |-> IF t > state.term THEN Nobody ELSE state.vote, log |-> Prefix(Committed, index)]

\* The promise outlives a restart: the node refuses votes for as long as a lease lasts.
Restart(n, found, snapshot, commit) ==
    /\ found \in Found(n)
    /\ snapshot <= Max(1, Len(Committed))
    /\ \E state \in {Installed(found, snapshot)} :
       /\ commit > 1 => IsPrefix(Prefix(state.log, commit), Committed)
       /\ Only(n, Started(state, commit, node[n].promised))

-----------------------------------------------------------------------------
(* Elections: raft_election.c, raft_time.c *)

SeeTerm(n, t) == t \in Term(n) + 1..highest /\ Only(n, Follow(n, t))

\* Check-quorum, a stalled disk, its own removal, or a campaign that it gives up.
StepDown(n) == node[n].role # "follower" /\ Only(n, Follow(n, Term(n)))

(* The one assumption about clocks: when a promise runs out, its leader no
   longer counts it for a lease. *)
PromiseEnds(n) == node[n].promised # 0 /\ Only(n, [node[n] EXCEPT !.promised = 0])
Protects(n, candidate) == node[n].promised # 0 /\ reign[node[n].promised].leader # candidate

\* A node that has appended its own removal may stand until it knows that to be committed.
MayStand(n) == ~Leads(n) /\ \E i \in Max(1, node[n].commit)..Len(Log(n)) : Counts(n, Log(n)[i])

WouldVote(n, ballot) ==
    /\ ballot \in said /\ ballot.from # n
    /\ ballot.term >= Term(n)
    /\ ballot.term = Term(n) => Memory(node[n]).vote \in {Nobody, ballot.from}
    /\ Protects(n, ballot.from) => ballot.kind = "successor"
    /\ UpToDate(ballot.tip, Log(n))

AskFirst(n) == MayStand(n) /\ node[n].promised = 0 /\ Becomes(n, Follow(n, Term(n)), reign, {Ballot("asking", n, Term(n) + 1, Log(n))})

Back(n, ballot) ==
    /\ ballot.kind = "asking" /\ WouldVote(n, ballot)
    /\ Becomes(n, IF ballot.term - 1 > Term(n) THEN Follow(n, ballot.term - 1) ELSE node[n], reign, {Answer("backing", n, ballot.term, ballot.from)})

Gave(kind, t, to) == {m \in Node : Answer(kind, m, t, to) \in said}

\* A successor is a candidate that the leader has asked to take over.
Stand(n, role) ==
    /\ MayStand(n)
    /\ \/ role = "candidate" /\ node[n].promised = 0 /\ (PreVote => Quorum({n} \cup Gave("backing", Term(n) + 1, n), Config(n)))
       \/ role = "successor" /\ Term(n) \in DOMAIN reign /\ reign[Term(n)].handedOver
    /\ Only(n, Write(n, [node[n] EXCEPT !.role = role, !.verified = 0, !.promised = 0], [Memory(node[n]) EXCEPT !.term = @ + 1, !.vote = n]))

Vote(n, ballot) ==
    /\ ballot.kind \in {"candidate", "successor"} /\ WouldVote(n, ballot)
    /\ \E s \in {Follow(n, ballot.term)} : Only(n, Write(n, s, [Memory(s) EXCEPT !.vote = ballot.from]))

-----------------------------------------------------------------------------
(* The leader: raft_leader.c, raft_transfer.c *)

Appends(n, s, r, entry) ==
    \E log \in {Append(Log(n), [entry EXCEPT !.term = Term(n)])} :
    Becomes(n, Write(n, [s EXCEPT !.verified = Len(log)], [Memory(s) EXCEPT !.log = log]), [r EXCEPT ![Term(n)].log = log], {})

\* It begins with an entry of its own term.
Lead(n) ==
    /\ node[n].role \in {"candidate", "successor"}
    /\ Quorum(Gave("vote", Term(n), n), Config(n))
    /\ LET new == [leader |-> n, log |-> <<>>, commit |-> node[n].commit, handedOver |-> FALSE,
                   acked |-> [m \in Node |-> 0],        \* up to where m has said that it has this log on disk
                   rounds |-> <<>>,                     \* of heartbeats: how much was committed, anywhere, when each began
                   confirmed |-> [m \in Node |-> 0]]    \* the last round that m has answered
       IN Appends(n, [node[n] EXCEPT !.role = "leader"], IF Term(n) \in DOMAIN reign THEN reign ELSE Put(reign, Term(n), new), Config(n))

Propose(n) == Leads(n) /\ Appends(n, node[n], reign, Config(n))

Commit(n, i) ==
    /\ Leads(n) /\ i \in node[n].commit + 1..Len(Log(n))
    /\ Log(n)[i].term = Term(n)
    /\ Quorum({m \in Node : reign[Term(n)].acked[m] >= i}, Config(n))
    /\ Becomes(n, [node[n] EXCEPT !.commit = i], [reign EXCEPT ![Term(n)].commit = i], {})

CommitIsCurrent(n) == Leads(n) /\ TermAt(Log(n), node[n].commit) = Term(n)

HasAllThatIsCommitted(n) == {n} \cup {m \in Node : reign[Term(n)].acked[m] >= node[n].commit}

\* One voter comes or goes directly. More go through a joint configuration, which is left once it is committed.
Configure(n, voters, outgoing, witnesses) ==
    /\ CommitIsCurrent(n)
    /\ Config(n).since <= node[n].commit
    /\ LET now == Config(n).voters
       IN IF Config(n).outgoing # {} THEN voters = now /\ outgoing = {}
          ELSE /\ n \notin Config(n).witnesses /\ voters \ witnesses # {}
               /\ outgoing = IF Cardinality((voters \ now) \cup (now \ voters)) > 1 THEN now ELSE {}
               /\ voters \cap witnesses # {} => HasAllThatIsCommitted(n) \cap (voters \ witnesses) # {}
    /\ Appends(n, node[n], reign, [term |-> 0, voters |-> voters, outgoing |-> outgoing, witnesses |-> witnesses,
                                  since |-> Len(Log(n)) + 1, settled |-> IF Config(n).outgoing = {} THEN node[n].commit ELSE Config(n).settled])

HandOver(n) == Leads(n) /\ Becomes(n, node[n], [reign EXCEPT ![Term(n)].handedOver = TRUE], {})

-----------------------------------------------------------------------------
(* The follower: raft_follower.c *)

Hears(n, t) == t \in DOMAIN reign /\ t >= Term(n) /\ reign[t].leader # n
Heard(n, t) == [Follow(n, t) EXCEPT !.promised = IF Promises THEN t ELSE 0]

\* A heartbeat; with round 0, an append that doesn't fit.
Hear(n, t, round) ==
    /\ Hears(n, t) /\ round <= Len(reign[t].rounds)
    /\ Becomes(n, Heard(n, t), [reign EXCEPT ![t].confirmed[n] = Max(@, round)], {})

\* The leader's entries behind `previous`, up to `last`. The log is cut only where it contradicts them.
Accept(n, t, previous, last) ==
    /\ Hears(n, t) /\ previous <= last /\ last <= Len(reign[t].log)
    /\ previous <= Len(Log(n)) /\ TermAt(Log(n), previous) = TermAt(reign[t].log, previous)
    /\ \E s \in {[Heard(n, t) EXCEPT !.verified = Max(@, last)]} :
       LET hasAll == \A i \in previous + 1..last : TermAt(Log(n), i) = reign[t].log[i].term
           log == IF hasAll THEN Log(n) ELSE Prefix(Log(n), previous) \o SubSeq(reign[t].log, previous + 1, last)
       IN Only(n, Write(n, s, [Memory(s) EXCEPT !.log = log]))

LearnCommit(n, i) ==
    /\ ~Leads(n) /\ Term(n) \in DOMAIN reign
    /\ i \in node[n].commit + 1..Min(reign[Term(n)].commit, node[n].verified)
    /\ Only(n, [node[n] EXCEPT !.commit = i])

-----------------------------------------------------------------------------
(* Reads: raft_read.c. The leader answers each with its commit index. *)

BeginRound(n) == Leads(n) /\ Becomes(n, node[n], [reign EXCEPT ![Term(n)].rounds = Append(@, Len(Committed))], {})

\* ReadIndex: whether it may answer a read that came before this round began.
MayAnswer(n, round) ==
    /\ CommitIsCurrent(n) /\ round \in DOMAIN reign[Term(n)].rounds
    /\ Quorum({n} \cup {m \in Node : reign[Term(n)].confirmed[m] >= round}, Config(n))

\* Whether it may answer a weak read at once.
LeaseHolds(n) ==
    /\ CommitIsCurrent(n) /\ Counts(n, Config(n))
    /\ ~reign[Term(n)].handedOver
    /\ Promises /\ Quorum({n} \cup {m \in Node : node[m].promised = Term(n)}, Config(n))

-----------------------------------------------------------------------------
(* What must always hold *)

OneLeaderInATerm == \A n \in Node : Leads(n) => reign[Term(n)].leader = n /\ reign[Term(n)].log = Log(n)

LogsMatch == \A m, n \in Node : \A i \in DOMAIN Log(m) : TermAt(Log(n), i) = Log(m)[i].term => Prefix(Log(m), i) = Prefix(Log(n), i)

\* So no acknowledged write is lost.
LeadersHaveAllThatIsCommitted == \A s, t \in DOMAIN reign : s < t => IsPrefix(Prefix(reign[s].log, reign[s].commit), reign[t].log)

NodesApplyWhatIsCommitted ==
    \A n \in Node : node[n].commit > 1 => node[n].commit <= Len(Log(n)) /\ IsPrefix(Prefix(Log(n), node[n].commit), Committed)

ReadsAreCurrent ==
    \A n \in Node : Leads(n) => \A round \in DOMAIN reign[Term(n)].rounds : MayAnswer(n, round) => node[n].commit >= reign[Term(n)].rounds[round]

LeasesAreCurrent == \A n \in Node : LeaseHolds(n) => \A t \in DOMAIN reign : t <= Term(n)

\* A witness and an empty node are a majority, too. They must not vote the last database out.
SomeVoterHasTheData ==
    \A n \in Node : Leads(n) /\ Config(n).voters \cap Config(n).witnesses # {} =>
        \E m \in Config(n).voters \ Config(n).witnesses : IsPrefix(Prefix(Log(n), Config(n).settled), Log(m))

\* What pre-vote is for: a node that is cut off doesn't run away with the term. It holds while no node restarts or is the only voter.
NoTermRunsAway == \A n \in Node : \E m \in Node \ {n} : Term(n) <= Term(m) + 1
=============================================================================
