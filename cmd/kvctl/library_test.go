package main

import (
	"context"
	"fmt"
	"net/http"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/kvstore/kvtest"
)

const libraryToken = "the-token-of-an-application"

// libraryOperator returns an operator of an application that imports clusterkit alone.
func libraryOperator(t *testing.T, c *clustertest.Cluster, token string) operator {
	env := map[string]string{"KVCTL_ENDPOINTS": "node-1:8080,node-2:8080,node-3:8080", "HOME": t.TempDir(), "JOIN_TOKEN": token}
	return operator{t, &kvtest.Cluster{Cluster: c}, env}
}

// says runs a command that must succeed, and print all the texts.
func (o operator) says(command string, texts ...string) {
	o.t.Helper()
	got := o.run(strings.Fields(command)...)
	for _, text := range texts {
		if !strings.Contains(got, text) {
			o.t.Errorf("kvctl %s does not say %q:\n%s", command, text, got)
		}
	}
}

func TestCommandsWithTheLibraryAlone(t *testing.T) {
	for _, application := range []struct{ name, token, pattern string }{
		{name: "without routes"},
		{name: "with a route", pattern: "GET /hello/{user}"},
		{name: "with a token and a route for all paths", token: libraryToken, pattern: "/"},
	} {
		runInBubble(t, application.name, func(t *testing.T) {
			var reached atomic.Int32
			c := clustertest.New(t, clustertest.Config{
				Cluster: clusterkit.Config{PartitionCount: 4, ReplicationFactor: 2},
				Options: func(o *clusterkit.Options) {
					o.Token = application.token
					o.Insecure = true // clustertest asks the nodes without the token
				},
				Prepare: func(ck *clusterkit.ClusterKit) {
					if application.pattern != "" {
						ck.HandleFunc(application.pattern, func(http.ResponseWriter, *http.Request) { reached.Add(1) })
					}
				},
			})
			o := libraryOperator(t, c, application.token)
			checkClusterCommands(o, c)
			checkStoreCommandsAreRefused(o)
			if n := reached.Load(); n > 0 {
				t.Errorf("the application got %d requests of kvctl", n)
			}

			c.Kill("node-2")
			o.refused("unhealthy", "status")
			o.refused("unhealthy", "cluster", "wait", "--timeout", "1s")
			c.Kill("node-1")
			c.Eventually("the status to name the silent nodes", func() bool {
				return strings.Contains(o.try(t.Context(), "", "status").stdout, noLeader)
			})
			if got := o.try(t.Context(), "", "status"); !strings.Contains(got.stdout, "No answer from node-1, node-2") {
				t.Errorf("without a majority: %+v", got)
			}
		})
	}
}

func checkClusterCommands(o operator, c *clustertest.Cluster) {
	o.says("cluster wait --nodes 3 --timeout 1m")
	o.says("cluster wait --for balanced --timeout 1m")
	o.says("status", "node-3", "4 healthy")
	o.says("status -o json", `"library_only": true`, `"answers": true`)
	o.says("node ls", "node-3")
	o.says("node describe node-2", `"answers": true`)
	o.says("partition ls", "partition-3", "healthy")
	o.says("partition describe partition-1", `"epoch"`)
	for _, command := range []string{"status", "node ls", "partition ls"} {
		if got := o.run(strings.Fields(command)...); strings.Contains(got, unknown) || strings.Contains(got, "Data:") {
			o.t.Errorf("kvctl %s shows figures that only the store has:\n%s", command, got)
		}
	}
	p, err := c.Node("node-1").GetPartition("ann")
	must(o.t, "find the partition", err)
	o.says("locate ann", p.ID, p.Primary)

	o.says("partition rebalance --dry-run --drain node-1", "copies would be made")
	o.says("partition move "+p.ID+" --primary "+p.Desired[1], "will be on")
	o.says("partition rebalance")
	o.says("migration pause")
	o.says("node drain node-3")
	o.says("migration ls", "Moves are paused")
	o.says("migration cancel")
	o.says("node undrain node-3")
	o.says("migration resume")
	o.says("node weight node-2 2")
	o.says("cluster set --replication-factor 3", "Set.")
	c.Add("node-4")
	o.says("cluster wait --nodes 4 --for balanced --timeout 1m")
	o.says("migration watch", "0 moves pending")
	o.says("node decommission node-4")
	o.refused("node-3", "node", "remove", "node-3")
	o.says("cluster wait --timeout 1m")
}

func checkStoreCommandsAreRefused(o operator) {
	dir := filepath.Join(o.t.TempDir(), "backup")
	for _, command := range []string{
		"set k v", "get k", "del k", "incr k", "append k v", "expire k 1s", "mget k", "scan", "count", "watch", "batch",
		"import -", "export", "lock name -- true", "backup " + dir, "restore " + dir, "login",
		"user ls", "user create ann", "user rotate ann", "user delete ann",
		"partition verify --all", "migration throttle", "migration throttle --copies 1",
	} {
		got := o.try(o.t.Context(), "", strings.Fields(command)...)
		if got.code != exitError || !strings.Contains(got.stderr, "imports clusterkit alone") {
			o.t.Errorf("kvctl %s: %+v", command, got)
		}
	}
}

