package resp

import (
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// conditional reports whether the request is an EXPIRE with options.
func (q *request) conditional() bool { return q.only != expireOptions{} }

// execConditional executes a transaction with conditional requests as a [change]. The client
// may block.
func (c *client) execConditional(t *transaction, watched []api.Command) {
	var keys [][]byte
	for i := range watched {
		keys = append(keys, watched[i].Key)
	}
	for i := range t.requests {
		if q := &t.requests[i]; q.conditional() {
			keys = append(keys, q.commands[0].Key)
		}
	}
	var decided transaction
	results, err := c.carryOutChange(&change{keys, func(now []api.Result) ([]api.Command, []byte, error) {
		states := make(map[string]api.Result, len(keys))
		for i, key := range keys {
			if i < len(watched) && now[i].Version != watched[i].Version {
				return nil, nil, api.ErrConditionFailed
			}
			states[string(key)] = now[i]
		}
		decided = t.decide(states)
		return decided.batch().Commands, nil, nil
	}})
	c.answer(answer{met: decided.answer, unmet: appendNilArray}, results, err)
}

// decide returns the transaction without the commands that their options forbid. states has
// their keys before the transaction, and is overwritten.
func (t *transaction) decide(states map[string]api.Result) transaction {
	requests := slices.Clone(t.requests)
	for i := range requests {
		q := &requests[i]
		if q.conditional() && q.only.forbid(states[string(q.commands[0].Key)], q.commands[0].TTL) {
			q.commands = nil // without results, its answer is 0
		}
		for _, c := range q.commands {
			states[string(c.Key)] = lifetimeAfter(c, states[string(c.Key)])
		}
	}
	return transaction{requests: requests, commands: t.commands}
}

// lifetimeAfter returns whether a key exists after a command, and its time to live.
func lifetimeAfter(c api.Command, before api.Result) api.Result {
	switch {
	case c.Op == api.OpDelete:
		return api.Result{}
	case c.Op == api.OpIncrement, c.Op == api.OpAppend, c.KeepTTL:
		return api.Result{Found: true, TTL: before.TTL}
	case c.Op == api.OpSet, c.Op == api.OpExpire && before.Found:
		return api.Result{Found: true, TTL: c.TTL}
	default:
		return before
	}
}
