package virtual

// fault says how often and when an episode may begin a fault. Most begin with [episode.strike], which
// takes the fault from the table of package nemesis. The others need what only virtual time has: they
// look into a node, change its options, or judge the cluster while they last.
type fault struct {
	// weight is how often the fault is chosen, relative to the others.
	weight int
	// alone is set if no other fault may overlap with it.
	alone bool
	// movesData is set if the fault may change the plan or discard a replica, however brief it is.
	movesData bool
	// possible reports whether the cluster must survive the fault now. nil means always.
	possible func(*episode) bool
	// begin begins the fault, and tells the episode how to end it.
	begin func(*episode)
}

func faults() []fault {
	return []fault{
		{weight: 8, possible: hasFreeNode, begin: onFreeNode("kill")},
		{weight: 5, possible: hasFreeNode, begin: onFreeNode("powercut")},
		{weight: 4, possible: hasFreeNode, begin: powerOffMany},
		{weight: 4, possible: hasFreeNode, begin: stopNode},
		{weight: 5, possible: hasFreeNode, begin: onFreeNode("pause")},
		{weight: 4, possible: hasFreeNode, begin: crashRepeatedly},
		{weight: 4, possible: hasFreeNode, begin: chasePrimaries},
		{weight: 5, possible: toleratesAbsence, begin: loseNodeForLong, alone: true},
		{weight: 2, possible: toleratesAbsence, begin: restartInTurn, alone: true},
		{weight: 3, begin: startForeignCluster, alone: true},

		{weight: 5, begin: splitNetwork},
		{weight: 5, begin: cutLinks},
		{weight: 3, begin: closePorts},
		{weight: 3, begin: slowLinks},
		{weight: 3, begin: stallLinks},
		{weight: 10, possible: toleratesAbsence, begin: keepLinksBad, alone: true},
		{weight: 10, possible: toleratesAbsence, begin: keepDegraded, movesData: true, alone: true},

		{weight: 4, possible: mayLoseDisk, begin: onDisk("wipe"), movesData: true},
		{weight: 2, possible: mayLoseDisk, begin: onDisk("corrupt:log"), movesData: true},
		{weight: 3, possible: mayLoseDisk, begin: startWithoutVolume, movesData: true},
		{weight: 15, possible: hasOnlyCopies, begin: damageOnlyCopy, movesData: true, alone: true},
		{weight: 2, possible: hasFreeNode, begin: onFreeNode("fsync-error")},
		{weight: 2, begin: slowDisk},
		{weight: 2, possible: hasFreeNode, begin: onFreeNode("diskfull:full"), movesData: true},
		{weight: 2, possible: hasRightClocks, begin: shiftClock},

		{weight: 5, possible: mayGrow, begin: joinNode, movesData: true},
		{weight: 6, possible: mayShrink, begin: removeNode, movesData: true},
		{weight: 3, possible: mayShrink, begin: drainNode, movesData: true},
		{weight: 3, begin: changeWeight, movesData: true},
		{weight: 2, possible: mayLoseDisk, begin: replaceMachine, movesData: true, alone: true},
		{weight: 30, possible: hasOnlyCopies, begin: shrinkToOne, movesData: true, alone: true},
	}
}

// onFreeNode returns the beginning of a fault that takes a free node until the faults end.
func onFreeNode(fault string) func(*episode) {
	return func(e *episode) { e.strikeUntilEnd(fault, e.take()) }
}

// onDisk is like onFreeNode, for a fault in which the node loses data.
func onDisk(fault string) func(*episode) {
	return func(e *episode) { e.strikeUntilEnd(fault, e.takeDisk()) }
}

func hasFreeNode(e *episode) bool { return len(e.free()) > 0 }

// toleratesAbsence reports whether the cluster must serve without any one of its nodes.
func toleratesAbsence(e *episode) bool { return e.shape.copies > e.shape.minInSync }

func mayLoseDisk(e *episode) bool { return e.shape.minInSync > 1 && !e.lossy && hasFreeNode(e) }

func hasOnlyCopies(e *episode) bool { return e.shape.copies == 1 }

// hasRightClocks keeps two wrong clocks from outvoting the right one.
func hasRightClocks(e *episode) bool { return !e.wrongClock }

func mayGrow(e *episode) bool { return len(e.members) < e.shape.capacity() }

// mayShrink keeps enough nodes even if every taken one leaves.
func mayShrink(e *episode) bool { return len(e.members)-len(e.taken) > minNodes && hasFreeNode(e) }
