// Command kvctl reads and writes keys and shows the state of a cluster.
//
// This package has the root command, with the help and the completion for shells. It also suggests the
// right command for a line that was written as for redis-cli (fromredis.go). The other commands are below
// internal, by subject:
//
//	keys       get, set, scan, watch, lock, run and the other commands on keys
//	admin      status, cluster, node, partition, migration and user
//	transfer   import, export, backup and restore
//	session    what all commands share: endpoints, login, output, exit codes and suggestions
//
// A test that runs whole command lines needs the root command, so it is in this package. The name of
// its file begins with the subject, as in keys_lock_test.go. All of them use harness_test.go.
package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // a second signal ends the process at once
	code := run(ctx, os.Args[1:], os.Getenv, nil, os.Stdin, os.Stdout, os.Stderr)
	stop()
	os.Exit(code)
}
