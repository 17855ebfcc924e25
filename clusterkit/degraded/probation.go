package degraded

import (
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// Interval is the time between two decisions of a node.
const Interval = 250 * time.Millisecond

// MinProbation is how long a node must be healthy before it gets its roles back. Each relapse
// within MaxProbation doubles that time, up to MaxProbation.
const (
	MinProbation = 5 * time.Second
	MaxProbation = 5 * time.Minute
)

// Probation keeps a node from its roles until it has been healthy for long enough. It counts
// intervals and has no clock, so the time in which the process hangs is no recovery. The zero
// value is ready for use.
type Probation struct {
	active bool
	// length is that of the current or the last probation.
	length time.Duration
	// healthyFor is the time since the last fault, or since the end of the probation.
	healthyFor time.Duration
}

// Active reports whether the node is on probation.
func (p *Probation) Active() bool { return p.active }

// HealthyFor returns how much of an active probation has passed.
func (p *Probation) HealthyFor() time.Duration { return p.healthyFor }

// Fail records a fault. It begins a probation, or restarts the active one.
func (p *Probation) Fail() {
	if !p.active {
		if p.healthyFor >= MaxProbation {
			p.length = 0
		}
		p.length = sleep.Backoff{Min: MinProbation, Max: MaxProbation}.Next(p.length)
	}
	p.active = true
	p.healthyFor = 0
}

// Pass records one [Interval] without a fault.
func (p *Probation) Pass() {
	p.healthyFor += Interval
	if p.active && p.healthyFor >= p.length {
		p.End()
	}
}

// End ends the probation early. The next one is still twice as long.
func (p *Probation) End() {
	p.active = false
	p.healthyFor = 0
}
