package mutation

const (
	txnBarrier     = "kvstore/internal/txn/barrier.go"
	txnCoordinator = "kvstore/internal/txn/coordinator.go"
	txnGroup       = "kvstore/internal/txn/group.go"
	txnLocks       = "kvstore/internal/txn/locks.go"
	txnRead        = "kvstore/internal/txn/read.go"
	txnWaitlist    = "kvstore/internal/txn/waitlist.go"
	groupCommands  = "kvstore/internal/command/group_run.go"
	groupVersions  = "kvstore/internal/command/group_versions.go"
	txnPause       = "kvstore/internal/txn/pause.go"
	txnQueue       = "kvstore/internal/txn/queue.go"
	txnRecord      = "kvstore/internal/txn/record.go"
	txnRecovery    = "kvstore/internal/txn/recovery.go"
	txnStep        = "kvstore/internal/txn/step.go"
	txnTable       = "kvstore/internal/txn/table.go"
)

// transactionRules returns the rules of the section "Transactions" of kvstore/DESIGN.md, in its order.
func transactionRules() []Rule {
	rule := func(name, broken string, edits ...Edit) Rule {
		return Rule{Name: "txn-" + name, Broken: broken, Transactions: true, Edits: edits}
	}
	const locked = "held != nil {"
	// This edit declares a function which reports whether a plan executes the request of a client.
	ofClient := Edit{txnQueue, "func (t *Table) enqueue(", `func ofClient(plan *command.Plan) bool {
	for range plan.Requests {
		return true
	}
	return false
}

func (t *Table) enqueue(`}
	return []Rule{
		// The commit and the recovery.
		rule("read-locked", "a read does not wait for an intent",
			Edit{txnQueue, locked, "held != nil && (w.Plan.Writes || !ofClient(w.Plan)) {"}, ofClient),
		rule("write-locked", "a write of one partition does not wait for an intent",
			Edit{txnQueue, locked, "held != nil && (kind != noStep || !w.Plan.Writes) {"}),
		rule("decide-locked", "a transaction does not wait for intents in its home",
			Edit{txnQueue, locked, "held != nil && kind != Decide {"}),
		rule("expire-locked", "expiry does not wait for an intent",
			Edit{txnQueue, locked, "held != nil && (kind != noStep || ofClient(w.Plan)) {"}, ofClient),
		rule("relock-expires", "a repeated Lock deletes a locked value that has expired",
			Edit{txnQueue, "KeepsExpired = t.intentOf(w.Step) != nil", "KeepsExpired = false"}),
		rule("scan-locked", "a scan does not wait for intents",
			Edit{txnBarrier, "if b.intents == nil {", "if true {"}),
		rule("decide-late", "a transaction is decided in a later epoch",
			Edit{txnQueue, "kind.Local() && s.id.Epoch != t.epoch,", "kind.Local() && s.id.Epoch != t.epoch && kind != Decide,"}),
		rule("finish-uncommitted", "a coordinator sends the effects of a decision that may not be committed",
			Edit{txnCoordinator, "return decide.Err", "c.finish(id, locks, decide.writeSets, false)\nreturn decide.Err"}),
		rule("recover-uncommitted", "recovery sends the effects of a decision that is not committed",
			Edit{txnRecovery, " && d.position.LSN <= committed", ""}),
		rule("release-undecided", "a coordinator releases the keys that it has only read before its entry is committed",
			Edit{txnCoordinator, "case decide.appended:", "case decide.appended && len(decide.writeSets) > 0:"}),
		rule("release-running", "a participant releases the intent of a transaction that is running",
			Edit{txnTable, "s.confirmed = !t.isRunning(s.id) && ", "s.confirmed = "}),
		rule("release-decided", "a participant releases an intent for which a decision has effects",
			Edit{txnTable, " && !t.hasWritesFor(s.id, s.position)", ""}),
		rule("release-unanswered", "a participant releases an intent when its home does not answer",
			Edit{txnRecovery, "s.Err == nil && s.confirmed", "(s.Err != nil || s.confirmed)"}),
		rule("inquire-deposed", "a primary of an earlier epoch answers for a transaction",
			Edit{txnQueue, "kind == Inquire && s.id.Epoch > t.epoch,", ""}),
		rule("finish-deposed", "a primary of an earlier epoch confirms a Finish",
			Edit{txnQueue, "kind == Finish && s.position.Epoch > t.epoch:", "false:"}),
		rule("inquire-uncommitted", "a home answers for a transaction before its entry is committed",
			Edit{txnTable, "x.After = t.lastStepLSN // the answer", "// the answer"}),
		rule("confirm-uncommitted", "a repeated Finish is confirmed before the first is committed",
			Edit{txnTable, "x.After = t.lastStepLSN // an earlier", "// an earlier"}),
		rule("lock-uncommitted", "a repeated Lock is confirmed before the first is committed",
			Edit{txnTable, "max(x.After, t.lastStepLSN)", "x.After"}),
		rule("finish-by-id", "a Finish names its transaction, and not the position of its intent",
			Edit{txnTable, "slot := t.slotAt(s.position)", "slot := slices.IndexFunc(t.intents, func(i *intent) bool { return i != nil && i.ID == s.id })"}),
		rule("finish-twice", "a Finish applies its effects without its intent",
			Edit{txnTable, "if slot < 0 {", "if slot < 0 {\nx.SetEffects(slices.Clone(s.effects))"}),
		rule("finish-unplaced", "a read does not wait for a Finish that is appended",
			Edit{txnTable, "p.Placed(at.LSN)", ""}),
		rule("forget-early", "a decision is deleted although a Finish has failed",
			Edit{txnRecovery, "step.Kind != Finish || step.Err != nil", "step.Kind != Finish"}),
		rule("no-recovery", "the effects of a stopped coordinator are not sent again",
			Edit{txnRecovery, "if t.isAbandoned(d) &&", "if false &&"}),
		rule("no-inquiry", "a participant does not ask about old intents",
			Edit{txnRecovery, "if t.isOld(i) {", "if false {"}),

		// The table of a new primary.
		rule("load-no-intents", "a new primary does not load the intents",
			Edit{txnTable, "t.lock(slot, i, at)", "_ = i"}),
		rule("load-no-decisions", "a new primary does not load the decisions",
			Edit{txnTable, "t.decide(slot, d)", "_ = d"}),

		// The order of locks, and the queues.
		rule("lock-any-order", "some transactions take their locks in descending order",
			Edit{txnLocks, "	var tried []part\n", `	var tried []part
	if id.Seq%2 == 0 {
		reversed := make([]part, len(parts))
		for i, p := range parts {
			reversed[len(parts)-1-i] = p
		}
		parts = reversed
	}
`}),
		rule("wait-at-any-home", "a home waits for its own keys while it holds higher ones",
			Edit{txnLocks, "return isHighest && (", "return isHighest || true || ("}),
		rule("wait-at-once", "the locks that are taken at once wait",
			Edit{txnQueue, "if kind == TryLock || ", "if "}),
		rule("jump-queue", "a lock passes earlier requests",
			Edit{txnQueue, "willHold && len(queue) > 0 && queue[0] != w", "queue == nil && false"}),
		rule("wake-no-successor", "a request that leaves a queue does not wake the next one",
			Edit{txnQueue, "queue[0].Wake()", ""}),
		rule("wake-first-only", "a free key wakes only its first request",
			Edit{txnQueue, "if i == 0 || mayPass {", "if i == 0 || mayPass && false {"}),
		rule("reserve-forever", "a reservation does not end",
			Edit{txnRecovery, "return r.until <= t.ticks", "return false"}),

		// Reads without locks, and versions.
		rule("read-unvalidated", "a read without locks does not check the versions again",
			Edit{txnRead, "return a.Version == b.Version && a.Absence == b.Absence", "return true"}),
		rule("read-absent-again", "a read without locks misses that a key was set and deleted again",
			Edit{txnRead, " && a.Absence == b.Absence", ""}),
		rule("read-expired", "a read without locks hides an expired value that is not deleted",
			Edit{txnRead, "if len(decide.writeSets) > 0 || ", "if "}),
		rule("version-of-finish", "the values of a participant get another version than the client",
			Edit{txnRecord, "e.Version = e.VersionIn(key.Version)", ""}),

		// Groups.
		rule("group-left", "a group executes a member that has left",
			Edit{txnTable, "s.group != nil && !s.group.seal()", "s.group != nil && !s.group.seal() && false"}),
		rule("group-unsealed", "a member that leaves after the append is reported as not executed",
			Edit{txnWaitlist, "return s.group.sealed", "return false"}),
		rule("group-repeated", "the members of a group of unknown outcome start again alone",
			Edit{txnGroup, "unknown && s.Writes() {", "unknown && false {"}),
		rule("group-same-id", "a group has a request and its repetition",
			Edit{txnGroup, " || slices.Contains(g.ids, *request.ID)", ""}),
		rule("group-refused", "a group keeps the writes of a refused member",
			Edit{groupCommands, "g.keep(outcome.Effects)", "g.keep(g.inner.effects)"}),
		rule("group-one-version", "the members that write one key get the same version",
			Edit{groupVersions, "set.intent.LSN - distances[set]}", "set.intent.LSN - 0*distances[set]}"}),
		rule("group-no-spares", "a lock appends no entries for the versions of a group",
			Edit{txnStep, "if len(s.slots) == 0 || s.spareVersions == 0 {", "if true {"}),
		rule("group-asleep", "the end of a group does not start the members that wait",
			Edit{txnWaitlist, "if wanted {\n\t\tw.begin(", "if false {\n\t\tw.begin("}),

		// The pause for a backup.
		rule("pause-ignored", "a paused home begins transactions",
			Edit{txnCoordinator, "if len(t.pauses) > 0 {", "if false {"}),
		rule("drain-running", "a pause does not wait for running transactions",
			Edit{txnPause, "len(t.running) == 0 && ", ""}),
		rule("drain-decided", "a pause does not wait for the effects of decisions",
			Edit{txnPause, "(*decision).unfinished", "func(*decision) bool { return false }"}),
		rule("pause-unconfirmed", "snapshots count although a pause has ended",
			Edit{txnPause, "if !s.confirmed", "if false && !s.confirmed"}),
		rule("pause-revived", "late copies of its steps revive a pause that has ended",
			Edit{txnPause, "p.serial == drained", "p.drained"}),
	}
}
