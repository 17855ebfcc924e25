package raftnode

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// Transport carries Raft's messages over the streams. The transport is embedded
// because Raft looks for its optional methods. Without them, Raft would disable
// pre-vote.
type Transport struct {
	*raft.NetworkTransport
	streams    *Streams
	store      *Store
	replicates func(id raft.ServerID, term uint64) bool
	// term returns the current term of this server.
	term func() uint64
	// deposedBy is the term of the last follower that has rejected this server as an outdated leader.
	deposedBy atomic.Uint64
	// resignedTerm is that of the last call of [Transport.StepDown].
	resignedTerm atomic.Uint64
	// writes tells when this node's disk does not respond. The node then sends no
	// heartbeats, so that the followers can elect another leader.
	writes *writeWatch
	pauses pauseWatch
	// gate restricts this node's votes while its log may lack entries.
	gate *VoteGate
	// requests are the valid ones of other servers that the gate has let through.
	requests chan raft.RPC
	// answers has the servers that still follow this leader.
	answers *answers
}

var (
	errDiskStalled = errors.New("this node's disk does not respond")
	errOvertaken   = errors.New("a later snapshot has overtaken this one")
)

// NewTransport returns the transport of the node with this store. replicates reports
// whether this node is still the leader of the term and replicates to the server.
func NewTransport(s *Streams, store *Store, addresses raft.ServerAddressProvider, gate *VoteGate, replicates func(id raft.ServerID, term uint64) bool, term func() uint64, log hclog.Logger) *Transport {
	return &Transport{
		NetworkTransport: raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
			ServerAddressProvider: addresses,
			Logger:                log,
			Stream:                raftStream{s.raft},
			MaxPool:               3,
			Timeout:               rpcTimeout,
			// 1 turns pipelined replication off. In hashicorp/raft 1.8.0 it can block
			// for good after a follower has refused entries.
			MaxRPCsInFlight: 1,
		}),
		streams:    s,
		store:      store,
		replicates: replicates,
		term:       term,
		writes:     store.writes,
		gate:       gate,
		requests:   make(chan raft.RPC),
		answers:    newAnswers(),
	}
}

// Serve forwards the requests of other servers until the streams are closed.
func (t *Transport) Serve() {
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { t.pauses.run(t.streams.ctx, t.term) })
	snapshots := make(chan raft.RPC)
	var latestSnapshot any
	for {
		select {
		case <-t.streams.ctx.Done():
			return
		case rpc := <-t.NetworkTransport.Consumer():
			if rpc.Reader == nil {
				t.admit(rpc)
				continue
			}
			latestSnapshot = rpc.Command
			running.Go(func() { t.receiveSnapshot(rpc, snapshots) })
		case rpc := <-snapshots:
			if rpc.Command != latestSnapshot {
				rpc.Respond(nil, errOvertaken)
				continue
			}
			t.admit(rpc)
		}
	}
}

// receiveSnapshot reads a snapshot into memory, and then passes its request on. Raft would read it on
// its main goroutine, and answer no heartbeat or vote until a slow or dead leader has sent the last byte.
func (t *Transport) receiveSnapshot(rpc raft.RPC, received chan<- raft.RPC) {
	data, _ := io.ReadAll(rpc.Reader) // Raft rejects a snapshot that is too short
	rpc.Reader = bytes.NewReader(data)
	select {
	case received <- rpc:
	case <-t.streams.ctx.Done():
	}
}

// admit forwards a request, or rejects it.
func (t *Transport) admit(rpc raft.RPC) {
	if err := checkTerm(termOf(rpc.Command), t.term()); err != nil {
		rpc.Respond(nil, err)
		return
	}
	if refusal := t.gate.refusal(rpc.Command); refusal != nil {
		rpc.Respond(refusal, nil)
		return
	}
	if err := t.store.checkAppend(rpc.Command); err != nil {
		rpc.Respond(nil, err)
		return
	}
	t.forward(rpc)
}

// heartbeatPatience is how long a heartbeat waits for a follower that writes to its disk.
const heartbeatPatience = LeaderLease / 5

// forward passes a request to Raft. It answers a heartbeat of the current term itself if Raft waits
// for a disk that is slow, but does not hang. Otherwise a leader that needs this follower would step
// down during each write. The answer changes no state, and is true: this server votes in a later term
// only after it has entered that term.
func (t *Transport) forward(rpc raft.RPC) {
	var overdue <-chan time.Time
	args, appends := rpc.Command.(*raft.AppendEntriesRequest)
	if appends && isHeartbeat(args) {
		overdue = time.After(heartbeatPatience)
	}
	for {
		select {
		case t.requests <- rpc:
			return
		case <-t.streams.ctx.Done():
			return
		case <-overdue:
		}
		if waited := t.writes.waited(); waited > 0 && waited < rpcTimeout && args.Term == t.term() {
			header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}
			rpc.Respond(&raft.AppendEntriesResponse{RPCHeader: header, Term: args.Term, Success: true}, nil)
			return
		}
		overdue = time.After(heartbeatPatience)
	}
}

