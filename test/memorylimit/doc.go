// Package memorylimit tests that concurrent readers cannot drive a node out of memory. It runs kvnode in
// Docker containers with a limit that the kernel enforces, and is skipped without Docker.
//
// By default it runs a few loads on one node. This runs all loads on three, and prints the peak memory of each:
//
//	go test ./test/memorylimit -v -timeout 30m -all -nodes 3
package memorylimit
