// Package controlsim runs the control plane of whole clusters in simulated time, under random faults. It
// consists of tests only. One seed determines a whole run, so a failure can be replayed:
//
//	go test ./clusterkit/internal/test/controlsim -run TestSchedules -v -seeds 1 -seed N
//
// The simulated nodes make their decisions with the code of real nodes: the packages state, lease,
// voters, handover and joining. The simulator replaces what surrounds these decisions: Raft, the
// network, the clocks, the disks, and the goroutines of a node.
//
// Begin with world_test.go, which runs one schedule of events. nemesis_test.go causes the faults,
// and check_test.go checks the guarantees after each event. rules_test.go breaks one rule of the
// protocol on purpose, so that "make planted" can show that the checks notice it.
package controlsim
