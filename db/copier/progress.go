package copier

import (
	"cmp"
	"fmt"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/migration"
	"github.com/skshohagmiah/clusterkit/db/appdata"
)

// The phases of a copy in its report.
const (
	phaseWaiting = "waiting"
	phaseCopying = "copying"
	// phaseComparing: the last page had only items that this node already holds.
	phaseComparing = "comparing"
	phaseCopied    = "copied"
)

// progress is the cursor of a transfer, and what operators see of it.
type progress struct {
	began time.Time

	mu sync.Mutex
	// last is the last page that was stored. Its last key is the cursor.
	last appdata.Extent
	// bytes is the size of the keys and values up to the cursor, and held the part that was already here.
	bytes, held uint64
	// total is the measured size of the partition, or 0.
	total uint64
	// received counts the bytes from the network, and unstored those that bytes does not include yet.
	received, unstored uint64
	meter              migration.Meter
	// tallied is the part of the bytes that the rebalance includes.
	tallied uint64

	phase, source string
	// refusal is the reason why the last source has refused for now.
	refusal string
	// slots is the limit of copies while this one waits for a slot, and otherwise 0.
	slots    int
	failures int
	// silentSince is when the wait for the source began, and storingSince when that for the
	// application did. Each is zero if there is no such wait.
	silentSince, storingSince time.Time
}

func (p *progress) update(f func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f()
}

func (p *progress) cursor() appdata.Extent {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.last
}

func (p *progress) queued(slots, _ int) { p.update(func() { p.slots = slots }) }

func (p *progress) refused(reason string) { p.update(func() { p.refusal = reason }) }

func (p *progress) failed() { p.update(func() { p.failures++ }) }

func (p *progress) storing() { p.update(func() { p.storingSince = time.Now() }) }

// begin and end enclose an attempt.
func (p *progress) begin(source string) {
	p.update(func() {
		p.phase = phaseCopying
		p.source = source
		p.slots = 0
		p.meter = migration.Meter{}.Observe(time.Since(p.began), p.received)
	})
}

func (p *progress) end() {
	p.update(func() {
		p.phase = phaseWaiting
		p.unstored = 0
		p.silentSince, p.storingSince = time.Time{}, time.Time{}
	})
}

// arrived counts a part of a batch. With 0 bytes, it records that the wait for one begins.
func (p *progress) arrived(bytes int) {
	p.update(func() {
		if bytes == 0 {
			p.silentSince = time.Now()
			return
		}
		p.silentSince = time.Time{}
		p.refusal = ""
		p.received += uint64(bytes)
		p.unstored += uint64(bytes)
		p.meter = p.meter.Observe(time.Since(p.began), p.received)
	})
}

func (p *progress) stored(b batch) {
	sent := 0
	for _, item := range b.items {
		sent += item.Size()
	}
	p.update(func() {
		p.last = b.page
		p.bytes += uint64(b.page.Bytes)
		p.held += uint64(b.page.Bytes - sent)
		p.unstored -= min(p.unstored, uint64(b.encodedBytes))
		p.storingSince = time.Time{}
		p.phase = phaseCopying
		if len(b.items) == 0 {
			p.phase = phaseComparing
			p.meter = migration.Meter{} // the time for comparing says nothing about the rate
		}
	})
}

// finish returns the size of the complete copy.
func (p *progress) finish() (bytes uint64) {
	p.update(func() {
		p.phase = phaseCopied
		p.total = p.bytes
		bytes = p.bytes
	})
	return bytes
}

// noticeable is how long a wait must last to be reported.
const noticeable = 3 * time.Second

// waiting returns the reason why the copy makes no progress, or "". The lock is held.
func (p *progress) waiting() string {
	lasts := func(since time.Time) bool { return !since.IsZero() && time.Since(since) >= noticeable }
	switch {
	case p.slots > 0:
		return fmt.Sprintf("%s (%d)", migration.AtLimit, p.slots)
	case lasts(p.storingSince):
		return fmt.Sprintf("Storage.Store has not returned for %s", time.Since(p.storingSince).Truncate(time.Second))
	case lasts(p.silentSince):
		return fmt.Sprintf("the source %s has sent nothing for %s", p.source, time.Since(p.silentSince).Truncate(time.Second))
	default:
		return p.refusal
	}
}

// report fills in what the copier knows.
func (t *transfer) report() migration.Report {
	heldBack, usual := t.heldBack(t.node.Map()), t.usualSize()
	p := &t.progress
	p.mu.Lock()
	defer p.mu.Unlock()
	r := migration.Report{
		Partition: t.partitionID, Node: t.node.ID, Source: p.source, Phase: p.phase,
		Bytes: p.bytes + p.unstored, Resumed: p.held, Seconds: time.Since(p.began).Seconds(), Failures: p.failures,
	}
	switch {
	case p.total > 0:
		r.Total = max(p.total, r.Bytes)
	case usual > r.Bytes:
		r.Total = usual
	}
	if p.phase != phaseCopied {
		r.Waiting = cmp.Or(heldBack, p.waiting())
	}
	if p.phase == phaseCopying {
		p.meter = p.meter.Observe(time.Since(p.began), p.received)
		r.Rate = p.meter.Rate()
	}
	if r.Rate >= 1 && r.Total > 0 {
		r.ETA = float64(r.Total-r.Bytes) / r.Rate
	}
	return r
}

// updateTally adds the progress since the last call to that of the whole rebalance.
func (t *transfer) updateTally() {
	r := t.report()
	var added uint64
	t.progress.update(func() {
		added = r.Bytes - min(t.progress.tallied, r.Bytes)
		t.progress.tallied += added
	})
	if r.Bytes > 0 || r.Phase == phaseCopied {
		t.tally.Add(t.partition, added, r.Total-min(r.Bytes, r.Total))
	}
}
