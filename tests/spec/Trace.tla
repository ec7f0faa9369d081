------------------------------- MODULE Trace -------------------------------
(* Follows runs of the simulator: each line of steps.ndjson, which
   tests/sim/steps.c writes, must be a step that Raft.tla allows, or something
   that is true there. TLC gets as far as the first line that isn't. *)
EXTENDS Raft, Json, TLC

VARIABLE line
Lines == ndJsonDeserialize("steps.ndjson")
Set(list) == {list[i] : i \in DOMAIN list}
Holds(condition) == condition = TRUE /\ UNCHANGED vars

\* The write that the disk has confirmed. Two may have the same term, vote and length: before the log was cut in that term, and after.
Confirmed(n, e) ==
    LET like == {k \in DOMAIN node[n].writes : LET w == node[n].writes[k] IN w.term = e.term /\ w.vote = e.vote /\ Len(w.log) = e.length}
    IN {k \in like : \A other \in like : IF e.changed THEN k >= other ELSE k <= other}

IsAsLogged(state, e) == state.term = e.term /\ state.vote = e.vote /\ Tip(state.log) = e.tip
Asked(e) == [kind |-> e.kind, from |-> e.from, term |-> e.term, tip |-> e.tip]

OneOf(set) == IF set = {} THEN {} ELSE {CHOOSE x \in set : TRUE}

\* The simulator gives the founding entry also to nodes that become members later.
Preformed(e) ==
    LET founded == Founded(Set(e.voters), Set(e.witnesses))
    IN [n \in Node |-> founded[IF n \in Set(e.holders) THEN e.voters[1] ELSE n]]

Follows(n, e) ==
    CASE e.step = "Found"       -> node' = Preformed(e) /\ said' = {} /\ reign' = <<>> /\ highest' = 1
      [] e.step = "Restart"     -> /\ e.snapshot <= Max(1, Len(Committed))
                                   /\ \E found \in OneOf({f \in Found(n) : IsAsLogged(Installed(f, e.snapshot), e)}) : Restart(n, found, e.snapshot, e.commit)
      [] e.step = "Sync"        -> \E k \in Confirmed(n, e) : IF k = 1 THEN UNCHANGED vars ELSE Sync(n, k)
      [] e.step = "SeeTerm"     -> SeeTerm(n, e.term)
      [] e.step = "StepDown"    -> StepDown(n)
      [] e.step = "PromiseEnds" -> IF (IF e.to = 0 THEN node[n].promised # 0 ELSE Protects(n, e.to)) THEN PromiseEnds(n) ELSE UNCHANGED vars
      [] e.step = "AskFirst"    -> AskFirst(n)
      [] e.step = "Back"        -> Back(n, Asked(e))
      [] e.step = "Stand"       -> Stand(n, e.kind)
      [] e.step = "Vote"        -> Vote(n, Asked(e))
      [] e.step = "Lead"        -> Lead(n)
      [] e.step = "Propose"     -> Propose(n)
      [] e.step = "Commit"      -> Commit(n, e.index)
      [] e.step = "Configure"   -> Configure(n, Set(e.voters), Set(e.outgoing), Set(e.witnesses))
      [] e.step = "HandOver"    -> HandOver(n)
      [] e.step = "Hear"        -> Hear(n, e.term, e.round)
      [] e.step = "Accept"      -> Accept(n, e.term, e.previous, e.last)
      [] e.step = "LearnCommit" -> LearnCommit(n, e.index)
      [] e.step = "BeginRound"  -> BeginRound(n)
      [] e.step = "SendsBallot" -> Holds(Asked(e) \in said)
      [] e.step = "SendsVote"   -> Holds(Answer("vote", n, e.term, e.to) \in said)
      [] e.step = "SendsAck"    -> Holds(e.term \in DOMAIN reign /\ reign[e.term].acked[n] >= e.index)
      [] e.step = "Answers"     -> Holds(e.index = node[n].commit /\ (MayAnswer(n, e.round) \/ (e.weak /\ LeaseHolds(n))))
      [] e.step = "Is"          -> Holds(/\ IsAsLogged(Memory(node[n]), e) /\ node[n].commit = e.commit /\ Leads(n) = e.leads
                                         /\ Log(n) # <<>> => Config(n).voters = Set(e.voters) /\ Config(n).outgoing = Set(e.outgoing))

Spec == Init({}, {}) /\ line = 1 /\ [][line <= Len(Lines) /\ line' = line + 1 /\ \E e \in {Lines[line]} : Follows(e.node, e)]_<<vars, line>>

\* There is one state for each line.
Place == line
=============================================================================
