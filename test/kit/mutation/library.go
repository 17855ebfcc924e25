package mutation

import "slices"

const (
	replicationDir = "db/"
	lateCommitDir  = "db/latecommit/"
	dataDir        = "clusterkit/internal/data/"
	replicaDir     = "db/follower/"
)

// LibraryRules are the rules by which the library replicates the data of an application. The tests
// of db must notice when one is broken.
var LibraryRules = slices.Concat(dbRules, keyLogRules, dbScanRules, dbReadRules, dbUpdateRules)

var dbRules = []Rule{
	{
		Name: "db-early-ack", Broken: "a write is acknowledged without the other in-sync replicas",
		Edits: []Edit{{replicationDir + "round.go", "if required && !r.succeeded(member) {", "if required && !r.succeeded(member) && (member.Node == r.host.ID || !p.IsInSync(member)) {"}},
	},
	{
		Name: "db-skip-learners", Broken: "a learner gets no writes",
		Edits: []Edit{{replicationDir + "round.go", "m.Present(member) && !t.leavesOut(m, member)", "m.Present(member) && false"}},
	},
	{
		Name: "db-never-resume", Broken: "an evicted replica catches up without getting new writes",
		Edits: []Edit{{replicationDir + "evict.go", "\te.suspended = false\n", ""}},
	},
	{
		Name: "db-never-suspend", Broken: "each write waits for an evicted replica",
		Edits: []Edit{{replicationDir + "evict.go", "\t\tr.suspend(member, failure)\n", ""}},
	},
	{
		Name: "db-never-evict", Broken: "a failing replica stays in sync",
		Edits: []Edit{{replicationDir + "round.go", "r.waited += resendInterval", "r.waited += 0"}},
	},
	{
		Name: "db-evict-below-min", Broken: "an eviction ignores MinInSync",
		Edits: []Edit{{replicationDir + "evict.go", "!follower.CanSpareOne(m, p)", "false"}},
	},
	{
		Name: "db-ack-below-min", Broken: "a write succeeds although a needed replica has stopped during it",
		Edits: []Edit{{replicationDir + "round.go", "if stored < m.Config.MinInSync {", "if stored < 0 {"}},
	},
	{
		Name: "db-no-stall-detector", Broken: "each partition waits for a hanging disk",
		Edits: []Edit{{replicaDir + "request.go", "if h.stores.stalled() || h.reads.stalled() {", "if false {"}},
	},
	{
		Name: "db-forget-pending", Broken: "a new primary ignores its predecessor's last batch",
		Edits: []Edit{{replicationDir + "repair.go", "\t\t\tt.dirty.add(key)\n", "\t\t\t_ = key\n"}},
	},
	{
		Name: "db-no-repair", Broken: "the keys of a failed batch count as clean",
		Edits: []Edit{{replicationDir + "batch.go", "\treturn err == nil\n", "\treturn true\n"}},
	},
	{
		Name: "db-repair-old-version", Broken: "a repair keeps the version of the primary",
		Edits: []Edit{{replicationDir + "repair.go", "fetched.Items[i].Version = t.nextVersion()", "fetched.Items[i].Version.Counter |= 1"}},
	},
	{
		Name: "db-dirty-read", Broken: "a read returns a write in flight",
		Edits: []Edit{{replicationDir + "read.go", "clean != nil {", "false {"}},
	},
	{
		Name: "db-read-before-open", Broken: "a new primary reads before it knows the pending keys",
		Edits: []Edit{{replicationDir + "read.go", "err := t.awaitReplicas(ctx, t.dirty.known);", "err := ctx.Err();"}},
	},
	{
		Name: "db-read-without-lease", Broken: "a read does not check the lease",
		Edits: []Edit{{replicationDir + "read.go", "if !t.host.IsPrimary(t.partition) {", "if false {"}},
	},
	{
		Name: "db-no-fence", Broken: "a replica executes a delayed request",
		Edits: []Edit{{replicaDir + "pending.go", "s.fence.After(req.Sequence) || ", ""}},
	},
	{
		Name: "db-no-comparison", Broken: "a learner keeps the items that the primary lacks",
		Edits: []Edit{{replicationDir + "catchup.go", "return l.compare(ctx)", "return nil"}},
	},
	{
		Name: "db-compare-in-flight", Broken: "a learner compares while a deletion is in flight",
		Edits: []Edit{{replicationDir + "catchup.go", "equal.\n\tif err := l.insist(ctx, l.subscribe);", "equal.\n\tif err := ctx.Err();"}},
	},
	{
		Name: "db-learner-skips-dirty", Broken: "a learner keeps its old item for a dirty key",
		Edits: []Edit{{replicationDir + "catchup.go", "availableSources(learner, differing)", "availableSources(learner, nil)"}},
	},
	{
		Name: "db-blind-update", Broken: "an update ignores a write since its read",
		Edits: []Edit{{replicationDir + "batch.go", " || held.Version != req.Expected", " || held.Key == \"\""}},
	},
	{
		Name: "db-update-in-batch", Broken: "an update ignores a write in its own batch",
		Edits: []Edit{{replicationDir + "batch.go", "written[req.Key] || ", ""}},
	},
	{
		Name: "db-retry-unknown", Broken: "a forwarded write without a response is retried",
		Edits: []Edit{{replicationDir + "route.go", "if req.Op.writes() && !errors.As", "if false && !errors.As"}},
	},
	{
		Name: "db-cancel-not-executed", Broken: "a cancelled write in flight counts as not executed",
		Edits: []Edit{{replicationDir + "term.go", "return fault.UnknownWrite{Cause: ctx.Err()}", "return fault.ErrNotReady"}},
	},
	{
		Name: "db-partial-not-executed", Broken: "a partly written call counts as not executed",
		Edits: []Edit{{replicationDir + "client.go", "ok && o.mayBeWritten", "ok && false"}},
	},
	{
		Name: "db-no-bisection", Broken: "one bad key fails its whole batch",
		Edits: []Edit{{replicationDir + "batch.go", "&& len(batch) > 1 {", "&& false {"}},
	},
	{
		Name: "db-unbounded-queue", Broken: "queued writes have no memory limit",
		Edits: []Edit{{replicationDir + "db.go", "outgoing:  semaphore.NewWeighted(queueBytes)", "outgoing:  semaphore.NewWeighted(1 << 50)"}},
	},
	{
		Name: "db-handover-in-flight", Broken: "a handover does not wait for the batch in flight",
		Edits: []Edit{{"clusterkit/control/managed.go", "\tck.terms.End(ctx, partition, epoch)\n", ""}},
	},
	{
		Name: "db-keep-leftovers", Broken: "a partition that restarts empty keeps a part of its items",
		Edits: []Edit{{replicaDir + "host.go", "if r.hasLeftovers(p) && ", "if false && "}},
	},
	{
		Name: "repair-during-write", Broken: "a repair does not wait for the writes in flight",
		Edits: []Edit{{replicaDir + "sequencer.go", "s.acquire(ctx, partition, exclusive)", "s.acquire(ctx, partition, 1)"}},
	},
	{
		Name: "replicate-below-min", Broken: "Replicate ignores MinInSync",
		Edits: []Edit{{dataDir + "replicate.go", "CheckMinInSync(m, current); err != nil", "CheckMinInSync(m, current); false"}},
	},
	{
		Name: "replicate-cancelled", Broken: "a cancelled caller aborts Replicate",
		Edits: []Edit{{dataDir + "replicate.go", "\tctx = context.WithoutCancel(ctx)\n", ""}},
	},
	{
		Name: "ready-without-data", Broken: "a restarted node is ready at once",
		Edits: []Edit{{dataDir + "readiness.go", "\treturn copyable\n", "\treturn 0\n"}},
	},
	{
		Name: "ready-needs-source", Broken: "a node is not ready while a partition has no source",
		Edits: []Edit{{dataDir + "readiness.go", "\treturn copyable\n", "\treturn copyable + blocked\n"}},
	},
	{
		Name: "stop-with-last-replica", Broken: "Stop does not hand over a last replica",
		Edits: []Edit{{dataDir + "stop.go", "timedOut := d.awaitEvacuation(ctx)", "timedOut := false"}},
	},
	{
		Name: "release-evacuated", Broken: "the replica that takes over from a stopping node is released",
		Edits: []Edit{{"clusterkit/state/decide.go", "&& endangered(m, withoutMember(p.InSync, next.Release))", "&& false"}},
	},
	{
		Name: "stop-trusts-map", Broken: "Stop relies on the replica of a node that has just crashed",
		Edits: []Edit{{dataDir + "stop.go", "isSilent) == 0:", "isSilent) >= 0:"}},
	},
	{
		Name: "ready-needs-slot", Broken: "a node is not ready while partitions without a source have all its copy slots",
		Edits: []Edit{{"clusterkit/state/missing.go", "if blockedLearners > 0 &&", "if false &&"}},
	},
	{
		Name: "db-spread-corruption", Broken: "a catch-up deletes the items that the primary has lost",
		Edits: []Edit{{replicationDir + "repair.go", "version.After(highest) && ", "false && "}},
	},
	{
		Name: "verify-any-version", Broken: "a verification spreads a corrupt version",
		Edits: []Edit{{"db/verify_replace.go", "if s.Version.After(latest) {", "if s.Version.After(latest) && false {"}},
	},
	{
		Name: "db-ack-across-epochs", Broken: "a round succeeds by the map of a later epoch",
		Edits: []Edit{{replicationDir + "round.go", "missing := r.missing(r.latest)", "missing := r.missing(p)"}},
	},
	{
		Name: "db-read-across-repair", Broken: "a read returns an item that a repair has replaced",
		Edits: []Edit{{replicationDir + "read.go", "Load() == repairs", "Load() >= repairs"}},
	},
	{
		Name: "db-show-late-commit", Broken: "a late commit brings a deleted key back",
		Edits: []Edit{{lateCommitDir + "doubt.go", "&& d.Floor.After(held.Version)", "&& false"}},
	},
	{
		Name: "db-restart-forgets-doubts", Broken: "a restart forgets the failed calls of Store",
		Edits: []Edit{{lateCommitDir + "guard.go", "g.replay(journal.load())", "g.replay(nil)"}},
	},
	{
		Name: "db-learner-keeps-doubts", Broken: "a learner joins although its failed writes may still commit",
		Edits: []Edit{{replicationDir + "catchup.go", "return l.repairDoubts(ctx)", "return ctx.Err()"}},
	},
	{
		Name: "db-read-late-commit", Broken: "a read returns a late commit that only the primary has",
		Edits: []Edit{{replicationDir + "read.go", "if err == nil && doubt.", "if false && doubt."}},
	},
	{
		Name: "db-no-sweep", Broken: "a late commit stays on one replica",
		Edits: []Edit{{replicationDir + "latecommits.go", "if p.IsInSync(member) {", "if false {"}},
	},
	{
		Name: "db-keep-version-in-doubt", Broken: "a repair leaves a value below the version of a failed write",
		Edits: []Edit{{replicationDir + "repair.go", "t.self(), plan.inDoubt, toAll", "t.self(), nil, toAll"}},
	},
	{
		Name: "db-copy-corrupt-value", Broken: "a copy overwrites an intact value with a corrupt one",
		Edits: []Edit{{"db/copier/held.go", "return isHeld && ", "return false && isHeld && "}},
	},
	{
		Name: "verify-drops-damaged", Broken: "a verification ignores the intact items of a damaged replica",
		Edits: []Edit{{"db/verify_repair.go", "r.damage = err", "r.err = err"}},
	},
	{
		Name: "verify-skips-learners", Broken: "a learner joins without the items that a verification has restored",
		Edits: []Edit{{replicationDir + "verification.go", "change(t.dirty.add)", "change(func(string) {})"}},
	},
	{
		Name: "empty-without-source", Broken: "a corrupt replica is emptied although no other one is readable",
		Edits: []Edit{{replicaDir + "host.go", "if !slices.ContainsFunc(p.InSync, isSource) {", "if !slices.ContainsFunc(p.InSync, isSource) && false {"}},
	},
	{
		Name: "db-skip-comparison", Broken: "a learner joins without its comparison after a deletion",
		Edits: []Edit{{replicationDir + "catchup.go", " && !needsComparison(l.host.Map(), l.partition)", ""}},
	},
	{
		Name: "copy-after-deletion", Broken: "a node without a DB joins after a deletion",
		Edits: []Edit{{replicationDir + "deletions.go", "&& needsComparison(host.Map(), partition)", "&& false"}},
	},
	{
		Name: "db-early-deletion", Broken: "a deletion is recorded in the middle of an upgrade",
		Edits: []Edit{{replicationDir + "deletions.go", "if db.host.LacksDB(ctx, node.ID) {", "if false {"}},
	},
	{
		Name: "refuse-last-replica", Broken: "a node without a DB does not take a last replica",
		Edits: []Edit{{replicationDir + "deletions.go", "&& !isAboutToBeLost", "&& (isAboutToBeLost || true)"}},
	},
	{
		Name: "db-skip-without-db", Broken: "a node without a DB joins without the writes since its eviction",
		Edits: []Edit{{replicationDir + "evict.go", " && t.hasDB(m, learner.Node)", ""}},
	},
	{
		Name: "db-foreign-version", Broken: "a write is acknowledged although a version from another cluster hides it",
		Edits: []Edit{{replicationDir + "versions.go", "if t.isChecked() {", "if true {"}},
	},
	{
		Name: "evacuate-once", Broken: "a last replica waits for a node with broken storage",
		Edits: []Edit{{"clusterkit/state/evacuate.go", " && !attempt.isOverdue(now) {", " {"}},
	},
	{
		Name: "evacuate-throttled", Broken: "the handover of a last replica has the rate limit",
		Edits: []Edit{{"db/copier/copier.go", "limits.BytesPerSecond = 0", "limits.BytesPerSecond += 0"}},
	},
	{
		Name: "evict-during-stop", Broken: "the replica on which a stopping node relies is evicted",
		Edits: []Edit{{"clusterkit/state/evacuate.go", "m.Protocol >= protocol.Evacuations", "m.Protocol < protocol.Evacuations"}},
	},
	{
		Name: "stop-without-probe", Broken: "Stop relies on a replica that cannot read",
		Edits: []Edit{{dataDir + "stop.go", "db.ProbeReplicas(probing)", "_ = probing"}},
	},
	{
		Name: "db-hang-blocks-learner", Broken: "no learner can replace a last replica whose Store hangs",
		Edits: []Edit{{replicationDir + "round.go", "case r.blocksSuccessor(m, p):", "case false:"}},
	},
	{
		Name: "db-hang-blocks-term", Broken: "a term cannot begin while a Store hangs",
		Edits: []Edit{{replicaDir + "request.go", "if h.bypassesStore(r, p, req) {", "if false {"}},
	},
	{
		Name: "db-join-with-items", Broken: "a new node joins although the cluster would delete its items",
		Edits: []Edit{{dataDir + "leftovers.go", "if found {", "if found && false {"}},
	},
	{
		Name: "db-forget-deletions", Broken: "the record of deletions is deleted while a node is behind",
		Edits: []Edit{{replicationDir + "deletions.go", "if key != deletionsKey ||", "if true ||"}},
	},
	{
		Name: "db-stay-eligible", Broken: "a replica that misses a write stays eligible",
		Edits: []Edit{{replicationDir + "eligible.go", "r.req.Op == follower.OpStore || cleansKeys &&", "!r.opened && cleansKeys &&"}},
	},
	{
		Name: "db-reveal-unsettled", Broken: "a new primary reveals a write that an eligible replica lacks",
		Edits: []Edit{{replicationDir + "eligible.go", "!r.host.IsSettled(p)", "false"}},
	},
	{
		Name: "db-trust-storage", Broken: "a replica whose storage has lost writes is elected",
		Edits: []Edit{{"clusterkit/state/storage.go", "case slices.Contains(report.Suspect,", "case false && slices.Contains(report.Suspect,"}},
	},
	{
		Name: "db-trust-ledger", Broken: "a restored machine is elected although another node has later writes",
		Edits: []Edit{{"clusterkit/state/storage.go", "&& !isRecovered:", "&& !isRecovered && false:"}},
	},
	{
		Name: "db-ignore-gaps", Broken: "a learner does not report the writes that its partition has skipped",
		Edits: []Edit{{replicaDir + "save.go", "return gap.HasLost(", "return false && gap.HasLost("}},
	},
	{
		Name: "release-unchecked", Broken: "a release deletes the last copy of an item",
		Edits: []Edit{{replicaDir + "save.go", "if h.isVolatile() {", "if true {"}},
	},
	{
		Name: "db-repair-unsaved", Broken: "a repair replaces the last copy of an item",
		Edits: []Edit{{replicationDir + "repair.go", "t.saveLosers(plan.losers)", "t.saveLosers(nil)"}},
	},
	{
		Name: "db-ignore-late-delete", Broken: "a replica stays in sync after a late Delete has emptied it",
		Edits: []Edit{{lateCommitDir + "delete.go", "|| held.Exists() {", "|| held.Exists() || true {"}},
	},
	{
		Name: "silent-loss", Broken: "a partition restarts empty without a report",
		Edits: []Edit{{"clusterkit/control/build.go", "\t\tck.data.Losses.Observe(prev, next)\n", ""}},
	},
}
