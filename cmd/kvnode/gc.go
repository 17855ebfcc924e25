package main

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

const (
	// minGCPercent is the GOGC of a node that allocates little, or has no memory to spare. Most of the heap
	// is buffers, which the garbage collector need not scan, so it can run often.
	minGCPercent = 35
	maxGCPercent = 200
	// gcInterval is the time between two collections that a busy node aims for.
	gcInterval = 500 * time.Millisecond
)

// gcTuner sets GOGC after each garbage collection. A node that allocates quickly then uses idle memory of
// its budget, instead of collecting a small heap dozens of times a second.
type gcTuner struct {
	// maxGarbage is how many bytes the node can afford to allocate between two collections.
	maxGarbage int64
	previous   heapSample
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
	debug.SetGCPercent(t.percent(now))
	t.previous = now

	unreachable := new([32]byte) // a smaller object could share its memory with a live one
	runtime.AddCleanup(unreachable, (*gcTuner).tune, t)
}

// percent returns the GOGC with which the next collection is gcInterval away, if the node can afford that.
func (t *gcTuner) percent(now heapSample) int {
	elapsed := max(now.at.Sub(t.previous.at), time.Millisecond)
	bytesPerSecond := float64(now.allocated-t.previous.allocated) / elapsed.Seconds()
	garbage := min(int64(bytesPerSecond*gcInterval.Seconds()), t.maxGarbage)
	percent := 100 * garbage / max(now.live, 1)
	return int(min(max(percent, minGCPercent), maxGCPercent))
}
