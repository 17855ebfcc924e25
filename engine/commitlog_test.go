package engine

import (
	"iter"
	"log/slog"
	"net"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/engine/replication"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
)

// oneEach is the source of a sender. It has one message for each time that a partition
// becomes ready.
type oneEach struct {
	connected chan struct{}
	sent      map[uint32]bool
}

func (s oneEach) Next(part uint32, _ replication.Peer, _ bool) (m partition.Message, wait, ok bool) {
	ok = !s.sent[part]
	s.sent[part] = ok
	return partition.Message{Kind: partition.Confirm}, false, ok
}

func (s oneEach) Reconnected(replication.Peer) { s.connected <- struct{}{} }

func (oneEach) Protocol() int { return protocol.Latest }

// If the log is idle, the messages of an outbox are sent when it is flushed.
// Otherwise they are sent when the log starts the next group, together with
// later ones. Entries of clients wait for the next batch.
func TestEntriesLeaveWithTheirGroup(t *testing.T) {
	const testTimeout = time.Minute
	self, peer := replication.Peer{Node: "a", Store: "disk-a"}, replication.Peer{Node: "b", Store: "disk-b"}
	log := slog.New(slog.DiscardHandler)
	frames := make(chan []uint32, 16)
	receiver := replication.NewReceiver(func() string { return "uuid" }, peer, func(frame iter.Seq2[replication.Envelope, error]) error {
		var parts []uint32
		for e, err := range frame {
			if err != nil {
				return err
			}
			parts = append(parts, e.Partition)
		}
		frames <- parts
		return nil
	}, func(replication.Reason) {}, log)
	defer receiver.Close()
	server := httptest.NewServer(receiver)
	defer server.Close()
	connected := make(chan struct{}, 16)
	sender := replication.NewSender((&net.Dialer{}).DialContext, "uuid", self, peer, server.Listener.Addr().String, oneEach{connected, map[uint32]bool{}}, log)
	defer sender.Close()
	n := &Node{}
	n.peers = newPeers(n)
	n.peers.senders.Store(&map[replication.Peer]*replication.Sender{peer: sender})
	c := newCommitLog(n, nil) // its goroutine does not run
	send := func(part uint32) { sender.Ready(part) }
	want := func(parts ...uint32) {
		t.Helper()
		select {
		case got := <-frames:
			if !slices.Equal(got, parts) {
				t.Fatalf("a frame has the messages %v, want %v", got, parts)
			}
		case <-time.After(testTimeout):
			t.Fatalf("the messages %v do not arrive", parts)
		}
	}
	select {
	case <-connected:
	case <-time.After(testTimeout):
		t.Fatal("there is no connection")
	}
	send(0)
	n.peers.flush(true)
	want(0)

	c.idle = true
	send(1)
	c.begin(1)
	want(1)
	// The log has already been woken, so these messages wait for the group.
	send(2)
	c.begin(1)
	send(3)
	c.begin(1)
	if len(c.wake) != 1 {
		t.Error("the goroutine of the log is not woken")
	}
	<-c.wake
	n.peers.flush(c.batches.Begin(time.Now())) // the goroutine does this at the start of a group
	want(2, 3)

	// It is too early for the next batch, so the entries of a client wait.
	c.idle = true
	c.batches.Add(100)
	c.batches.Begin(time.Now().Add(time.Hour))
	send(4)
	c.begin(1)
	if len(c.wake) != 0 {
		t.Error("the log writes the entries of a client too early")
	}
	// Everything else is written at once.
	c.begin(0)
	if len(c.wake) != 1 {
		t.Error("the log does not write the entries of another node at once")
	}
	c.batches = newFlushSchedule()
	n.peers.flush(c.batches.Begin(time.Now()))
	want(4)
}
