package hooks

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// A plain hook is one that the application has written itself, unlike the copier. The runner cannot
// see what it reads. So the call counts only if its source had a complete copy all the time.

// plainCall is a call of the plain hooks for a copy on this node, until they and their goroutines are done.
type plainCall struct {
	// source is the node that the hooks were given, and sourceCopy its copy at that time.
	source     topology.Node
	sourceCopy topology.Member
	began      time.Time
	// cancel ends the context of the call.
	cancel context.CancelFunc
}

// sourceLost says what has become of the source by the time of the map, or returns "" if it is
// still the same session with the same complete copy.
func (c *plainCall) sourceLost(m *topology.Map, partition int) string {
	switch n := m.Node(c.source.ID); {
	case n == nil || !n.Alive:
		return "is dead"
	case n.Incarnation != c.source.Incarnation:
		return "went down during the migration"
	case !m.Partitions[partition].IsInSync(c.sourceCopy):
		return "is no longer in sync"
	default:
		return ""
	}
}

// checkSource returns an error unless the source has lasted through the call. A hook that ignores
// errors may otherwise have read only a part of the data.
func (h *Runner) checkSource(j *copyJob, call *plainCall) error {
	if h.StillRunning == nil {
		return nil
	}
	// The hook may have seen a map that the runner has not observed yet.
	if lost := call.sourceLost(h.Node.Map(), j.partition); lost != "" {
		return fmt.Errorf("%s, the source of the copy, %s", call.source.ID, lost)
	}
	if !h.StillRunning(j.ctx, &call.source) {
		return fmt.Errorf("%s, the source of the copy, stopped responding", call.source.ID)
	}
	return nil
}

// cancelIfSourceLost ends the context of a call whose result can no longer count. An application
// that acknowledges copies itself also judges their sources. The lock is held.
func (h *Runner) cancelIfSourceLost(j *copyJob) {
	if j.call != nil && h.StillRunning != nil && h.Acknowledge != nil && j.call.sourceLost(h.newest, j.partition) != "" {
		j.call.cancel()
	}
}

// deadSourceFix is the advice for a hook that keeps running without its source.
const deadSourceFix = "a hook must return when its source is lost, so that it can be retried with another source; restart this node if it does not"

// longCall is how long a hook runs before it is given as the reason why a copy waits.
const longCall = 10 * time.Second

// describeCall says how long the hooks have run, and with which source. It returns "" for a short
// call whose source is well. The lock is held.
func (h *Runner) describeCall(j *copyJob) string {
	if h.StillRunning == nil {
		return "" // with ManagedReplication, the application chooses its sources and reports on them
	}
	took := time.Since(j.call.began).Truncate(time.Second)
	text := fmt.Sprintf("its hook has run for %s with the source %s", took, j.call.source.ID)
	if lost := j.call.sourceLost(h.newest, j.partition); lost != "" {
		return fmt.Sprintf("%s, which %s: %s", text, lost, deadSourceFix)
	}
	if took < longCall {
		return ""
	}
	return text
}

// sourceWarnings returns one warning for each lost source with which hooks have run for long.
func (h *Runner) sourceWarnings() (warnings []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	partitions := map[string][]string{} // by what has become of the source
	for _, partition := range slices.Sorted(maps.Keys(h.jobs)) {
		for _, j := range h.jobs[partition] {
			if h.StillRunning == nil || j.call == nil || time.Since(j.call.began) < longCall {
				continue
			}
			if lost := j.call.sourceLost(h.newest, partition); lost != "" {
				fate := j.call.source.ID + " " + lost
				partitions[fate] = append(partitions[fate], j.partitionID)
			}
		}
	}
	for _, fate := range slices.Sorted(maps.Keys(partitions)) {
		warnings = append(warnings, fmt.Sprintf("the hook is still running for %s, although its source %s: %s", state.ListSome(partitions[fate]), fate, deadSourceFix))
	}
	return warnings
}
