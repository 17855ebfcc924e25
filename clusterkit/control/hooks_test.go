package control

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/datadir"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// TestAStopDoesNotLetRaftWaitForHooks stops a node while a hook is running. The
// node must give up the Raft leadership at once, because it does no other work
// any more.
func TestAStopDoesNotLetRaftWaitForHooks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := aloneOptions(t)
		o.Config = &topology.Config{PartitionCount: 1}
		ck := newNode(t, o)
		running, release := make(chan struct{}), make(chan struct{})
		ck.OnPartitionChange(func(string, *topology.Node, *topology.Node) {
			close(running)
			<-release
		})
		start(t, ck)
		<-running
		stopped := make(chan error, 1)
		go func() { stopped <- ck.Shutdown(t.Context()) }()
		await.True(t, "end of Raft and the release of the directory", func() bool {
			dir, err := datadir.Open(ck.opts.DataDir, "node-1")
			return err == nil && dir.Close() == nil && ck.node.AddressBook.Raft.Load().State() == raft.Shutdown
		})
		select {
		case err := <-stopped:
			t.Errorf("did not wait for the hook: %v", err)
		default:
		}
		close(release)
		if err := <-stopped; err != nil {
			t.Error(err)
		}
	})
}

func TestHooksAreAddedBeforeTheStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ck := newStopped(t)
		refused := func(what string, add func()) {
			t.Helper()
			defer func() {
				if recover() == nil {
					t.Errorf("%s was taken", what)
				}
			}()
			add()
		}
		refused("no hook", func() { ck.OnPartitionChange(nil) })
		refused("no hook that can fail", func() { ck.HandlePartitionChange(nil) })
		refused("no event handler", func() { ck.OnEvent(nil) })
		refused("no function for a primary", func() { ck.WhilePrimary(nil) })
		if err := ck.Start(); err != nil {
			t.Fatal(err)
		}
		refused("a late hook", func() { ck.OnPartitionChange(func(string, *topology.Node, *topology.Node) {}) })
		refused("a late hook that can fail", func() { ck.HandlePartitionChange(func(context.Context, PartitionChange) error { return nil }) })
		refused("a late event handler", func() { ck.OnEvent(func(Event) {}) })
		refused("a late function for a primary", func() { ck.WhilePrimary(func(context.Context, *topology.Partition) {}) })
	})
}

func TestTheReturnIsTheAcknowledgement(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ck := startReady(t, aloneOptions(t))
		if err := ck.Acknowledge(t.Context(), PartitionChange{}); !errors.Is(err, fault.ErrOptions) {
			t.Errorf("got %v, want an error that names the option", err)
		}
	})
}

// TestAHookMayStopItsNode calls Shutdown from a hook. Everything stops except
// the hook, which waits for Shutdown.
func TestAHookMayStopItsNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := aloneOptions(t)
		o.Config = &topology.Config{PartitionCount: 2}
		ck := newNode(t, o)
		started, stopped := make(chan struct{}), make(chan error, 2)
		ck.OnPartitionChange(func(id string, _, _ *topology.Node) {
			if id == "partition-0" {
				<-started // Start fails if the node is stopped before it returns
				ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
				defer cancel()
				stopped <- ck.Shutdown(ctx)
			}
		})
		start(t, ck)
		close(started)
		select {
		case err := <-stopped:
			if !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("stop in a hook returned %v, although that hook was running", err)
			}
		case <-time.After(await.Timeout):
			t.Fatal("a hook that stops its node waits for ever")
		}
		if !errors.Is(ck.Err(), fault.ErrStopped) {
			t.Errorf("the node runs on: %v", ck.Err())
		}
		await.True(t, "end of Raft and release of the directory", func() bool {
			dir, err := datadir.Open(ck.opts.DataDir, "node-1")
			return err == nil && dir.Close() == nil && ck.node.AddressBook.Raft.Load().State() == raft.Shutdown
		})
		if err := ck.Stop(); err != nil && !errors.Is(err, fault.ErrDataDir) {
			t.Errorf("stop after the hook has returned: %v", err)
		}
	})
}
