package kvstore

import (
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/core"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/backup"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/busy"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/lock"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/lostwrites"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/migrations"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/program"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/scan"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/status"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/watch"
)

// features are the parts of a node above its core. Package [feature] says how to add one.
type features struct {
	// all are in the order in which they were opened.
	all []feature.Feature

	// A feature needs a field only if the node calls more than the methods of [feature.Feature].
	scans      *scan.Scanner
	status     *status.Service
	migrations *migrations.Service
	watches    *watch.Watcher
	locks      *lock.Locks
	program    *program.Host
	redis      redisFeatures
}

// open starts all features. One that uses another comes after it. The caller closes them before the
// core, even after an error. A feature with settings takes them from the options.
func (f *features) open(c *core.Core, o Options) error {
	var err error
	f.scans, err = scan.New(c)
	if err != nil {
		return err
	}
	f.add(f.scans)

	f.status, err = status.New(c)
	if err != nil {
		return err
	}
	f.add(f.status)

	f.migrations, err = migrations.New(c, f.status)
	if err != nil {
		return err
	}
	f.add(f.migrations)

	f.watches = watch.New(c)
	f.add(f.watches)

	f.locks = lock.New(c, f.scans)
	f.add(f.locks)

	backups := backup.New(c)
	if err := c.Metrics.Register(backups); err != nil {
		return err
	}
	f.add(backups)

	f.add(busy.New(c))
	f.add(busy.NewSlowRequests(c))
	f.add(lostwrites.New(c))

	if err := f.openRedis(c, o); err != nil {
		return err
	}

	f.program = program.NewHost(c)
	f.add(f.program)

	return nil
}

func (f *features) add(opened feature.Feature) { f.all = append(f.all, opened) }

// close closes the features in reverse order, so each can use the earlier ones until its end.
func (f *features) close() {
	for _, opened := range slices.Backward(f.all) {
		opened.Close()
	}
}
