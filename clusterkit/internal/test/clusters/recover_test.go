package clusters_test

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/clustertest"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// doomed is a cluster of a plain application that is going to lose its majority.
type doomed struct {
	*clustertest.Cluster
	t *testing.T
	// options has those of each node.
	options map[string]clusterkit.Options
	// began has the partitions that have started empty since the last loss.
	began sync.Map
}

func newDoomed(t *testing.T, nodes int) *doomed {
	d := &doomed{t: t, options: map[string]clusterkit.Options{}}
	d.Cluster = clustertest.New(t, clustertest.Config{
		Nodes: nodes, Cluster: clusterkit.Config{PartitionCount: 8},
		Options: func(o *clusterkit.Options) { d.options[o.NodeID] = *o },
		Prepare: func(ck *clusterkit.ClusterKit) {
			ck.OnPartitionChange(func(id string, from, _ *clusterkit.Node) {
				if from == nil {
					d.began.Store(id, true)
				}
			})
		},
	})
	d.WaitHealthy()
	return d
}

// lose ends the nodes at the same moment.
func (d *doomed) lose(ids ...string) {
	d.Isolate(ids...)
	for _, id := range ids {
		d.Kill(id)
	}
	d.Heal()
	d.began.Clear()
}

func (d *doomed) recover(id string, survivors ...string) *clusterkit.Recovery {
	d.t.Helper()
	r, err := clusterkit.Recover(d.options[id].DataDir, survivors...)
	if err != nil || !r.Done {
		d.t.Fatalf("recover %s: %+v, %v", id, r, err)
	}
	return r
}

// serves waits until the running nodes lead all partitions in the new cluster.
func (d *doomed) serves(r *clusterkit.Recovery) {
	d.t.Helper()
	d.WaitReady()
	d.WaitFor("the survivors lead", func(m *clusterkit.Map) bool {
		return m.ClusterUUID == r.ClusterUUID && !slices.ContainsFunc(m.Partitions, func(p clusterkit.Partition) bool {
			return p.Primary == "" || p.Epoch <= r.Epoch
		})
	})
}

func TestOneSurvivorIsRecoveredTwice(t *testing.T) {
	need.Time(t)
	synctest.Test(t, func(t *testing.T) {
		d := newDoomed(t, 3)
		dir := d.options["node-3"].DataDir
		if _, err := clusterkit.Recover(dir); !errors.Is(err, clusterkit.ErrDataDir) || !strings.Contains(err.Error(), "in use") {
			t.Fatalf("a running node: %v", err)
		}
		d.lose("node-1", "node-2", "node-3")
		planned, err := clusterkit.PlanRecovery(dir)
		if err != nil || planned.Done || time.Since(planned.LastContact) > 2*time.Second {
			t.Fatalf("%+v, %v", planned, err)
		}
		planned.Done = true
		for range 2 {
			if r := d.recover("node-3"); !reflect.DeepEqual(r, planned) {
				t.Fatalf("%+v, but the plan was %+v", r, planned)
			}
		}
		d.Restart("node-3")
		d.serves(planned)

		// The lost nodes form their old cluster, until it loses its majority again.
		d.Isolate("node-3")
		old := d.Restart("node-1")
		d.Restart("node-2")
		d.WaitReady("node-1", "node-2")
		d.Heal()
		d.Eventually("the survivor warns", func() bool {
			return strings.Contains(strings.Join(d.Node("node-3").Warnings(), "\n"), "lost before the recovery")
		})
		d.Kill("node-2")
		<-old.Done()
		if err := old.Err(); !errors.Is(err, clusterkit.ErrJoinRefused) || errors.Is(err, clusterkit.ErrLeft) || !strings.Contains(err.Error(), "recovered without node-1") {
			t.Errorf("a lost node that returns: %v", err)
		}
		d.Kill("node-1")
		for _, id := range []string{"node-1", "node-2"} {
			d.Wipe(id)
			d.Restart(id)
		}
		d.WaitHealthy()
		for id := range d.began.Range {
			t.Errorf("%s has started empty", id)
		}

		d.lose("node-1", "node-2", "node-3")
		again := d.recover("node-1")
		if again.From != planned.ClusterUUID || again.Epoch <= planned.Epoch+clusterkit.EpochMargin {
			t.Errorf("the second recovery is %+v", again)
		}
		d.Restart("node-1")
		d.serves(again)
	})
}

