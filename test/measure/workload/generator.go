package workload

import (
	"context"
	"fmt"
	"runtime"
	"time"

	"github.com/skshohagmiah/clusterkit/test/measure/target"
	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

// Generator describes how well this machine generated the load. It shows
// whether a limit belongs to the load generator or to the store.
type Generator struct {
	// Asked is the requested rate of an open loop, 0 for a closed loop. Sent is
	// the number of operations that were started. Unsent is the number of
	// operations that were due but not started.
	Asked  float64 `json:"asked_per_second"`
	Sent   uint64  `json:"sent"`
	Unsent uint64  `json:"unsent"`
	// Reached is the rate that an open loop has sent on average, apart from its ramp.
	Reached float64 `json:"reached_per_second"`
	// Late is how late operations started although a client was idle.
	Late timing.Summary `json:"late"`
	// Behind is the share of all operations that started more than tooLate after
	// they were due, although a client was idle.
	Behind float64 `json:"behind"`
	// Busy is the share of time that clients spent waiting for answers.
	Busy float64 `json:"busy"`
	// Processors is how many of the Cores the load generator used on average.
	Processors float64 `json:"processors"`
	Cores      int     `json:"cores"`
	// Limit explains why the figures describe the load generator instead of the
	// store, or why the rate was not reached. It is "" if neither is the case.
	// Invalid is true if the load generator could not produce the requested load.
	Limit   string `json:"limit"`
	Invalid bool   `json:"invalid"`
}

const (
	// tooLate is the delay above which the load generator counts as late with an
	// operation.
	tooLate = 10 * time.Millisecond
	// fewLate is the share of operations that may be late. mostReached is the
	// share of a rate that counts as the full rate.
	fewLate     = 0.05
	mostReached = 0.97
	// allBusy is the share of time from which clients count as always busy.
	// allCores is the same for processors.
	allBusy  = 0.7
	allCores = 0.9
)

// AsRequested reports whether an open loop has sent its operations at their rate, and in time. It is
// false also if the store, or the number of clients, was the limit.
func (g *Generator) AsRequested() bool { return g.Limit == "" }

// judge sets Reached, Limit and Invalid from the rate that was reached. capacity returns
// how many operations per second this machine can send to a store that costs no
// time.
func (g *Generator) judge(reached float64, capacity func() float64) {
	g.Reached = reached
	starved := g.Processors >= allCores*float64(g.Cores)
	used := fmt.Sprintf("it used %.1f of %d processors", g.Processors, g.Cores)
	if g.Asked == 0 {
		if starved {
			g.Limit = "the load generator was the limit: " + used
		}
		return
	}
	missed := fmt.Sprintf("%.0f of %.0f operations/s were sent", reached, g.Asked)
	switch {
	case reached >= mostReached*g.Asked && g.Behind > fewLate:
		g.Limit = fmt.Sprintf("the load generator was the limit: it started %.0f%% of the operations more than %v late although a client was free; %s", 100*g.Behind, tooLate, used)
		g.Invalid = true
	case reached >= mostReached*g.Asked:
	case starved, g.Busy < allBusy:
		g.Limit = fmt.Sprintf("the load generator was the limit: %s; %s", missed, used)
		g.Invalid = true
	default:
		if most := capacity(); most < g.Asked {
			g.Limit = fmt.Sprintf("the load generator was the limit: %s; this machine can send at most %.0f/s", missed, most)
			g.Invalid = true
			return
		}
		g.Limit = fmt.Sprintf("the store, or the number of clients, was the limit: %s, all clients waited for answers: use more clients, or a lower rate", missed)
	}
}

// probes is the number of operations in a measurement of the capacity.
const probes = 5000

// capacity sends the operations of the load to a store in memory, and returns
// how many it could send per second.
func (l *load) capacity() float64 {
	probe := &load{Config: l.Config, store: target.NewMemory(), keys: newKeys("probe", l.Keys), chooser: newChooser(l.distribution(), l.Keys)}
	probe.keys.inserted.Store(uint64(l.Keys))
	probe.begin()
	clients := probe.newClients()
	_ = timing.Each(context.Background(), len(clients), probes, func(ctx context.Context, client, number int) error {
		clients[client].do(ctx, uint64(number), time.Now())
		return nil
	})
	return probes / max(1e-9, time.Since(probe.start).Seconds())
}

// generator returns the figures of the load generator, for a load that took
// elapsed and used the given processor time.
func (l *load) generator(o offer, elapsed, processor time.Duration) Generator {
	g := Generator{
		Asked:      l.Rate,
		Sent:       o.Sent,
		Unsent:     o.Unsent,
		Late:       o.Late.Summary(),
		Behind:     o.Late.Above(tooLate),
		Busy:       o.served.Seconds() / (elapsed.Seconds() * float64(l.Clients)),
		Processors: processor.Seconds() / elapsed.Seconds(),
		Cores:      runtime.GOMAXPROCS(0),
	}
	if o.Sent > 0 {
		g.Behind *= float64(o.Late.Count()) / float64(o.Sent)
	}
	sent, due := float64(o.Sent), float64(o.Sent+o.Unsent)
	g.judge(l.Rate*sent/max(1, due)*o.OnTime, l.capacity)
	return g
}
