package mutation

import "slices"

// Where the rules are kept.
const (
	abdicate   = "engine/partition/abdicate.go"
	follower   = "engine/partition/follower.go"
	membership = "engine/partition/membership.go"
	primary    = "engine/partition/primary.go"
	reads      = "engine/partition/reads.go"
	replica    = "engine/partition/replica.go"
	verify     = "engine/partition/verify.go"
	write      = "engine/partition/persist.go"
	execution  = "kvstore/internal/command/execution.go"

	primaryAppend    = "kvstore/internal/execute/append.go"
	primaryAttempt   = "kvstore/internal/execute/attempt.go"
	primaryPartition = "kvstore/internal/execute/partition.go"
	primaryRequest   = "kvstore/internal/execute/request.go"
	primaryStep      = "kvstore/internal/execute/step.go"
	primarySettle    = "kvstore/internal/execute/settle.go"

	// The simulator has a control plane, leases, storage, scans and clients of its own.
	simClient   = "kvstore/internal/test/sim/client.go"
	simControl  = "kvstore/internal/test/sim/control.go"
	simNode     = "kvstore/internal/test/sim/node.go"
	simScan     = "kvstore/internal/test/sim/scan.go"
	simServe    = "kvstore/internal/test/sim/serve.go"
	simWorkload = "kvstore/internal/test/sim/workload.go"
)

// onlyLock has the clients of every schedule use the lock, whose values expire.
var onlyLock = Edit{simWorkload, "return kinds[:2]", `for _, u := range kinds {
		if u.name == "lock" {
			return []*unit{u}
		}
	}
	return nil`}

// hasID is code for [onceEvaluated]. It declares a variable that says whether the plan has a request with an ID.
const hasID = "hasID := false\nfor r := range b.Requests { hasID = hasID || r.ID != nil }\n"

// onceEvaluated changes the execution x of each batch b before the primary answers.
func onceEvaluated(change string) Edit {
	const evaluate = "committed Source, dst []message.Reply) "
	return Edit{execution, evaluate + "(Execution, error) {", evaluate + "(x Execution, err error) {\n\tdefer func() { " + change + " }()"}
}

// checkLease is the line in which the write procedure checks the lease for a read.
const checkLease = "a.leased = a.result.IsRead() && a.Log.Leased(a.epoch)"

// Rules are all rules that tests break.
var Rules = slices.Concat(partitionRules, transactionRules(), largeRules(), readRules())