// The two older survivors would be a majority of the new cluster, and start first.
func TestSurvivorsContinueFromTheNewestMap(t *testing.T) {
	need.Time(t)
	synctest.Test(t, func(t *testing.T) {
		d := newDoomed(t, 6)
		d.lose("node-1")
		d.WaitFor("node-1 is down", func(m *clusterkit.Map) bool { return !m.Node("node-1").Alive })
		d.lose("node-2")
		d.Eventually("a later change", func() bool { return d.Node("node-6").SetMetadata(t.Context(), "after", "node-2") == nil })
		d.WaitFor("all have it", func(m *clusterkit.Map) bool { return m.Metadata["after"] != "" })
		d.lose("node-3", "node-4", "node-5", "node-6")

		survivors := []string{"node-1", "node-2", "node-6"}
		newest := d.recover("node-6", survivors...)
		for _, id := range survivors[:2] {
			if r := d.recover(id, survivors...); r.ClusterUUID != newest.ClusterUUID || r.LastContact.After(newest.LastContact) {
				t.Fatalf("%+v, but the newest is %+v", r, newest)
			}
			d.Restart(id)
		}
		select {
		case <-time.After(10 * time.Second):
		case <-d.Node("node-1").Done():
		}
		if d.Node("node-1").HoldsLease() {
			t.Fatal("the cluster has begun without a survivor")
		}
		d.Restart("node-6")
		d.serves(newest)
		d.WaitFor("all have the newest map", func(m *clusterkit.Map) bool { return m.Metadata["after"] != "" })
		d.Eventually("exactly the lost partitions start empty", func() bool {
			return !slices.ContainsFunc(newest.Partitions, func(p clusterkit.RecoveredPartition) bool {
				_, began := d.began.Load(p.ID)
				return began != (p.Loss == clusterkit.LossTotal)
			})
		})
	})
}

// Each obstacle is a directory in the place of a file, and fails another step.
func TestInterruptedRecoveryIsRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDoomed(t, 3)
		d.lose("node-1", "node-2", "node-3")
		options := d.options["node-3"]
		identity := filepath.Join(options.DataDir, "clusterkit.json")
		interrupt := func(file string) error {
			obstacle := filepath.Join(options.DataDir, file)
			if err := errors.Join(os.RemoveAll(obstacle), os.MkdirAll(filepath.Join(obstacle, "full"), 0o700)); err != nil {
				t.Fatal(err)
			}
			_, interrupted := clusterkit.Recover(options.DataDir, "node-2", "node-3")
			if err := os.RemoveAll(obstacle); err != nil {
				t.Fatal(err)
			}
			return interrupted
		}
		if err := interrupt("clusterkit-recovery.json"); !errors.Is(err, clusterkit.ErrDataDir) || options.Check() != nil {
			t.Fatalf("without room for the report: %v, and then %v", err, options.Check())
		}
		raft, before := filepath.Join(options.DataDir, "raft"), t.TempDir()
		if err := os.CopyFS(before, os.DirFS(raft)); err != nil {
			t.Fatal(err)
		}
		for step, undo := range map[string]func() error{
			"before the snapshot": func() error { return errors.Join(os.RemoveAll(raft), os.CopyFS(raft, os.DirFS(before))) },
			"before the log is deleted": func() error {
				return errors.Join(os.Remove(filepath.Join(raft, "raft.db")), os.CopyFS(raft, os.DirFS(before)))
			},
			"before the last step": func() error { return nil },
		} {
			interrupted := interrupt("clusterkit-addresses.json")
			marked, err := os.ReadFile(identity)
			if err = errors.Join(err, undo()); err != nil {
				t.Fatal(err)
			}
			_, started := clusterkit.NewClusterKit(options)
			_, alone := clusterkit.Recover(options.DataDir)
			_, forked := clusterkit.Fork(options.DataDir, "staging")
			for _, err := range []error{interrupted, started, alone, forked} {
				if !errors.Is(err, clusterkit.ErrDataDir) || !strings.Contains(err.Error(), "with the survivors node-2,node-3") {
					t.Fatalf("%s: %v", step, err)
				}
			}
			if r := d.recover("node-3", "node-3", "node-2"); r.LastContact.IsZero() || !slices.Equal(r.Lost, []string{"node-1"}) {
				t.Errorf("%s: %+v", step, r)
			}
			if err := os.WriteFile(identity, marked, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		d.recover("node-3", "node-2", "node-3")

		// The other survivor turns out to be lost as well.
		r := d.recover("node-3")
		if len(r.Lost) != 2 || r.Partitions[0].Loss != clusterkit.LossPossible {
			t.Errorf("%+v", r)
		}
		d.Restart("node-3")
		d.serves(r)
	})
}

func TestANodeWithoutAMajorityNamesTheVoters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDoomed(t, 3)
		names := func(want string) {
			d.Eventually(want, func() bool {
				err := d.Node("node-2").CheckMajority()
				return errors.Is(err, clusterkit.ErrNoLeader) && strings.Contains(err.Error(), want)
			})
		}
		const rollCall = "no quorum: 1 of 3 voters reachable (node-2). No response from node-1, node-3"
		d.lose("node-1", "node-3")
		names(rollCall)

		d.Kill("node-2")
		survivor := d.Restart("node-2")
		names(rollCall)
		answer := httptest.NewRecorder()
		survivor.Handler().ServeHTTP(answer, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/cluster", nil))
		if body := answer.Body.String(); answer.Code != http.StatusServiceUnavailable || !strings.Contains(body, `"no_cluster"`) || !strings.Contains(body, rollCall) {
			t.Errorf("without a map: %d %s", answer.Code, body)
		}

		d.Restart("node-3")
		d.WaitReady("node-2")
		if err := survivor.CheckMajority(); err != nil {
			t.Errorf("with two of three voters: %v", err)
		}
	})
}
