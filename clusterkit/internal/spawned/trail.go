package spawned

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/wait"
)

// briefCall is the longest call during which unrelated goroutines are unlikely to take IDs between
// those of the hook's goroutines.
const briefCall = 20 * time.Millisecond

// trail is what a watch knows about its call, to recognize the orphans that descend from it.
type trail struct {
	// code has the name of the hook, and of each function in which one of its goroutines began.
	code map[string]bool
	// arguments are those of [Watch.Tag].
	arguments []argument
	// The dumps with these numbers were the last before the call, and the first after it.
	dumpBefore, dumpAfter uint64
	// dumpDuring is the number of a dump early in a long call, or 0.
	dumpDuring uint64
	// The caller started probes with these IDs right before and right after the hook. If they are
	// 36 and 38, the hook has started goroutine 37.
	idBefore, idAfter goroutineID
	// brief is set if the call took at most briefCall.
	brief bool
	// replacedLabels is set if the hook's own goroutine lacked our label when the hook returned.
	replacedLabels bool
	// spanLabels are the labels that it had instead, if a snapshot during the call has shown them.
	spanLabels []string
	// copySeen is set once the label or the parent chain has shown a goroutine that is parked in its
	// work. One that still runs may only be about to start another.
	copySeen bool
}

// sampleLongCall takes one snapshot after briefCall, unless the context ends first. It records the
// labels with which running hooks have replaced ours.
func (w *Watch) sampleLongCall(ctx context.Context) {
	o := &w.app.observer
	for {
		wait.Sleep(ctx, briefCall)
		if ctx.Err() != nil {
			return
		}
		s, ok := o.snapshotAfter(o.begun.Load(), restCredit)
		if !ok {
			continue
		}
		w.trail.dumpDuring = s.dumpNumber
		for _, r := range s.profile {
			if r.owner == "" && r.calls(nameOf((*Watch).Run)) {
				w.trail.spanLabels = append(w.trail.spanLabels, r.labels...)
			}
		}
		return
	}
}

// extendTrail records what a snapshot says about the call. own are the call's goroutines in it.
func (w *Watch) extendTrail(s snapshot, own []stack) {
	if w.trail.dumpAfter == 0 {
		w.trail.dumpAfter = s.dumpNumber
	}
	w.trail.replacedLabels = !slices.ContainsFunc(s.profile, func(r record) bool { return r.owner == w.id && r.isProbe() })
	for _, g := range own {
		if g.parked && w.app.works(g) {
			w.trail.copySeen = true
		}
		if g.complete && w.app.owns(g.frames[0]) {
			w.trail.code[g.entry()] = true
		}
	}
}

// appearedDuringCall reports whether the time of an orphan's appearance points to the call. It does not
// once the watch has seen the copy in another goroutine.
func (t *trail) appearedDuringCall(o *origin) bool {
	return !t.copySeen && o.firstDump <= t.dumpAfter
}

// hasCode reports whether a function is the hook's code, or a function literal in it.
func (t *trail) hasCode(function string) bool {
	for outer := range t.code {
		if function == outer || strings.HasPrefix(function, outer+".") {
			return true
		}
	}
	return false
}

// sharesSpan reports whether goroutines have a label with which the hook has replaced ours.
func (t *trail) sharesSpan(r record) bool {
	return slices.ContainsFunc(r.labels, func(pair string) bool { return slices.Contains(t.spanLabels, pair) })
}
