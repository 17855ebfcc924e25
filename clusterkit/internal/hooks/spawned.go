package hooks

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/hooks/spawned"
	"github.com/skshohagmiah/clusterkit/internal/base/sleep"
)

// goroutineWarning is how long a copy may wait for a goroutine before the node warns.
const goroutineWarning = 10 * time.Second

// GoroutineFix is the advice for a copy that waits for a goroutine.
const GoroutineFix = "if that goroutine is not part of the migration, start it before Start or inside ClusterKit.Detach"

// The advice for a copy that waits for a goroutine of unknown origin, and for a program whose
// goroutines cannot be seen at all.
const (
	blindFix = "let ClusterKit.CopyPartitions copy the data, or set Options.ExplicitAcknowledge"
	doubtFix = "if that goroutine is not part of the migration, start it inside ClusterKit.Detach, or " + blindFix
)

// explain says why a copy waits for the goroutine, and names the fix.
func explain(g spawned.Goroutine) string {
	switch {
	case g.Line == "":
		return fmt.Sprintf("the library cannot see whether its goroutines are done, because %s: %s", g.Doubt, blindFix)
	case g.Doubt != "":
		return fmt.Sprintf("the library cannot tell whether the goroutine %s, at %s, belongs to the hook, because %s: %s", g.Function, g.Line, g.Doubt, doubtFix)
	default:
		return fmt.Sprintf("the goroutine %s is still running at %s: %s", g.Function, g.Line, GoroutineFix)
	}
}

// describeGoroutines says why a copy waits whose hooks have returned. The lock is held.
func (h *Runner) describeGoroutines(j *copyJob) string {
	text := "its hook has returned, but " + explain(j.awaited)
	if call := h.describeCall(j); call != "" {
		return text + ". With its goroutines, " + call
	}
	return text
}

// awaitGoroutines waits until the goroutines that the hooks have started are done, or the copy is
// no longer needed.
func (h *Runner) awaitGoroutines(j *copyJob, watches []*spawned.Watch) {
	defer h.awaits(j, spawned.Goroutine{})
	began := time.Now()
	warned := false
	for len(watches) > 0 && j.ctx.Err() == nil {
		left, working := unfinished(watches)
		j.endAmbiguous(watches)
		watches = left
		if len(watches) == 0 {
			return
		}
		if working.Function != "" {
			h.awaits(j, working)
		}
		if working.Function != "" && !warned && time.Since(began) >= goroutineWarning {
			warned = true
			h.log.Warn("a partition hook has returned, and the copy waits: "+explain(working),
				"partition", j.partitionID, "goroutine", working.Function, "at", working.Line)
		}
		_ = sleep.For(j.ctx, spawned.Interval)
	}
	h.abandon(j.partition, watches)
}

// endAmbiguous ends the watches whose calls must be repeated with the execution trace.
func (j *copyJob) endAmbiguous(watches []*spawned.Watch) {
	for _, w := range watches {
		if orphans := w.EndIfAmbiguous(); orphans != nil {
			maps.Copy(orphans, j.unexplained)
			j.unexplained = orphans
		}
	}
}

// maxDoubtRetries limits the retries of a hook during which the execution trace always fails.
const maxDoubtRetries = 2

// checkDoubt returns an error if a finished watch may have missed a goroutine, and the watch of another
// call would not.
func (h *Runner) checkDoubt(j *copyJob, w *spawned.Watch) error {
	doubt := w.Doubt()
	if doubt == nil {
		return nil
	}
	retry := fmt.Errorf("the library could not tell whether the hook's goroutines were done, because %w", doubt)
	if errors.Is(doubt, spawned.ErrUntraced) {
		return retry
	}
	if j.doubtRetries < maxDoubtRetries*len(h.hooks) && spawned.CanTrace() {
		j.doubtRetries++
		return retry
	}
	h.log.Warn("a copy no longer waits for goroutines of unknown origin: if the hook replaces its profiler labels, let it wait for its goroutines, or "+blindFix,
		"partition", j.partitionID, "waited", spawned.OrphanWait, "error", doubt)
	return nil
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

// abandon keeps checking the watches of a copy that was cancelled, because its release must wait for them.
func (h *Runner) abandon(partition int, watches []*spawned.Watch) {
	if len(watches) == 0 {
		return
	}
	h.countAbandoned(partition, 1)
	h.wg.Go(func() {
		h.awaitAbandoned(watches)
		h.countAbandoned(partition, -1)
	})
}

// awaitAbandoned returns when the watches are done, or the runner has stopped. It backs off while a
// goroutine works, because that may never end.
func (h *Runner) awaitAbandoned(watches []*spawned.Watch) {
	for delay := spawned.Interval; h.ctx.Err() == nil; delay = nextDelay(delay) {
		var working spawned.Goroutine
		watches, working = unfinished(watches)
		if len(watches) == 0 {
			return
		}
		if working.Function == "" {
			delay = spawned.Interval
		}
		_ = sleep.For(h.ctx, delay)
	}
	for _, w := range watches {
		w.Close()
	}
}

func (h *Runner) countAbandoned(partition, calls int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.abandoned[partition] += calls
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
	h.mu.Lock()
	blind := h.blind
	h.mu.Unlock()
	if blind != "" {
		return []string{blind}
	}
	partitions := map[string][]string{}
	goroutines := map[string]spawned.Goroutine{}
	for _, w := range h.GoroutineWaits() {
		if time.Since(w.Since) >= goroutineWarning {
			partitions[w.Goroutine.Function] = append(partitions[w.Goroutine.Function], w.PartitionID)
			goroutines[w.Goroutine.Function] = w.Goroutine
		}
	}
	var warnings []string
	for _, function := range slices.Sorted(maps.Keys(partitions)) {
		reason := fmt.Sprintf("the migration is waiting for its goroutine %s: %s", function, GoroutineFix)
		if g := goroutines[function]; g.Doubt != "" {
			reason = explain(g)
		}
		warnings = append(warnings, fmt.Sprintf("the hook has returned for %s, but %s", strings.Join(partitions[function], ", "), reason))
	}
	return warnings
}
