package main

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync/atomic"
	"time"
)

const (
	// minGCPercent is the GOGC of a node that allocates little, or has no memory to spare. Most of the heap
	// is buffers, which the garbage collector need not scan, so it can run often.
	minGCPercent = 35
	maxGCPercent = 200
	// gcInterval is the time between two collections that a busy node aims for.
	gcInterval = 400 * time.Millisecond
	// rateWindow is the shortest time over which the allocation rate is measured, to ignore brief bursts.
	rateWindow = 500 * time.Millisecond
)

// gcTuner sets GOGC after each garbage collection. A node that allocates quickly then uses idle memory of
// its budget, instead of collecting a small heap dozens of times a second.
type gcTuner struct {
	// maxGarbage is how many bytes the node can afford to allocate between two collections. It is 0
	// until the memory budget is known.
	maxGarbage atomic.Int64
	// bytesPerSecond is the allocation rate in the window that has ended with windowStart.
	bytesPerSecond float64
	windowStart    heapSample
}

// processGC is the tuner of this process. It has an effect only if main starts it.
var processGC gcTuner

// start tunes GOGC until the process ends.
func (t *gcTuner) start() {
	t.windowStart = sampleHeap()
	t.tune()
}

// heapSample has the size of the live heap, and the bytes allocated since the start of the process.
type heapSample struct {
	at              time.Time
	live, allocated int64
}

func sampleHeap() heapSample {
	values := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(values)
	return heapSample{
		at:        time.Now(),
		live:      int64(values[0].Value.Uint64()),
		allocated: int64(values[1].Value.Uint64()),
	}
}

// tune sets GOGC, and runs again after the next collection.
func (t *gcTuner) tune() {
	now := sampleHeap()
	t.observe(now)
	debug.SetGCPercent(t.percent(now.live))

	unreachable := new([32]byte) // a smaller object could share its memory with a live one
	runtime.AddCleanup(unreachable, (*gcTuner).tune, t)
}

// observe updates the allocation rate if the window is over.
func (t *gcTuner) observe(now heapSample) {
	elapsed := now.at.Sub(t.windowStart.at)
	if elapsed < rateWindow {
		return
	}
	t.bytesPerSecond = float64(now.allocated-t.windowStart.allocated) / elapsed.Seconds()
	t.windowStart = now
}

// percent returns the GOGC with which the next collection is gcInterval away, if the node can afford that.
func (t *gcTuner) percent(liveHeap int64) int {
	garbage := min(int64(t.bytesPerSecond*gcInterval.Seconds()), t.maxGarbage.Load())
	percent := 100 * garbage / max(liveHeap, 1)
	return int(min(max(percent, minGCPercent), maxGCPercent))
}
