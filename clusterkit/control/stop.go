package control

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
	// stopTimeout limits [Plane.Stop] once the node has handed over its last replicas.
	stopTimeout = 10 * time.Second
	// lastForwards is how long a node still answers after it has ended its session, if the
	// application has routes. Nodes that do not know the new primary yet forward requests
	// here, and are told to try another node.
	lastForwards = 200 * time.Millisecond
)

// PrepareStop announces that this node is about to stop, so that it is no longer elected as a primary.
func (ck *Plane) PrepareStop(ctx context.Context) error {
	return ck.proposer.Change(ctx, "prepare to stop", state.PrepareStop{Session: ck.node.SessionRef(), Evacuate: ck.data.MayLoseData()})
}

// Stop is [Plane.Shutdown] with no deadline for its first step, and ten seconds for the others.
func (ck *Plane) Stop() error {
	loss := ck.data.Evacuate(context.Background())
	ctx, cancel := context.WithTimeout(context.Background(), stopTimeout)
	defer cancel()
	_, err := ck.shutdown(ctx)
	return errors.Join(loss, err)
}

// Shutdown stops the node, in these steps.
func (ck *Plane) Shutdown(ctx context.Context) error {
	loss := ck.data.Evacuate(ctx)
	canceled, err := ck.shutdown(ctx)
	return errors.Join(loss, canceled, err)
}

// shutdown runs the steps after the first. It returns the error about canceled requests separately.
func (ck *Plane) shutdown(ctx context.Context) (canceled, err error) {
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
func (ck *Plane) drain(ctx context.Context) error {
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

// Abort stops the node like a crash, except that its files are closed.
func (ck *Plane) Abort(ctx context.Context) error {
	return ck.life.Halt(ctx, func() error {
		ck.ports.Sever()
		return ck.tearDown(ctx)
	})
}

// Done returns a channel that is closed when the node has stopped, or can no longer be part of the
// cluster.
func (ck *Plane) Done() <-chan struct{} { return ck.life.Done() }

// Err returns why Done is closed.
func (ck *Plane) Err() error { return ck.life.Err() }

// endSession ends the session and transfers the Raft leadership. If it fails, the
// session expires.
func (ck *Plane) endSession(ctx context.Context) {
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
func (ck *Plane) tearDown(ctx context.Context) error {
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
func (ck *Plane) release(ctx context.Context) error {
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
	if ck.closeStorage != nil {
		_ = ck.data.AwaitStorage(ctx) // a shutdown reports a call that hangs
		errs = append(errs, ck.closeStorage())
	}
	if node.RaftStore != nil {
		errs = append(errs, node.RaftStore.Close())
	}
	return errors.Join(append(errs, node.Dir.Close())...)
}
