package mutation

// OrdinaryEvents are faults in the code around the protocols, which the simulator does not run.
// The campaigns on virtual time must find them. Release 0.2.0 had the first six, and 0.3.0 the last two.
var OrdinaryEvents = []Rule{
	{
		Name: "any-node-answers", Broken: "a node does not check which node answers at an address",
		Edits: []Edit{{
			"clusterkit/internal/transport/identify.go",
			"err = found.Check(m.ClusterUUID, expected)",
			"_ = found.Check(m.ClusterUUID, expected)",
		}},
	},
	{
		Name: "leave-before-raft", Broken: "a removal succeeds while Raft still needs the vote of the node",
		Edits: []Edit{{
			"clusterkit/internal/membership/removal.go",
			"	ctx, cancel := proposal.Bounded(ctx)\n	defer cancel()\n	for ctx.Err() == nil {\n",
			"	for false {\n",
		}},
	},
	{
		Name: "log-without-queue", Broken: "a node waits for the reader of its log",
		Edits: []Edit{{
			"internal/logqueue/handler.go",
			"	attrs, size := freezeAll(slices.Collect(r.Attrs))\n",
			"	if true {\n		return h.write(ctx, r)\n	}\n	attrs, size := freezeAll(slices.Collect(r.Attrs))\n",
		}},
	},
	{
		Name: "drop-damaged-log", Broken: "the only copy takes a damaged log for an empty one",
		Edits: []Edit{{
			"engine/wal/loss.go",
			`if check.loss == "" || check.replicated || check.consent {`,
			"if true {",
		}},
	},
	{
		Name: "never-rejoin", Broken: "a node that has once started without its volume never rejoins",
		Edits: []Edit{{
			"clusterkit/internal/membership/announce.go",
			"conflict = rejoin.try(ms.Life.InCluster())",
			"_ = rejoin",
		}},
	},
	{
		Name: "no-wait-for-map", Broken: "a starting node refuses requests until it has a map",
		Edits: []Edit{{
			"kvstore/internal/route/start.go",
			"	defer close(rt.started)\n",
			"	close(rt.started)\n",
		}, {
			"kvstore/internal/redis/resp/features.go",
			"if !c.server.hasMap() && needsMap(c, cmd, a) {",
			"if false {",
		}},
	},
	{
		Name: "log-not-synced", Broken: "the log is written and not synced",
		Edits: []Edit{{
			"engine/wal/append.go",
			"g.segment.file.WriteSync(g.buf, g.offset)",
			"g.segment.file.WriteDirect(g.buf, g.offset)",
		}},
	},
	{
		Name: "values-not-synced", Broken: "large values are written and not synced",
		Edits: []Edit{{
			"kvstore/internal/storage/valuelog/writer.go",
			"w.ended(w.file.Sync())",
			"w.ended(nil)",
		}},
	},
	{
		Name: "pipeline-unvalidated", Broken: "a pipeline answers the reads after a key that has changed",
		Edits: []Edit{{txnRead, "decide.answers[:unchangedMembers(requests, changed)], ErrChanged", "decide.answers, nil"}},
	},
	{
		Name: "script-unlocked", Broken: "a group does not lock the keys that its scripts have found",
		Edits: []Edit{{txnLocks, "return c.tryLocks(id, locks, added)", "return c.tryLocks(id, locks, added[:0])"}},
	},
	{
		Name: "pop-again", Broken: "a blocking pop whose answer is lost pops again",
		Edits: []Edit{{
			"kvstore/internal/redis/blocking/pop.go",
			"		reply, err = w.resolve(request)\n",
			"		id = s.ids.next()\n		reply, err = w.resolve(request)\n",
		}},
	},
	{
		Name: "pop-with-old-id", Broken: "a blocking pop has the request ID of an earlier one, and gets its answer",
		Edits: []Edit{{
			"kvstore/internal/redis/blocking/pop.go",
			"	id.Seq++\n",
			"",
		}},
	},
	{
		Name: "pop-unresolved", Broken: "a blocking pop whose answer is lost does not ask for it",
		Edits: []Edit{{
			"kvstore/internal/redis/blocking/pop.go",
			"		reply, err = w.resolve(request)\n",
			"		_ = w.resolve\n",
		}},
	},
	{
		Name: "script-in-database-0", Broken: "a script keeps the pages of its collections in database 0",
		Edits: []Edit{
			{commandScript, "	s.inner.random = ", "	s.inner.space = userSpace\n	s.inner.random = "},
			{commandScript, "s.outer.put(s.outer.storedEntry(e.Key),", "s.outer.put(s.outer.entry(s.outer.space, e.Key[1:]),"},
			{commandScript, "s.outer.delete(s.outer.storedEntry(e.Key))", "s.outer.Delete(e.Key[1:])"},
			// Otherwise the primary would move the pages to their place.
			{"kvstore/internal/replica/misplaced.go", "if len(damaged) == 0 {", "if true {"},
		},
	},
	{
		Name: "rebalance-at-once", Broken: "dead nodes lose their replicas as soon as one partition is below MinInSync",
		Edits: []Edit{{
			"clusterkit/state/absences.go",
			"case series.isAwaited(&n, delay):",
			"case series.isAwaited(&n, delay) && m.Health().Unavailable == 0:",
		}},
	},
}

const commandScript = "kvstore/internal/command/script.go"
