// Package admin has the commands of kvctl that show and change the cluster itself: its status, its
// nodes, its partitions and their migrations, its busiest and its largest keys, its locks and its
// users. It also collects the debug bundle.
package admin

import (
	"context"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
)

// noRequests says why a command needs the store.
const noRequests = "The application serves its own requests, so ClusterKit cannot count them"

// kvctl is the session, with the commands of this package as its methods.
type kvctl struct{ *session.Session }

// Commands returns the commands for the cluster and its users.
func Commands(s *session.Session) session.Commands {
	k := &kvctl{s}
	reports := k.NeedStore(noRequests, k.busyCommand(), k.slowCommand(), k.disconnectCommand())
	reports = append(reports, k.NeedStore(noEvents, k.eventsCommand())...)
	keys := append(k.WithDatabase(k.largestCommand(), k.duCommand()), k.locksCommand())
	return session.Commands{
		Keys:    k.NeedStore(session.NoKeys, keys...),
		Cluster: append(reports, k.statusCommand(), k.locateCommand(), k.clusterCommand(), k.nodeCommand(), k.partitionCommand(), k.migrationCommand(), k.debugCommand()),
		Users:   k.NeedStore(session.NoUsers, k.userCommand()),
	}
}

// admin is the client of the cluster API, with the requests of this package as its methods.
type admin struct{ *session.Admin }

// withAdmin is [session.Session.WithAdmin] for an [admin]. The timeout applies to do.
func (k *kvctl) withAdmin(ctx context.Context, do func(context.Context, *admin) error) error {
	return k.WithAdmin(ctx, func(ctx context.Context, a *session.Admin) error { return do(ctx, &admin{a}) })
}

// asAdmin is [session.Session.AsAdmin] for an [admin]. do may take longer than the timeout.
func (k *kvctl) asAdmin(ctx context.Context, do func(context.Context, *admin) error) error {
	return k.AsAdmin(ctx, func(ctx context.Context, a *session.Admin) error { return do(ctx, &admin{a}) })
}
