package kvstore

import (
	"log/slog"
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/testkit/short"
)

// stalledOutput blocks each write until it is closed.
type stalledOutput chan struct{}

func (s stalledOutput) Write(p []byte) (int, error) {
	<-s
	return len(p), nil
}

func TestStoreWorksAndClosesWhileItsOwnLoggerIsStalled(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	output := make(stalledOutput)
	defer close(output)
	control := clusterkit.Options{DataDir: t.TempDir(), HTTPAddr: ":0", RaftAddr: "127.0.0.1:0", Logger: slog.New(slog.DiscardHandler)}
	logger := slog.New(slog.NewTextHandler(output, &slog.HandlerOptions{Level: slog.LevelDebug}))
	store, err := Start(t.Context(), control, Options{Logger: logger, SlowRequest: 1})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := store.Client().Set(t.Context(), "key", []byte("value")); err != nil {
		t.Error(err)
	}
	if err := store.Close(); err != nil {
		t.Error(err)
	}
}
