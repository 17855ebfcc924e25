// Package nemesis has the table of faults, for real processes and for clusters on virtual time.
// Processes are killed or paused, networks are partitioned, and disks fill up, fail, or lose data
// that was not synced. table.go lists all of them.
//
// A [Driver] carries out the faults. Package driver has the real one, and test/virtual the one for
// virtual time. A campaign there chooses the nodes and times itself, and calls an [Injector].
//
// On real processes, [Run] follows a [Plan]. That is a list of faults with times, or a random choice
// that the same seed repeats exactly. Each [Strike] produces a [Window], which says when the fault
// lasted and which nodes it hit. If the machine cannot inject a fault, the window says that it was
// not run. A strike never exceeds what the cluster promises to survive. It begins only when all copies
// are in sync, and takes the data of fewer disks than have every acknowledged write.
package nemesis
