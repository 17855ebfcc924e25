package virtual

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"

	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/test/measure/check"
)

const (
	combinedClients = 3
	// combinedPrefix begins the keys of all [combinations].
	combinedPrefix = "combined/"
)

var combinedDatabases = []int{0, 1, 15}

// combinations is a client that draws these together, like the comparison with Redis: the type and size of
// a collection, its database, a time to live, one partition or two, the way in, the protocol, and a pipeline,
// a transaction or a script around the commands. In a cluster with users, it has limited rights.
//
// No other client uses its keys, so a model can take the place of Redis.
type combinations struct {
	story   *story
	courier *courier
	// name is part of each key.
	name string
	// pairs has all keys so far. The client uses the last pair.
	pairs []*pair
	// executed counts the writes that are known to be executed.
	executed int
}

// pair is two series, which one request may change together.
type pair struct {
	series   [2]series
	database int
	// possible has the states that the pair may be in. After a write whose outcome is unknown, there is more
	// than one. That write may still be executed, so the client leaves the pair alone until the end.
	possible []pairState
	// history says how each request was sent, and what became of it.
	history []string
}

type pairState [2]seriesState

func startCombinations(c *campaign) {
	var login identity.Login
	if c.shape.secure {
		login = c.createUser(c.t, api.User{Name: "limited", Prefixes: []string{combinedPrefix}, Databases: combinedDatabases})
	}
	for number := range uint64(combinedClients) {
		cs := &combinations{story: c.story, courier: newCourier(c.fleet, login), name: string(rune('a' + number))}
		// These numbers do not come from those of the campaign, and so leave its faults as they are.
		c.repeatWith(rand.New(rand.NewPCG(c.seed, 1+number)), cs.step)
		c.finally(func(ctx context.Context) {
			for _, p := range cs.pairs {
				cs.checkAtEnd(ctx, c, p)
			}
			c.story.tell("the combinations of client %s had %d executed writes, on %d pairs of keys", cs.name, cs.executed, len(cs.pairs))
		})
	}
}

// current returns the pair for the next request.
func (cs *combinations) current(rng *rand.Rand) *pair {
	number := len(cs.pairs)
	if number > 0 && len(cs.pairs[number-1].possible) == 1 && rng.IntN(8) > 0 {
		return cs.pairs[number-1]
	}
	p := &pair{database: oneOf(rng, combinedDatabases...), possible: []pairState{{}}}
	tags := [2]int{number, oneOf(rng, number, number+1, number+2)}
	for i, tag := range tags {
		p.series[i] = drawSeries(rng, fmt.Sprintf("%s{%s%d}%d.%d", combinedPrefix, cs.name, tag, number, i))
	}
	cs.pairs = append(cs.pairs, p)
	return p
}

// step changes one series of a pair or both, and then reads one.
func (cs *combinations) step(ctx context.Context, rng *rand.Rand) {
	p := cs.current(rng)
	changed := rng.Perm(2)[:1+rng.IntN(2)]
	after := p.possible[0]
	var commands [][]string
	for _, i := range changed {
		var command []string
		command, after[i] = p.series[i].drawChange(rng, after[i])
		commands = append(commands, command)
	}
	read := rng.IntN(2)
	commands = append(commands, p.series[read].command(p.series[read].kind.read))

	d := drawDelivery(rng, p.database, commands)
	results := cs.courier.send(ctx, rng, d)
	if results[0].outcome == executed {
		cs.executed++
	}
	p.history = append(p.history, fmt.Sprintf("%s: %v", d, results))
	if d.isAtomic() {
		p.apply(results[0].outcome, after, changed...)
	} else {
		for k, i := range changed {
			p.apply(results[k].outcome, after, i)
		}
	}

	reply := results[len(changed)]
	if reply.outcome == executed && len(p.possible) == 1 && !p.series[read].has(p.possible[0][read], reply.texts) {
		cs.found(check.Corrupt, p, "%s has %s", p.series[read].key, summarize(reply.texts))
	}
}

// apply records an atomic write, which takes some series to their states in after.
func (p *pair) apply(o outcome, after pairState, changed ...int) {
	var written []pairState
	for _, state := range p.possible {
		for _, i := range changed {
			state[i] = after[i]
		}
		written = append(written, state)
	}
	switch o {
	case executed:
		p.possible = written
	case unknown:
		p.possible = append(p.possible, written...)
	case notExecuted:
	}
}

// checkAtEnd demands that a pair is in one of its possible states. So an atomic write has changed both
// series or none.
func (cs *combinations) checkAtEnd(ctx context.Context, c *campaign, p *pair) {
	var commands [][]string
	for _, s := range p.series {
		commands = append(commands, s.command(s.kind.read), s.command("TTL"))
	}
	replies, err := c.client.Database(p.database).Commands(ctx, commands...)
	if err != nil {
		cs.found(check.Unread, p, "%v", err)
		return
	}
	elements := [2][]string{textsOfReply(replies[0]), textsOfReply(replies[2])}
	ttls := [2]string{replies[1].Text, replies[3].Text}
	shows := func(state pairState, i int) bool {
		expires := !strings.HasPrefix(ttls[i], "-")
		return p.series[i].has(state[i], elements[i]) && expires == state[i].expires
	}
	for _, state := range p.possible {
		if shows(state, 0) && shows(state, 1) {
			return
		}
	}
	cs.found(check.Corrupt, p, "at the end, the keys have %s and %s, with the TTLs %s", summarize(elements[0]), summarize(elements[1]), ttls)
}

func (cs *combinations) found(kind check.Kind, p *pair, format string, args ...any) {
	subject := fmt.Sprintf("%s and %s in database %d", p.series[0].key, p.series[1].key, p.database)
	cs.story.found(kind, subject, "%s\nwant one of %+v, after:\n%s", fmt.Sprintf(format, args...), p.possible, strings.Join(p.history, "\n"))
}
