package mutation

const ledgerDir = "db/ledger/"

// keyLogRules are the rules by which a replica of the library catches up after a short absence.
var keyLogRules = []Rule{
	{
		Name: "db-keylog-own", Broken: "a returning replica keeps its own failed write",
		Edits: []Edit{{ledgerDir + "checkpoint.go", "slices.Concat(own, missed)", "slices.Concat(own[:0], missed)"}},
	},
	{
		Name: "db-keylog-missed", Broken: "a returning replica does not get the writes that it has missed",
		Edits: []Edit{{ledgerDir + "checkpoint.go", "slices.Concat(own, missed)", "slices.Concat(own, missed[:0])"}},
	},
	{
		Name: "db-keylog-dropped", Broken: "a key log counts although it has dropped keys",
		Edits: []Edit{{ledgerDir + "keylog.go", "return keys, !k.Dropped.After(version)", "return keys, true"}},
	},
	{
		Name: "db-keylog-late", Broken: "a key log counts although it began after the replica had left",
		Edits: []Edit{{ledgerDir + "checkpoint.go", " || !primary.KeyLog.Covers(c.reached) {", " {"}},
	},
	{
		Name: "db-keylog-power", Broken: "a key log counts after a power failure",
		Edits: []Edit{{ledgerDir + "ledger.go", "\t\t\tp.LogSince = appdata.Version{}\n", ""}},
	},
	{
		Name: "db-keylog-inherit", Broken: "a learner does not inherit the keys of its primary's log",
		Edits: []Edit{{ledgerDir + "keylog.go", "if !known[e] &&", "if false && !known[e] &&"}},
	},
	{
		Name: "db-keylog-replicate", Broken: "the key logs count although Replicate has written",
		Edits: []Edit{{replicationDir + "unlogged.go", "if hadReplicate || wasForced || db.allowsUnloggedWrites(m, p) {", "if hadReplicate && false || wasForced {"}},
	},
	{
		Name: "db-keylog-no-db", Broken: "the key logs count although a primary had no DB",
		Edits: []Edit{{replicationDir + "unlogged.go", "primary.Alive && !primary.TracksWrites", "primary.Alive && false"}},
	},
	{
		Name: "db-keylog-skipped-epoch", Broken: "the key logs of data in memory count although a primary had no DB",
		Edits: []Edit{{replicaDir + "request.go", "req.Sequence.Epoch > lastEpoch+1 &&", "false &&"}},
	},
	{
		Name: "db-keylog-forced", Broken: "the key log of a forced primary counts",
		Edits: []Edit{{replicationDir + "unlogged.go", "hadReplicate || wasForced ||", "hadReplicate || wasForced && false ||"}},
	},
	{
		Name: "db-keylog-gap", Broken: "the key logs count although the primary has continued from an older state",
		Edits: []Edit{{ledgerDir + "checkpoint.go", "if c.hasDivergedFrom(primary.Gaps) {", "if false {"}},
	},
	{
		Name: "db-keylog-evicted", Broken: "a replica that is to be rebuilt compares only its changed keys",
		Edits: []Edit{{replicationDir + "changedkeys.go", "case l.wasEvicted && !l.wasOnlySlow:", "case false:"}},
	},
	{
		Name: "db-keylog-interrupted", Broken: "an interrupted full comparison is not repeated",
		Edits: []Edit{{replicationDir + "catchup.go", "\t\tl.host.Ledger.InvalidateKeyLog(p.ID)\n", ""}},
	},
	{
		Name: "db-checkpoint-unchecked", Broken: "a storage that was restored under a running node counts as current",
		Edits: []Edit{{ledgerDir + "checkpoint.go", "expected.check(ctx, l.storage, partitionID)", "new(record).check(ctx, l.storage, partitionID)"}},
	},
	{
		Name: "db-checkpoint-deletions", Broken: "deletions count as proof of a storage's age",
		Edits: []Edit{{ledgerDir + "checkpoint.go", "if c.Version.After(c.confirmed) {", "if true {"}},
	},
	{
		Name: "db-changed-no-compare", Broken: "the changed keys are copied, but not compared",
		Edits: []Edit{{replicationDir + "changedkeys.go", "l.compareKeys(ctx, differing)", "l.compareKeys(ctx, differing[:0])"}},
	},
	{
		Name: "db-no-sample", Broken: "a partly restored storage rejoins",
		Edits: []Edit{{replicationDir + "sample.go", "len(unexplained) > 0 {", "len(unexplained) < 0 {"}},
	},
	{
		Name: "db-seal-ignored", Broken: "a storage without an intact seal rejoins without a full comparison",
		Edits: []Edit{{ledgerDir + "checkpoint.go", "return c.isUnsealed ||", "return false ||"}},
	},
	{
		Name: "db-seal-forgotten", Broken: "a second restart hides a broken seal",
		Edits: []Edit{{ledgerDir + "seal.go", "p.Unsealed = p.Unsealed || state != sealIntact", "p.Unsealed = state != sealIntact"}},
	},
	{
		Name: "db-seal-of-primary", Broken: "a primary without an intact seal is never compared",
		Edits: []Edit{{ledgerDir + "gaps.go", "Unsealed: p.Unsealed}", "Unsealed: false}"}},
	},
	{
		Name: "db-seal-versions", Broken: "the versions count as checked after a broken seal",
		Edits: []Edit{{ledgerDir + "seal.go", "p.Checked && state == sealIntact", "p.Checked"}},
	},
	{
		Name: "db-seal-older", Broken: "a storage with an older seal counts as complete",
		Edits: []Edit{{ledgerDir + "seal.go", "p.Older = p.Older || state == sealOlder", "p.Older = false"}},
	},
	{
		Name: "db-seal-not-renewed", Broken: "a copy of the running storage has the current seal",
		Edits: []Edit{{ledgerDir + "observe.go", "\t\t\t\tl.wakeSeal()\n", ""}},
	},
	{
		Name: "db-sample-in-flight", Broken: "a sample mistakes a write in flight for a difference",
		Edits: []Edit{{replicationDir + "sample.go", "l.withoutWritten(l.partition, differing, checkpoint.Version);", "differing;"}},
	},
	{
		Name: "db-compare-unthrottled", Broken: "a full comparison ignores the rate limit",
		Edits: []Edit{{replicationDir + "pages.go", "\tdb.host.Pace(ctx, max(local.Extent.Bytes, remote.Extent.Bytes), remote.Debt)\n", ""}},
	},
}
