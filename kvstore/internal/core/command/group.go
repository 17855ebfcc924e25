package command

import "github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"

// Group is requests that run together as one transaction, and so share its locks and its commit. They
// are its members. Each member sees the writes of those before it, and has its own replies or its own
// refusal.
//
// For example, a client sends "INCR a", "HGET a f" and "INCR b" in one pipeline. As a group, they take
// one commit. The HGET is refused, because a is no hash, and both INCRs still take effect.
//
// Every request with keys in several partitions runs in a group, which often has no other member. An
// error of the evaluation concerns the group and none of its members: they can still run alone.
type Group struct {
	// Needs are those of all members together.
	Needs
	Members []*Request
	// Extends is set if a member has [Request.Extends].
	Extends bool

	// remote has the keys of other partitions, by name. It is only set in the work of [Group.Plan].
	remote map[string]*Remote
	// firstRun is the clock at the first evaluation of a group that has been extended since, or 0. The
	// command TIME keeps returning it to the scripts. A script that names a key after the time would
	// otherwise need another key in each run.
	firstRun uint64
	// foundBefore has the undeclared keys of the earlier attempts: see [Group.Restart].
	foundBefore map[foundKey]bool
}

// Answer is the result of one member of a group.
type Answer struct {
	Replies []message.Reply
	Err     error
}

// NewGroup returns the group that executes requests in order. None of them may call a method, and no
// two may have the same ID.
func NewGroup(members ...*Request) *Group {
	g := &Group{Members: members}
	g.Keys = make([][]byte, 0, len(members))
	for _, m := range members {
		g.Keys = append(g.Keys, m.Keys...)
		g.Writes = g.Writes || m.Writes
		g.Adds = g.Adds || m.Adds
		g.Rewrites = g.Rewrites || m.Rewrites
		g.Extends = g.Extends || m.Extends
	}
	return g
}

// Refused returns a member that has no commands, and answers with an error. It keeps the place of an
// invalid request in a group.
func Refused(label string, err error) *Request { return &Request{Label: label, refusal: err} }

// Plan returns the plan that evaluates the group in one partition. local are the keys to latch there.
// remote has all other keys, as their primaries have reported them.
func (g *Group) Plan(local [][]byte, remote map[string]*Remote) Plan {
	work := *g
	work.remote = remote
	plan := Plan{Needs: g.Needs, Work: &work}
	plan.Keys = local
	return plan
}

// Lone reports whether the group is a single request that runs as it would outside a group.
func (g *Group) Lone() bool {
	return len(g.Members) == 1 && !g.Extends && g.Members[0].refusal == nil
}

// Owner is [Request.Owner] for a [Group.Lone] request, and otherwise "". Requests that share a group
// use no reservations.
func (g *Group) Owner() string {
	if !g.Lone() {
		return ""
	}
	return g.Members[0].Owner()
}

func (g *Group) evaluate(tx *Tx, _ []reply) (Outcome, error) {
	tx.remote = g.remote
	tx.firstRun = g.firstRun
	if !g.Lone() {
		return tx.runMembers(g.Members)
	}
	// A single member needs no nested transaction. And if it passes a limit, that is its own refusal.
	outcome, err := tx.execute(g.Members[0], nil)
	outcome.Answers = []Answer{outcome.answer()}
	return outcome, err
}

func (o *Outcome) answer() Answer {
	if o.Refused != nil {
		return Answer{Err: o.Refused}
	}
	return Answer{Replies: o.Replies}
}
