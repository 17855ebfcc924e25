package clusterkit

import (
	"context"
	"errors"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/lease"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

const (
	// stopTimeout limits [ClusterKit.Stop] once the node has handed over its last replicas.
	stopTimeout = 10 * time.Second
	// lastForwards is how long a node still answers after it has ended its session, if the
	// application has routes. Nodes that do not know the new primary yet forward requests
	// here, and are told to try another node.
	lastForwards = 200 * time.Millisecond
)

// PrepareStop announces that this node is about to stop, so that it is no longer
// elected as a primary. It keeps the partitions that it leads. An application with
// Options.ManagedReplication then hands them over and calls [ClusterKit.Shutdown].
// Other applications do not need it. The announcement ends with the session. The errors
// match [ErrNoLeader], [ErrUnknown], or [ErrStale] if this node has no session.
func (ck *ClusterKit) PrepareStop(ctx context.Context) error {
	return ck.proposer.Change(ctx, "prepare to stop", state.PrepareStop{Session: ck.node.SessionRef(), Evacuate: ck.data.MayLoseData()})
}

// Stop is [ClusterKit.Shutdown] with no deadline for its first step, and ten seconds for the others. A
// request that it cancels after that time, such as an event stream, is no error if its handler returns.
// Stop may be called more than once.
func (ck *ClusterKit) Stop() error {
	loss := ck.data.Evacuate(context.Background())
	ctx, cancel := context.WithTimeout(context.Background(), stopTimeout)
	defer cancel()
	_, err := ck.shutdown(ctx)
	return errors.Join(loss, err)
}

// Shutdown stops the node, in these steps:
//
//  1. With any copy hook, a node that has the last in-sync replica of a partition waits until another
//     node has copied it. That may take 70 % of the context's time. Without a deadline, it waits until
//     no copy has completed for a minute. In both cases, Shutdown then continues and returns
//     [ErrLastReplica]. It does not wait if the other nodes are down or stopping. A storage with a
//     Seal is known to be durable, so its replicas stay.
//  2. The functions of [ClusterKit.WhilePrimary] end.
//  3. The lease and the session end, so that other nodes take over immediately.
//  4. The HTTP port closes, and the running requests of the application finish. They can still use
//     a DB. Shortly before the context ends, Shutdown cancels those that are left, and returns an error.
//
// The context also limits the wait for running hooks, event handlers and disk writes. When Shutdown
// returns nil, no goroutine of this node is left. A [ClusterKit.Start] in progress returns [ErrStopped].
// An application with Options.ManagedReplication hands its primaries over before the call.
func (ck *ClusterKit) Shutdown(ctx context.Context) error {
	loss := ck.data.Evacuate(ctx)
	canceled, err := ck.shutdown(ctx)
	return errors.Join(loss, canceled, err)
}

// shutdown runs the steps after the first. It returns the error about canceled requests separately.
func (ck *ClusterKit) shutdown(ctx context.Context) (canceled, err error) {
	ck.awaitLastReleases(ctx)
	ck.jobs.Stop(ctx)
	err = ck.life.Halt(ctx, func() error {
		if ck.life.IsStarted() && ck.life.Running().Err() == nil {
			ck.terms.Stop(ctx)
			ck.endSession(ctx)
			canceled = ck.drain(ctx)
		}
		return ck.tearDown(ctx)
	})
	// A hook may itself be what called this, and another one too.
	return canceled, errors.Join(err, ck.requests.Wait(ctx), ck.hooks.Wait(ctx), ck.events.wait(ctx),
		ck.jobs.Wait(ctx), ck.terms.Wait(ctx), ck.data.AwaitStorage(ctx))
}

// drain lets the running requests of the application finish. Raft still runs, so the node can route them.
func (ck *ClusterKit) drain(ctx context.Context) error {
	if !ck.api.Extended.Load() {
		return nil
	}
	pause := lastForwards
	if deadline, ok := ctx.Deadline(); ok {
		pause = min(pause, time.Until(deadline)/4) // the rest of the stop needs time too
	}
	_ = sleep.For(ctx, pause)
	ck.api.EndPolls()
	ck.ports.StopAccepting()
	err := ck.requests.Drain(ctx)
	if err != nil {
		ck.node.Log.Warn("requests were still running at the end of the stop", "error", err)
		ck.ports.SeverHTTP()
	}
	return err
}

// Abort stops the node like a crash, except that its files are closed. The session is
// not ended, so the other nodes take over only when it expires. It is for an
// application that can no longer be trusted, and for tests. Abort does not wait for
// running hooks; call [ClusterKit.Shutdown] afterwards to do that. The context limits
// the wait for disk writes.
func (ck *ClusterKit) Abort(ctx context.Context) error {
	return ck.life.Halt(ctx, func() error {
		ck.ports.Sever()
		return ck.tearDown(ctx)
	})
}

// Done returns a channel that is closed when the node has stopped, or can no longer be
// part of the cluster. In the second case the application still has to stop it.
// [ClusterKit.Err] returns the reason.
func (ck *ClusterKit) Done() <-chan struct{} { return ck.life.Done() }

// Err returns why Done is closed: [ErrStopped] after a stop, or the error that ended
// the node. It returns nil while Done is open.
func (ck *ClusterKit) Err() error { return ck.life.Err() }

// endSession ends the session and transfers the Raft leadership. If it fails, the
// session expires.
func (ck *ClusterKit) endSession(ctx context.Context) {
	r := ck.node.Raft()
	if r == nil || r.State() == raft.Shutdown {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, lease.EndSessionTimeout)
	defer cancel()
	if err := ck.node.Session.Stop(ctx); err != nil {
		ck.node.Log.Debug("cannot end the session of this node: it will expire", "error", err)
		return
	}
	ref := ck.node.SessionRef()
	if m := ck.Map(); m != nil && ref.OpenIn(m) {
		if _, err := ck.proposer.Propose(ctx, state.EndSession{Sessions: []state.Session{ref}, DropCopies: !ck.opts.ManagedReplication}); err != nil {
			ck.node.Log.Debug("cannot end the session of this node: it will expire", "error", err)
		}
	}
	ck.health.TransferLeadership(ctx, r)
}

// tearDown stops everything except for running hooks, at any stage of the start. It
// does so only once.
func (ck *ClusterKit) tearDown(ctx context.Context) error {
	return ck.life.TearDown(func() error {
		defer ck.metrics.Unregister()
		defer ck.logs.Close()
		ck.hooks.Stop()
		released := make(chan error, 1)
		go func() { released <- ck.release(ctx) }()
		select {
		case err := <-released:
			return err
		case <-ctx.Done():
			return fault.DataDir("%q is still in use and stays locked, because a request or a disk write has not finished: %w", ck.opts.DataDir, ctx.Err())
		}
	})
}

// release ends everything that uses the data directory, waits for pending writes, and
// unlocks the directory.
func (ck *ClusterKit) release(ctx context.Context) error {
	node := ck.node
	var errs []error
	if r := node.Raft(); r != nil {
		stopped := ck.proposer.Pending.Shutdown(r)
		ck.ports.Close(ctx)
		errs = append(errs, stopped.Error())
	} else {
		ck.ports.Close(ctx)
	}
	ck.life.MarkPortsClosed()
	errs = append(errs, node.Session.Stop(context.Background()))
	node.Watchers.Close()
	ck.forwarder.Close()
	ck.peers.Close()
	ck.life.Wait()
	_ = ck.proposer.Pending.Wait(context.Background())
	errs = append(errs, ck.hooks.Cursor.Flush(), ck.data.Close())
	if node.RaftStore != nil {
		errs = append(errs, node.RaftStore.Close())
	}
	return errors.Join(append(errs, node.Dir.Close())...)
}
