package db_test

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
)

// Each job continues from the position that the last one has saved after the end of its context.
func TestAJobSavesItsPositionBeforeTheNextOneStarts(t *testing.T) {
	var armed atomic.Bool
	var jobs atomic.Int32
	withJob := func(w *world, ck *clusterkit.ClusterKit, _ *clusterkit.Storage) bool {
		ck.WhilePrimary(func(ctx context.Context, _ *clusterkit.Partition) {
			db := w.db(ck.GetMyNodeID())
			if armed.Load() {
				item, _, err := db.Read(ctx, "position")
				if want := strconv.Itoa(int(jobs.Load())); err != nil || string(item.Value) != want {
					w.t.Errorf("a job has read %q, %v, want %s", item.Value, err, want)
				}
			}
			<-ctx.Done()
			if !armed.Load() {
				return
			}
			began := time.Now()
			err := db.Write(context.WithoutCancel(ctx), clusterkit.Item{Key: "position", Value: fmt.Append(nil, jobs.Add(1))})
			if took := time.Since(began); err != nil || took > 500*time.Millisecond {
				w.t.Errorf("the write has taken %s: %v", took, err)
			}
		})
		return true
	}
	inWorld(t, setup{minInSync: 2, prepare: withJob}, func(w *world) {
		_, second, _ := w.roles()
		<-time.After(time.Second)
		armed.Store(true)
		defer armed.Store(false)
		for i, step := range []func(){
			func() { w.movePrimary(second) },
			func() { w.must(w.Node(second).RaiseEpochs(w.t.Context(), 100)) },
			func() { w.Stop(second) },
		} {
			step()
			<-time.After(time.Second)
			if int(jobs.Load()) != i+1 {
				w.t.Fatalf("%d jobs have ended after step %d", jobs.Load(), i)
			}
		}
	})
}

func TestARequestCanStillWriteDuringAShutdown(t *testing.T) {
	var began atomic.Bool
	withRoute := func(w *world, ck *clusterkit.ClusterKit, _ *clusterkit.Storage) bool {
		ck.HandleFunc("/slow", func(response http.ResponseWriter, _ *http.Request) {
			began.Store(true)
			<-time.After(3 * time.Second)
			fmt.Fprint(response, w.put(ck.GetMyNodeID(), "key", "value"))
		})
		return true
	}
	inWorld(t, setup{minInSync: 2, prepare: withRoute}, func(w *world) {
		primary, second, _ := w.roles()
		response := background(func() error {
			if _, body := w.request(http.MethodGet, primary, "/slow"); body != "<nil>" {
				return fmt.Errorf("the write has failed: %s", body)
			}
			return nil
		})
		w.Eventually("the request", began.Load)
		w.Stop(primary)
		w.must(response())
		w.expect(second, "key", "value")
	})
}
