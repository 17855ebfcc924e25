// Command kvctl reads and writes keys and shows the state of a cluster.
package main

import (
	"context"
	"net"
	"os"
	"os/signal"
	"syscall"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // a second signal ends the process at once
	code := run(ctx, os.Args[1:], os.Getenv, new(net.Dialer).DialContext, os.Stdin, os.Stdout, os.Stderr)
	stop()
	os.Exit(code)
}
