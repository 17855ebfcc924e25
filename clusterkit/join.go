package clusterkit

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/admission"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/datadir"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/httpapi"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/jsonlimit"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/lease"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/voters"
	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/internal/base/sleep"
)

const (
	// firstContact is how long an accepted node waits for the leader before it asks
	// again.
	firstContact = 5 * time.Second

	minJoinDelay = 50 * time.Millisecond
	maxJoinDelay = time.Second
)

// admit accepts the node, on the leader. Raft replicates to it from now on. The call
// may be repeated.
func (c *controller) admit(ctx context.Context, req admission.JoinRequest) (admission.JoinResponse, error) {
	if c.sessionManager.Load() == nil {
		return admission.JoinResponse{}, fmt.Errorf("%w: this node is not the leader", ErrNoLeader)
	}
	m := c.state.Map()
	if err := req.Refusal(m); err != nil {
		return admission.JoinResponse{}, err
	}
	if c.converted() && !req.Converts {
		// Not ErrProtocol, whose code release d6d9e75 does not know.
		return admission.JoinResponse{}, fmt.Errorf("%w: the cluster was converted from release 0.0.1: start the newer program that the other nodes run", ErrJoinRefused)
	}
	admitted := admission.JoinResponse{ClusterUUID: m.ClusterUUID, Protocol: m.Protocol, Config: m.Config, Converted: c.converted()}
	id := raft.ServerID(raftnode.ServerID(req.NodeID, req.Store))
	addr := raft.ServerAddress(raftnode.PeerAddr(string(id), req.RaftAddr))
	if slices.ContainsFunc(c.addressBook.Servers(), func(s raft.Server) bool { return s.ID == id }) {
		// Where it is now, if it has moved since, it announces.
		return admitted, nil
	}
	added := make(chan error, 1)
	if !c.proposer.pending.Run(func() { added <- c.raft.AddNonvoter(id, addr, 0, voters.ChangeTimeout).Error() }) {
		return admission.JoinResponse{}, fmt.Errorf("%w: %w", ErrNoLeader, ErrStopped)
	}
	select {
	case err := <-added:
		if err != nil {
			return admission.JoinResponse{}, raftError(err)
		}
		return admitted, nil
	case <-ctx.Done():
		return admission.JoinResponse{}, fmt.Errorf("%w: %w", ErrUnknown, ctx.Err())
	}
}

// joiner asks the cluster to accept this node.
type joiner struct {
	http    *http.Client
	addrs   []string
	request admission.JoinRequest
	// unresolved has the error for each of addrs that must not be dialed.
	unresolved map[string]error
}

