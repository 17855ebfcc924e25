package kvstore_test

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/test/testworld"
)

// stalledOutput blocks each write until it is closed.
type stalledOutput chan struct{}

func (s stalledOutput) Write(p []byte) (int, error) {
	<-s
	return len(p), nil
}

func TestStoreWorksAndClosesWhileItsOwnLoggerIsStalled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		output := make(stalledOutput)
		defer close(output)
		w := testworld.Start(t, func(_ *clusterkit.Options, o *kvstore.Options) {
			o.Logger = slog.New(slog.NewTextHandler(output, &slog.HandlerOptions{Level: slog.LevelDebug}))
			o.SlowRequest = 1
		})
		w.Cluster.Disk("node-1").SetDelay(time.Millisecond) // so that the request is slow
		_, err := w.Store.Client().Set(t.Context(), "key", []byte("value"))
		must(t, err)
		must(t, w.Store.Close())
	})
}
