// Package nemesis injects faults into a running cluster and ends them again.
// Processes are killed or paused, networks are partitioned, and disks fill up,
// fail, or lose data that was not synced. A [Driver] carries out the faults.
//
// A [Plan] determines what happens. It is a list of faults with times, or a
// random choice that the same seed repeats exactly. Each [Strike] produces a
// [Window], which says when the fault lasted and which nodes it hit. If the
// driver does not support a fault, the window says that it was not run.
//
// The faults never exceed what the cluster promises to survive. A fault begins
// only when all copies are in sync. It takes the data of fewer disks than have
// every acknowledged write.
package nemesis
