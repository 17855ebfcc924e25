package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"os/signal"
	"sync"
	"syscall"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/connlimit"
	"github.com/skshohagmiah/clusterkit/internal/dnscache"
	"github.com/skshohagmiah/clusterkit/internal/machine"
	"github.com/skshohagmiah/clusterkit/kvstore"
)

// enoughFiles are the file descriptors that 100 GiB of data and some clients need.
const enoughFiles = 16384

// diskFailure is an error after which the node was not stopped. Its session prevents a failover
// until the process ends.
type diskFailure struct{ error }

func (d diskFailure) Unwrap() error { return d.error }

// runNode runs the node until the context ends or the node fails. With STANDBY, the node alternates
// between standby and membership, and reads its settings again for each.
func runNode(ctx context.Context, r *reloader, out *outputs) error {
	reloads := make(chan os.Signal, 1) // a signal during the start waits here
	signal.Notify(reloads, syscall.SIGHUP)
	defer signal.Stop(reloads)
	// With this channel, no write to a broken stdout or stderr ends the node, even if it bypasses
	// the queues. These then need not switch the signal for each line.
	brokenPipes := make(chan os.Signal, 1)
	signal.Notify(brokenPipes, syscall.SIGPIPE)
	defer signal.Stop(brokenPipes)
	log := out.logger(&r.level)
	for {
		cfg := r.cfg
		r.level.Set(cfg.LogLevel)
		standby := cfg.onStandby()
		if err := cfg.check(r.flags.Changed); err != nil {
			logNew(log, nil, cfg.misspelled) // one of them may be the cause
			return err
		}
		var err error
		if standby {
			err = cfg.standBy(ctx, log)
		} else {
			err = serve(ctx, r, reloads, out.queuedStdout(), log)
		}
		again := errors.Is(err, errStartsAgain) || err == nil && (standby || cfg.isRemoved())
		if !again {
			return err
		}
		if ctx.Err() != nil {
			return nil //nolint:nilerr // a signal has come before the next start
		}
		if r.cfg, r.flags, err = readConfig(r.args, r.env); err != nil {
			return err
		}
	}
}

