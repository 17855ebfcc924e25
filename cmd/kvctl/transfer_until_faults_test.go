package main

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing/synctest"
	"time"
)

// This file has the faults of TestEveryRestoredMomentIsConsistent.

// untilFaults each return when their cause is gone. Only some may cause a gap.
var untilFaults = []struct {
	name   string
	mayGap bool
	inject func(c *untilCampaign, node string)
}{
	{"node killed", false, func(c *untilCampaign, node string) {
		c.cluster.Kill(node)
		c.waitUpTo(8 * time.Second)
		c.cluster.Restart(node)
	}},
	{"node paused", false, func(c *untilCampaign, node string) {
		c.cluster.Pause(node)
		c.waitUpTo(8 * time.Second)
		c.cluster.Resume(node)
	}},
	{"network partition", false, func(c *untilCampaign, node string) {
		c.cluster.Isolate(node)
		c.waitUpTo(8 * time.Second)
		c.cluster.Heal()
	}},
	{"rolling restart", false, func(c *untilCampaign, _ string) { c.restartNodes() }},
	{"node replaced", false, func(c *untilCampaign, node string) {
		c.cluster.Add(fmt.Sprint("node-", len(c.cluster.IDs())+1))
		c.delayMessages()
		c.cluster.WaitHealthy()
		operatorOf(c.t, c.cluster).run("node", "decommission", node)
		c.cluster.Stop(node)
	}},
	{"clients idle", false, func(c *untilCampaign, _ string) {
		c.idle.Store(true)
		c.waitUpTo(8 * time.Second)
		c.idle.Store(false)
	}},
	{"destination unreachable", false, func(c *untilCampaign, _ string) {
		must(c.t, "move the backup away", os.Rename(c.dir, c.dir+".away"))
		c.waitUpTo(8 * time.Second)
		must(c.t, "move the backup back", os.Rename(c.dir+".away", c.dir))
	}},
	{"kvctl killed", false, func(c *untilCampaign, _ string) {
		c.killFollower()
		c.waitUpTo(4 * time.Second)
		c.startFollower()
	}},
	{"logs moved on", true, func(c *untilCampaign, _ string) {
		c.killFollower()
		c.waitUpTo(4 * time.Second)
		c.retainBytes.Store(1) // a node then drops its old log when it starts
		c.restartNodes()
		c.retainBytes.Store(0)
		c.idle.Store(true)
		<-time.After(35 * time.Second) // a restore rejects a time only this far into a gap
		c.idle.Store(false)
		c.startFollower()
	}},
}

// waitUpTo returns after a random time, when all other goroutines wait.
func (c *untilCampaign) waitUpTo(limit time.Duration) {
	<-time.After(time.Duration(c.random.Int64N(int64(limit))))
	synctest.Wait()
}

func (c *untilCampaign) restartNodes() {
	for _, node := range c.cluster.Nodes() {
		id := node.Options().NodeID
		c.cluster.Stop(id)
		c.cluster.Restart(id)
		c.cluster.WaitHealthy()
	}
}

// startFollower starts backup --follow, and sets killFollower. A goroutine cannot be killed. So it loses its
// connections, its link to the directory and its output at one instant, and only then is it told to stop.
func (c *untilCampaign) startFollower() {
	o, link := operatorOf(c.t, c.cluster), filepath.Join(c.t.TempDir(), "backup")
	must(c.t, "link to the backup", os.Symlink(c.dir, link))
	network, disconnect := context.WithCancel(context.Background())
	dial := func(ctx context.Context, kind, address string) (net.Conn, error) {
		if network.Err() != nil {
			return nil, net.ErrClosed
		}
		conn, err := o.dial(ctx, kind, address)
		if err == nil {
			context.AfterFunc(network, func() { _ = conn.Close() })
		}
		return conn, err
	}
	ctx, stop := context.WithCancel(context.Background())
	var stdout, stderr transcript
	var process sync.WaitGroup
	process.Go(func() {
		args := append([]string{"backup", "--follow", link}, c.flags...)
		code := run(ctx, args, o.getenv, dial, strings.NewReader(""), &stdout, &stderr)
		if ctx.Err() == nil {
			c.t.Errorf("backup --follow has exited by itself, with %d: %s", code, &stderr)
		}
	})
	c.killFollower = sync.OnceFunc(func() {
		synctest.Wait()
		c.warnings += stderr.String()
		must(c.t, "remove the link", os.Remove(link))
		disconnect()
		synctest.Wait()
		stop()
		process.Wait()
	})
}
