package lease

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/datadir"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/internal/wait"
)

// Client is the node's side of its session with the leader. It opens a session, renews
// it, and opens a new one when the leader has ended it.
type Client struct {
	// Self describes this node as configured. Drains and weights are not included: the
	// state machine has them, while this node's own map may still show an earlier node
	// with the same ID.
	Self    func() topology.Node
	Dir     *datadir.Dir
	State   *state.Machine
	Clock   Clock
	Log     *slog.Logger
	Propose func(ctx context.Context, c state.Command) (state.Result, error)
	Renew   func(ctx context.Context, req RenewRequest) (RenewResponse, error)
	Applied func() uint64
	// Confirm returns the map version to report to the leader, given that of the newest map.
	// If it is nil, the node reports that one.
	Confirm func(version uint64) uint64
	// AwaitMap waits until there is a map, or the context has ended.
	AwaitMap func(ctx context.Context)
	// Changed is called when the lease may have become valid or invalid.
	Changed    func()
	DropCopies bool
	// StaysOut reports whether the node should do without a session for now. It may be nil.
	StaysOut func() bool
	// Amend completes each registration before it is proposed. It may be nil.
	Amend func(context.Context, *state.Register) error

	cancel context.CancelFunc
	wg     sync.WaitGroup

	Incarnation atomic.Uint64
	Lease       atomic.Pointer[Lease]
	// MinMapVersion is a map version that every node with a session has reached.
	MinMapVersion atomic.Uint64
	Renewals      atomic.Uint64
	Failures      atomic.Uint64
}

// defaultLease is the duration of a lease while there is no map.
const defaultLease = time.Second

// RenewalsPerLease is how often a node renews its session per lease.
const RenewalsPerLease = 4

// EndSessionTimeout limits how long a stopping node tries to end its session.
// Without that, the session expires.
const EndSessionTimeout = 1500 * time.Millisecond

// HoldsIn reports whether this node may act in the roles that the map gives it. It is
// false for a nil map.
func (s *Client) HoldsIn(m *topology.Map) bool {
	l := s.Lease.Load()
	return l != nil && l.HoldsIn(m, s.Clock.Now())
}

// LeaseLeft returns the time until the lease expires. It is 0 or less if there is none.
func (s *Client) LeaseLeft() time.Duration {
	l := s.Lease.Load()
	if l == nil {
		return 0
	}
	return l.Until - s.Clock.Now()
}

// Start runs the session until stop. refused is called when the cluster refuses this
// node.
func (s *Client) Start(ctx context.Context, refused func(error)) {
	ctx, s.cancel = context.WithCancel(ctx)
	s.wg.Go(func() {
		if err := s.run(ctx); err != nil {
			refused(err)
		}
	})
}

// Stop gives up the lease. When it returns nil, the session is no longer renewed. It
// returns the context's error if a disk write takes longer. It may be called more than
// once.
func (s *Client) Stop(ctx context.Context) error {
	if s.cancel != nil {
		s.cancel()
	}
	ended := make(chan struct{})
	go func() {
		s.wg.Wait()
		close(ended)
	}()
	select {
	case <-ended:
		s.Lease.Store(nil)
		return nil
	case <-ctx.Done():
		return fmt.Errorf("end the session: %w", ctx.Err())
	}
}

// run keeps a session open until the context ends. It returns an error when the cluster
// permanently refuses this node.
func (s *Client) run(ctx context.Context) error {
	s.AwaitMap(ctx)
	var inUse Conflict
	t := NewLocalSession(s.Self().ID, s.Dir.Identity().Incarnation)
	for ctx.Err() == nil {
		if s.staysOut() {
			_ = sleep.For(ctx, wait.MaxRetry)
			continue
		}
		if t.Open {
			s.keep(ctx, &t)
			continue
		}
		err := s.open(ctx, &t)
		switch {
		case errors.Is(err, fault.ErrStaleIncarnation):
		case errors.Is(err, fault.ErrUnknown):
			_ = sleep.For(ctx, wait.MinRetry)
		case errors.Is(err, fault.ErrDataDir), errors.Is(err, fault.ErrJoinRefused):
			return err
		case inUse.Outlasts(err, s.leaseDuration()):
			return fmt.Errorf("%w: NodeID: %w", fault.ErrJoinRefused, err)
		case err != nil && ctx.Err() == nil:
			s.Log.Debug("cannot open a session yet, retrying", "error", err)
			_ = sleep.For(ctx, wait.MaxRetry)
		}
	}
	return nil
}

// leaseDuration returns the lease duration of the cluster, or the default while it is
// unknown.
func (s *Client) leaseDuration() time.Duration {
	if m := s.State.Map(); m != nil {
		return m.Config.LeaseDuration
	}
	return defaultLease
}

// open registers this node once.
func (s *Client) open(ctx context.Context, t *LocalSession) error {
	node := s.Self()
	node.Incarnation = t.Session.Incarnation
	// Both are on disk before they are used.
	if err := s.Dir.Update(func(id *datadir.Identity) {
		id.Incarnation, id.Processes = node.Incarnation, id.Remember(node.Process)
	}); err != nil {
		return err
	}
	s.Incarnation.Store(node.Incarnation)
	known := s.Dir.Identity().Processes
	registration := state.Register{Node: node, DropCopies: s.DropCopies, Known: known, OldestProtocol: protocol.OldestPeer}
	if s.Amend != nil {
		if err := s.Amend(ctx, &registration); err != nil {
			return err
		}
	}
	verdict, err := s.Propose(ctx, registration)
	if t.Registered(verdict, err); !t.Open {
		return err
	}
	s.Log.Info("session opened", "incarnation", node.Incarnation)
	if verdict.RolledBack {
		s.Log.Error("this node's disk was reset to an earlier state: its data is copied again from the other nodes", "data_dir", s.Dir.Path)
	}
	if len(known) > 1 {
		return s.Dir.Update(func(id *datadir.Identity) { id.Processes = []string{node.Process} })
	}
	return nil
}

func (s *Client) staysOut() bool { return s.StaysOut != nil && s.StaysOut() }
