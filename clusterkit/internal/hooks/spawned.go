package hooks

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/spawned"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// goroutineWarning is how long a copy may wait for a goroutine before the node warns.
const goroutineWarning = 10 * time.Second

// GoroutineFix is the advice for a copy that waits for a goroutine.
const GoroutineFix = "if that goroutine is not part of the migration, start it before Start or inside ClusterKit.Detach"

// blindFix is the advice for a program whose goroutines cannot be seen, or cannot be told apart.
const blindFix = "let ClusterKit.CopyPartitions copy the data, or set Options.ExplicitAcknowledge and call ClusterKit.Acknowledge"

// explain says why the copy of a partition waits for the goroutine, and names the fix.
func (h *Runner) explain(partitionID string, g spawned.Goroutine) string {
	acknowledge := fmt.Sprintf("the replica stays incomplete until it is acknowledged: once the copy has finished, run kvctl migration ack %s %s", partitionID, h.node)
	switch {
	case g.Line == "":
		return fmt.Sprintf("the library cannot see whether its goroutines are done, because %s; %s. To avoid that, %s", g.Doubt, acknowledge, blindFix)
	case g.Doubt != "":
		return fmt.Sprintf("the library cannot tell whether the goroutine %s, at %s, belongs to the hook, because %s; %s. To avoid that, start unrelated goroutines inside ClusterKit.Detach, %s",
			g.Function, g.Line, g.Doubt, acknowledge, blindFix)
	default:
		return fmt.Sprintf("the goroutine %s is still running at %s: %s", g.Function, g.Line, GoroutineFix)
	}
}

// describeGoroutines says why a copy waits whose hooks have returned. The lock is held.
func (h *Runner) describeGoroutines(j *copyJob) string {
	text := "its hook has returned, but " + h.explain(j.partitionID, j.awaited)
	if call := h.describeCall(j); call != "" {
		return text + ". With its goroutines, " + call
	}
	return text
}

// errAmbiguous is the result of a call that must be repeated with the execution trace.
var errAmbiguous = fmt.Errorf("the library could not tell whether the hook's goroutines were done, because %w", spawned.ErrUntraced)

// awaitGoroutines waits until the goroutines that the hooks have started are done, the copy is
// acknowledged, or it is no longer needed. No timeout ends the wait. It returns the watches whose calls
// were ambiguous.
func (h *Runner) awaitGoroutines(j *copyJob, watches []*spawned.Watch) (ambiguous []*spawned.Watch) {
	defer h.awaits(j, spawned.Goroutine{})
	began := time.Now()
	warned := false
	for len(watches) > 0 && j.ctx.Err() == nil {
		if h.isAcknowledged(j) {
			for _, w := range watches {
				w.Close()
			}
			return nil
		}
		var working spawned.Goroutine
		watches, working = unfinished(watches)
		ambiguous = append(ambiguous, j.endAmbiguous(watches)...)
		if len(watches) == 0 {
			break
		}
		if working.Function != "" {
			h.awaits(j, working)
		}
		if working.Function != "" && !warned && time.Since(began) >= goroutineWarning {
			warned = true
			h.log.Warn("a partition hook has returned, and the copy waits: "+h.explain(j.partitionID, working),
				"partition_id", j.partitionID, "goroutine", working.Function, "at", working.Line)
		}
		_ = sleep.For(j.ctx, spawned.Interval)
	}
	h.abandon(j.partition, watches)
	return ambiguous
}

// isAcknowledged reports whether the application or an operator has completed the copy.
func (h *Runner) isAcknowledged(j *copyJob) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.newest.Partitions[j.partition].IsInSync(j.member)
}

// endAmbiguous ends and returns the watches whose calls must be repeated with the execution trace.
func (j *copyJob) endAmbiguous(watches []*spawned.Watch) (ended []*spawned.Watch) {
	for _, w := range watches {
		if orphans := w.EndIfAmbiguous(); orphans != nil {
			maps.Copy(orphans, j.unexplained)
			j.unexplained = orphans
			ended = append(ended, w)
		}
	}
	return ended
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
	for delay := spawned.Interval; h.ctx.Err() == nil; delay = retryBackoff.Next(delay) {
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
			reason = h.explain(partitions[function][0], g)
		}
		warnings = append(warnings, fmt.Sprintf("the hook has returned for %s, but %s", strings.Join(partitions[function], ", "), reason))
	}
	return warnings
}
