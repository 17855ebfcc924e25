package main

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

// failsWith checks the exit code of a command, and that its output has the texts.
func (o operator) failsWith(code int, command string, texts ...string) {
	o.t.Helper()
	got := o.try(o.t.Context(), "", strings.Fields(command)...)
	for _, text := range texts {
		if got.code != code || !strings.Contains(got.stdout+got.stderr, text) {
			o.t.Fatalf("kvctl %s: want exit code %d and %q, got %+v", command, code, text, got)
		}
	}
}

// destroySector overwrites 512 bytes of a node's tables, from a text on.
func destroySector(t *testing.T, dir, text string) {
	t.Helper()
	tables, err := filepath.Glob(filepath.Join(dir, "kv", "data", "*.sst"))
	must(t, "list the tables", err)
	for _, name := range tables {
		content, err := os.ReadFile(name)
		must(t, "read a table", err)
		if at := bytes.Index(content, []byte(text)); at >= 0 {
			clear(content[at : at+512])
			must(t, "write a table", os.WriteFile(name, content, 0o600))
			return
		}
	}
	t.Fatalf("no table has %q", text)
}

func fillTables(t *testing.T, c *kvtest.Cluster) {
	mset := []string{"MSET"}
	for i := range 400 {
		mset = append(mset, fmt.Sprint("key-", i), fmt.Sprint("value-", i))
	}
	runCommands(t, c.Client(), mset)
}

// trimWAL restarts each node. If it retains nothing, it then drops its old segments.
func trimWAL(c *kvtest.Cluster) {
	<-time.After(time.Minute) // the writes reach the storage
	for _, id := range c.IDs() {
		c.Stop(id)
		c.Restart(id)
		c.WaitHealthy()
	}
}

// destroyEverywhere restarts all nodes without the keys around key-200.
func destroyEverywhere(t *testing.T, c *kvtest.Cluster) {
	<-time.After(time.Minute) // the writes reach the storage
	ids := c.IDs()
	for _, id := range ids {
		c.Stop(id)
		destroySector(t, c.Dir(id), "value-200")
	}
	for _, id := range ids {
		c.Restart(id)
	}
}

func TestOnlyReplicaRestoresLostKeysFromItsWAL(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kvtest.New(t, singleNode(1))
		fillTables(t, c)
		want := contentOf(t, c.Client())
		destroyEverywhere(t, c)
		o := operatorOf(t, c)
		c.Eventually("the repair", func() bool { return o.try(t.Context(), "", "status").code == session.ExitOK })
		if !maps.Equal(contentOf(t, c.Client()), want) {
			t.Error("the keys have changed")
		}
	})
}

func TestPartitionThatLostKeysEverywhereContinuesOnRequest(t *testing.T) {
	const accept = "partition verify partition-0 --accept-data-loss"
	for name, tc := range map[string]struct {
		config   kvtest.Config
		newDisks int
	}{
		"only replica":  {config: singleNode(1)},
		"all replicas":  {config: threeNodes(1)},
		"two new disks": {config: threeNodes(1), newDisks: 2},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				tc.config.Options = func(_ *clusterkit.Options, o *kvstore.Options) { o.LogRetainBytes = 1 }
				c := kvtest.New(t, tc.config)
				fillTables(t, c)
				want := contentOf(t, c.Client())
				o := operatorOf(t, c)
				exported := filepath.Join(t.TempDir(), "all.jsonl")
				o.run("export", exported)

				trimWAL(c)
				destroyEverywhere(t, c)
				o.failsWith(session.ExitUnavailable, "get key-200 --timeout 30s", accept)
				others := slices.DeleteFunc(c.IDs(), func(id string) bool { return id == c.Map().Partitions[0].Primary })
				for _, id := range others[:tc.newDisks] {
					c.Stop(id)
					o.failsWith(session.ExitUnavailable, accept, id+" is down")
					c.Wipe(id)
					c.Restart(id)
					<-time.After(time.Minute) // it votes again
				}
				o.failsWith(session.ExitUnhealthy, "status", "0 healthy", accept)

				o.says(accept, "partition-0 continues")
				c.WaitHealthy()
				o.says("status", "1 healthy")
				if left := len(contentOf(t, c.Client())); left < 300 {
					t.Errorf("only %d keys are left", left)
				}
				o.run("import", exported)
				if !maps.Equal(contentOf(t, c.Client()), want) {
					t.Error("the import has not restored the lost keys")
				}
				o.run("partition", "verify", "--all")
			})
		})
	}
}
