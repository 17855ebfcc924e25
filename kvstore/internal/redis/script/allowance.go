package script

import (
	"hash/maphash"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// A script that moves 100,000 jobs needs many seconds, but an endless loop must end soon, because it
// holds locks and one of the node's turns for large requests. So a script earns its time by work: by the
// data that pass between it and the store.

const (
	// callBytes is the work of a call apart from its arguments and its reply.
	callBytes = 64
	// timePerByte is what a byte of work earns. That is about ten times what cjson needs for it.
	timePerByte = 200 * time.Nanosecond
)

// progress tells the calls that get a script on from those that only repeat an earlier one, as in
// "while not redis.call('GET', KEYS[1]) do end". A repetition earns no time.
type progress struct {
	seed maphash.Seed
	// recent is a small hash table of the calls that have only read. state differs after each write and in
	// each run, and is part of the hashes. So only a call that reads the same data again is found there.
	recent [256]uint64
	state  uint64
}

func newProgress() progress { return progress{seed: maphash.MakeSeed()} }

// forget makes all calls count as new, because the data have changed.
func (p *progress) forget() { p.state++ }

// isNew records a call that has only read, and reports whether it differs from the recent ones.
func (p *progress) isNew(call message.Args) bool {
	const prime = 1099511628211
	hash := p.state
	for _, arg := range call {
		hash = hash*prime + maphash.Bytes(p.seed, arg)
	}
	slot := &p.recent[hash%uint64(len(p.recent))]
	known := *slot == hash
	*slot = hash
	return !known
}

// allowance is the time of one run.
type allowance struct {
	// end is when a run ends that earns nothing. latest is when any run ends.
	end, latest time.Time
	earned      time.Duration
}

// earn adds time to the run, up to the latest end.
func (in *interpreter) earn(d time.Duration) {
	a := &in.allowance
	a.earned += d
	if !a.latest.After(a.end) {
		return
	}
	in.SetDeadline(earlier(a.end.Add(a.earned), a.latest))
}

// earnFor adds the time for some bytes of work.
func (in *interpreter) earnFor(bytes int) { in.earn(time.Duration(bytes) * timePerByte) }

func earlier(a, b time.Time) time.Time {
	if a.Before(b) {
		return a
	}
	return b
}