// Consumer returns the requests of other servers.
func (t *Transport) Consumer() <-chan raft.RPC { return t.requests }

// MayStand reports whether this server may become the leader. It may not while its log may
// lack entries that its disk has lost.
func (t *Transport) MayStand() bool { return t.gate.isOpen() }

// Stand makes this server a candidate at once, like a leader that hands its role over.
// The other servers then vote although they still know a leader. So the caller must be
// certain that the leader has ended.
func (t *Transport) Stand(ctx context.Context) {
	request := raft.RPC{
		Command:  &raft.TimeoutNowRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}},
		RespChan: make(chan raft.RPCResponse, 1),
	}
	select {
	case t.requests <- request:
	case <-ctx.Done():
	case <-t.streams.ctx.Done():
	}
}

// RequestPreVote sends nothing while this node may not vote for itself. The vote then
// counts as refused. A granted pre-vote counts only for a term that the gate considers unused.
func (t *Transport) RequestPreVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	if !t.gate.supports(t.gate.self, LogEnd{Term: args.LastLogTerm, Index: args.LastLogIndex}) {
		if skip := t.gate.skipTerms(args); skip != nil && t.gate.quorumRestarted() {
			*resp = *skip // later, the skip would delay the election by a timeout
		}
		return nil
	}
	// Raft steps down for a follower's higher term, but does not adopt it. If that follower has skipped
	// terms, the others would need one election for each of them.
	if term := t.deposedBy.Load(); term > args.Term {
		resp.Term = term
		return nil
	}
	err := t.NetworkTransport.RequestPreVote(id, target, args, resp)
	if skip := t.gate.skipTerms(args); skip != nil && resp.Granted {
		*resp = *skip
	}
	return errors.Join(err, checkTerm(resp.Term, args.Term))
}

// RequestVote refuses answers with an impossible term. It asks again after a timeout: a vote takes
// three writes, and a server with a slow disk answers the repeated request without any.
func (t *Transport) RequestVote(id raft.ServerID, target raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	began := time.Now()
	err := t.NetworkTransport.RequestVote(id, target, args, resp)
	if err != nil && time.Since(began) >= rpcTimeout && t.term() == args.Term {
		err = t.NetworkTransport.RequestVote(id, target, args, resp)
	}
	return errors.Join(err, checkTerm(resp.Term, args.Term))
}

// InstallSnapshot refuses answers with an impossible term.
func (t *Transport) InstallSnapshot(id raft.ServerID, target raft.ServerAddress, args *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	err := t.NetworkTransport.InstallSnapshot(id, target, args, resp, data)
	return errors.Join(err, checkTerm(resp.Term, args.Term))
}

// SetHeartbeatHandler does nothing. Raft's fast path for heartbeats changes the term
// outside its main goroutine, so logs can diverge (hashicorp/raft issue 695). Without a
// handler, heartbeats are handled like other requests.
func (*Transport) SetHeartbeatHandler(func(raft.RPC)) {}

// AppendEntries retries while the peer cannot be reached, or this node's own disk does
// not respond. After an error, Raft would back off for up to ten seconds, and a
// returning node would have to wait that long.
func (t *Transport) AppendEntries(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	for delay := redialBackoff.Min; ; delay = redialBackoff.Next(delay) {
		err := errDiskStalled
		if !t.writes.stalled() {
			err = t.appendOnce(id, target, args, resp)
		}
		repeats := errors.Is(err, errDiskStalled) || errors.As(err, new(unreachableError))
		if !repeats || isHeartbeat(args) || !t.replicates(id, args.Term) {
			return err
		}
		if sleep.For(t.streams.ctx, delay) != nil {
			return err
		}
	}
}

// appendOnce sends one request, and records its answer for [Transport.Confirm].
func (t *Transport) appendOnce(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if t.mustStepDown(args.Term) {
		return depose(args, resp)
	}
	round := t.answers.currentRound()
	err := t.NetworkTransport.AppendEntries(id, target, args, resp)
	if err == nil && resp.Success && resp.Term == args.Term {
		t.answers.record(id, args.Term, round)
	}
	err = errors.Join(err, checkTerm(resp.Term, args.Term))
	if err == nil && resp.Term > args.Term {
		t.deposedBy.Store(resp.Term)
	}
	return err
}

// isHeartbeat recognizes heartbeats in the same way as Raft.
func isHeartbeat(args *raft.AppendEntriesRequest) bool {
	return args.PrevLogEntry == 0 && args.PrevLogTerm == 0 && len(args.Entries) == 0 && args.LeaderCommitIndex == 0
}

// raftStream is the stream layer for Raft's transport.
type raftStream struct{ *acceptQueue }

func (r raftStream) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(r.streams.ctx, timeout)
	defer cancel()
	conn, err := r.streams.Dial(ctx, string(address), StreamRaft)
	if err != nil {
		return nil, err
	}
	return &progressConn{Conn: conn, lastHeard: func() time.Time { return r.streams.lastHeard(string(address)) }}, nil
}
