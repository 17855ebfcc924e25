package command

import (
	"errors"
	"math"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/pagekey"
)

// A group is several requests that share one evaluation, and so one commit. Each member sees the
// writes of those before it, and has its own replies or its own refusal. An error of the evaluation
// concerns the group and none of its members: they can still run alone.

// Answer is the result of one member of a group.
type Answer struct {
	Replies []message.Reply
	Err     error
}

var (
	errGroupSize = api.Errorf(api.CodeTooLarge, "the requests are too large to be executed together")
	errGroupTime = api.Errorf(api.CodeUnavailable, "the requests take too long to be executed together")
)

// Group returns the plan that executes requests in order. None of them may call a method or reserve
// keys, and no two may have the same ID.
func Group(members []*Plan) *Plan {
	p := &Plan{Members: members, Keys: make([][]byte, 0, len(members))}
	for _, m := range members {
		p.Keys = append(p.Keys, m.Keys...)
		p.Writes = p.Writes || m.Writes
		p.Adds = p.Adds || m.Adds
		p.Rewrites = p.Rewrites || m.Rewrites
		p.Extends = p.Extends || m.Extends
	}
	return p
}

// Refused returns a member that has no commands, and answers with an error.
func Refused(label string, err error) *Plan { return &Plan{Label: label, refusal: err} }

// group is the state of the evaluation of a [Group]. It is the [Source] of the members.
//
// Invariant: the effects of outer are those of the members so far, in their order.
type group struct {
	// outer is the transaction of the group, and inner that of the current member.
	outer *Tx
	inner Tx
	// current is the index of that member.
	current int
	// lastWriter has the last member that has written a key. overwrites is set if two have written one.
	lastWriter map[*entry]int
	overwrites bool
	// written has an item for each effect of a member, and described for each result of such a write.
	written   []writtenEffect
	described []describedWrite
	// executed are the members whose answers must be remembered.
	executed []executed
	// lacking are the scripts that need more keys.
	lacking []lack
}

// executed is a member with a request ID.
type executed struct {
	member  int
	outcome Outcome
}

// runGroup evaluates the members of the plan.
func (tx *Tx) runGroup() (Outcome, error) {
	g := &group{outer: tx, lastWriter: map[*entry]int{}}
	tx.expectedKeys = len(tx.plan.Members)
	answers := make([]Answer, len(tx.plan.Members))
	replies := make([]message.Reply, 0, len(answers)) // most members have one command
	answerBytes := 0
	for i, member := range tx.plan.Members {
		if member.HasScripts && tx.plan.Overdue != nil && tx.plan.Overdue() {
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
	if len(g.lacking) > 0 {
		return Outcome{}, &Incomplete{lacking: g.lacking, clock: tx.now.Clock}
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
func (g *group) run(member *Plan, dst []message.Reply) Answer {
	if member.refusal != nil {
		return Answer{Err: member.refusal}
	}
	if member.memory != nil {
		earlier, found, err := g.outer.recall(member)
		g.outer.failure = err
		if found || err != nil {
			return earlier.answer()
		}
	}

	member.Scripts = g.outer.plan.Scripts
	member.firstRun = g.outer.plan.firstRun
	member.BeforeCollections = g.outer.plan.BeforeCollections
	g.inner = Tx{
		plan:       member,
		source:     g,
		outer:      g.outer,
		group:      g,
		now:        g.outer.now,
		space:      SpaceOf(member.Database),
		validUntil: math.MaxUint64,
	}
	outcome := g.inner.run(dst)
	if g.inner.failure != nil {
		return Answer{Err: g.inner.failure}
	}
	if undeclared := g.inner.undeclared; len(undeclared) > 0 {
		for _, err := range undeclared {
			g.lacking = append(g.lacking, lack{member: g.current, err: err})
		}
		g.keep(g.inner.effects) // as a guess, by which the later members find their keys in this run too
		return Answer{Err: undeclared[0]}
	}
	if outcome.Refused != nil {
		g.describeRefusal(member, outcome.Refused)
	}
	g.keep(outcome.Effects)
	if member.memory != nil {
		g.executed = append(g.executed, executed{member: g.current, outcome: outcome})
	}
	return outcome.answer()
}

func (o *Outcome) answer() Answer {
	if o.Refused != nil {
		return Answer{Err: o.Refused}
	}
	return Answer{Replies: o.Replies}
}

// keep passes the effects of the current member to the group.
func (g *group) keep(effects []effect.Effect) {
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
func (g *group) Item(key []byte, want Want) (Item, error) {
	item := g.outer.read(g.outer.storedEntry(key), want.Value)
	if g.outer.refusal != nil {
		return Item{}, g.outer.refusal
	}
	return item, g.outer.failure
}

// Absence implements [Source]. A key that an earlier member has written matches no stamp.
func (g *group) Absence(key []byte) string {
	e := g.outer.storedEntry(key)
	if _, written := g.lastWriter[e]; written {
		return ""
	}
	return g.outer.absence(e)
}

// remember adds the effects that remember the answers of the members with a request ID.
func (g *group) remember() {
	tx := g.outer
	for _, done := range g.executed {
		for _, reply := range done.outcome.Replies {
			if slices.Contains(tx.unversioned, reply.Result) {
				done.outcome.unversioned = append(done.outcome.unversioned, reply.Result)
			}
		}
		memory := tx.memoryEffect(tx.plan.Members[done.member], &done.outcome)
		tx.effects = append(tx.effects, memory)
		tx.written += cost(memory)
	}
}
