// Package e2e holds the end-to-end tests. They run real kvnode processes with
// disks and sockets, as in production, and use them only from the outside.
//
// They check what only processes show: signals, flags, files, sockets and upgrades.
// A test that only waits for elections, copies or clocks belongs into
// kvstore/internal/test/scenarios, where time is virtual. Failing file operations are in
// package filefaults, the manifests for Kubernetes in package kubernetes, and the
// console in package browser.
package e2e
