package membership

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/httpapi"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/joining"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/lease"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/transport"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// twinSearch is one search for a twin: another process that runs as this node, on another
// copy of the data directory. None of its requests changes anything on the other nodes.
type twinSearch struct {
	ms         *Membership
	cluster    string
	control    *raftnode.Client
	dialer     searchDialer
	probedHTTP sync.Once
	// end ends the search. The cause matches ErrJoinRefused if the twin has answered.
	end context.CancelCauseFunc
	// refusal is set if another node has refused the claim of this process.
	refusal atomic.Pointer[error]
}

// searchLimits bound a search in which addresses are silent.
type searchLimits struct{ connect, total time.Duration }

// A node at a new address searches longer, because most twins have one.
var (
	searchInPlace = searchLimits{connect: 100 * time.Millisecond, total: 2 * joining.HolderTimeout}
	searchMoved   = searchLimits{connect: 500 * time.Millisecond, total: 2 * time.Second}
)

// lastAnswers is how long a search continues after an up-to-date node has answered.
const lastAnswers = 50 * time.Millisecond

// RefuseTwin returns an error that matches ErrJoinRefused if this node has a twin. Call it
// before Raft starts. Until then this process has no map, so it cannot vote, replicate or
// forward a request.
func (ms *Membership) RefuseTwin() error {
	joinedAt, err := ms.RaftStore.Addresses()
	if err != nil {
		return err
	}
	var inUse lease.Conflict
	for {
		switch err := ms.searchTwin(joinedAt); {
		case ms.Life.Starting().Err() != nil:
			return fault.ErrStopped
		case err == nil, errors.Is(err, fault.ErrJoinRefused):
			return err
		case inUse.Outlasts(err, ms.leaseDuration()):
			return fmt.Errorf("%w: %w", fault.ErrJoinRefused, err)
		}
		_ = sleep.For(ms.Life.Starting(), announceBackoff.Min)
	}
}

// leaseDuration returns that of the cluster, also while there is no map.
func (ms *Membership) leaseDuration() time.Duration {
	if config := ms.Dir.Identity().Config; config != nil {
		return config.LeaseDuration
	}
	return ms.DefaultLease
}

// searchTwin asks all addresses in parallel. joinedAt has those of Raft's configuration.
// The error matches fault.ErrNodeIDInUse if there may be a twin, and also ErrJoinRefused if
// the twin itself has answered.
func (ms *Membership) searchTwin(joinedAt map[string]string) error {
	self, servers := ms.Configured(), maps.Clone(joinedAt)
	maps.Copy(servers, ms.AddressBook.Remembered)
	limits := searchMoved
	if servers[self.RaftID] == self.RaftAddr {
		limits = searchInPlace
	}
	ctx, cancel := context.WithTimeout(ms.Life.Starting(), limits.total)
	defer cancel()
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	dialer, cluster := searchDialer{ms: ms, search: ctx, timeout: limits.connect}, ms.Dir.Identity().ClusterUUID
	s := twinSearch{ms: ms, cluster: cluster, end: end, dialer: dialer, control: raftnode.NewGuestClient(dialer, ms.GreetingName())}
	defer s.control.Close()

	var wg sync.WaitGroup
	// The advertised address leads to the twin if the settings were copied too.
	for addr := range map[string]bool{self.RaftAddr: true, servers[self.RaftID]: true, joinedAt[self.RaftID]: true} {
		wg.Go(func() { s.probe(ctx, addr) })
	}
	for server, addr := range servers {
		if server != self.RaftID {
			wg.Go(func() { s.askServer(ctx, server, addr) })
		}
	}
	for _, addr := range ms.Candidates(ctx) {
		wg.Go(func() { s.askJoinAddr(ctx, addr) })
	}
	wg.Wait()
	if err := context.Cause(ctx); errors.Is(err, fault.ErrJoinRefused) {
		return err
	}
	if refusal := s.refusal.Load(); refusal != nil {
		return *refusal
	}
	return nil
}

