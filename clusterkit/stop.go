package clusterkit

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/lease"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/state"
	"github.com/skshohagmiah/clusterkit/internal/base/sleep"
)

const (
	// stopTimeout limits [ClusterKit.Stop].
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
	return ck.change(ctx, "prepare to stop", state.PrepareStop{Session: ck.sessionRef()})
}

// Stop calls [ClusterKit.Shutdown] with a timeout of ten seconds. It may be called more
// than once.
func (ck *ClusterKit) Stop() error {
	ctx, cancel := context.WithTimeout(context.Background(), stopTimeout)
	defer cancel()
	return ck.Shutdown(ctx)
}

// Shutdown stops the node. It ends the lease and the session first, so that other nodes
// take over its partitions immediately. A [ClusterKit.Start] in progress returns
// [ErrStopped]. When Shutdown returns nil, no goroutine of this node is left.
//
// With [Options.VolatileStore], a node that has the last in-sync replica of a partition first waits
// until another node has copied it. That may take 70 % of the context's time, or 30 seconds if it has
// no deadline. If no node can take the replica, Shutdown logs the loss and continues. With a [DB],
// it also returns an error if the time has run out.
//
// The context limits the wait for running hooks, event handlers, functions of
// WhilePrimary and disk writes. An application with Options.ManagedReplication hands
// its primaries over before the call.
func (ck *ClusterKit) Shutdown(ctx context.Context) error {
	ck.awaitLastReleases(ctx)
	ck.recallSpared(ctx)
	loss := ck.evacuate(ctx)
	err := ck.halt(ctx, func() error {
		if ck.started.Load() && ck.ctx.Err() == nil {
			ck.tasks.stop(ctx)
			ck.endSession(ctx)
			if ck.api.Extended.Load() {
				_ = sleep.For(ctx, lastForwards)
			}
		}
		return ck.tearDown(ctx)
	})
	// A hook may itself be what called this, and another one too.
	return errors.Join(loss, err, ck.hooks.Wait(ctx), ck.events.wait(ctx), ck.tasks.wait(ctx), ck.awaitStorage(ctx))
}

// halt ends the node. It first aborts a start that is in progress.
func (ck *ClusterKit) halt(ctx context.Context, how func() error) error {
	ck.stopping.Store(true)
	ck.abortStart()
	select {
	case ck.lifecycle <- struct{}{}:
	default:
		select {
		case ck.lifecycle <- struct{}{}:
		case <-ctx.Done():
			return fmt.Errorf("another start or stop of this node has not finished: %w", ctx.Err())
		}
	}
	defer func() { <-ck.lifecycle }()
	return how()
}

// Abort stops the node like a crash, except that its files are closed. The session is
// not ended, so the other nodes take over only when it expires. It is for an
// application that can no longer be trusted, and for tests. Abort does not wait for
// running hooks; call [ClusterKit.Shutdown] afterwards to do that. The context limits
// the wait for disk writes.
func (ck *ClusterKit) Abort(ctx context.Context) error {
	return ck.halt(ctx, func() error {
		if ck.net != nil {
			ck.net.sever()
		}
		return ck.tearDown(ctx)
	})
}

// endSession ends the session and transfers the Raft leadership. If it fails, the
// session expires.
func (ck *ClusterKit) endSession(ctx context.Context) {
	r := ck.addressBook.Raft.Load()
	if r == nil || r.State() == raft.Shutdown {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, lease.EndSessionTimeout)
	defer cancel()
	if err := ck.session.Stop(ctx); err != nil {
		ck.log.Debug("cannot end the session of this node: it will expire", "error", err)
		return
	}
	ref := ck.sessionRef()
	if m := ck.Map(); m != nil && ref.OpenIn(m) {
		if _, err := ck.proposer.propose(ctx, state.EndSession{Sessions: []state.Session{ref}, DropCopies: !ck.opts.ManagedReplication}); err != nil {
			ck.log.Debug("cannot end the session of this node: it will expire", "error", err)
		}
	}
	ck.transferLeadership(ctx, r)
}

// transferLeadership returns when another node is the Raft leader, when no other node
// can be, or when the context has ended.
func (ck *ClusterKit) transferLeadership(ctx context.Context, r *raft.Raft) {
	if errors.Is(ck.Err(), ErrDataDir) {
		// Raft may have stopped answering: see checkedStore.GetLog in package raftnode.
		return
	}
	if err := ck.leadership.Transfer(ctx, r); err != nil {
		ck.log.Debug("cannot transfer the Raft leadership", "error", err)
	}
}

