package kvstore

import (
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/core"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/backup"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/blocking"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/busy"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/elements"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/insync"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/keyspace"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/lock"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/lostwrites"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/migrations"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/program"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/pubsub"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/scan"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/script"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/slow"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/status"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/watch"
)

// features are the parts of a node above its core. Package [feature] says how to add one.
type features struct {
	// all are in the order in which they were opened.
	all []feature.Feature

	// A feature needs a field only if the node calls more than the methods of [feature.Feature].
	status     *status.Service
	migrations *migrations.Service
	keys       *keyspace.Keyspace
	replicas   *insync.Counter
	watches    *watch.Watcher
	broker     *pubsub.Broker
	locks      *lock.Locks
	blocking   *blocking.Service
	program    *program.Host
}

// open starts all features. One that uses another comes after it. The caller closes them before the
// core, even after an error. A feature with settings takes them from the options.
func (f *features) open(c *core.Core, o Options) error {
	scans, err := scan.New(c)
	if err != nil {
		return err
	}
	f.add(scans)

	f.status, err = status.New(c)
	if err != nil {
		return err
	}
	f.add(f.status)

	f.migrations, err = migrations.New(c)
	if err != nil {
		return err
	}
	f.add(f.migrations)

	f.keys = keyspace.New(c, scans)
	f.add(f.keys)

	f.replicas = insync.New(c)
	f.add(f.replicas)

	f.watches = watch.New(c)
	f.add(f.watches)

	events, err := o.keyspaceEvents()
	if err != nil {
		return err
	}
	f.broker, err = pubsub.New(c, f.watches, events)
	if err != nil {
		return err
	}
	f.add(f.broker)

	f.add(script.New(c, f.broker))

	f.locks = lock.New(c)
	f.add(f.locks)

	f.blocking, err = blocking.New(c)
	if err != nil {
		return err
	}
	f.add(f.blocking)

	f.add(backup.New(c))
	f.add(busy.New(c))
	f.add(slow.New(c))
	f.add(elements.New(c))
	f.add(lostwrites.New(c))

	f.program = program.NewHost(c)
	f.add(f.program)

	return nil
}

// keyspaceEvents parses [Options.NotifyKeyspaceEvents].
func (o Options) keyspaceEvents() (pubsub.Events, error) {
	events, err := pubsub.ParseEvents(o.NotifyKeyspaceEvents)
	if err != nil {
		return events, errOption("NotifyKeyspaceEvents", "%q: %w", o.NotifyKeyspaceEvents, err)
	}
	return events, nil
}

func (f *features) add(opened feature.Feature) { f.all = append(f.all, opened) }

// close closes the features in reverse order, so each can use the earlier ones until its end.
func (f *features) close() {
	for _, opened := range slices.Backward(f.all) {
		opened.Close()
	}
}
