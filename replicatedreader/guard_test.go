package replicatedreader_test

import (
	"errors"
	"log/slog"
	"maps"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/control"
	"github.com/skshohagmiah/clusterkit/kvstore"
)

// Such a node would serve without the data, and its new protocol version would lock the old program out.
func TestNoOtherProgramStartsOnTheOldDirectories(t *testing.T) {
	g := extract(t, "0.6.0-stopped")
	before := listing(t, g.root)
	options := clusterkit.Options{
		NodeID:   "node-1",
		HTTPAddr: "127.0.0.1:0",
		RaftAddr: "127.0.0.1:0",
		DataDir:  g.dirs[0],
		Logger:   slog.New(slog.DiscardHandler),
	}
	ck, libraryErr := clusterkit.NewClusterKit(options)
	if libraryErr == nil {
		must(t, ck.Stop())
	}
	store, storeErr := kvstore.New(options, kvstore.Options{})
	if storeErr == nil {
		must(t, store.Close())
	}
	for name, err := range map[string]error{
		"NewClusterKit": libraryErr,
		"kvstore.New":   storeErr,
		"Options.Check": options.Check(),
		"CheckDataDir":  control.CheckDataDir(options.DataDir),
	} {
		if !errors.Is(err, clusterkit.ErrDataDir) || !strings.Contains(err.Error(), "docs/library/replicated.md") {
			t.Errorf("%s returns %v", name, err)
		}
	}
	if !maps.Equal(before, listing(t, g.root)) {
		t.Error("the directories have changed")
	}
}
