// Package keys has the commands of kvctl that read, write, watch and lock keys, and that run a program
// under a lock. Most files are named after their command. update.go has incr, append and expire.
package keys

import "github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"

// kvctl is the session, with the commands of this package as its methods.
type kvctl struct{ *session.Session }

// Commands returns the commands on keys.
func Commands(s *session.Session) session.Commands {
	k := &kvctl{s}
	reading := k.NeedStoreOrDB(k.getCommand(), k.scanCommand(), k.countCommand())
	others := k.NeedStore(session.NoKeys,
		k.setCommand(), k.delCommand(), k.incrCommand(), k.appendCommand(), k.expireCommand(), k.mgetCommand(),
		k.watchCommand(), k.batchCommand(), k.runCommand(),
	)
	inDatabase := k.WithDatabase(append(reading, others...)...)
	return session.Commands{Keys: append(inDatabase, k.NeedStore(session.NoKeys, k.lockCommand())...)}
}
