package membership

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/datadir"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/httpapi"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/joining"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/lease"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/hostport"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// firstContact is how long an accepted node waits for the leader before it asks
// again.
const firstContact = 5 * time.Second

// joinBackoff is the delay between attempts to join.
var joinBackoff = sleep.Backoff{Min: 50 * time.Millisecond, Max: time.Second}

// joiner asks the cluster to accept this node.
type joiner struct {
	client  *peer.Client
	addrs   []string
	request joining.JoinRequest
	// unresolved has the error for each of addrs that must not be dialed.
	unresolved map[string]error
}

// attempt asks one address after the other until a cluster accepts or refuses this
// node. After a refusal, the error matches ErrJoinRefused or fault.ErrNodeIDInUse. If no
// cluster was found, it is a joinError.
func (j *joiner) attempt(ctx context.Context) (joining.JoinResponse, error) {
	failed := joinError{addrs: j.addrs}
	for _, addr := range j.addrs {
		resp, err := j.ask(ctx, addr)
		if err == nil || errors.Is(err, fault.ErrJoinRefused) || errors.Is(err, fault.ErrNodeIDInUse) {
			return resp, err
		}
		failed.reasons = append(failed.reasons, err)
	}
	return joining.JoinResponse{}, failed
}

// joinError reports that no cluster was found at any address, with one reason for each.
type joinError struct {
	addrs   []string
	reasons []error
}

func (e joinError) Error() string {
	reasons := make([]string, len(e.reasons))
	for i, reason := range e.reasons {
		reasons[i] = fmt.Sprintf("%s: %v", e.addrs[i], reason)
	}
	return "no cluster at JoinAddr: " + strings.Join(reasons, "; ")
}

func (j *joiner) ask(ctx context.Context, addr string) (joining.JoinResponse, error) {
	if err := j.unresolved[addr]; err != nil {
		return joining.JoinResponse{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, joining.JoinTimeout)
	defer cancel()
	answer, err := httpapi.JoinEndpoint.Call(ctx, j.client, addr, j.request)
	if err != nil {
		if isFromOldCluster(err) {
			return answer, errOldCluster(addr)
		}
		return answer, explainWrongPort(err)
	}
	if answer.ClusterUUID == "" {
		return answer, errors.New("the answer names no cluster: is this the HTTP address of a node?")
	}
	return answer, nil
}

// explainWrongPort adds the fix to the error of a call that has probably reached no HTTP port. err may be nil.
func explainWrongPort(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) {
		return fmt.Errorf("%w: the connection was closed without a response: check that this is the node's HTTP port, not its Raft or Redis port", err)
	}
	return hostport.ExplainNotHTTP(err)
}

func (ms *Membership) joiner(ctx context.Context) *joiner {
	unresolved := ms.resolveJoinAddrs(ctx)
	return &joiner{client: ms.Dialer.Unchecked, addrs: ms.candidatesExcept(ctx, unresolved), request: ms.joinRequest(), unresolved: unresolved}
}

func (ms *Membership) joinRequest() joining.JoinRequest {
	self := ms.Configured()
	return joining.JoinRequest{
		Protocol: protocol.Latest, OldestProtocol: protocol.OldestPeer, Converts: true,
		NodeID: self.ID, Store: ms.Dir.Identity().Store, RaftAddr: self.RaftAddr, HTTPAddr: self.IP,
		ClusterName: ms.Wanted.ClusterName, PartitionCount: ms.Wanted.PartitionCount, Hash: ms.Wanted.Hash,
		ClusterUUID: ms.Dir.Identity().ClusterUUID, Bootstrap: ms.founder.candidate(),
	}
}

// Join asks to be accepted until this node has registered or has created a cluster.
func (ms *Membership) Join() {
	var inUse lease.Conflict
	told := ""
	for delay := joinBackoff.Min; ms.Life.Running().Err() == nil && !ms.Registered(); delay = joinBackoff.Next(delay) {
		bootstrapped, err := ms.enter(ms.Life.Running())
		refusal, _ := errors.AsType[lease.NodeIDInUse](err)
		outlasted := inUse.Outlasts(err, cmp.Or(refusal.Lease, ms.DefaultLease))
		switch {
		case ms.Life.Running().Err() != nil, errors.Is(err, fault.ErrStopped), bootstrapped:
			return
		case err == nil:
			ctx, cancel := context.WithTimeout(ms.Life.Running(), firstContact)
			for range ms.Watch(ctx) {
				if ms.Registered() {
					break
				}
			}
			cancel()
			continue
		case errors.Is(err, fault.ErrJoinRefused), errors.Is(err, fault.ErrDataDir):
			ms.Fail(err)
			return
		case outlasted:
			ms.Fail(fmt.Errorf("%w: %w", fault.ErrJoinRefused, err))
			return
		}
		if told != err.Error() {
			told = err.Error()
			ms.Log.Log(ms.Life.Running(), joinLogLevel(err), "not joined yet, retrying", "error", err)
		}
		_ = sleep.For(ms.Life.Running(), delay)
	}
}

// joinLogLevel returns the level for a failed attempt to join. It is normal that the other nodes have
// not started yet, but only the operator can correct a wrong port, or help a cluster that calls.
func joinLogLevel(err error) slog.Level {
	if errors.Is(err, errCalled) {
		return slog.LevelWarn
	}
	if failed, ok := errors.AsType[joinError](err); ok && slices.Contains(failed.reasons, hostport.ErrNotHTTP) {
		return slog.LevelWarn
	}
	return slog.LevelInfo
}

// Adopt records the cluster that has accepted this node.
func (ms *Membership) Adopt(resp joining.JoinResponse) error {
	ms.Log.Info("accepted by the cluster", "name", resp.Config.ClusterName, "cluster", resp.ClusterUUID)
	if resp.Converted {
		if err := ms.Dir.MarkConverted(); err != nil {
			return err
		}
	}
	return ms.Dir.Update(func(id *datadir.Identity) {
		id.ClusterUUID, id.Protocol, id.Config = resp.ClusterUUID, resp.Protocol, &resp.Config
	})
}
