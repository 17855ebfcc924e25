package spawned

import "slices"

// An orphan is a goroutine whose parent exited before any dump showed it. If it lacks our label too,
// the runtime no longer knows where it comes from. These two look alike:
//
//	go traced(func() { go copyPartition() }) // in a hook
//	go traced(func() { go readPump() })      // in a server
//
// So a watch ignores an orphan, unless the call's [trail] leads to it.

// findOrphan returns an orphan of the call that has work to finish, or a descendant of one.
func (w *Watch) findOrphan(s snapshot) (stack, bool) {
	// A dump has no labels, and the profile has no IDs. So the records of its kind stand in for an orphan.
	byKind := map[string][]record{}
	for _, r := range s.profile {
		kind := w.app.kindOf(r.stack)
		byKind[kind] = append(byKind[kind], r)
	}
	for _, g := range s.dump {
		isNewOrphan := g.origin.lostParent != 0 && g.origin.firstDump > w.trail.dumpBefore
		if !isNewOrphan || g.bubble != w.caller.bubble {
			continue
		}
		if g.isStartingTask() && !w.app.owns(g.creator) && w.trail.appearedDuringCall(g.origin) {
			return g.stack, true // the next snapshot shows what it runs
		}
		if w.app.mayCopy(g.stack) && w.adopts(g, byKind[w.app.kindOf(g.stack)], s.dump) {
			return g.stack, true
		}
	}
	return stack{}, false
}

// adopts reports whether an orphan counts as a goroutine of the call. records are those of its kind.
func (w *Watch) adopts(g dumped, records []record, dump []dumped) bool {
	if w.adopted[g.origin] {
		return true
	}
	t := &w.trail
	isHooksTask := !w.app.owns(g.creator) && t.hasCode(w.app.kindOf(g.stack)) // as in "group.Go(func() {...})"
	byCode := t.hasCode(g.origin.creator) || isHooksTask
	byParent := t.appearedDuringCall(g.origin) && t.hasParentOf(g.origin, dump)
	duringTracedCall := t.appearedDuringCall(g.origin) && t.replacedLabels
	byArgument := t.sharesArgument(g)
	if !byArgument && !byCode && !byParent && !duringTracedCall {
		return false
	}
	if len(records) == 0 {
		return true // it has moved on between the dump and the profile, so the next snapshot decides
	}
	w.adopted[g.origin] = slices.ContainsFunc(records, func(r record) bool {
		switch {
		case !w.isNewWork(r):
			return false
		case byArgument:
			return true
		case r.isLabelled():
			return byCode || byParent || t.sharesSpan(r)
		default:
			// The goroutines of timers and plain servers have no labels either, so one sign is too weak.
			return byCode && (byParent || duringTracedCall)
		}
	})
	return w.adopted[g.origin]
}
