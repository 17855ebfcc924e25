package compare

import (
	"errors"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/test/kit/gobuild"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

func TestPairedRunRejectsFailuresAndCountsDeferredWork(t *testing.T) {
	need.Time(t)
	ctx := t.Context()
	s, err := start(ctx, kvstore, Options{Binary: gobuild.Program(t, "cmd/kvnode")}, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer s.close()
	keys := newKeySpace(200, pairedValueBytes)
	options := PairedOptions{Duration: time.Millisecond}
	if _, err := options.measureLoad(ctx, s, get, keys); !errors.Is(err, errMissing) {
		t.Errorf("GETs on an empty cluster return %v, want %v", err, errMissing)
	}

	if err := fill(ctx, s, keys); err != nil {
		t.Fatal(err)
	}
	if cost, err := measureFlush(ctx, s, keys.count()); err != nil || cost.seconds == 0 {
		t.Errorf("the flush takes %v seconds per write, %v", cost.seconds, err)
	}
}
