package clock

import (
	"math/rand/v2"
	"strings"
	"testing"
)

const (
	hour = 3600 * Second
	// now is the right time.
	now = 500_000 * hour
)

// running returns a node with errors in its wall clock and in its cluster's clock.
func running(wall, clock Micros) Reading {
	return Reading{Wall: now + wall, Time: now + clock, Day: now}
}

// fresh returns a node without a record.
func fresh(wall Micros) Reading { return Reading{Wall: now + wall, Estimate: now + wall} }

// rebooted returns a node whose machine was off for an hour.
func rebooted(wall Micros) Reading {
	r := fresh(wall)
	r.Saved = now - hour
	return r
}

func roundOf(members int, nodes ...Reading) Round {
	return Round{Self: nodes[0], Peers: nodes[1:], Members: members, MinInSync: 1, Complete: true}
}

func TestDecide(t *testing.T) {
	const undecided = -now
	logAhead := func(r *Round) { r.Self.Logged = now + hour }
	incomplete := func(r *Round) { r.Complete = false }
	for name, c := range map[string]struct {
		round  Round
		change func(*Round)
		off    Micros
	}{
		"a start needs one answer":        {roundOf(3, rebooted(hour), running(0, 0)), incomplete, 0},
		"new nodes do not outvote":        {roundOf(3, fresh(hour), fresh(hour), running(0, 0)), nil, 0},
		"all wall clocks jump":            {roundOf(2, running(hour, 0), running(hour, 0)), nil, 0},
		"a suspended node catches up":     {roundOf(2, running(0, -hour), running(0, 0)), nil, 0},
		"a running clock is outvoted":     {roundOf(3, running(0, hour), running(0, 0), running(0, 0)), nil, 0},
		"a running node hears all":        {roundOf(3, running(0, 0), running(0, hour)), incomplete, undecided},
		"small differences do not stay":   {roundOf(3, running(0, 0), running(0, 0), running(0, Second)), nil, Second},
		"of two, one is ahead":            {roundOf(2, rebooted(hour), rebooted(0)), nil, 0},
		"of two, one is in 1970":          {roundOf(2, rebooted(1-now), rebooted(0)), nil, 0},
		"two that disagree await a third": {roundOf(3, rebooted(hour), rebooted(0)), incomplete, undecided},
		"a node with a session is silent": {roundOf(3, fresh(hour), fresh(hour)), func(r *Round) { r.Silent = 1 }, undecided},
		"it stays silent":                 {roundOf(3, fresh(0), fresh(0)), func(r *Round) { r.Silent, r.Age = 1, patience }, 0},
		"the first of three":              {roundOf(3, rebooted(hour)), nil, undecided},
		"the first of two":                {roundOf(2, rebooted(hour)), func(r *Round) { r.MinInSync = 2 }, undecided},
		"alone after a reboot":            {roundOf(1, rebooted(0)), nil, 0},
		"alone in 1970":                   {roundOf(1, rebooted(1-now)), nil, -hour},
		"alone without a reboot":          {roundOf(1, rebooted(hour)), func(r *Round) { r.Self.Counted = now }, 0},
		"an old log is ahead":             {roundOf(2, fresh(0), fresh(0)), logAhead, hour},
		"a late clock stays late":         {roundOf(2, running(0, -hour), running(0, -hour)), nil, -hour},
	} {
		if c.change != nil {
			c.change(&c.round)
		}
		if d, ok := c.round.Decide(); d.Time != now+c.off || ok == (c.off == undecided) {
			t.Errorf("%s: decided %v, off by %d, want %d", name, ok, d.Time-now, c.off)
		}
	}
}

func TestOneWrongClockNeverMovesTheClusterAhead(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 20_000 {
		nodes := make([]Reading, 2+random.IntN(5))
		wrong := random.IntN(len(nodes))
		for i := range nodes {
			var by Micros
			if i == wrong {
				by = (Micros(random.Int64N(int64(2*now))) - now) >> random.IntN(35)
			}
			nodes[i] = []Reading{running(by, 0), fresh(by), rebooted(by), rebooted(by)}[random.IntN(4)]
		}
		r := roundOf(len(nodes)+random.IntN(3), nodes...)
		d, ok := r.Decide()
		if !ok || d.Time > now || len(nodes) > 2 && (!d.Time.Near(now) || !d.Day.Near(now)) {
			t.Fatalf("%+v: %+v, %v", r, d, ok)
		}
	}
}

func TestResumeAMinuteLater(t *testing.T) {
	const minute = 60 * Second
	for _, c := range [][2]Micros{{0, 0}, {hour, hour}, {hour, 0}, {-hour, -hour}, {-hour, 0}} {
		saved := Record{Machine{Wall: now + c[0], Uptime: hour, Boot: "same"}, now}
		for boot, want := range map[string]Micros{"same": now + minute, "next": 0} {
			estimate, counted := saved.Resume(Machine{Wall: now + minute + c[1], Uptime: hour + minute, Boot: boot})
			if estimate != now+minute || counted != want {
				t.Errorf("wall clock off by %v, %s boot: estimate %d, counted %d", c, boot, estimate, counted)
			}
		}
	}
}

func TestProblemsNameTheNode(t *testing.T) {
	wrong := running(-2400*hour, 0)
	wrong.Node = "a"
	for want, r := range map[string]Round{
		"a is 100 days behind the cluster's: check":   roundOf(2, wrong, running(0, 0)),
		"a is 100 days behind the cluster's: correct": roundOf(1, wrong),
	} {
		d, _ := r.Decide()
		if got := r.Problems(d, Record{}); len(got) != 1 || got[0].Remote || !strings.Contains(got[0].Message, want) {
			t.Errorf("%+v, want %q", got, want)
		}
	}
}
