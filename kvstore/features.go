package kvstore

import (
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/core"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/backup"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/keyspace"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/lock"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/migrations"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/program"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/scan"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/script"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/status"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/watch"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

// features are the parts of a node above its core.
type features struct {
	scans      *scan.Scanner
	keys       *keyspace.Keyspace
	watches    *watch.Watcher
	locks      *lock.Locks
	backups    *backup.Service
	status     *status.Service
	migrations *migrations.Service
	program    *program.Host

	closers []func()
}

// open starts all features. The caller closes them before the core, even after an error.
func (f *features) open(c *core.Core) (err error) {
	c.Router.HandleScripts(script.NewEngine(c.Log).Run)
	if f.scans, err = scan.New(c); err != nil {
		return err
	}
	f.closers = append(f.closers, f.scans.Close)
	if f.status, err = status.New(c); err != nil {
		return err
	}
	f.closers = append(f.closers, f.status.Close)
	if f.migrations, err = migrations.New(c); err != nil {
		return err
	}
	f.keys = keyspace.New(c, f.scans)
	f.watches = watch.New(c)
	f.locks = lock.New(c)
	f.backups = backup.New(c)
	f.program = program.NewHost(c)
	f.closers = append(f.closers, f.keys.Close, f.watches.Close, f.locks.Close, f.backups.Close, f.program.Close)
	return nil
}

func (f *features) routes() []rest.Route {
	return slices.Concat(f.scans.Routes(), f.watches.Routes(), f.locks.Routes(), f.backups.Routes(), f.migrations.Routes(), f.status.Routes())
}

func (f *features) close() {
	for _, closeOne := range slices.Backward(f.closers) {
		closeOne()
	}
}
