package main

import (
	"context"
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

func TestMigrationsAreListedDespiteACutLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cutOff := containersBut(t, map[string]http.HandlerFunc{
			kvwire.PathMigrations: func(w http.ResponseWriter, _ *http.Request) { refuse(w, api.ErrUnavailable) },
		})
		for endpoints, want := range map[string]int{cutOff: session.ExitUnavailable, cutOff + "," + serve(t, containers(t)): session.ExitOK} {
			for _, command := range []string{"ls", "throttle"} {
				if got := kvctlRun(t, "", "--endpoints", endpoints, "migration", command); got.code != want {
					t.Errorf("%s: %+v, want exit code %d", command, got, want)
				}
			}
		}
	})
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
			Cluster: clusterkit.Config{PartitionCount: 4, ReplicationFactor: 1},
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
		o.says("migration ls", "concurrent migration limit (1)")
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
		for _, text := range []string{"its hook has run for 2", source + ", which is dead", "Warning from node-4: the hook is still running for partition-0"} {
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
		o.refused("in-sync replicas", "cluster", "wait", "--nodes", "3", "--timeout", "20s")
		o.refused("still have to move", "cluster", "wait", "--for", "balanced", "--timeout", "2s")
		for _, id := range c.IDs() {
			at := fmt.Sprintf(" --endpoints %s:8080", id)
			o.says("migration ls"+at, "keepWorking is still running", "Detach")
			o.says("migration ls -o json"+at, "keepWorking is still running")
			status := o.try(t.Context(), "", strings.Fields("status"+at)...).stdout
			for _, text := range []string{"keepWorking is still running", "Warning from node-3: the hook has returned"} {
				if !strings.Contains(status, text) {
					t.Errorf("the status of %s lacks %q:\n%s", id, text, status)
				}
			}
		}
		watch, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		if got := o.try(watch, "", "migration", "watch"); !strings.Contains(got.stdout, "keepWorking") {
			t.Errorf("kvctl migration watch: %+v", got)
		}

		close(end)
		o.says("cluster wait --nodes 3")
	})
}