// tearDown stops everything except for running hooks, at any stage of the start. It
// does so only once.
func (ck *ClusterKit) tearDown(ctx context.Context) error {
	ck.stopOnce.Do(func() {
		ck.stopping.Store(true)
		ck.cancel()
		ck.leave()
		ck.hooks.Stop()
		released := make(chan error, 1)
		go func() { released <- ck.release() }()
		select {
		case ck.stopErr = <-released:
		case <-ctx.Done():
			ck.stopErr = fault.DataDir("%q is still in use and stays locked, because a request or a disk write has not finished: %w", ck.opts.DataDir, ctx.Err())
		}
		ck.logs.Close()
		ck.metrics.Unregister()
		ck.end(ErrStopped)
	})
	return ck.stopErr
}

// release ends everything that uses the data directory, waits for pending writes, and
// unlocks the directory.
func (ck *ClusterKit) release() error {
	var errs []error
	if r := ck.addressBook.Raft.Load(); r != nil {
		stopped := ck.pendingApplies.Shutdown(r)
		ck.net.close()
		errs = append(errs, stopped.Error())
	} else if ck.net != nil {
		ck.net.close()
	}
	ck.portsClosed.Store(true)
	errs = append(errs, ck.session.Stop(context.Background()))
	ck.watch.Close()
	ck.forwards.CloseIdleConnections()
	ck.peers.Close()
	ck.wg.Wait()
	_ = ck.pendingApplies.Wait(context.Background())
	errs = append(errs, ck.hooks.Cursor.Flush())
	if l := ck.ledger.Load(); l != nil {
		errs = append(errs, l.Close())
	}
	if ck.store != nil {
		errs = append(errs, ck.store.Close())
	}
	return errors.Join(append(errs, ck.dir.Close())...)
}

// fail marks this node as unable to be part of the cluster, and closes Done. It does
// not block, because the state machine calls it.
func (ck *ClusterKit) fail(err error) {
	switch turnedAway := errors.Is(err, ErrJoinRefused) && !errors.Is(err, fault.ErrNodeIDInUse) && !errors.Is(err, fault.ErrProtocol); {
	case turnedAway && ck.departing.Load():
		err = ErrLeft
		ck.log.Info("this node has left the cluster")
	case turnedAway && ck.session.Incarnation.Load() != 0 && !strings.Contains(err.Error(), lostReason):
		err = removedError{refusal: err}
		ck.log.Info("this node was removed from the cluster", "reason", err)
	default:
		ck.log.Error("this node cannot be part of the cluster", "error", err)
	}
	ck.end(err)
	ck.leave()
}

// removedError ends a node that learns of its removal from a refusal. It matches both ErrLeft and
// the refusal, but does not read like a failure.
type removedError struct{ refusal error }

func (e removedError) Error() string {
	// The text of the refusal may begin with the node that has sent it.
	_, reason, _ := strings.Cut(e.refusal.Error(), ErrJoinRefused.Error())
	return ErrLeft.Error() + reason
}

func (e removedError) Unwrap() []error { return []error{ErrLeft, e.refusal} }

// resign waits until this node can no longer be part of the cluster. A failed node must
// not be the Raft leader while the application has not stopped it yet.
func (ck *ClusterKit) resign(r *raft.Raft) {
	<-ck.inCluster.Done()
	if ck.ctx.Err() != nil {
		return
	}
	ck.transferLeadership(ck.ctx, r)
	if err := ck.pendingApplies.Shutdown(r).Error(); err != nil {
		ck.log.Warn("Raft did not shut down cleanly", "error", err)
	}
}

func (ck *ClusterKit) end(err error) {
	ck.doneOnce.Do(func() {
		ck.fatalErr.Store(&err)
		close(ck.done)
		ck.ready.Notify()
	})
}

// Done returns a channel that is closed when the node has stopped, or can no longer be
// part of the cluster. In the second case the application still has to stop it.
// [ClusterKit.Err] returns the reason.
func (ck *ClusterKit) Done() <-chan struct{} { return ck.done }

// Err returns why Done is closed: [ErrStopped] after a stop, or the error that ended
// the node. It returns nil while Done is open.
func (ck *ClusterKit) Err() error {
	if err := ck.fatalErr.Load(); err != nil {
		return *err
	}
	return nil
}