// serve runs the node as a member, until the context ends, the node fails or it leaves the cluster.
func serve(ctx context.Context, r *reloader, reloads <-chan os.Signal, stdout io.Writer, log *slog.Logger) error {
	cfg := r.cfg
	logged := logNew(log, nil, cfg.warnings(false))
	// Listen before writing anything, because a used port is the most common
	// mistake.
	network := cfg.network()
	listener, err := listen(network, "HTTP_ADDR", cfg.control.HTTPAddr)
	if err != nil {
		return err
	}
	defer listener.Close()
	var respListener, clusterListener net.Listener
	if cfg.store.RedisAddr != "" {
		if respListener, err = listen(network, "RESP_ADDR", cfg.store.RedisAddr); err != nil {
			return err
		}
		defer respListener.Close()
	}
	if cfg.store.RedisClusterAddr != "" {
		if clusterListener, err = listen(network, "RESP_CLUSTER_ADDR", cfg.store.RedisClusterAddr); err != nil {
			return err
		}
		defer clusterListener.Close()
	}
	if cfg.PprofAddr != "" {
		profiles, err := serveProfiles(cfg.PprofAddr)
		if err != nil {
			return err
		}
		defer profiles()
	}
	if err := cfg.createToken(); err != nil {
		return usageError{fmt.Errorf("JOIN_TOKEN_FILE: %w", err)}
	}
	if files := connlimit.Descriptors(); files < enoughFiles {
		log.Warn("the open file limit is too low for a large data set: set ulimit -n to 65536 or more", "limit", files)
	}
	ck, err := clusterkit.NewClusterKit(cfg.options(log))
	if err != nil {
		return err
	}
	r.reportTo(ck)
	options := cfg.store
	options.MemoryBudget = cfg.claimMemory(log)
	var store *kvstore.Store
	listener = answerProbesDuring(listener, ck, slowStart, func() { store, err = kvstore.Attach(ctx, ck, options) })
	if errors.Is(err, context.Canceled) {
		log.Info("stopping; the next start converts the old data again")
		return ck.Stop()
	}
	if err != nil {
		return errors.Join(err, ck.Stop())
	}
	node := store.Node()
	warnings := func() []string { return append(clusterWarnings(ck), cfg.warnings(node.HasUsers())...) }
	node.AddWarnings(warnings)
	if err := store.Serve(ctx, kvstore.Listeners{HTTP: listener, Redis: respListener, RedisCluster: clusterListener}); err != nil {
		return cfg.outcome(err, store, log)
	}
	if cfg.store.Anonymous {
		log.Info("clients need neither TLS nor a token, and have all permissions", "to_change", cfg.howToSecure())
	}
	if cfg.store.RedisAddr == "" {
		log.Info("the Redis port is off", "to_change", "set RESP_ADDR, such as RESP_ADDR=:6379")
	}
	log.Info("node is listening", "node", cfg.control.NodeID, "http", cfg.control.HTTPAddr, "resp", cfg.store.RedisAddr, "raft", cfg.control.RaftAddr, "data", cfg.control.DataDir)
	reading, stop := context.WithCancel(ctx)
	var following sync.WaitGroup
	following.Go(func() { r.follow(reading, reloads, node, log) })
	following.Go(func() { followWarnings(reading, log, logged, warnings) })
	following.Go(func() {
		if cfg.control.Grow {
			cfg.welcome(reading, stdout, ck)
		}
		announceReady(reading, stdout, ck, cfg.consoleURL(ck.Self().IP))
	})
	if cfg.JoinTokenFile != "" {
		following.Go(func() { cfg.followToken(reading, ck, log) })
	}
	if cfg.Standby != standbyOff {
		following.Go(func() { cfg.confirmJoinRequests(reading, ck, log) })
	}
	defer following.Wait()
	defer stop()
	following.Go(func() {
		if <-reading.Done(); ctx.Err() != nil {
			log.Info("stopping")
		}
	})
	// After a disk failure, Wait skips the orderly shutdown. A shutdown writes to the disk, and
	// it takes time in which the session stays alive and prevents a failover.
	return cfg.outcome(store.Wait(ctx), store, log)
}

// outcome returns the result of the program for the error that has ended the store. A signal
// during the start and a removal from the cluster are normal stops.
func (c *config) outcome(err error, store *kvstore.Store, log *slog.Logger) error {
	switch {
	case errors.Is(err, clusterkit.ErrSecondCluster):
		return c.leaveSecondCluster(err, store, log)
	case err != nil && store.Node().Failure() != nil:
		return diskFailure{err}
	case c.Standby != standbyOff && reportsRemoval(err):
		return errors.Join(c.markRemoved(), store.Close())
	case errors.Is(err, clusterkit.ErrLeft):
		log.Info("this node has left the cluster, stopping")
		return store.Close()
	case errors.Is(err, context.Canceled):
		return store.Close()
	default:
		return err
	}
}

// network returns the machine's network with the DNS answers of the node's last run. So the node can
// listen on a host name while DNS is down.
func (c *config) network() *dnscache.Cache {
	return dnscache.Open(machine.TCP{}, c.control.DataDir, slog.New(slog.DiscardHandler))
}

// listen opens the listener for the address of a setting.
func listen(network clusterkit.Network, setting, addr string) (net.Listener, error) {
	l, err := network.Listen("tcp", addr)
	if errors.Is(err, syscall.EADDRNOTAVAIL) {
		return nil, usageError{fmt.Errorf("%s: %w; use an address of this machine", setting, err)}
	} else if err != nil {
		return nil, usageError{fmt.Errorf("%s: %w; choose another port, or stop the program that uses it", setting, err)}
	}
	return l, nil
}
