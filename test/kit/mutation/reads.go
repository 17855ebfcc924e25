package mutation

const (
	followerReads = "engine/partition/followerreads.go"
	cleanReader   = "kvstore/internal/execute/clean_reader.go"
	cleanScan     = "kvstore/internal/execute/clean_scan.go"
	dirtyKeys     = "kvstore/internal/execute/clean_dirty.go"
	simCopies     = "kvstore/internal/test/sim/copies.go"
)

// readRules returns the rules of the section "Follower reads" of kvstore/DESIGN.md, in its order, and
// that for the order of a pipeline.
func readRules() []Rule {
	rule := func(name, broken string, edits ...Edit) Rule {
		return Rule{Name: "copy-" + name, Broken: broken, Edits: edits}
	}
	withTransactions := func(name, broken string, edits ...Edit) Rule {
		return Rule{Name: "copy-" + name, Broken: broken, Transactions: true, Edits: edits}
	}
	return []Rule{
		rule("without-lease", "a follower reads without its read lease",
			Edit{"engine/followerreads.go", "m := r.node.cluster.LeasedMap()", "m := r.node.cluster.Map()"},
			Edit{simCopies, "n.holdsReadLease() && ", ""}),
		rule("out-of-sync", "a copy that is not in sync reads",
			Edit{simCopies, "&& isInSync &&", "&& (isInSync || true) &&"}),
		rule("departure-ignored", "a primary commits without a copy that may not know of its removal",
			Edit{followerReads, "range r.view.Departing {", "range r.view.Departing[:0] {"}),
		rule("log-unmatched", "a follower reads before its log has matched that of its primary",
			Edit{followerReads, "	return r.completeIn\n", "	return r.view.Epoch\n"}),
		rule("unfinished", "a copy reads a key with an unfinished write",
			Edit{dirtyKeys, "return s, d.counts[hash] == 0", "return s, true"}),
		rule("unfinished-at-start", "the uncommitted entries of a log that was just opened do not count as unfinished",
			Edit{simNode, "	n.logged(recovered.Uncommitted)\n", ""}),
		rule("notice-early", "a primary announces a commit before it has made it",
			Edit{primary, "if through > r.commit {\n\t\tr.announceCommit(through)", "if r.log.last > r.commit {\n\t\tr.announceCommit(r.log.last)"}),
		withTransactions("intent-ignored", "a copy reads a key that a committed intent locks",
			Edit{dirtyKeys, "d.intents[change.key] = change.lockedKeys", "d.remove(change.hashes...)"}),
		withTransactions("intent-not-loaded", "a copy ignores the intents from before its start",
			Edit{dirtyKeys, "!changedSince {", "!changedSince && false {"}),
		rule("expired-unlogged", "a copy reports a value as expired without a deletion in the log",
			Edit{cleanReader, "if len(outcome.Effects) > 0 {", "if false {"}, onlyLock),
		rule("expiring", "a copy shows a value that may have expired by the clock of the primary",
			Edit{cleanReader, "+r.Env.ClockTolerance()", ""}, onlyLock),
		rule("unvalidated", "a read does not check afterwards that its keys are unchanged",
			Edit{cleanReader, " || !areUnchanged(r.marks)", ""}),
		rule("scan-not-current", "a replica that is not current scans",
			Edit{cleanScan, "if !replica.Current() {", "if false {"},
			Edit{cleanScan, "!s.replica.Current() || ", ""}),
		rule("scan-dirty", "a follower's scan passes a key with an uncommitted write",
			Edit{cleanScan, "add(w.key)", "_ = w"}),
		withTransactions("scan-locked", "a replica's scan passes a key that a committed intent locks",
			Edit{cleanScan, "add(locked.keys...)", "_ = locked"}),
		rule("scan-expiring", "a follower's scan shows a value that may have expired by the clock of the primary",
			Edit{cleanScan, "s.Horizon += env.ClockTolerance()", "_ = env"}, onlyLock),
		withTransactions("pipeline-unfenced", "a pipeline's write is committed before its earlier one in another partition",
			Edit{followerReads, "return r.barriers[0] - 1", "return r.log.last"}),
	}
}