// attempt asks one address after the other until a cluster accepts or refuses this
// node. After a refusal, the error matches ErrJoinRefused or fault.ErrNodeIDInUse. If no
// cluster was found, it is a joinError.
func (j *joiner) attempt(ctx context.Context) (admission.JoinResponse, error) {
	failed := joinError{addrs: j.addrs}
	for _, addr := range j.addrs {
		resp, err := j.ask(ctx, addr)
		if err == nil || errors.Is(err, ErrJoinRefused) || errors.Is(err, fault.ErrNodeIDInUse) {
			return resp, err
		}
		failed.reasons = append(failed.reasons, err)
	}
	return admission.JoinResponse{}, failed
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

func (j *joiner) ask(ctx context.Context, addr string) (admission.JoinResponse, error) {
	if err := j.unresolved[addr]; err != nil {
		return admission.JoinResponse{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, admission.JoinTimeout)
	defer cancel()
	var answer admission.JoinResponse
	if err := askNode(ctx, j.http, addr, httpapi.PathJoinHTTP, j.request, &answer); err != nil {
		if strings.Contains(err.Error(), "the node speaks protocol version") { // as only d6d9e75 says
			err = errOldRelease("the node at JoinAddr " + addr)
		}
		return answer, err
	}
	if answer.ClusterUUID == "" {
		return answer, errors.New("the answer names no cluster: is this the HTTP address of a node?")
	}
	return answer, nil
}

// askNode posts the request to the HTTP API of a node and decodes the response.
func askNode(ctx context.Context, client *http.Client, addr, path string, request, answer any) error {
	body, err := json.Marshal(request)
	if err != nil {
		return fmt.Errorf("encode request: %w", err)
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+addr+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := client.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		var refused httpapi.ErrorBody
		if err := jsonlimit.Decode(resp.Body, raftnode.MaxBody, &refused); err != nil || refused.Error.Code == "" {
			return fmt.Errorf("answered %s: is this the HTTP address of a node?", resp.Status)
		}
		switch refused.Error.Code {
		case fault.CodeNoCluster:
			return httpapi.NoClusterError{Founder: refused.Error.Founder}
		case fault.CodeConflict:
			return lease.NodeIDInUse{Reason: refused.Error.Message, Lease: refused.Error.Lease}
		default:
			return fault.FromCode(refused.Error.Code, refused.Error.Message)
		}
	}
	if err := jsonlimit.Decode(resp.Body, raftnode.MaxBody, answer); err != nil {
		return fmt.Errorf("decode answer: %w", err)
	}
	return nil
}

func (ck *ClusterKit) joiner(ctx context.Context) *joiner {
	unresolved := ck.resolveJoinAddrs(ctx)
	return &joiner{http: ck.http, addrs: ck.candidatesExcept(ctx, unresolved), request: ck.joinRequest(), unresolved: unresolved}
}

func (ck *ClusterKit) joinRequest() admission.JoinRequest {
	self := ck.Self()
	return admission.JoinRequest{
		Protocol: protocol.Latest, OldestProtocol: protocol.OldestPeer, Converts: true,
		NodeID: self.ID, Store: ck.dir.Identity().Store, RaftAddr: self.RaftAddr, HTTPAddr: self.IP,
		ClusterName: ck.opts.wanted.ClusterName, PartitionCount: ck.opts.wanted.PartitionCount, Hash: ck.opts.wanted.Hash,
		ClusterUUID: ck.dir.Identity().ClusterUUID, Bootstrap: ck.founder.candidate(),
	}
}

// join asks to be accepted until this node has registered or has created a cluster.
func (ck *ClusterKit) join() {
	var inUse lease.Conflict
	told := ""
	for delay := minJoinDelay; ck.ctx.Err() == nil && !ck.registered(); delay = min(2*delay, maxJoinDelay) {
		bootstrapped, err := ck.enter(ck.ctx)
		refusal, _ := errors.AsType[lease.NodeIDInUse](err)
		outlasted := inUse.Outlasts(err, cmp.Or(refusal.Lease, DefaultLeaseDuration))
		switch {
		case ck.ctx.Err() != nil, errors.Is(err, ErrStopped), bootstrapped:
			return
		case err == nil:
			ctx, cancel := context.WithTimeout(ck.ctx, firstContact)
			for range ck.Watch(ctx) {
				if ck.registered() {
					break
				}
			}
			cancel()
			continue
		case errors.Is(err, ErrJoinRefused), errors.Is(err, ErrDataDir):
			ck.fail(err)
			return
		case outlasted:
			ck.fail(fmt.Errorf("%w: %w", ErrJoinRefused, err))
			return
		}
		if told != err.Error() {
			told = err.Error()
			ck.log.Info("not joined yet, retrying", "error", err)
		}
		_ = sleep.For(ck.ctx, delay)
	}
}

// registered reports whether this node's current session is open.
func (ck *ClusterKit) registered() bool {
	m := ck.Map()
	return m != nil && ck.joined(m)
}

// adopt records the cluster that has accepted this node.
func (ck *ClusterKit) adopt(resp admission.JoinResponse) error {
	ck.log.Info("accepted by the cluster", "name", resp.Config.ClusterName, "cluster", resp.ClusterUUID)
	if resp.Converted {
		if err := ck.dir.MarkConverted(); err != nil {
			return err
		}
	}
	return ck.dir.Update(func(id *datadir.Identity) {
		id.ClusterUUID, id.Protocol, id.Config = resp.ClusterUUID, resp.Protocol, &resp.Config
	})
}

// awaitMap waits until this node has a map. It returns early if the context or the node
// ends.
func (ck *ClusterKit) awaitMap(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	<-ck.Watch(ctx)
}

// resolver is an optional part of a [Network]; see [net.Resolver].
type resolver interface {
	LookupHost(ctx context.Context, host string) ([]string, error)
}

// joinAddrs returns the addresses in JoinAddr, without this node's own.
func (ck *ClusterKit) joinAddrs() []string {
	self := ck.self.Load().IP
	return slices.DeleteFunc(slices.Clone(ck.opts.joinAddrs), func(addr string) bool { return addr == self })
}

// candidates returns the addresses to ask now. A name in JoinAddr with several hosts is
// replaced by all of them. A name that cannot be resolved stays, so that dialing it
// returns the reason.
func (ck *ClusterKit) candidates(ctx context.Context) []string { return ck.candidatesExcept(ctx, nil) }

// candidatesExcept is like candidates, but does not replace the unresolved names.
func (ck *ClusterKit) candidatesExcept(ctx context.Context, unresolved map[string]error) []string {
	ck.names.Prefetch(ck.joinAddrs()...) // so that slow lookups overlap
	var out []string
	self := ck.self.Load().IP
	for _, addr := range ck.joinAddrs() {
		hosts := []string{addr}
		if unresolved[addr] == nil {
			hosts = ck.expand(ctx, addr)
		}
		for _, candidate := range hosts {
			if candidate != self && !slices.Contains(out, candidate) {
				out = append(out, candidate)
			}
		}
	}
	return out
}

func (ck *ClusterKit) expand(ctx context.Context, addr string) []string {
	host, port, err := net.SplitHostPort(addr)
	names, ok := ck.network.(resolver)
	if err != nil || !ok || net.ParseIP(host) != nil {
		return []string{addr}
	}
	ctx, cancel := context.WithTimeout(ctx, admission.JoinTimeout)
	defer cancel()
	hosts, err := names.LookupHost(ctx, host)
	if err != nil || !severalHosts(hosts) {
		return []string{addr}
	}
	out := make([]string, len(hosts))
	for i, host := range hosts {
		out[i] = net.JoinHostPort(host, port)
	}
	return out
}

// severalHosts reports whether the addresses belong to several hosts. One IPv4 and one
// IPv6 address belong to the same host, and the dialer chooses between them.
func severalHosts(addrs []string) bool {
	families := make(map[bool]int)
	for _, addr := range addrs {
		families[net.ParseIP(addr).To4() != nil]++
	}
	return families[true] > 1 || families[false] > 1
}