// partitionRules are the rules of one partition.
var partitionRules = []Rule{
	// The protocol between replicas.
	{
		Name: "ack-before-fsync", Broken: "replicas answer before the disk has the entries",
		Edits: []Edit{
			{follower, "if len(r.writes) == 0 {", "if true {"},
			{primary, "return r.synced", "return r.log.last"},
		},
	},
	{
		Name: "ack-end-of-log", Broken: "an answer says where the log ends, not how far the request reached",
		Edits: []Edit{{follower, "m.Durable = req.Prev.LSN + uint64(len(req.Entries))", "m.Durable = r.log.last"}},
	},
	{
		Name: "accept-lower-epochs", Broken: "entries of a deposed primary are accepted",
		Edits: []Edit{{follower, "m.Epoch < known {", "false {"}},
	},
	{
		Name: "promise-volatile", Broken: "promises are not written", Harmless: true,
		Edits: []Edit{{write, "Write{State: s,", "Write{State: State{Incarnation: s.Incarnation},"}},
	},
	{
		Name: "activate-lower-epochs", Broken: "a replica leads an epoch below its promise",
		Edits: []Edit{{replica, "v.Epoch > r.state.Promise", "v.Epoch != r.state.Promise"}},
	},
	{
		Name: "serve-early", Broken: "a primary serves before its no-op is committed",
		Edits: []Edit{{primary, "r.role == Recovering && r.commit >= r.noop", "r.role == Recovering"}},
	},
	{
		Name: "suffix-not-reconciled", Broken: "entries are appended to a log that ends differently",
		Edits: []Edit{{follower, "if prev.LSN > r.log.last || differs {", "if prev.LSN > r.log.last {"}},
	},
	{
		Name: "truncate-on-repeat", Broken: "a repeated message drops the entries above it",
		Edits: []Edit{{follower, "r.matched = max(r.matched, through)", `if len(entries) == 0 && through < r.log.last && through >= r.commit {
		r.truncate(through + 1)
	}
	r.matched = max(r.matched, through)`}},
	},
	{
		Name: "truncate-to-commit", Broken: "a new epoch drops what is not known to be committed",
		Edits: []Edit{
			{follower, "r.writeState(", "r.truncate(r.commit + 1)\n\t\tr.writeState("},
			{replica, "r.noop = 0\n", "r.noop = 0\n\tr.truncate(r.commit + 1)\n"},
		},
	},
	{
		Name: "commit-unclamped", Broken: "the commit mark is followed beyond what is known to match",
		Edits: []Edit{{follower, "min(r.leaderCommit, r.matched, r.synced)", "min(r.leaderCommit, r.log.last)"}},
	},
	{
		Name: "record-high-commit", Broken: "the log records entries as committed that are not yet",
		Edits: []Edit{{write, "Commit: r.commit}", "Commit: r.log.last}"}},
	},
	{
		Name: "ignore-proposals", Broken: "members of a proposal in flight do not count",
		Edits: []Edit{{primary, "	for _, p := range r.peers {\n\t\tif p.joined {", "	return\n\tfor _, p := range r.peers {\n\t\tif p.joined {"}},
	},
	{
		Name: "forget-proposal", Broken: "a proposal is dropped at its timeout",
		Edits: []Edit{{membership, "if r.now-r.proposedAt >= proposeAgain {", `if r.now-r.proposedAt >= proposeAgain {
			r.proposal = nil
			for _, p := range r.peers {
				p.leave()
			}
			r.tryCommit()
			return`}},
	},
	{
		Name: "shrink-early", Broken: "a removal counts before it is committed",
		Edits: []Edit{{primary, "for _, m := range r.view.InSync {", `for _, m := range r.view.InSync {
		if r.proposal != nil && !r.proposed(m) {
			continue
		}`}},
	},
	{
		Name: "join-early", Broken: "a learner is proposed before it has everything",
		Edits: []Edit{{membership, "p.match >= p.joinLSN && r.equal(p)", "true"}},
	},
	{
		Name: "join-unverified", Broken: "a learner is proposed without comparison of digests",
		Edits: []Edit{{verify, "if c.equal {", "if true {"}},
	},
	{
		Name: "stay-unreached", Broken: "a primary that reaches no peer keeps the role",
		Edits: []Edit{{abdicate, "if r.now < r.mayAbdicate {", "if true {"}},
	},
	{
		Name: "no-additions-in-recovery", Broken: "a primary that recovers adds no members",
		Edits: []Edit{{membership, "if r.role != Recovering && r.role != Serving ||", "if r.role != Serving ||"}},
	},
	{
		Name: "ignore-min-in-sync", Broken: "entries are committed below min-in-sync",
		Edits: []Edit{{replica, "r.view = v\n", "r.view = v\n\tr.view.MinInSync = 1\n"}},
	},
	{
		Name: "skip-survey", Broken: "a primary that has just started does not ask for longer logs",
		Edits: []Edit{{replica, "if r.proven {\n\t\tr.open()", "if true {\n\t\tr.open()"}},
	},
	{
		Name: "ignore-loss", Broken: "a replica that lacks acknowledged entries stays in sync",
		Edits: []Edit{{follower, "if m.Durable > r.log.last || differs && prev.LSN <= m.Durable {", "if false {"}},
	},
	{
		Name: "confirm-by-majority", Broken: "a read is confirmed by a majority only",
		Edits: []Edit{{reads, "len(c.missing) == 0", "len(c.missing) <= (len(r.view.InSync)-1)/2"}},
	},

	// The control plane.
	{
		Name: "renew-deposed", Broken: "a deposed session is renewed",
		Edits: []Edit{{simControl, "s.incarnation != incarnation || !s.open", "s.incarnation != incarnation"}},
	},
	{
		Name: "depose-live", Broken: "a primary is deposed while its lease runs",
		Edits: []Edit{{simControl, "s.renewed+leaseWait", "s.renewed+lease/2"}},
	},
	{
		Name: "elect-anyone", Broken: "a member that is not in-sync is elected",
		Edits: []Edit{{simControl, "for _, m := range c.view.InSync {\n\t\tif c.present(m) {\n\t\t\tcandidates", "for _, m := range c.view.Members {\n\t\tif c.present(m) {\n\t\t\tcandidates"}},
	},
	{
		Name: "transfer-to-anyone", Broken: "a hand-over goes to a member that is not in-sync any more",
		Edits: []Edit{{simControl, "if slices.Contains(c.view.InSync, t.To) && c.present(t.To) {\n\t\tc.lead(t.To)", "if m, ok := c.memberOn(c.w.nodes[nodeOf(t.To)]); ok {\n\t\tc.lead(m)"}},
	},
	{
		Name: "keep-wiped-member", Broken: "a lost disk keeps its place in the in-sync set",
		Edits: []Edit{{simControl, "c.view.InSync = slices.Delete(c.view.InSync, i, i+1)", "c.view.InSync[i] = member"}},
	},

	// The write procedure, in the order of its steps.
	{
		Name: "no-latches", Broken: "a request does not latch its keys",
		Edits: []Edit{{primaryAttempt, "latches.of(a.Plan.Touched(), ", "latches.of(nil, "}},
	},
	{
		Name: "unlatch-early", Broken: "the latches are free between the evaluation and the append",
		Edits: []Edit{{primaryAttempt, "err = a.kind.append(a)", "latches.release()\n\t\terr = a.kind.append(a)"}},
	},
	{
		Name: "no-wait-for-intents", Broken: "a request of a client does not look for intents", Transactions: true,
		Edits: []Edit{{primaryRequest, "a.transactions.Free()", "true"}},
	},
	{
		Name: "table-of-any-epoch", Broken: "a primary keeps the transactions that it knew in an earlier epoch", Transactions: true,
		Edits: []Edit{{primaryPartition, "table == nil || table.Epoch() != epoch", "table == nil"}},
	},
	{
		Name: "pending-forgotten", Broken: "an evaluation does not see the writes that wait for their commit",
		Edits: []Edit{
			{primaryAttempt, "type Attempt struct {", "type Attempt struct {\n\tforgotten *command.Pending"},
			{primaryAppend, "a.Partition.pending.Appended(", "a.forgotten = &new(Partition).pending\n\ta.forgotten.Appended("},
			{primaryStep, "&a.Partition.pending", "a.forgotten"},
		},
	},
	{
		Name: "pending-kept", Broken: "a deposed primary keeps its pending writes",
		Edits: []Edit{{primaryPartition, "p.pending.Clear()", ""}},
	},
	{
		Name: "append-in-any-epoch", Broken: "effects are appended in another epoch than that of their evaluation",
		Edits: []Edit{{primaryAppend, "return lsn, err", "_ = err\n\treturn lsn, nil"}},
	},
	{
		Name: "append-outdated", Broken: "effects are appended although a value that they depend on has expired",
		Edits: []Edit{onlyLock, {primaryAppend, "a.result.Outdated(a.Clock.Now())", "false"}},
	},
	{
		Name: "answer-before-commit", Broken: "a write is answered before its commit",
		Edits: []Edit{{primaryAttempt, "if a.commit != nil {", "if a.commit != nil && a.result.IsRead() {"}},
	},
	{
		Name: "unknown-as-not-executed", Broken: "a write whose primary is deposed is reported as not executed",
		Edits: []Edit{{primaryAttempt, "a.result.OutcomeUnknown()", "false"}},
	},

	// The answers to clients.
	{
		Name: "read-without-lease", Broken: "reads need neither lease nor confirmation",
		Edits: []Edit{
			{primaryAttempt, checkLease, "a.leased = a.result.IsRead()"},
			// The features of a server also read without the write procedure.
			{"engine/replica.go", "Leased(epoch uint64) bool {", "Leased(epoch uint64) bool {\n\treturn true"},
		},
	},
	{
		Name: "lease-of-any-epoch", Broken: "a lease covers an epoch that the map has left",
		Edits: []Edit{{simServe, "n.view.Epoch == epoch && ", ""}},
	},
	{
		Name: "lease-before-read", Broken: "the lease is checked before the value is taken, but within the request", Harmless: true,
		Edits: []Edit{
			// With several keys it does harm: the next primary may change them between two reads.
			{primaryAttempt, "latches := ", "before := len(a.Plan.Touched()) == 1 && a.Log.Leased(a.epoch)\n\tlatches := "},
			{primaryAttempt, checkLease, "a.leased = a.result.IsRead() && (before || a.Log.Leased(a.epoch))"},
		},
	},
	{
		Name: "lease-before-request", Broken: "the lease is checked before the read: what the request before has found counts",
		Edits: []Edit{
			{primaryPartition, "type Partition struct {", "type Partition struct {\n\twasLeased atomic.Uint64"},
			{primaryAttempt, checkLease, `if a.result.IsRead() {
		a.leased = a.Partition.wasLeased.Swap(0) == a.epoch
		if a.Log.Leased(a.epoch) {
			a.Partition.wasLeased.Store(a.epoch)
		}
	}`},
		},
	},
	{
		Name: "answer-uncommitted", Broken: "a read, or a failed condition, is answered from uncommitted state",
		Edits: []Edit{onceEvaluated(hasID + "if !hasID && len(x.outcome.Effects) == 0 { x.After = 0 }")},
	},
	{
		Name: "repeat-uncommitted", Broken: "a repetition is answered while the first is not committed",
		Edits: []Edit{onceEvaluated(hasID + "if hasID && len(x.outcome.Effects) == 0 { x.After = 0 }")},
	},
	{
		Name: "expire-locally", Broken: "expiry is decided by a clock, without the replicated delete",
		Edits: []Edit{onlyLock, onceEvaluated(hasID + "if !hasID && !x.outcome.Changes { x.outcome.Effects = nil }")},
	},
	{
		Name: "show-late", Broken: "a stale read shows what a later linearizable one does not",
		Edits: []Edit{
			{simNode, "	n.show(entries)\n\tn.backlog = append(n.backlog, entries...)", `	n.backlog = append(n.backlog, entries...)
	if role, _ := n.replica.Role(); role == partition.Follower {
		n.showBacklog()
	}`},
			{simNode, "func (n *node) storeNow() {", `func (n *node) showBacklog() {
	for _, e := range n.backlog {
		if e.LSN > n.committed {
			n.show([]partition.Entry{e})
		}
	}
}

func (n *node) storeNow() {
	n.showBacklog()`},
		},
	},
	{
		Name: "scan-present", Broken: "later pages of a scan show newer values than the first",
		Edits: []Edit{{simScan, "if item.Expired(clock) {", "item = n.items[string(key)]\n\t\tif item.Expired(clock) {"}},
	},
	{
		Name: "scan-uncovered", Broken: "a scan needs neither lease nor confirmation",
		Edits: []Edit{{simScan, "e.Confirm(epoch)", "error(nil)"}},
	},
	{
		Name: "scan-unsettled", Broken: "a scan does not wait for what was appended before it read the clock",
		Edits: []Edit{{primarySettle, "err != nil || committed {", "err != nil || committed || true {"}},
	},
	{
		Name: "scan-hides-expired", Broken: "a scan leaves out expired values without the replicated delete",
		Edits: []Edit{onlyLock, {simScan, "if !t.expire(", "if false && !t.expire("}},
	},
	{
		Name: "retry-unknown", Broken: "a write of unknown outcome is sent again",
		Edits: []Edit{{simClient, "if op.batch.ID != nil {", "if true {"}},
	},
}
