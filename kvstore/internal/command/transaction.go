package command

import "github.com/skshohagmiah/clusterkit/kvstore/api"

// transaction is the state that one evaluation of a [Group] has beyond that of a plain request. The
// outermost [Tx] and all nested ones share it. It joins the path of a plain request where that runs a
// command ([Tx.dispatch]), and where it reads a key ([Tx.load]).
type transaction struct {
	// remote has the keys that were fetched from their primaries before the evaluation, by name.
	remote map[string]*Remote
	// dryRuns is nil unless the evaluation may prefetch pages of other partitions.
	dryRuns *dryRuns

	// firstRun is the clock that TIME reports to scripts if the group has been evaluated before, and
	// otherwise 0. The field of the same name in [Group] says why.
	firstRun uint64
	// guesses is [Group.Guesses]. guessed is set once a script has used it, so that the effects must not
	// be committed. It outlasts a dry run, because the guessed keys stay in remote.
	guesses Guesses
	guessed bool
}

// runCommand runs a command of one of the transaction's requests.
func (t *transaction) runCommand(tx *Tx, spec *Spec, a args) (reply, error) {
	tx.dayOffset = tx.dayOffsetOf(spec.FirstKey(a))
	if t.dryRuns != nil {
		return t.dryRuns.runCommand(tx, spec, a)
	}
	return tx.runCommand(spec, a)
}

// runCall runs a command of a script, whose nested Tx is tx.
func (t *transaction) runCall(tx *Tx, spec *Spec, a args) (reply, error) {
	tx.dayOffset = tx.dayOffsetOf(spec.FirstKey(a))
	if t.dryRuns != nil {
		return t.dryRuns.runCall(tx, spec, a)
	}
	return tx.runCommand(spec, a)
}

// reportVersion is [Tx.reportVersion] in a transaction. If that has locked the key, the version follows
// from the lock: see [Remote.Version]. It returns false if the version is that of a plain request.
func (*transaction) reportVersion(tx *Tx, r *api.Result, key []byte) bool {
	if group, isMember := tx.source.(*groupRun); isMember {
		group.reportVersion(r, key)
		return true
	}
	remote := tx.remotes()[string(key)]
	if remote != nil {
		r.Version = Version(remote.Version)
	}
	return remote != nil
}

// remotes returns the fetched keys that tx reads directly, or nil. A nested Tx has none, because it must
// read through the outer one to see the writes there.
func (tx *Tx) remotes() map[string]*Remote {
	if tx.transaction == nil || tx.outer != nil {
		return nil
	}
	return tx.transaction.remote
}

// dryRuns returns the state of the prefetching, or nil if the evaluation prefetches nothing.
func (tx *Tx) dryRuns() *dryRuns {
	if tx.transaction == nil {
		return nil
	}
	return tx.transaction.dryRuns
}
