package command

import (
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// Group is requests that run together as one transaction, and so share its locks and its commit. They
// are its members. Each member sees the writes of those before it, and has its own replies or its own
// rejection.
//
// For example, a client sends "INCR a", "HGET a f" and "INCR b" in one pipeline. As a group, they take
// one commit. The HGET is rejected, because a is no hash, and both INCRs still take effect.
//
// Every request with keys in several partitions runs in a group, which often has no other member. If
// the evaluation of a group returns an error, for example because the members write too much together,
// none of them was executed. They can still run alone.
type Group struct {
	// Needs are those of all members together.
	Needs
	Members []*Request
	// Extends is set if the group may add keys to a member whose script has not declared them: see
	// [Request.Extends].
	Extends bool
	// Large is set if the only member is a large request: see package limits.
	Large bool
	// Guesses, if set, gives scripts the state of their undeclared keys, which otherwise appear absent.
	Guesses Guesses

	// remote has the keys that were fetched from their primaries, by name. It is set only in the copy
	// of the group that [Group.Plan] puts into a plan.
	remote map[string]*Remote
	// firstRun is the clock at the group's first evaluation, if [Group.Extend] has added keys since.
	// Otherwise it is 0. In all later evaluations, TIME gives the scripts this time. A script that
	// builds the name of a key from TIME would otherwise need a new key in each run, and never finish.
	firstRun uint64
	// foundBefore has the keys that scripts have used without declaring them in the group's earlier
	// attempts to lock and commit: see [Group.Restart].
	foundBefore map[foundKey]bool
}

// Response is the result of one member of a group.
type Response struct {
	Replies []message.Reply
	Err     error
}

// NewGroup returns the group that executes requests in order. None of them may call a method of an
// object ([Request.Calls]), and no two may have the same ID.
func NewGroup(members ...*Request) *Group {
	g := &Group{Members: members}
	g.Keys = make([][]byte, 0, len(members))
	for _, m := range members {
		g.Keys = append(g.Keys, m.Keys...)
		g.Writes = g.Writes || m.Writes
		g.Adds = g.Adds || m.Adds
		g.Rewrites = g.Rewrites || m.Rewrites
		g.Moves = g.Moves || m.Moves
		g.Extends = g.Extends || m.Extends
		g.Large = g.Large || m.Large
	}
	return g
}

// Limits returns the limits for all members together.
func (g *Group) Limits() *limits.Request {
	if g.Large {
		return g.Members[0].limits
	}
	return &limits.Small
}

// Rejected returns a member for a [Group] that has no commands, and fails with err. It stands in for
// an invalid request, so that the responses still match the requests one to one. label is its
// [Request.Label].
func Rejected(label string, err error) *Request { return &Request{Label: label, rejection: err} }

// Plan returns the plan that evaluates the group in the coordinator partition of its transaction. local
// are the keys that the commands read directly there, and that its primary must latch. remote has all
// other keys by name, as their primaries have reported them.
func (g *Group) Plan(local [][]byte, remote map[string]*Remote) Plan {
	work := *g
	work.remote = remote
	plan := Plan{Needs: g.Needs, Work: &work}
	plan.Keys = local
	return plan
}

// Lone reports whether the group is just one ordinary request. That request is then evaluated as it
// would be outside a group. One that is [Rejected], or that may gain keys ([Request.Extends]), does not
// count as ordinary.
func (g *Group) Lone() bool {
	return len(g.Members) == 1 && !g.Extends && g.Members[0].rejection == nil
}

// Owner returns the name under which the group may use keys that a client has reserved: see
// [Request.Owner]. Only a [Group.Lone] request can use its reservations, so the name is "" for any
// other group.
func (g *Group) Owner() string {
	if !g.Lone() {
		return ""
	}
	return g.Members[0].Owner()
}

func (*Group) quotaUse() quotaUse { return countsReplies }

func (g *Group) evaluate(tx *Tx, _ []reply) (Outcome, error) {
	tx.limits = g.Limits()
	tx.transaction = &transaction{remote: g.remote, firstRun: g.firstRun, guesses: g.Guesses}
	if !g.hasRemotePages() {
		return g.run(tx)
	}
	return tx.withPrefetch(g.run)
}

// hasRemotePages reports whether a fetched key has pages in another partition.
func (g *Group) hasRemotePages() bool {
	for _, remote := range g.remote {
		if remote.Pages != nil && slices.ContainsFunc(remote.States, (*State).hasPages) {
			return true
		}
	}
	return false
}

// run runs the commands of all members once.
func (g *Group) run(tx *Tx) (Outcome, error) {
	if !g.Lone() {
		return tx.runMembers(g.Members)
	}
	// A single member runs directly in tx. It needs no nested [Tx], which only keeps the writes of a
	// rejected member from the others. If it exceeds a size limit, it is simply rejected. A larger group
	// fails with [errGroupSize] instead, so that its members can try again alone.
	outcome, err := tx.execute(g.Members[0], nil)
	outcome.Responses = []Response{outcome.answer()}
	return outcome, err
}

// answer returns the outcome of one request in the form that a member of a group gets.
func (o *Outcome) answer() Response {
	if o.Rejected != nil {
		return Response{Err: o.Rejected}
	}
	return Response{Replies: o.Replies}
}
