package localcluster

import (
	"testing"
	"time"

	"github.com/prometheus/procfs"

	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// A test of a failover needs the companion of a killed node, but nothing needs it after the cluster.
func TestOnlyCloseKillsCompanions(t *testing.T) {
	ctx := withTimeout(t, time.Minute)
	o := options(t)
	o.Env = []string{"FAKE_COMPANION=" + o.Binary}
	c, err := Start(ctx, o)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	var companions []int
	for _, n := range c.Nodes() {
		companion := companionOf(n.PID())
		if companion == nil {
			t.Fatalf("%s has no companion", n.ID)
		}
		t.Cleanup(func() { _ = companion.Kill() })
		companions = append(companions, companion.Pid)
	}

	if err := c.Kill9(ctx, 0); err != nil {
		t.Fatal(err)
	}
	c.Close()
	await.True(t, "the end of the other companions", func() bool { return !runs(companions[1]) && !runs(companions[2]) })
	if !runs(companions[0]) {
		t.Error("kill -9 of a node has ended its companion")
	}
}

// runs reports whether a process exists, and is no zombie.
func runs(pid int) bool {
	p, err := procfs.NewProc(pid)
	if err != nil {
		return false
	}
	stat, err := p.Stat()
	return err == nil && stat.State != "Z"
}
