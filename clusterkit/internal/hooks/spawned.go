package hooks

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/spawned"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/wait"
)

// goroutineWarning is how long a copy may wait for a goroutine before the node warns.
const goroutineWarning = 10 * time.Second

// GoroutineFix is the advice for a copy that waits for a goroutine.
const GoroutineFix = "if that goroutine is no part of the copy, start it before Start or inside ClusterKit.Detach"

// awaitGoroutines waits until the goroutines that the hooks have started are done, or the copy is
// no longer needed.
func (h *Runner) awaitGoroutines(j *copyJob, watches []*spawned.Watch) {
	defer h.awaits(j, spawned.Goroutine{})
	began := time.Now()
	warned := false
	for j.ctx.Err() == nil {
		var working spawned.Goroutine
		watches, working = unfinished(watches)
		if len(watches) == 0 {
			return
		}
		if working.Function != "" {
			h.awaits(j, working)
		}
		if working.Function != "" && !warned && time.Since(began) >= goroutineWarning {
			warned = true
			h.log.Warn("a partition hook has returned, and the copy waits for a goroutine that it started: "+GoroutineFix,
				"partition", j.partitionID, "goroutine", working.Function, "at", working.Line)
		}
		wait.Sleep(j.ctx, spawned.Interval)
	}
	h.abandon(j.partition, watches)
}

// unfinished checks the watches once. It returns those that are not done, and a goroutine that
// works, if it has seen one.
func unfinished(watches []*spawned.Watch) (left []*spawned.Watch, working spawned.Goroutine) {
	for _, w := range watches {
		goroutine, done := w.Check()
		if done {
			continue
		}
		left = append(left, w)
		if goroutine.Function != "" {
			working = goroutine
		}
	}
	return left, working
}

// awaits records the goroutine for which a copy waits. The zero value ends the wait.
func (h *Runner) awaits(j *copyJob, goroutine spawned.Goroutine) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if j.awaited.Function == "" {
		j.awaitedSince = time.Now()
	}
	j.awaited = goroutine
}

// abandon records the watches of a copy that was cancelled, because its release must wait for them.
func (h *Runner) abandon(partition int, watches []*spawned.Watch) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.releaseHooks) > 0 {
		h.abandoned[partition] = append(h.abandoned[partition], watches...)
	}
}

// GoroutineWait is a copy whose hooks have returned, and that waits for a goroutine of theirs.
type GoroutineWait struct {
	PartitionID string
	Goroutine   spawned.Goroutine
	Since       time.Time
}

// GoroutineWaits returns these copies in the order of their partitions.
func (h *Runner) GoroutineWaits() []GoroutineWait {
	h.mu.Lock()
	defer h.mu.Unlock()
	var waits []GoroutineWait
	for _, partition := range slices.Sorted(maps.Keys(h.jobs)) {
		for _, j := range h.jobs[partition] {
			if j.awaited.Function != "" {
				waits = append(waits, GoroutineWait{PartitionID: j.partitionID, Goroutine: j.awaited, Since: j.awaitedSince})
			}
		}
	}
	return waits
}

// goroutineWarnings returns one warning for each function whose goroutines have held up copies for long.
func (h *Runner) goroutineWarnings() []string {
	partitions := map[string][]string{}
	for _, w := range h.GoroutineWaits() {
		if time.Since(w.Since) >= goroutineWarning {
			partitions[w.Goroutine.Function] = append(partitions[w.Goroutine.Function], w.PartitionID)
		}
	}
	var warnings []string
	for _, function := range slices.Sorted(maps.Keys(partitions)) {
		warnings = append(warnings, fmt.Sprintf("the hook has returned for %s, but the copy waits for its goroutine %s: %s",
			strings.Join(partitions[function], ", "), function, GoroutineFix))
	}
	return warnings
}
