package clustertest

import (
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/durablefs"
)

// answerTime returns how long a node takes to answer a client, or false after two seconds.
func answerTime(t *testing.T, c *Cluster, id string) (time.Duration, bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+id+":8080/livez", nil)
	if err != nil {
		t.Fatal(err)
	}
	start := time.Now()
	resp, err := c.HTTPClient().Do(req)
	if err != nil {
		return 0, false
	}
	defer resp.Body.Close()
	_, err = io.ReadAll(resp.Body) // so that the next request uses the same connection
	return time.Since(start), err == nil
}

func TestZonesAreGivenInTurn(t *testing.T) {
	inCluster(t, Config{Zones: []string{"east", "west"}}, func(t *testing.T, c *Cluster) {
		c.Add("node-4")
		c.Kill("node-2")
		c.Restart("node-2")
		for id, want := range map[string]string{"node-1": "east", "node-2": "west", "node-3": "east", "node-4": "west"} {
			if got := c.Node(id).Self().Zone; got != want {
				t.Errorf("%s is in %q, want %q", id, got, want)
			}
		}
	})
}

func TestDelaysAndStallsHoldRequestsBack(t *testing.T) {
	inCluster(t, Config{Nodes: 1}, func(t *testing.T, c *Cluster) {
		expect := func(want time.Duration) {
			t.Helper()
			if got, ok := answerTime(t, c, "node-1"); got != want || !ok {
				t.Errorf("the answer took %s, %t, want %s", got, ok, want)
			}
		}
		expect(0)
		c.Stall(Outside, "node-1", time.Second)
		expect(time.Second)
		expect(0)
		c.SetDelay("node-1", Outside, 30*time.Millisecond)
		expect(30 * time.Millisecond)
		c.Heal()
		expect(0)
	})
}

func TestANodeWithClosedPortsReachesTheOthers(t *testing.T) {
	inCluster(t, Config{}, func(t *testing.T, c *Cluster) {
		c.ClosePorts("node-3")
		if _, ok := answerTime(t, c, "node-3"); ok {
			t.Error("a closed port answers")
		}
		conn, err := c.Node("node-3").Options().Network.DialContext(t.Context(), "tcp", "node-1:8080")
		if err != nil {
			t.Fatal(err)
		}
		conn.Close()
		c.Heal()
		if _, ok := answerTime(t, c, "node-3"); !ok {
			t.Error("the port stays closed")
		}
	})
}

func TestTheTimeOfDayMovesWithoutTheLease(t *testing.T) {
	inCluster(t, Config{Nodes: 1}, func(t *testing.T, c *Cluster) {
		clocks := c.Node("node-1").Options().Machine.Clocks()
		before, resumed := clocks.Read(), clocks.Resumed()
		c.Clock("node-1").ShiftTimeOfDay(-time.Hour)
		c.Skip(3 * time.Hour)
		<-resumed
		after := clocks.Read()
		if wall, uptime := after.Wall.Sub(before.Wall), after.Uptime-before.Uptime; wall != 2*time.Hour || uptime != 3*time.Hour {
			t.Errorf("the time of day has moved by %s, and the uptime by %s", wall, uptime)
		}
		if ahead := time.Until(c.Now()); ahead != 3*time.Hour || !c.Node("node-1").HoldsLease() {
			t.Errorf("the cluster is %s ahead, or the lease has ended", ahead)
		}
	})
}

func TestADiskCanBeSlowFullAndBroken(t *testing.T) {
	inCluster(t, Config{Nodes: 1}, func(t *testing.T, c *Cluster) {
		disk, fs := c.Disk("node-1"), c.Node("node-1").Options().Machine.Disk()
		file, err := fs.Open(filepath.Join(c.Dir("node-1"), "log"), true)
		if err != nil {
			t.Fatal(err)
		}
		defer file.Close()
		sector := make([]byte, durablefs.Sector)

		disk.SetDelay(time.Second)
		start := time.Now()
		if err := file.WriteSync(sector, 0); err != nil || time.Since(start) != time.Second {
			t.Errorf("a write took %s: %v", time.Since(start), err)
		}
		disk.SetFree(100)
		if free, err := fs.Free(c.Dir("node-1")); free != 100 {
			t.Errorf("%d bytes are free: %v", free, err)
		}
		disk.Fail(os.ErrPermission)
		if err := file.WriteSync(sector, 0); !errors.Is(err, os.ErrPermission) {
			t.Errorf("a broken disk returns %v", err)
		}
		disk.Fail(nil)
		if err := file.WriteSync(sector, 0); err != nil {
			t.Errorf("a repaired disk returns %v", err)
		}
	})
}

func TestANodeThatRefusesToStartStaysDown(t *testing.T) {
	broken := false
	config := Config{Nodes: 1, Options: func(o *clusterkit.Options) {
		if broken {
			o.NodeID = ""
		}
	}}
	inCluster(t, config, func(t *testing.T, c *Cluster) {
		c.Stop("node-1")
		broken = true
		if err := c.TryRestart("node-1"); !errors.Is(err, clusterkit.ErrOptions) || c.Node("node-1") != nil {
			t.Errorf("with bad options: %v", err)
		}
		broken = false
		if err := c.TryRestart("node-1"); err != nil {
			t.Fatal(err)
		}
		c.WaitHealthy()
	})
}
