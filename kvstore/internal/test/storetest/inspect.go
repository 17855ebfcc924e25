package storetest

import (
	"context"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/replica"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// Metric returns the value of a counter or gauge of the node. If label is not
// empty, it must be the value of a label.
func (p *Node) Metric(name, label string) float64 {
	p.T.Helper()
	families, err := p.registry.Gather()
	if err != nil {
		p.T.Fatal(err)
	}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if f.GetName() == name && (label == "" || m.GetLabel()[0].GetValue() == label) {
				return m.GetCounter().GetValue() + m.GetGauge().GetValue()
			}
		}
	}
	p.T.Fatalf("there is no metric %s %s", name, label)
	return 0
}

// WaitApplied waits until all committed entries are in the storage.
func (p *Node) WaitApplied() {
	p.T.Helper()
	await.True(p.T, p.ID+" has stored its backlog", func() bool { return p.Metric("kvstore_apply_backlog_bytes", "") == 0 })
}

// StoreOverlays moves all committed entries to the storage now.
func (p *Node) StoreOverlays() {
	for r := range p.Core.Replicas.All() {
		stored := make(chan struct{})
		r.AfterApplied(func() { close(stored) })
		<-stored
	}
}

// Stored returns the number of items that the node's storage has for a
// partition.
func (p *Node) Stored(partition uint32) uint64 {
	c, _ := p.Core.Replicas.Storage().Checkpoint(partition)
	return c.Sum.Count
}

// Scrubbed reports whether the storage has verified all its data once.
func (p *Node) Scrubbed() bool {
	_, passes := p.Core.Replicas.Storage().Scrubbed()
	return passes > 0
}

// Records returns the number of committed values in a key space.
func (p *Node) Records(part uint32, space byte) (count int) {
	_ = p.Core.Replicas.Replica(int(part)).Each(space, func(_, value []byte, _ partition.Position) error {
		count += min(1, len(value))
		return nil
	})
	return count
}

// Latch keeps all requests for a key waiting on this node, behind a script that waits.
func (p *Node) Latch(part uint32, key string) (release func()) {
	var request command.Request
	eval := message.Args{[]byte("eval_ro"), nil, []byte("1"), []byte(key)}
	if err := request.Parse(message.Request{Commands: []message.Args{eval}}, nil); err != nil {
		panic(err)
	}
	script := waitingScript{running: make(chan struct{}), end: make(chan struct{})}
	plan := request.Plan()
	plan.Host.Scripts = script
	var holding sync.WaitGroup
	holding.Go(func() {
		t := task.New()
		defer t.Close()
		job := replica.Job{Context: context.Background(), Deadline: time.Now().Add(time.Minute), Task: t, Plan: &plan}
		if err := new(replica.Attempt).Start(p.Core.Replicas.Replica(int(part)), job); err != nil {
			panic(err)
		}
	})
	<-script.running
	return sync.OnceFunc(func() {
		close(script.end)
		holding.Wait()
	})
}

type waitingScript struct{ running, end chan struct{} }

func (s waitingScript) Run(*command.Script) (message.Reply, error) {
	close(s.running)
	<-s.end
	return message.OK, nil
}

func (waitingScript) Admit(api.Op, []byte) error { return nil }

func (waitingScript) SameDisks([][]byte) bool { return true }

func (waitingScript) Overdue() bool { return false }

func (waitingScript) Replicas() int { return 0 }

// Throttle sets the copy rate of all nodes, in bytes per second.
func (p *Node) Throttle(rate int64) {
	p.T.Helper()
	if err := p.Migrations.Throttle(p.T.Context(), api.Throttle{BytesPerSecond: &rate}); err != nil {
		p.T.Fatal(err)
	}
}

// Migration returns the single migration on the node, or a zero value if there is none.
func (p *Node) Migration() api.Migration {
	all := p.Migrations.Migrations().Migrations
	if len(all) == 0 {
		return api.Migration{}
	}
	return all[len(all)-1]
}
