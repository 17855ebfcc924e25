package command

import (
	"errors"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/pagekey"
)

var (
	errGroupSize = api.Errorf(api.CodeTooLarge, "the requests are too large to be executed together")
	errGroupTime = api.Errorf(api.CodeUnavailable, "the requests take too long to be executed together")
)

// groupRun is the state of one evaluation of a [Group]. It is the [Source] of the members.
//
// Invariant: the effects of outer are those of the members so far, in their order.
type groupRun struct {
	members []*Request
	// outer is the transaction of the group, and inner that of the current member.
	outer *Tx
	inner Tx
	// current is the index of that member.
	current int
	// lastWriter has the last member that has written a key. overwrites is set if two have written one.
	lastWriter map[*entry]int
	overwrites bool
	// written has an item for each effect of a member, and reported for each result of such a write.
	written  []writtenEffect
	reported []reportedWrite
	// executed are the members whose answers must be remembered.
	executed []executed
	// incomplete are the scripts that need more keys.
	incomplete []incompleteScript
}

// executed is a member with a request ID.
type executed struct {
	member  int
	outcome Outcome
}

// runMembers evaluates the members of a group in order, each in a nested transaction.
func (tx *Tx) runMembers(members []*Request) (Outcome, error) {
	g := &groupRun{members: members, outer: tx, lastWriter: map[*entry]int{}}
	tx.keys.expected = len(members)
	answers := make([]Answer, len(members))
	replies := make([]message.Reply, 0, len(answers)) // most members have one command
	answerBytes := 0
	for i, member := range members {
		if member.HasScripts && tx.host.Scripts != nil && tx.host.Scripts.Overdue() {
			return Outcome{}, errGroupTime
		}
		g.current = i
		answers[i] = g.run(member, replies[i:i:i+1])
		answerBytes += message.Size(answers[i].Replies...)
		switch {
		case tx.failure != nil:
			return Outcome{}, tx.failure
		case tx.refusal != nil, tx.written > maxEntry, answerBytes > MaxAnswerBytes:
			return Outcome{}, errGroupSize
		case member.refusal == nil && errors.Is(answers[i].Err, api.ErrTooLarge): // alone, it may run in parts
			return Outcome{}, errGroupSize
		}
	}
	if len(g.incomplete) > 0 {
		return Outcome{}, &Incomplete{scripts: g.incomplete, clock: tx.now.Clock}
	}

	tx.markAbandoned()
	g.assignVersions()
	g.remember()
	if tx.written > maxEntry {
		return Outcome{}, errGroupSize
	}
	return Outcome{
		Effects:     tx.effects,
		Changes:     tx.changes,
		Answers:     answers,
		ValidUntil:  tx.validUntil,
		unversioned: tx.unversioned,
	}, nil
}

// run evaluates one member, and keeps its effects. It appends the replies to dst.
func (g *groupRun) run(member *Request, dst []message.Reply) Answer {
	if member.refusal != nil {
		return Answer{Err: member.refusal}
	}
	if member.runsOnce() {
		earlier, found, err := g.outer.recall(member)
		g.outer.failure = err
		if found || err != nil {
			return earlier.answer()
		}
	}

	g.inner = g.outer.nested(g)
	g.inner.group = g
	g.inner.begin(member)
	outcome := g.inner.run(dst)
	if g.inner.failure != nil {
		return Answer{Err: g.inner.failure}
	}
	if undeclared := g.inner.scripts.undeclared; len(undeclared) > 0 {
		for _, err := range undeclared {
			g.incomplete = append(g.incomplete, incompleteScript{member: g.current, err: err})
		}
		g.keep(g.inner.effects) // as a guess, by which the later members find their keys in this run too
		return Answer{Err: undeclared[0]}
	}
	if outcome.Refused != nil {
		g.reportVersionInRefusal(member, outcome.Refused)
	}
	g.keep(outcome.Effects)
	if member.runsOnce() {
		g.executed = append(g.executed, executed{member: g.current, outcome: outcome})
	}
	return outcome.answer()
}

// keep passes the effects of the current member to the group.
func (g *groupRun) keep(effects []effect.Effect) {
	for _, change := range effects {
		if pagekey.Is(change.Key) {
			g.outer.writePage(change)
			continue
		}
		e := g.outer.storedEntry(change.Key)
		change.Key = e.key // the next member reuses the memory
		g.noteWrite(e)
		g.outer.write(e, change)
	}
}

// Item implements [Source].
func (g *groupRun) Item(key []byte, want Want) (Item, error) {
	item := g.outer.read(g.outer.storedEntry(key), want.Value)
	if g.outer.refusal != nil {
		return Item{}, g.outer.refusal
	}
	return item, g.outer.failure
}

// Absence implements [Source]. A key that an earlier member has written matches no stamp.
func (g *groupRun) Absence(key []byte) string {
	e := g.outer.storedEntry(key)
	if _, written := g.lastWriter[e]; written {
		return ""
	}
	return g.outer.absence(e)
}

// remember adds the effects that remember the answers of the members with a request ID.
func (g *groupRun) remember() {
	tx := g.outer
	for _, done := range g.executed {
		for _, reply := range done.outcome.Replies {
			if slices.Contains(tx.unversioned, reply.Result) {
				done.outcome.unversioned = append(done.outcome.unversioned, reply.Result)
			}
		}
		remember := tx.rememberEffect(g.members[done.member], &done.outcome)
		tx.effects = append(tx.effects, remember)
		tx.written += cost(remember)
	}
}
