package spawned

import (
	"errors"
	"maps"
	"time"
)

// A watch leaves the execution trace to the program until an orphan makes a call ambiguous. The trace
// cannot show the past, so the caller then repeats the call, and all later watches use the trace.

// RepeatAfter is how long orphans may take to exit before a call counts as ambiguous.
const RepeatAfter = 5 * time.Second

// ErrUntraced is the doubt of a watch that has not tried to start the trace.
var ErrUntraced = errors.New("the call ran without the execution trace")

// Unexplained holds the orphans of an ambiguous call. Each may be its copy.
type Unexplained map[GoroutineID]stack

// EndIfAmbiguous ends a watch whose call must be repeated with the trace, and returns the orphans for the
// next watch. Otherwise it returns nil.
func (w *Watch) EndIfAmbiguous() Unexplained {
	if w.done || !errors.Is(w.trace.err(), ErrUntraced) || w.suspects.waited < RepeatAfter {
		return nil
	}
	w.app.needsTrace.Store(true)
	w.Close()
	return w.suspects.found
}

// repetition decides which orphans of an ambiguous call its repetition still waits for.
type repetition struct {
	earlier Unexplained
	// worked is set once this call has worked for an [Interval], was seen in a task, or has waited for a
	// response. Otherwise it may have done nothing, because the hook knows that its first copy is still running.
	worked bool
	// entries has the functions in which the goroutines of this call began.
	entries map[string]bool
	// relabelledTasks is that of the last snapshot.
	relabelledTasks map[string]bool
}

// readWaits lets a repetition learn from the trace what its call has done. Snapshots can be a second
// apart, so they may miss a whole copy.
func (w *Watch) readWaits() {
	r := &w.repetition
	if r.earlier == nil {
		return
	}
	for _, s := range processLineage.owners.takeWaits(w.id) {
		r.entries[s.entry()] = true
		r.worked = r.worked || w.app.awaitsResponse(s)
	}
}

// awaits reports whether a goroutine is an earlier orphan that may be the first copy. Even a call that has
// worked may have skipped the copy afterwards.
func (r *repetition) awaits(id GoroutineID) bool {
	orphan, found := r.earlier[id]
	return found && (!r.worked || r.entries[orphan.entry()] || r.relabelledTasks[orphan.entry()])
}

func (r *repetition) awaitsAny() bool {
	for id := range r.earlier {
		if r.awaits(id) {
			return true
		}
	}
	return false
}

// addChildren adds the goroutines to which the earlier orphans may have passed their work.
func (r *repetition) addChildren(dump []dumped, app *Application) {
	for _, g := range dump {
		if _, isChild := r.earlier[g.parent]; isChild && app.mayCopy(g.stack) {
			r.earlier[g.id] = g.stack
		}
	}
}

// dismissLike drops the orphans with the stack of a goroutine that the trace has shown to be unrelated.
func (r *repetition) dismissLike(unrelated stack) {
	maps.DeleteFunc(r.earlier, func(_ GoroutineID, orphan stack) bool { return orphan.equal(unrelated) })
}
