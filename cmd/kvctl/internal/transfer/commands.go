// Package transfer has the commands of kvctl that copy many keys into or out of a cluster: import,
// export, backup, restore and quarantine.
//
// It reads their flags and reports their progress. Package exchange knows the formats of import and
// export, package archive the files of a backup, and package bulk reads and writes the keys.
package transfer

import "github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"

// noQuarantine says why quarantine needs the store.
const noQuarantine = "The application stores its own data, so use the tools for its storage engine"

// kvctl is the session, with the commands of this package as its methods.
type kvctl struct{ *session.Session }

// Commands returns import, export, backup, restore and quarantine.
func Commands(s *session.Session) session.Commands {
	k := &kvctl{s}
	return session.Commands{
		Keys:    k.NeedStore(session.NoKeys, k.WithDatabase(k.importCommand(), k.exportCommand())...),
		Cluster: append(k.NeedStoreOrDB(k.backupCommand(), k.restoreCommand()), k.NeedStore(noQuarantine, k.quarantineCommand())...),
	}
}
