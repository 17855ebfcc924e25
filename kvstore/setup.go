package kvstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/migration"
	"github.com/skshohagmiah/clusterkit/internal/certwatch"
	"github.com/skshohagmiah/clusterkit/internal/hostport"
)

// flaw is an option that does not suit the store.
type flaw struct {
	// text names the option, the problem and the fix.
	text string
	// fatal is set if the node cannot work at all. Other flaws only limit it.
	fatal bool
}

const wrongHash = "Config.Hash: it is not HashCRC16Slots, so Redis Cluster clients and the bulk commands of kvctl expect keys in other partitions: " +
	"set it before you create the cluster, because it can never change"

// checkSetup returns the warnings about the options. If the node cannot work, it returns an
// error that names all flaws instead, so that the caller can fix them at once.
func checkSetup(ck *clusterkit.ClusterKit, o Options) (warnings []string, err error) {
	flaws := findFlaws(ck, o)
	var errs []error
	for _, f := range flaws {
		warnings = append(warnings, f.text)
		errs = append(errs, fmt.Errorf("%w %s", clusterkit.ErrOptions, f.text))
	}
	if slices.ContainsFunc(flaws, func(f flaw) bool { return f.fatal }) {
		return nil, errors.Join(errs...)
	}
	return warnings, nil
}

func findFlaws(ck *clusterkit.ClusterKit, o Options) (flaws []flaw) {
	control := ck.Options()
	config := cmp.Or(control.Config, new(clusterkit.Config))
	add := func(fatal bool, format string, args ...any) {
		flaws = append(flaws, flaw{fmt.Sprintf(format, args...), fatal})
	}
	if ck.Started() {
		add(true, "ClusterKit: it was already started or stopped: call kvstore.Open between NewClusterKit and Start")
	}
	if !control.ManagedReplication {
		add(needsOtherNodes(ck), "ManagedReplication: it is not set, so the store cannot move partitions to other nodes: set it in clusterkit.Options on all nodes")
	}
	if !control.ExternalHTTP {
		add(needsOtherNodes(ck), "ExternalHTTP: it is not set, so other nodes do not find the store at HTTPAddr: set it in clusterkit.Options, and call Node.ServeHTTP with a listener on HTTPAddr")
	}
	if control.Bootstrap && !ck.Returning() && config.Hash != clusterkit.HashCRC16Slots {
		add(false, wrongHash)
	}
	if !o.Anonymous && control.Token == "" {
		add(true, "Anonymous: it is not set and the ClusterKit has no Token, so no client can have credentials: set Anonymous in kvstore.Options, or Token in clusterkit.Options")
	}
	if control.VolatileStore {
		add(hasData(o.DataDir), "VolatileStore: it is set, so the node cannot open its data again after a restart: leave it out")
	}
	if err := migration.Settings(o.Migration).Check(); err != nil {
		add(o.Migration.Copies < 0 && needsOtherNodes(ck), "Migration: %v", err)
	}
	if !sameDir(o.DataDir, control.DataDir) {
		add(CheckDataDir(o.DataDir, ck.Returning()) != nil && hasData(control.DataDir),
			"DataDir: %q is not the directory of the ClusterKit, and neither is of use without the other: set it to %q, and keep the subdirectory %q there", o.DataDir, control.DataDir, storeDir)
	}
	return flaws
}

// needsOtherNodes reports whether the options rule out a cluster of one node.
func needsOtherNodes(ck *clusterkit.ClusterKit) bool {
	control := ck.Options()
	if control.Grow || slices.ContainsFunc(hostport.List(control.JoinAddr), func(addr string) bool { return addr != ck.Self().IP }) {
		return true
	}
	config := cmp.Or(control.Config, new(clusterkit.Config))
	twoByDefault := config.MinInSync == 0 && control.ManagedReplication && config.ReplicationFactor != 1
	return !ck.Returning() && (config.MinInSync > 1 || twoByDefault)
}

// withDefaults fills in the options that [checkSetup] needs.
func (o Options) withDefaults(ck *clusterkit.ClusterKit) Options {
	o.DataDir = cmp.Or(o.DataDir, defaultDataDir(ck))
	o.Migration = cmp.Or(o.Migration, Migration(migration.Defaults()))
	o.Migration.Copies = cmp.Or(o.Migration.Copies, migration.DefaultCopies)
	return o
}

// defaultDataDir returns the directory for an empty [Options.DataDir]. Release 0.1.0 used the
// working directory, and a node that has its data there keeps it.
func defaultDataDir(ck *clusterkit.ClusterKit) string {
	dir := ck.Options().DataDir
	if ck.Returning() && !hasData(dir) && hasData(".") {
		return "."
	}
	return dir
}

// hasData reports whether a data directory contains a store.
func hasData(dataDir string) bool {
	entries, _ := os.ReadDir(filepath.Join(dataDir, storeDir)) // the store reports what it cannot read
	return len(entries) > 0
}

// sameDir reports whether two paths name the same directory.
func sameDir(a, b string) bool {
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	if errA == nil && errB == nil {
		return os.SameFile(infoA, infoB)
	}
	a, errA = filepath.Abs(a)
	b, errB = filepath.Abs(b)
	return errA == nil && errB == nil && a == b
}

// warnOfSetup logs the warnings, and adds them to the status of the cluster. The status also
// reports a wrong hash of the cluster, which a node that joins or returns learns only later.
func (n *Node) warnOfSetup(warnings []string) {
	for _, warning := range warnings {
		n.log.Warn(warning)
	}
	warnings = slices.DeleteFunc(warnings, func(warning string) bool { return warning == wrongHash })
	n.AddWarnings(func() []string {
		if m := n.ck.Map(); m != nil && m.Config.Hash != clusterkit.HashCRC16Slots {
			return append(slices.Clone(warnings), wrongHash)
		}
		return slices.Clone(warnings)
	})
}

// followWarnings adds a source of warnings to the status of the cluster, and logs each warning
// once. It asks the source after each change of the map.
func (n *Node) followWarnings(source func() []string) {
	n.AddWarnings(source)
	ctx, cancel := context.WithCancel(context.Background())
	n.http.RegisterOnShutdown(cancel)
	n.serving.Go(func() {
		defer cancel()
		logged := map[string]bool{}
		for range n.ck.Watch(ctx) {
			for _, warning := range certwatch.Unlogged(source()) {
				if !logged[warning] {
					n.log.Warn(warning)
				}
				logged[warning] = true
			}
		}
	})
}