// probe ends the search if the twin answers at a Raft address.
func (s *twinSearch) probe(ctx context.Context, addr string) {
	process, err := raftnode.ProcessAt(ctx, s.control, s.ms.ServerID(), addr)
	failed, _ := errors.AsType[*net.OpError](err)
	switch closed := failed != nil && failed.Op == "dial" || errors.Is(err, transport.ErrAddressErased); {
	case err == nil && process != s.ms.Process:
		s.found(addr)
	case err != nil && !closed && ctx.Err() == nil:
		s.probedHTTP.Do(func() { s.probeHTTP(ctx) })
	}
}

// probeHTTP asks at this node's last HTTP address, without TLS. That finds a twin with
// another token: its Raft port refuses this process, but it may accept forwarded requests.
func (s *twinSearch) probeHTTP(ctx context.Context) {
	last := state.Machine{Failed: func(error) {}} // Raft reports the same error later
	if s.ms.RaftStore.Replay(&last) != nil || last.Map() == nil {
		return
	}
	n := last.Map().Node(s.ms.ID)
	if n == nil {
		return
	}
	// This process has no map, so its own report would name no cluster.
	health, err := httpapi.HealthEndpoint.Call(ctx, peer.NewClient(s.dialer.dialPlain, nil), n.IP, peer.None{})
	if err == nil && health.Node.RaftID == s.ms.ServerID() && health.ClusterUUID == s.cluster {
		s.found(n.IP)
	}
}

func (s *twinSearch) found(addr string) {
	s.end(fmt.Errorf("%w: %w", fault.ErrJoinRefused, joining.ErrRunsTwice(s.ms.ID, addr)))
}

// askServer asks another node where this one runs, and whether it accepts the claim. The
// request announces that node's own address, so the node records nothing.
func (s *twinSearch) askServer(ctx context.Context, server, addr string) {
	request := joining.AnnounceRequest{ClusterUUID: s.cluster, From: raftnode.Announcement{Server: server, RaftAddr: addr}, Claim: s.ms.claim(), Relayed: true}
	answer, err := joining.AnnounceCall.Call(ctx, s.control, raftnode.PeerAddr(server, addr), request)
	if err != nil {
		return
	}
	if answer.Code == fault.CodeConflict {
		s.refusal.Store(new(fault.FromCode(answer.Code, answer.Message)))
	}
	for _, known := range answer.Known {
		if known.Server == request.Claim.Server && !answer.Vacant {
			s.probe(ctx, known.RaftAddr)
		}
	}
	if answer.Log.UpToDate || answer.Code == fault.CodeConflict {
		time.AfterFunc(lastAnswers, func() { s.end(nil) })
	}
}

// askJoinAddr asks at an HTTP address where this node runs. That finds a twin whose whole
// cluster has moved since the directory was copied.
func (s *twinSearch) askJoinAddr(ctx context.Context, addr string) {
	n, err := httpapi.NodeEndpoint.Call(ctx, peer.NewClient(s.dialer.DialContext, nil), addr, s.ms.ID)
	if err == nil && n.RaftID == s.ms.ServerID() {
		s.probe(ctx, n.RaftAddr)
	}
}

// searchDialer makes connections that end with the search.
type searchDialer struct {
	ms      *Membership
	search  context.Context
	timeout time.Duration
}

// DialContext is [transport.Dialer.DialAny] with a timeout for hosts that are gone.
func (d searchDialer) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	conn, err := d.dialPlain(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	return d.ms.Dialer.Secure(ctx, conn, addr)
}

func (d searchDialer) dialPlain(_ context.Context, network, addr string) (net.Conn, error) {
	connecting, cancel := context.WithTimeout(d.search, d.timeout)
	defer cancel()
	conn, err := d.ms.Dialer.DialPlain(connecting, network, addr)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(d.search, func() { _ = conn.Close() })
	return conn, nil
}
