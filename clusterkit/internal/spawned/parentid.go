package spawned

import (
	"runtime"
	"slices"
)

// idBatch is the number of consecutive goroutine IDs that the runtime gives a processor at a time.
const idBatch = 16

// hasParentOf reports whether the hook has likely started the lost parent of an orphan. During a long
// call, unrelated goroutines take IDs too. Then only the hook's first and last children stand out.
func (t *trail) hasParentOf(o *origin, dump []dumped) bool {
	id := o.lostParent
	if t.brief || t.replacedLabels && len(t.spanLabels) == 0 {
		return t.isBetweenProbes(id)
	}
	isFirstChild := o.firstDump <= t.dumpDuring && isNextID(t.idBefore, id)
	isLastChild := isNextID(id, t.idAfter)
	return (isFirstChild || isLastChild) && !isCoincidence(o, dump)
}

// isCoincidence reports whether most orphans of the same creator have nothing to do with any call. For
// example, a server accepts twenty WebSockets, and one of them just as the hook returns.
func isCoincidence(o *origin, dump []dumped) bool {
	var probes []goroutineID
	parents := map[goroutineID]bool{}
	for _, g := range dump {
		if g.isProbe() {
			probes = append(probes, g.id)
		} else if g.origin.creator == o.creator {
			parents[g.origin.lostParent] = true
		}
	}
	besideProbe := 0
	for parent := range parents {
		isBeside := func(probe goroutineID) bool { return isNextID(probe, parent) || isNextID(parent, probe) }
		if slices.ContainsFunc(probes, isBeside) {
			besideProbe++
		}
	}
	return 2*besideProbe < len(parents)
}

// isNextID reports whether one processor has likely given out the two IDs in a row.
func isNextID(first, second goroutineID) bool {
	if first%idBatch != 0 {
		return second == first+1
	}
	// The first ID has ended a batch. Each other processor may have taken a few batches meanwhile.
	skipped := goroutineID(2 * idBatch * runtime.GOMAXPROCS(0))
	return second%idBatch == 1 && second > first && second <= first+1+skipped
}

func batchOf(id goroutineID) goroutineID { return (id - 1) / idBatch }

func (t *trail) isBetweenProbes(id goroutineID) bool {
	followsFirst := batchOf(id) == batchOf(t.idBefore) && id > t.idBefore
	precedesSecond := batchOf(id) == batchOf(t.idAfter) && id < t.idAfter
	if batchOf(t.idBefore) == batchOf(t.idAfter) {
		return followsFirst && precedesSecond
	}
	return followsFirst || precedesSecond || isNextID(id, t.idAfter)
}
