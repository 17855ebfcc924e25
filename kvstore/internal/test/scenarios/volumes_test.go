package scenarios

import (
	"context"
	"errors"
	"os"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// whileStopped stops all nodes, calls do for each, and starts them again with a new client.
func (w *world) whileStopped(do func(id string)) {
	for _, id := range w.IDs() {
		w.Kill(id)
	}
	for _, id := range w.IDs() {
		do(id)
	}
	w.KillAndRestart(w.IDs()...)
	w.kv = w.ClientWith(client.Config{Timeout: requestTimeout})
}

func TestRestoredVolumesReissueNoTokenAndNoVersion(t *testing.T) {
	t.Parallel()
	need.Time(t)
	run(t, partitions(2), func(t *testing.T, w *world) {
		ctx := t.Context()
		var lastToken uint64
		versions := map[string]bool{}
		use := func() {
			for range 10 {
				lock, err := w.kv.Lock(ctx, "lock", time.Minute)
				must(t, "lock", err)
				must(t, "unlock", lock.Unlock(ctx))
				version, err := w.kv.Set(ctx, "later", []byte("value"))
				must(t, "set", err)
				if lock.Token <= lastToken || versions[version] {
					t.Fatalf("token %d after %d, and version %s after %v", lock.Token, lastToken, version, versions)
				}
				lastToken = lock.Token
				versions[version] = true
			}
		}
		restore := func(options clusterkit.ForkOptions) {
			w.whileStopped(func(id string) {
				w.Wipe(id)
				must(t, "restore", os.CopyFS(w.Dir(id), os.DirFS(w.Dir(id)+".snapshot")))
				_, err := clusterkit.ForkWith(w.Dir(id), options)
				must(t, "fork", err)
			})
		}

		w.setAll("key", "saved")
		w.whileStopped(func(id string) { must(t, "snapshot", os.CopyFS(w.Dir(id)+".snapshot", os.DirFS(w.Dir(id)))) })
		use()
		watchEnd := w.startWatch("later")

		restore(clusterkit.ForkOptions{Name: "monday"})
		use()
		if err := <-watchEnd; err == nil || errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("the watch has not reported the restore: %v", err)
		}

		restore(clusterkit.ForkOptions{Name: "tuesday", EpochsAbove: lastToken >> kvwire.LockTokenLSNBits})
		use()
		w.wantAll("key", "saved")
		w.settle()
		w.verify()
	})
}

// startWatch returns when a watch has begun. The channel gets the error that ends it, within a minute.
func (w *world) startWatch(prefix string) <-chan error {
	ctx, cancel := context.WithTimeout(w.t.Context(), time.Minute)
	begun, begin := context.WithCancel(ctx)
	end := make(chan error, 1)
	go func() {
		defer cancel()
		defer begin()
		defer close(end)
		for _, err := range w.kv.Watch(ctx, prefix, "") {
			begin()
			if err != nil {
				end <- err
				return
			}
		}
	}()
	<-begun.Done()
	return end
}