// fixedItems returns a storage in which each partition has the first of 4,000 items of a kilobyte.
func fixedItems(count int) clusterkit.Storage {
	var stored sync.Map // the number of items, by partition ID
	return clusterkit.Storage{
		Read: func(_ context.Context, partitionID, after string, _ int, yield func(clusterkit.Item) bool) error {
			held, _ := stored.LoadOrStore(partitionID, count)
			for i := range held.(int) {
				item := clusterkit.Item{Key: fmt.Sprintf("%04d", i), Version: clusterkit.Version{Epoch: 1}}
				if item.Key <= after {
					continue
				}
				if item.Value = make([]byte, 1020); !yield(item) {
					break
				}
			}
			return nil
		},
		Store: func(_ context.Context, partitionID string, items []clusterkit.Item) error {
			last, err := strconv.Atoi(items[len(items)-1].Key)
			stored.Store(partitionID, last+1)
			return err
		},
		Delete: func(context.Context, string) error { return nil },
	}
}

func TestMigrationCommandsWithTheCopier(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var reached atomic.Int32
		c := clustertest.New(t, clustertest.Config{
			Nodes:   1,
			Cluster: clusterkit.Config{PartitionCount: 2},
			Prepare: func(ck *clusterkit.ClusterKit) {
				ck.CopyPartitions(fixedItems(map[string]int{"node-1": 4000}[ck.GetMyNodeID()]))
				ck.HandleFunc("/", func(http.ResponseWriter, *http.Request) { reached.Add(1) })
			},
		})
		o := libraryOperator(t, c, "")
		o.says("migration throttle", "32.0 MiB/s")
		o.refused("bytes_per_second is 5", "migration", "throttle", "--bytes-per-second", "5")
		o.says("migration throttle --bytes-per-second 256KiB")
		o.says("migration throttle --copies 1")
		o.says("migration throttle", "256.0 KiB/s   1", "the cluster")

		c.Add("node-2")
		c.Eventually("bytes, rate and time left", func() bool {
			return regexp.MustCompile(`node-1 +copying .*% [\d.]+ [KM]iB/3\.9 MiB +2[\d.]+ KiB/s +\d+s`).MatchString(o.run("migration", "ls"))
		})
		o.says("migration ls", "at most 1 copies at a time")
		o.says("migration pause")
		c.Eventually("the pause", func() bool { return strings.Count(o.run("migration", "ls"), "moves are paused") >= 2 })
		o.says("migration resume")
		o.says("migration throttle --reset")
		o.says("migration throttle", "32.0 MiB/s")
		o.says("migration watch", "0 moves pending")
		if n := reached.Load(); n > 0 {
			t.Errorf("the application got %d requests of kvctl", n)
		}
	})
}

func TestAHookThatHangsOnADeadSourceIsShown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		end := make(chan struct{})
		var given atomic.Value
		c := clustertest.New(t, clustertest.Config{
			Cluster: clusterkit.Config{PartitionCount: 1, ReplicationFactor: 4},
			Prepare: func(ck *clusterkit.ClusterKit) {
				ck.OnPartitionChange(func(_ string, from, to *clusterkit.Node) {
					if to.ID == "node-4" && ck.GetMyNodeID() == to.ID && given.CompareAndSwap(nil, from.ID) {
						<-end
					}
				})
			},
		})
		c.WaitHealthy()
		c.Add("node-4")
		c.Eventually("the hook", func() bool { return given.Load() != nil })
		source := given.Load().(string)
		o := libraryOperator(t, c, "")
		<-time.After(20 * time.Second)
		o.says("migration ls", "in the hook for 20s", "its hook has run for 20s with the source "+source)

		c.Kill(source)
		<-time.After(5 * time.Second)
		if got := o.run("migration", "ls"); !regexp.MustCompile("node-4 +" + source + " +in the hook for 2.s .*the source " + source + ", which is dead").MatchString(got) {
			t.Errorf("kvctl migration ls:\n%s", got)
		}
		status := o.try(t.Context(), "", "status").stdout
		for _, text := range []string{"its hook has run for 2", source + ", which is dead", "Warning from node-4: the hook still runs for partition-0"} {
			if !strings.Contains(status, text) {
				t.Errorf("the status lacks %q:\n%s", text, status)
			}
		}
		close(end)
		c.Restart(source)
		o.says("cluster wait --nodes 4")
	})
}

func keepWorking(end <-chan struct{}) { <-end }

func TestEveryNodeSaysWhichGoroutineHoldsUpACopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		end := make(chan struct{})
		c := clustertest.New(t, clustertest.Config{
			Nodes:   2,
			Cluster: clusterkit.Config{PartitionCount: 2},
			Prepare: func(ck *clusterkit.ClusterKit) {
				if ck.GetMyNodeID() == "node-3" {
					ck.OnPartitionChange(func(string, *clusterkit.Node, *clusterkit.Node) { go keepWorking(end) })
				}
			},
		})
		c.Add("node-3")
		o := libraryOperator(t, c, "")
		o.refused("in-sync copies", "cluster", "wait", "--nodes", "3", "--timeout", "20s")
		o.refused("still have to move", "cluster", "wait", "--for", "balanced", "--timeout", "2s")
		for _, id := range c.IDs() {
			at := fmt.Sprintf(" --endpoints %s:8080", id)
			o.says("migration ls"+at, "keepWorking still works", "Detach")
			o.says("migration ls -o json"+at, "keepWorking still works")
			status := o.try(t.Context(), "", strings.Fields("status"+at)...).stdout
			for _, text := range []string{"keepWorking still works", "Warning from node-3: the hook has returned"} {
				if !strings.Contains(status, text) {
					t.Errorf("the status of %s lacks %q:\n%s", id, text, status)
				}
			}
		}
		watch, cancel := context.WithTimeout(t.Context(), 3*watchEvery)
		defer cancel()
		if got := o.try(watch, "", "migration", "watch"); !strings.Contains(got.stdout, "keepWorking") {
			t.Errorf("kvctl migration watch: %+v", got)
		}

		close(end)
		o.says("cluster wait --nodes 3")
	})
}
