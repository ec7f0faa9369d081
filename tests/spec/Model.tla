------------------------------- MODULE Model -------------------------------
(* Raft.tla within bounds, for TLC. All of it at once has too many states, so
   each model of models.toml allows some kinds of steps. *)
EXTENDS Raft, TLC

CONSTANTS Founders, Witnesses, With,
          Elections,    \* terms after the first
          Contested,    \* FALSE: a term has one candidate, and nothing else happens until it has won
          Entries,      \* in a log, after the first
          Writes        \* on their way to a disk

Ballots == {fact \in said : fact.kind \in {"asking", "candidate", "successor"}}
HasRoom(n) == Len(Log(n)) <= Entries

\* Appends that tell n something new, beyond the first entry. Of those that end at the same entry, the shortest, and the shortest that fits.
News(n, t) == (IF t = Term(n) THEN Max(2, node[n].verified + 1) ELSE 2)..Len(reign[t].log)
Previous(n, t, last) == {last - 1, Min(last - 1, Common(Log(n), reign[t].log))}

MayTry(n) == Term(n) <= Elections /\ (~Contested => Term(n) = highest)

Electing(n) ==
    \/ \E ballot \in {b \in Ballots : ~Contested => b.term \notin DOMAIN reign} :
           (<<Term(n), Memory(node[n]).vote>> # <<ballot.term, ballot.from>> /\ Vote(n, ballot)) \/ Back(n, ballot)
    \/ HasRoom(n) /\ Lead(n)
    \/ \E k \in DOMAIN node[n].writes : Sync(n, k)

Other(n) ==
    \/ MayTry(n) /\ Stand(n, "candidate")
    \/ ~Contested /\ highest <= Elections /\ SeeTerm(n, highest)
    \/ \E t \in DOMAIN reign : \E last \in News(n, t) : \E previous \in Previous(n, t, last) : Accept(n, t, previous, last)
    \/ \E i \in DOMAIN Log(n) : Commit(n, i)
    \/ PromiseEnds(n)
    \/ PreVote /\ MayTry(n) /\ AskFirst(n)
    \/ "stepping down" \in With /\ (StepDown(n) \/ \E t \in 1..highest : SeeTerm(n, t))
    \/ "proposals" \in With /\ HasRoom(n) /\ Propose(n)
    \/ "followers commit" \in With /\ \E i \in DOMAIN Log(n) : LearnCommit(n, i)
    \/ "restarts" \in With /\ \E found \in Found(n) : Restart(n, found, 0, 0)
    \/ "snapshots" \in With /\ \E found \in Found(n), i \in 2..Len(Committed) : Restart(n, found, i, i)
    \/ "reads" \in With /\ (\A t \in DOMAIN reign : reign[t].rounds = <<>>) /\ BeginRound(n)      \* one read: it changes nothing for another
    \/ "reads" \in With /\ \E t \in DOMAIN reign : reign[t].confirmed[n] = 0 /\ Hear(n, t, 1)
    \/ "transfer" \in With /\ (HandOver(n) \/ (MayTry(n) /\ Stand(n, "successor")))
    \/ "members" \in With /\ HasRoom(n) /\ Leads(n) /\ \E voters \in SUBSET Node, outgoing \in {{}, Config(n).voters} :
           (voters # Config(n).voters \/ Config(n).outgoing # {}) /\ Configure(n, voters, outgoing, Witnesses)

Step(n) == Electing(n) \/ ((~Contested => highest \in {1} \cup DOMAIN reign) /\ Other(n))

Spec == Init(Founders, Witnesses) /\ [][\E n \in Node : Step(n)]_vars

Bounded == \A n \in Node : Len(node[n].writes) <= Writes + 1

(* States count as the same if they differ only in what no step looks at again:
   answers to a campaign that is over, and to a leader that has stepped down. *)
Matters(fact) ==
    CASE fact.kind = "vote" -> Term(fact.to) = fact.term /\ node[fact.to].role \in {"candidate", "successor"}
      [] fact.kind = "backing" -> Disk(node[fact.to]).term < fact.term
      [] OTHER -> TRUE
Reigns(t) == Leads(reign[t].leader) /\ Term(reign[t].leader) = t
Essence == <<node, highest, {fact \in said : Matters(fact)},
             [t \in DOMAIN reign |-> IF Reigns(t) THEN reign[t] ELSE [reign[t] EXCEPT !.acked = <<>>, !.confirmed = <<>>]]>>

Alike == {p \in Permutations(Node) : \A n \in Node : \A kind \in {Founders, Witnesses, SlowDisks} : (n \in kind) = (p[n] \in kind)}
=============================================================================
