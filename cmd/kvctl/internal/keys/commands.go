// Package keys has the commands of kvctl that read, write, watch and lock keys, and that run a program
// under a lock. Most files are named after their command. update.go has incr, append and expire.
package keys

import "github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"

// kvctl is the session, with the commands of this package as its methods.
type kvctl struct{ *session.Session }

// Commands returns the commands on keys.
func Commands(s *session.Session) session.Commands {
	k := &kvctl{s}
	inDatabase := k.WithDatabase(
		k.setCommand(), k.getCommand(), k.delCommand(), k.incrCommand(), k.appendCommand(), k.expireCommand(), k.mgetCommand(),
		k.scanCommand(), k.countCommand(), k.watchCommand(), k.batchCommand(), k.runCommand(),
	)
	return session.Commands{Keys: k.NeedStore(session.NoKeys, append(inDatabase, k.lockCommand())...)}
}
