package e2e

import (
	"fmt"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/testkit/nodehttp"
	"github.com/skshohagmiah/clusterkit/internal/testkit/short"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// The survivor has no majority, so its map keeps the dead nodes as primaries.
func TestUnrelatedClusterOnThePortOfADeadNodeGetsNoRequest(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	expectNoRequestInUnrelatedCluster(t, kvnode)
}

func expectNoRequestInUnrelatedCluster(t *testing.T, unrelatedProgram string) {
	ctx := within(t, 3*time.Minute)
	c := startCluster(t, ctx, 3)
	survivor, dead := c.Nodes()[0], c.Nodes()[1]
	nodehttp.AwaitSettled(t, survivor.HTTPAddr, 3)
	must(t, "pause", c.Pause(2))
	must(t, "kill", c.Kill9(ctx, 1))
	must(t, "kill", c.Kill9(ctx, 2))
	key := "k"
	for !strings.Contains(nodehttp.Get(survivor.HTTPAddr, "/partitions/key?key="+key), `"primary":{"id":"`+dead.ID+`"`) {
		key += "k"
		if len(key) > 200 {
			t.Fatalf("%s is the primary of no key: %s", dead.ID, nodehttp.Get(survivor.HTTPAddr, "/partitions/key?key=k"))
		}
	}

	unrelated := newCluster(t, 1, "REPLICATION_FACTOR=1", "MIN_IN_SYNC=1")
	unrelated.Install(0, unrelatedProgram)
	stranger := unrelated.Nodes()[0]
	stranger.HTTPAddr = dead.HTTPAddr
	must(t, "start", stranger.Start(ctx))
	nodehttp.AwaitSettled(t, stranger.HTTPAddr, 1)
	until(t, ctx, "the unrelated cluster has the key", func() bool {
		got := request(t, ctx, http.MethodPut, "http://"+stranger.HTTPAddr+api.PathKV+key, strings.NewReader("unrelated"))
		return got.status == http.StatusNoContent
	})

	for _, line := range []string{"PUT " + api.PathKV + key, "GET " + api.PathKV + key, "POST " + api.PathLocks + key + "?ttl=1m"} {
		method, path, _ := strings.Cut(line, " ")
		got := request(t, ctx, method, "http://"+survivor.HTTPAddr+path, nil)
		if got.status != http.StatusServiceUnavailable {
			t.Errorf("%s: %d %s", line, got.status, got.body)
		}
	}
	if got := nodehttp.Get(stranger.HTTPAddr, api.PathKV+key); got != "unrelated" {
		t.Errorf("the unrelated cluster has the value %q", got)
	}
}

func TestOnlyCopiesReturnAfterAStartWithoutTheVolume(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	const keys = 100
	ctx := within(t, 3*time.Minute)
	c := startCluster(t, ctx, 3, "REPLICATION_FACTOR=1", "MIN_IN_SYNC=1")
	cl := clientOf(t, c, 0)
	for i := range keys {
		_, err := cl.Set(ctx, fmt.Sprint(i), []byte("kept"))
		must(t, "set", err)
	}
	n := c.Nodes()[1]
	volume := n.DataDir + "-volume"
	must(t, "kill", c.Kill9(ctx, 1))
	must(t, "unmount", os.Rename(n.DataDir, volume))
	before := nodehttp.Get(c.Nodes()[0].HTTPAddr, "/consensus/stats")
	must(t, "start without the volume", n.Start(ctx))
	until(t, ctx, "the empty directory has replaced the volume in Raft", func() bool {
		now := raftIDs(nodehttp.Get(c.Nodes()[0].HTTPAddr, "/consensus/stats"), n.ID)
		return len(now) == 1 && !strings.Contains(before, now[0])
	})
	nodehttp.Await(t, "three voters", func() bool {
		return strings.Count(nodehttp.Get(c.Nodes()[0].HTTPAddr, "/consensus/stats"), `"voter":true`) == 3
	})
	must(t, "kill", c.Kill9(ctx, 1))
	must(t, "hide the mount point", os.RemoveAll(n.DataDir))
	must(t, "mount", os.Rename(volume, n.DataDir))
	must(t, "start with the volume", n.Start(ctx))
	nodehttp.AwaitSettled(t, n.HTTPAddr, 3)
	for i := range keys {
		until(t, ctx, fmt.Sprint("key ", i, " is back"), func() bool {
			return nodehttp.Get(n.HTTPAddr, api.PathKV+fmt.Sprint(i)) == "kept"
		})
	}
}

// raftIDs returns the Raft IDs of a node that appear in a text.
func raftIDs(text, node string) []string {
	ids := regexp.MustCompile(node+`/[0-9a-f-]{36}`).FindAllString(text, -1)
	slices.Sort(ids)
	return slices.Compact(ids)
}
