// Package scenarios has only tests. Each takes a cluster of real stores through one story, such as
// a full disk in the middle of a copy. They run in package kvtest, on virtual time, and use the
// stores as clients and operators do.
//
// Tests that need signals, flags, sockets or failing system calls are in test/e2e.
package scenarios
