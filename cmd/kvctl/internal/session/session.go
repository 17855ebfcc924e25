// Package session has what all commands of kvctl share. A [Session] is one run of the program.
//
// A command uses the package in this order:
//
//  1. It checks its arguments with [Named] or [Optional]. [NeedsCommand], [NotACommand] and
//     [FlagError] suggest the right word after a typo.
//  2. It reaches the cluster with [Session.WithClient] for keys, or with [Session.WithAdmin] for
//     nodes and partitions. Both log in, retry until --timeout, and say what they wait for.
//  3. It prints its result, for example with [Session.Print].
//  4. It returns an error, which [ExitCode] turns into the exit code. [Usage] marks a mistake in
//     the command line.
//
// The package also has the commands that manage the login: see [Session.LoginCommands].
package session

import (
	"fmt"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/internal/dnscache"
	"github.com/skshohagmiah/clusterkit/internal/hostport"
	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/internal/machine"
	"github.com/skshohagmiah/clusterkit/kvstore/client/connect"
)

// DefaultTimeout is the default of --timeout. It is longer than a failover.
const DefaultTimeout = 10 * time.Second

// Session is the state that all commands share.
type Session struct {
	// Getenv returns a variable of the environment.
	Getenv func(string) string
	// Dial opens the connections to nodes and buckets.
	Dial  identity.DialFunc
	Stdin io.Reader
	// Stdout gets data, and Stderr everything else.
	Stdout, Stderr io.Writer
	// Notices says on Stderr what a command waits for.
	Notices *Notices

	// Endpoints, Timeout and Database are the values of --endpoints, --timeout and --db. The flags are
	// parsed after the commands are built, so a command must read these fields only when it runs.
	Endpoints []string
	Timeout   time.Duration
	Database  DatabaseFlag
	// UsesDB is set if a command of [Session.NeedStoreOrDB] has found a cluster without the store.
	UsesDB bool

	// customDial is the argument of [New]. If it is nil, a client of the cluster uses its own DNS cache,
	// and so knows when an address is only the last known one.
	customDial identity.DialFunc
	// parsed holds the result of [Session.parseEndpoints].
	parsed struct {
		once       sync.Once
		requireTLS bool
		err        error
	}
	// behindLarge counts the attempts that have failed with [api.ReasonBehindLarge].
	behindLarge atomic.Int64
}

// New returns a session whose flags are not parsed yet. If dial is nil, it uses TCP.
func New(getenv func(string) string, dial identity.DialFunc, stdin io.Reader, stdout, stderr io.Writer) *Session {
	k := &Session{Getenv: getenv, Dial: dial, Stdin: stdin, Stdout: stdout, Stderr: stderr, Notices: newNotices(stderr), customDial: dial}
	if dial == nil {
		k.Dial = dnscache.New(machine.TCP{}, slog.New(slog.DiscardHandler)).DialContext
	}
	return k
}

// parseEndpoints replaces the URLs in Endpoints with host:port on its first call. It runs on demand,
// so that commands without a connection, such as logout, work even if the endpoints are invalid.
func (k *Session) parseEndpoints() error {
	k.parsed.once.Do(func() {
		list, err := hostport.ParseEndpoints(k.Endpoints)
		k.Endpoints = list.Addrs
		k.parsed.requireTLS = list.RequireTLS
		k.parsed.err = err
	})
	return k.parsed.err
}

// check checks the flags that all commands share.
func (k *Session) check() error {
	if err := k.parseEndpoints(); err != nil {
		return fmt.Errorf("%w: --endpoints or %s: %w", ErrUsage, connect.EndpointsVar, err)
	}
	if k.Timeout <= 0 {
		return fmt.Errorf("%w: --timeout is %v: use a positive duration, like 10s", ErrUsage, k.Timeout)
	}
	return nil
}

// Environment returns the variables of the process and the saved login. Its warnings go to Stderr.
func (k *Session) Environment() connect.Environment {
	return connect.Environment{Getenv: k.Getenv, Warn: func(message string) { fmt.Fprintln(k.Stderr, "kvctl: warning:", message) }}
}

// Nodes returns the endpoints, for asking them which credentials they accept.
func (k *Session) Nodes() connect.Nodes {
	_ = k.parseEndpoints() // invalid endpoints leave the list empty, and check reports them
	return connect.Nodes{Endpoints: k.Endpoints, RequireTLS: k.parsed.requireTLS, Timeout: k.Timeout, Dial: k.Dial}
}

// Commands are the commands of a package, by the title under which kvctl --help lists them.
type Commands struct {
	Keys, Cluster, Users []*cobra.Command
}

// YieldToNodes lowers the CPU priority, so that a node on this machine runs first. A session with a custom
// dial function shares its process with a simulated cluster, and keeps the priority.
func (k *Session) YieldToNodes() {
	const lowPriority = 10
	if k.customDial == nil {
		machine.SetNiceness(lowPriority)
	}
}
