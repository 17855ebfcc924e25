package spawned

// baseline is the set of functions that the program was running before a call.
type baseline map[activity]bool

// activity is a function on the stack of a goroutine, which has labels or has none.
type activity struct {
	function string
	labelled bool
}

func baselineOf(profile []record) baseline {
	b := baseline{}
	for _, r := range profile {
		if r.owner != "" {
			continue
		}
		for _, f := range r.frames {
			b[activity{f.Function, r.isLabelled()}] = true
		}
	}
	return b
}

// isNewWork reports whether goroutines without our label do something that the program was not doing
// before the call. For example, one more "go readPump()" among hundreds is no new work. New work is
// never a reason to wait, only a reason to look at its origin.
func (w *Watch) isNewWork(r record) bool {
	if r.owner != "" || !w.app.mayCopy(r.stack) {
		return false
	}
	for i, f := range r.frames {
		identifiesWork := i == 0 || w.app.owns(f)
		if identifiesWork && !w.baseline[activity{f.Function, r.isLabelled()}] {
			return true
		}
	}
	return false
}
