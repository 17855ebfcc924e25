package command

import (
	"errors"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/pagekey"
)

// These errors end the evaluation of a group with nothing executed. Its members can then run in
// smaller groups.
var (
	errGroupSize = api.Errorf(api.CodeTooLarge, "the requests are too large to be executed together")
	errGroupTime = api.Errorf(api.CodeUnavailable, "the requests take too long to be executed together")
)

// groupRun is the state of one evaluation of a [Group]. Each member runs in a nested [Tx], and the
// group then collects its effects in the outer one. groupRun is also the [Source] of the nested Txs,
// so that each member reads what the earlier ones have written.
//
// Invariant: the effects of outer are those of the members so far, in their order.
type groupRun struct {
	members []*Request
	// outer is the Tx of the whole group, and inner that of the member which is running.
	outer *Tx
	inner Tx
	// current is the index in members of the one that is running.
	current int
	// lastWriter has, for each written key, the index of the last member that has written it.
	// overwrites is set if two members have written the same key, and so need different versions for
	// it.
	lastWriter map[*entry]int
	overwrites bool
	// written records which member has made each write of a key. reported has the results and errors
	// that must tell the client the version of such a write. [groupRun.assignVersions] uses both.
	written  []writtenEffect
	reported []reportedWrite
	// executed are the members that need an idempotency record: see [groupRun.addRecords].
	executed []executed
	// incomplete are the scripts that have used keys which the group has not locked. If there are any,
	// this evaluation is dropped: see [Incomplete].
	incomplete []incompleteScript
}

// executed is a request of a [Group] that writes and has a request ID, so that its outcome must be
// stored for retries. member is its index in [Group.Members].
type executed struct {
	member  int
	outcome Outcome
}

// runMembers evaluates the members of a [Group] in order, each in a nested [Tx]. The outcome has the
// effects of all members that were not rejected, and one response for each member.
func (tx *Tx) runMembers(members []*Request) (Outcome, error) {
	g := &groupRun{members: members, outer: tx, lastWriter: map[*entry]int{}}
	tx.keys.expected = len(members)
	responses := make([]Response, len(members))
	replies := make([]message.Reply, 0, len(responses)) // most members have one command
	answerBytes := 0
	for i, member := range members {
		if member.HasScripts && !member.Large && tx.host.Scripts != nil && tx.host.Scripts.Overdue() {
			return Outcome{}, errGroupTime
		}
		g.current = i
		responses[i] = g.run(member, replies[i:i:i+1])
		answerBytes += message.Size(responses[i].Replies...)
		switch {
		case tx.failure != nil:
			return Outcome{}, tx.failure
		case member.Large && tx.rejection != nil:
			return Outcome{}, tx.rejection
		case member.Large: // it is alone, so its own checks are enough
		case tx.rejection != nil, tx.written > tx.limits.Written, answerBytes > tx.limits.Answer:
			return Outcome{}, errGroupSize
		// Fail the whole group, so that this member can run alone. It may succeed then: the router can,
		// for example, run a large MGET on a few keys at a time, see [Keys.Apart].
		case member.rejection == nil && errors.Is(responses[i].Err, api.ErrTooLarge):
			return Outcome{}, errGroupSize
		}
	}
	if len(g.incomplete) > 0 || tx.transaction.guessed {
		return Outcome{}, &Incomplete{scripts: g.incomplete, clock: tx.now.Clock}
	}

	tx.markAbandoned()
	g.assignVersions()
	g.addRecords()
	if tx.written > tx.limits.Written && !members[0].Large {
		return Outcome{}, errGroupSize
	}
	return Outcome{
		Effects:     tx.effects,
		Changes:     tx.changes,
		Responses:   responses,
		ValidUntil:  tx.validUntil,
		unversioned: tx.unversioned,
	}, nil
}

// run evaluates one member, and adds its effects to those of the group. It appends the replies to dst.
// If the member is a retry of a request that has been executed, it returns the stored response instead.
func (g *groupRun) run(member *Request, dst []message.Reply) Response {
	if member.rejection != nil {
		return Response{Err: member.rejection}
	}
	if member.runsOnce() {
		earlier, found, err := g.outer.findRecord(member)
		g.outer.failure = err
		if found || err != nil {
			return earlier.answer()
		}
	}

	g.inner = g.outer.nested(g)
	g.inner.begin(member)
	outcome := g.inner.run(dst)
	if g.inner.failure != nil {
		return Response{Err: g.inner.failure}
	}
	if scripts := g.inner.scripts; scripts != nil && len(scripts.undeclared) > 0 {
		undeclared := scripts.undeclared
		for _, err := range undeclared {
			g.incomplete = append(g.incomplete, incompleteScript{member: g.current, err: err})
		}
		// A script has used keys that the group has not locked, so the group must run again with them:
		// see [Incomplete]. Still keep the member's writes and go on. The later members then see about
		// the same data as in that next run, and so reveal now which undeclared keys they need.
		g.keep(g.inner.effects)
		return Response{Err: undeclared[0]}
	}
	if outcome.Rejected != nil {
		g.reportVersionInRejection(member, outcome.Rejected)
	}
	g.keep(outcome.Effects)
	if member.runsOnce() {
		g.executed = append(g.executed, executed{member: g.current, outcome: outcome})
	}
	return outcome.answer()
}

// keep adds the effects of the current member to the group's [Tx], where the later members see them.
func (g *groupRun) keep(effects []effect.Effect) {
	for _, change := range effects {
		if pagekey.Is(change.Key) {
			g.outer.writePage(change)
			continue
		}
		e := g.outer.storedEntry(change.Key)
		change.Key = e.key // change.Key may point into g.inner, which the next member overwrites
		g.noteWrite(e)
		g.outer.write(e, change)
	}
}

// Item implements [Source]. It returns a key as the earlier members have left it.
func (g *groupRun) Item(key []byte, want Want) (Item, error) {
	item := g.outer.read(g.outer.storedEntry(key), want.Value)
	if g.outer.rejection != nil {
		return Item{}, g.outer.rejection
	}
	return item, g.outer.failure
}

// Absence implements [Source]. It returns "" for a key that an earlier member has deleted. That
// differs from any [Stamp] which WATCH has recorded for the key, so an EXEC that watches it fails, as
// it must.
func (g *groupRun) Absence(key []byte) string {
	e := g.outer.storedEntry(key)
	if _, written := g.lastWriter[e]; written {
		return ""
	}
	return g.outer.absence(e)
}

// addRecords adds the idempotency record of each member that writes and has a request ID. The versions in
// their replies must have been assigned before.
func (g *groupRun) addRecords() {
	tx := g.outer
	for _, done := range g.executed {
		for _, reply := range done.outcome.Replies {
			if slices.Contains(tx.unversioned, reply.Result) {
				done.outcome.unversioned = append(done.outcome.unversioned, reply.Result)
			}
		}
		record := tx.recordEffect(g.members[done.member], &done.outcome)
		tx.effects = append(tx.effects, record)
		tx.written += cost(record)
	}
}
