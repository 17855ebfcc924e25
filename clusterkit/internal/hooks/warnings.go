package hooks

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit/clusterkit/state"
)

// callsBeforeWarning is how often a hook is called in vain before the node warns. The delays
// between that many calls add up to 13 seconds.
const callsBeforeWarning = 8

// Warnings reports hooks that keep failing, outlast their source or are never called, and goroutines of
// hooks that hold up copies.
func (h *Runner) Warnings() []string {
	return slices.Concat(h.failureWarnings(), h.sourceWarnings(), h.goroutineWarnings(), h.releaseWarnings())
}

// failing are the partitions for which one kind of hook keeps failing.
type failing struct {
	partitionIDs []string
	// err is the last error for one of them.
	err error
}

func (f *failing) add(partitionID string, err error) {
	if !slices.Contains(f.partitionIDs, partitionID) {
		f.partitionIDs = append(f.partitionIDs, partitionID)
	}
	f.err = err
}

func (f *failing) warnings(hook string) []string {
	if f.err == nil {
		return nil
	}
	return []string{fmt.Sprintf("%s keeps failing for %s, and will be retried: %s", hook, state.ListSome(f.partitionIDs), firstLine(f.err))}
}

func (h *Runner) failureWarnings() []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	var copies, releases failing
	for _, partition := range slices.Sorted(maps.Keys(h.jobs)) {
		for _, j := range h.jobs[partition] {
			if j.err != nil && j.calls >= callsBeforeWarning {
				copies.add(j.partitionID, j.err)
			}
		}
	}
	for _, partition := range slices.Sorted(maps.Keys(h.releases)) {
		if r := h.releases[partition]; r.failures >= callsBeforeWarning {
			releases.add(h.newest.Partitions[partition].ID, r.err)
		}
	}
	return slices.Concat(copies.warnings("the hook"), releases.warnings("the release hook"))
}

// firstLine leaves out the stack of a panic.
func firstLine(err error) string {
	line, _, _ := strings.Cut(err.Error(), "\n")
	return line
}
