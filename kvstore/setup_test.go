package kvstore

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/test/kit/freeport"
)

func TestOpenRefusesWhatCannotWorkAndWarnsOfTheRest(t *testing.T) {
	t.Parallel()
	type control = clusterkit.Options
	for name, tc := range map[string]struct {
		change  func(*control, *Options)
		refused bool
		names   []string
	}{
		"complete":              {func(*control, *Options) {}, false, nil},
		"no DataDir":            {func(_ *control, o *Options) { o.DataDir = "" }, false, nil},
		"DataDir in other form": {func(_ *control, o *Options) { o.DataDir += "/." }, false, nil},
		"another DataDir":       {func(_ *control, o *Options) { o.DataDir = t.TempDir() }, false, []string{"DataDir"}},
		"no credentials":        {func(_ *control, o *Options) { o.Anonymous = false }, true, []string{"Anonymous", "Token"}},
		"default hash":          {func(c *control, _ *Options) { c.Config.Hash = "" }, false, []string{"Config.Hash"}},
		"only a rate":           {func(_ *control, o *Options) { o.Migration.BytesPerSecond = 1 << 20 }, false, nil},
		"no copies":             {func(_ *control, o *Options) { o.Migration.Copies = -1 }, true, []string{"Migration"}},
		"volatile":              {func(c *control, _ *Options) { c.VolatileStore = true }, false, []string{"VolatileStore"}},
		"unmanaged alone":       {func(c *control, _ *Options) { c.ManagedReplication = false }, false, []string{"ManagedReplication"}},
		"unmanaged with others": {func(c *control, _ *Options) { c.ManagedReplication, c.JoinAddr = false, freeport.Addr(t) }, true, []string{"ManagedReplication"}},
		"two ports alone":       {func(c *control, _ *Options) { c.ExternalHTTP, c.Config.ReplicationFactor = false, 1 }, false, []string{"ExternalHTTP"}},
		"two ports with copies": {func(c *control, _ *Options) { c.ExternalHTTP = false }, true, []string{"ExternalHTTP"}},
		"only DataDir": {func(c *control, o *Options) {
			c.ManagedReplication, c.ExternalHTTP, c.Config, o.Anonymous = false, false, nil, false
		}, true, []string{"ManagedReplication", "ExternalHTTP", "Config.Hash", "Anonymous"}},
	} {
		t.Run(name, func(t *testing.T) {
			c := founder(t)
			o := Options{DataDir: c.DataDir, Anonymous: true}
			tc.change(&c, &o)
			ck, err := clusterkit.NewClusterKit(c)
			must(t, err)
			defer func() { must(t, ck.Stop()) }()
			warnings, err := checkSetup(ck, o.withDefaults(ck))
			said := strings.Join(warnings, "\n")
			if err != nil {
				said = err.Error()
			}
			if errors.Is(err, clusterkit.ErrOptions) != tc.refused || tc.names == nil && said != "" {
				t.Errorf("refused should be %t: %v, %q", tc.refused, err, warnings)
			}
			for _, name := range tc.names {
				if !strings.Contains(said, name) {
					t.Errorf("%s is not named in %q", name, said)
				}
			}
		})
	}
}

// founder returns complete options for the first node of a cluster.
func founder(t *testing.T) clusterkit.Options {
	return ControlOptions(clusterkit.Options{
		NodeID: "node-1", Bootstrap: true, DataDir: t.TempDir(), HTTPAddr: freeport.Addr(t), RaftAddr: freeport.Addr(t), Logger: slog.New(slog.DiscardHandler),
	}, Options{})
}

func TestOpenRefusesAStartedClusterKitAndWritesNothing(t *testing.T) {
	t.Parallel()
	c := founder(t)
	ck, err := clusterkit.NewClusterKit(c)
	must(t, err)
	defer func() { must(t, ck.Stop()) }()
	must(t, ck.Start())
	if _, err := Open(ck, Options{Anonymous: true}); !errors.Is(err, clusterkit.ErrOptions) || !strings.Contains(err.Error(), "already started") {
		t.Errorf("Open returns %v", err)
	}
	if _, err := os.Stat(filepath.Join(c.DataDir, storeDir)); err == nil {
		t.Error("Open has created the store")
	}
}
