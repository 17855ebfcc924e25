package raftnode

import (
	"bytes"
	"errors"
	"io"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/internal/connlimit"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/test/kit/memnet"
)

// largestEntry is the size of a full batch of commands.
const largestEntry = 512 << 10

// transportOn returns the transport of a new host. Its server has the name of the host.
func transportOn(t *testing.T, network *memnet.Network, name string) *Transport {
	t.Helper()
	host := network.Attach(name)
	l, err := host.Listen("tcp", name+":1")
	if err != nil {
		t.Fatal(err)
	}
	streams := NewStreams(host, l, connlimit.New(64), name, name+":1", func() string { return "c" }, func(string) {}, nil)
	store, err := OpenStore(t.TempDir(), func(error) {}, hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	transport := NewTransport(streams, store, nil, &VoteGate{open: true}, func(raft.ServerID, uint64) bool { return false }, func() uint64 { return 0 }, hclog.NewNullLogger())
	var serving sync.WaitGroup
	serving.Go(transport.Serve)
	t.Cleanup(func() {
		_ = transport.Close()
		streams.Close()
		serving.Wait()
		_ = store.Close()
	})
	return transport
}

// startServer starts Raft. A server with voters bootstraps a cluster.
func startServer(t *testing.T, transport *Transport, voters ...raft.Server) (*raft.Raft, *raft.MockFSM) {
	t.Helper()
	config := raftConfig(transport.streams.self, nil, hclog.NewNullLogger())
	config.TrailingLogs = 0
	store, snapshots, fsm := raft.NewInmemStore(), raft.NewInmemSnapshotStore(), &raft.MockFSM{}
	if len(voters) > 0 {
		if err := raft.BootstrapCluster(config, store, store, snapshots, transport, raft.Configuration{Servers: voters}); err != nil {
			t.Fatal(err)
		}
	}
	r, err := raft.NewRaft(config, fsm, store, store, snapshots, transport)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		transport.streams.Close()
		_ = r.Shutdown().Error()
	})
	return r, fsm
}

// The follower becomes the second voter. So the leader needs its heartbeats during the whole transfer, and
// its response at the end.
func TestAFollowerCatchesUpOverASlowLink(t *testing.T) {
	for name, tc := range map[string]struct {
		entries, rate int
		snapshot      bool
	}{
		"the largest batch":                    {entries: 64, rate: 1 << 20},
		"a batch that fits the socket buffers": {entries: 2, rate: 16 << 10},
		"a snapshot":                           {entries: 12, rate: 64 << 10, snapshot: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				network := memnet.ForTest(t)
				network.SetRate("a", "b", tc.rate)
				a, b := transportOn(t, network, "a"), transportOn(t, network, "b")
				leader, _ := startServer(t, a, raft.Server{ID: "a", Address: a.LocalAddr()})
				_, follower := startServer(t, b)
				<-leader.LeaderCh()
				var err error
				for range tc.entries {
					err = errors.Join(err, leader.Apply(make([]byte, largestEntry), 0).Error())
				}
				if tc.snapshot {
					err = errors.Join(err, leader.Snapshot().Error())
				}
				if err != nil {
					t.Fatal(err)
				}

				twoTransfers := 2 * time.Second * time.Duration(tc.entries*largestEntry/tc.rate)
				defer time.AfterFunc(twoTransfers, network.KillAll).Stop()
				if err := leader.AddVoter("b", b.LocalAddr(), 0, 0).Error(); err != nil {
					t.Fatalf("the follower has not caught up: %v", err)
				}
				if err := leader.Barrier(0).Error(); err != nil {
					t.Fatal(err)
				}
				synctest.Wait()
				if got := len(follower.Logs()); got != tc.entries {
					t.Errorf("the follower has %d entries, want %d", got, tc.entries)
				}
			})
		})
	}
}

// answerHeartbeats lets a send heartbeats to b until the test ends. b responds to nothing else.
func answerHeartbeats(t *testing.T, a, b *Transport) {
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		for sleep.For(t.Context(), 100*time.Millisecond) == nil {
			_ = a.AppendEntries("b", b.LocalAddr(), &raft.AppendEntriesRequest{}, new(raft.AppendEntriesResponse))
		}
	})
	running.Go(func() {
		for {
			select {
			case rpc := <-b.Consumer():
				if args, ok := rpc.Command.(*raft.AppendEntriesRequest); ok && isHeartbeat(args) {
					rpc.Respond(&raft.AppendEntriesResponse{}, nil)
				}
			case <-t.Context().Done():
				return
			}
		}
	})
}

func TestARequestWithoutAResponseEnds(t *testing.T) {
	const death = 10 * time.Second
	for name, tc := range map[string]struct {
		bytes int
		dies  bool
		want  time.Duration
	}{
		"a small one has the usual timeout":       {bytes: 100, want: rpcTimeout},
		"a large one has the time that it needs":  {bytes: 10 * bytesPerTimeout, want: 11 * rpcTimeout},
		"a dead peer ends it, though it fit":      {bytes: 2 << 20, dies: true, want: death + rpcTimeout},
		"a dead peer ends it during the transfer": {bytes: 8 << 20, dies: true, want: death + rpcTimeout},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				network := memnet.ForTest(t)
				network.SetRate("a", "b", 64<<10)
				a, b := transportOn(t, network, "a"), transportOn(t, network, "b")
				answerHeartbeats(t, a, b)
				if tc.dies {
					time.AfterFunc(death, func() { network.SetPaused("b", true) })
				}
				began := time.Now()
				args := &raft.AppendEntriesRequest{Entries: []*raft.Log{{Index: 1, Data: make([]byte, tc.bytes)}}}
				err := a.AppendEntries("b", b.LocalAddr(), args, new(raft.AppendEntriesResponse))
				if took := time.Since(began); err == nil || (took-tc.want).Abs() > 200*time.Millisecond {
					t.Errorf("it has ended after %v with %v, want an error after %v", took, err, tc.want)
				}
			})
		})
	}
}

// Raft would install the older snapshot over the newer one.
func TestASnapshotThatWasOvertakenIsRejected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memnet.ForTest(t)
		a, b := transportOn(t, network, "a"), transportOn(t, network, "b")
		send := func(data io.Reader) <-chan error {
			ended := make(chan error, 1)
			go func() {
				ended <- a.InstallSnapshot("b", b.LocalAddr(), &raft.InstallSnapshotRequest{Size: 1 << 20}, new(raft.InstallSnapshotResponse), data)
			}()
			synctest.Wait()
			return ended
		}
		half := make([]byte, 512<<10)
		late, rest := io.Pipe()
		first := send(io.MultiReader(bytes.NewReader(half), late))
		second := send(bytes.NewReader(make([]byte, 1<<20)))
		(<-b.Consumer()).RespChan <- raft.RPCResponse{Response: &raft.InstallSnapshotResponse{}}
		_, err := rest.Write(half)
		if err := errors.Join(err, rest.Close(), <-second); err != nil {
			t.Fatal(err)
		}
		if err := <-first; err == nil || err.Error() != errOvertaken.Error() {
			t.Errorf("the first snapshot has ended with %v", err)
		}
	})
}
